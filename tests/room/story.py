"""What the tests in the machine room (tools/room) share. srv1 has Debian 13, and srv2 has Debian 12."""
import atexit
import concurrent.futures
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lab"))
import sealing_guest  # noqa: E402, F401
from lab import REPO, run, until  # noqa: E402
from tail import Tail  # noqa: E402

ROOM_TOOL = f"{REPO}/tools/room"
HOSTS = ("srv1", "srv2")
LONG = 900  # s
AGE_OF_CONTROLLER = '$((1 + $(date +%s) - $(date +%s -d "$(systemctl show -P ExecMainStartTimestamp nemuri)")))'


def room(*words, **options):
    return run(ROOM_TOOL, *words, **{"limit": LONG, "input": "", **options}).stdout


def on(host, commands, **options):
    return room("in", host, f"set -e; {commands}", **options)


def status():
    """Empty while the controller does not run."""
    return on("srv1", "nemuri status --wide", check=False)


def together(*jobs):
    with concurrent.futures.ThreadPoolExecutor() as threads:
        return [job.result() for job in [threads.submit(job) for job in jobs]]


def soon(condition, what, limit=LONG):
    return until(lambda: condition() or time.sleep(5), limit, what)


def quick_start(words):
    """The commands of the README's block that has these words."""
    section = pathlib.Path(REPO, "README.md").read_text(encoding="utf-8").split("## Quick start")[1]
    return next(block for block in re.findall(r"```sh\n(.*?)```", section, re.S) if words in block)


def join_pool(story, settings):
    """Installs the packages, and leaves both hosts in a new pool, in a dry run."""
    agent = "apt install ./build/packages/nemuri-agent.deb"
    together(lambda: on("srv1", quick_start("apt install") + agent), lambda: on("srv2", agent))
    on("srv1", "echo secret >bmc; nemuri init --bmc-user admin --bmc-password-file bmc")
    on("srv1", "systemctl set-property nemuri CPUWeight=5000")  # or its Redis misses answers while libvirt works
    on("srv1", "cd /etc/nemuri; cat >>conf.yaml; sed -i '/^redis:/a\\  lease: 30s' conf.yaml", input=settings)
    on("srv1", "systemctl restart nemuri")
    for host in HOSTS:  # emulation alone keeps their one core busy
        on(host, "mkdir -p /etc/nemuri; echo 'capacity-cores = 8' >/etc/nemuri/agent.ini")
    lines = on("srv1", "nemuri host add srv1 srv2")
    joins = {host: re.search(f".*# on {host}$", lines, re.M)[0] for host in HOSTS}
    together(*(lambda host=host: on(host, "sh", input=joins[host]) for host in HOSTS))
    for host in HOSTS:
        story.said(actor="host", name=host, to="awake")


def make_packages(folder):
    if "VERSION_CODENAME=bookworm" in pathlib.Path("/etc/os-release").read_text(encoding="utf-8"):
        return run(f"{REPO}/tools/package", folder, limit=None)
    script = '"$0" "$1" sh -c "tools/package >&2 && tar -C build/packages -c ." | tar -C "$2" -x'
    return run("sh", "-c", script, f"{REPO}/tools/in-debian", "bookworm", folder, limit=None)


class Story(unittest.TestCase):
    """Tests that run in the order of their names, and need each other.

    With NEMURI_ROOM, they use that room, and leave it up.
    """
    tail = None

    @classmethod
    def setUpClass(cls):
        atexit.register(cls.doClassCleanups)  # unittest does not clean up after Ctrl-C
        signal.signal(signal.SIGTERM, signal.default_int_handler)
        cls.addClassCleanup(cls.end_tail)
        if "NEMURI_ROOM" in os.environ:
            return
        scratch = tempfile.mkdtemp(prefix="nemuri-room.", dir="/var/tmp")
        cls.addClassCleanup(shutil.rmtree, scratch)
        make_packages(scratch)
        os.environ["NEMURI_ROOM"] = f"{scratch}/room"
        cls.addClassCleanup(room, "down")
        room("up", str(len(HOSTS)), scratch, "trixie", "bookworm", limit=2 * LONG)

    @classmethod
    def end_tail(cls):
        if cls.tail:
            cls.tailer.kill()
            cls.tailer.wait()
            cls.tail.close()
        cls.tail = None

    def forget_controller(self):
        """A new controller has a new tail."""
        self.end_tail()
        self.mark = -1

    def has_failed(self):
        return self._outcome.result.errors or self._outcome.result.failures

    def setUp(self):
        if self.has_failed():
            self.skipTest("an earlier step has failed")
        self.began, self.mark = time.monotonic(), self.tail.mark() if self.tail else -1

    def tearDown(self):
        lines = self.tail.find(self.mark) if self.tail else []
        print(f"{time.monotonic() - self.began:.0f} s", *lines, sep="\n", flush=True)
        if self.has_failed():
            print(on("srv1", "journalctl -n 25 --no-pager -u nemuri; nemuri status", check=False, limit=120))

    def said(self, after=None, **wanted):
        """The first such line of the tail in this step."""
        if not self.tail:
            ours, theirs = socket.socketpair()
            with theirs:
                type(self).tail = Tail(ours)
                command = [ROOM_TOOL, "in", "srv1", f"nemuri tail --json --since {AGE_OF_CONTROLLER}s"]
                type(self).tailer = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=theirs)
        return self.tail.wait(LONG, self.mark if after is None else after, **wanted)
