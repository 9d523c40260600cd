"""Real Redis servers and controllers on loopback, for tests that need several."""
import atexit
import json
import os
import shutil
import socket
import subprocess
import tempfile
import time
import unittest

NEMURI = os.environ["NEMURI"]
REDIS = "redis" if shutil.which("redis-server") else "valkey"


def free_port():
    """Reserves a port until the tests end, so that Linux gives it to no other test.

    Our socket is bound, but does not listen. So a server with SO_REUSEADDR can still use the port.
    """
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("127.0.0.1", 0))
    atexit.register(holder.close)
    return holder.getsockname()[1]


def run(*words, **more):
    return subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=90, check=False, **more)


def cli(port, *words):
    return run(f"{REDIS}-cli", "-p", port, *words).stdout.strip()


class WithServers(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="nm-")
        self.addCleanup(shutil.rmtree, self.folder)

    def spawn(self, *words):
        process = subprocess.Popen([str(word) for word in words], stdout=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def redis(self, *options):
        """Returns its port and its process."""
        port = free_port()
        os.mkdir(f"{self.folder}/{port}")
        process = self.spawn(f"{REDIS}-server", "--bind", "127.0.0.1", "--port", port, "--dir", f"{self.folder}/{port}",
                             "--save", "", *options)
        self.until(lambda: cli(port, "PING") == "PONG")
        return port, process

    def until(self, condition, within=60):
        end = time.monotonic() + within
        while not (value := condition()):
            self.assertLess(time.monotonic(), end)
            time.sleep(0.05)
        return value

    def status(self, name):
        """Of the controller whose state folder has this name; empty if it does not answer."""
        return json.loads(run(NEMURI, "status", "--json", "--socket", f"{self.folder}/{name}/nemuri.sock").stdout or "{}")

    def succeeds(self, done):
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout
