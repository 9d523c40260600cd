#!/usr/bin/python3
"""A real controller and its Redis on a disk that is full or slow."""
import os
import pathlib
import re
import signal
import subprocess
import sys
import time
import unittest

import setup_test
from servers import NEMURI, WithServers, free_port, run


class Disk(WithServers):
    def setUp(self):
        super().setUp()
        self.disk = pathlib.Path(self.folder, "disk")
        self.state, self.config, self.proxy = self.disk / "state", pathlib.Path(self.folder, "conf.yaml"), free_port()
        self.disk.mkdir()
        self.succeeds(run("mount", "-t", "tmpfs", "-o", "size=4m,mode=700", "none", self.disk))
        self.addCleanup(run, "umount", "--lazy", self.disk)
        self.config.write_text(
            f'state_dir: {self.state}\nweb: {{listen: ""}}\nredis: {{listen: "127.0.0.1:{self.proxy}"}}\n'
            'startup_timeout: 0s\nhosts: [{name: h1, may_sleep: false, libvirt_uri: "test:///default"}]\n')

    def nemuri(self, *words):
        return run(NEMURI, *words, "--config", self.config)

    def start(self):
        self.controller = self.spawn(NEMURI, "run", "--config", self.config)
        self.addCleanup(self.controller.wait, 60)
        self.addCleanup(self.controller.terminate)  # so that its Redis ends, too
        self.until(lambda: self.status("disk/state").get("state") in ("leading", "held"))
        self.redis_pid = int((self.state / "redis/redis.pid").read_text())

    def kill_and_start(self):
        self.controller.kill()
        self.controller.wait()
        os.kill(self.redis_pid, signal.SIGKILL)
        self.until(lambda: not os.path.exists(f"/proc/{self.redis_pid}/cwd"))
        (self.disk / "filler").unlink(missing_ok=True)
        self.start()

    def inhibit(self, name, why="a test"):
        return self.nemuri("inhibit", "h1", "--for", "1h", "--no-wait", "--name", name, "--why", why)

    def inhibitors(self):
        return {one["name"] for one in self.status("disk/state")["inhibitors"]}

    def delay(self, pid, call, how):
        """Delays a system call in all threads of the process. Returns the log of that call."""
        log = pathlib.Path(self.folder, "strace.log")
        tracer = subprocess.Popen(["strace", "-f", "-p", str(pid), "-o", log, "-e", f"trace={call}",
                                   "-e", f"inject={call}:delay_enter={how}"], stderr=subprocess.PIPE, text=True)
        self.addCleanup(tracer.communicate)
        self.addCleanup(tracer.terminate)
        self.assertIn("attached", tracer.stderr.readline())
        return log

    def assert_has_kept_the_lease(self):
        tail = self.succeeds(self.nemuri("replay", "--tail"))
        self.assertIn("not_leading -> ", tail)
        self.assertNotRegex(tail, "(?<!not_)(leading|held) -> not_leading")

    def test_each_confirmed_command_survives_a_full_disk(self):
        self.start()
        confirmed = set()
        for length in (100, 133, 166, 199):  # another write meets the end of the disk each time
            with self.assertRaises(OSError):
                (self.disk / "filler").write_bytes(bytes(4 << 20))
            for name in (f"n{length}-{number}" for number in range(30)):
                done = self.inhibit(name, "x" * length)
                if done.returncode != 0:
                    break
                confirmed.add(name)
            self.assertIn("Redis has not confirmed this command", done.stderr)
            self.kill_and_start()
            self.assertLessEqual(confirmed, self.inhibitors())
        self.assertTrue(confirmed)

    def test_a_command_waits_while_redis_holds_its_writes_back_for_a_slow_fsync(self):
        self.start()
        log = self.delay(self.redis_pid, "fdatasync", "4s")
        self.succeeds(self.inhibit("first"))
        self.until(lambda: "fdatasync" in log.read_text())
        self.succeeds(self.inhibit("second"))
        file, = self.state.glob("redis/appendonlydir/*.incr.aof")
        self.assertIn(b'"name":"second"', file.read_bytes())
        self.assert_has_kept_the_lease()

    def test_a_slow_fsync_does_not_cost_the_lease(self):
        self.succeeds(self.nemuri("init"))
        self.start()
        log = self.delay(self.controller.pid, "fsync", "6s:when=1")
        self.controller.send_signal(signal.SIGHUP)
        self.until(lambda: "fsync" in log.read_text())
        began = time.monotonic()
        self.succeeds(self.inhibit("meanwhile"))
        self.assertLess(time.monotonic() - began, 5)

        # All that makes a leader write a file: a reload, a definition, a join and a removal.
        self.spawn(NEMURI, "agent", "--host", "h1", "--redis", f"127.0.0.1:{self.proxy}", "--redis-user", "agent-h1",
                   "--redis-password-file", self.state / "secrets/agent-h1", "--state-dir", self.folder,
                   "--libvirt", "test:///default")
        self.until(lambda: list(self.state.glob("definitions/*")))
        host = setup_test.Host(self.folder, "srv2", "127.0.1.2")
        self.succeeds(host.type(self.succeeds(self.nemuri("host", "add", "srv2"))))
        self.succeeds(self.nemuri("host", "remove", "srv2"))

        threads = set(re.findall(r"^(\d+) +fsync", log.read_text(), re.MULTILINE))
        self.assertIn("DELAYED", log.read_text())
        self.assertTrue(threads)
        self.assertNotIn(str(self.controller.pid), threads)
        self.assert_has_kept_the_lease()


if __name__ == "__main__":
    if "NEMURI_OWN_MOUNTS" not in os.environ:
        os.execvpe("unshare", ["unshare", "--map-root-user", "--mount", sys.executable, *sys.argv],
                   {**os.environ, "NEMURI_OWN_MOUNTS": "1"})
    unittest.main()
