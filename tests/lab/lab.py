"""The machine's lab: its hosts and guests for a test class, and what must not be left of them."""
import fcntl
import glob
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

REPO = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(REPO, "tools", "dev", "lab"))
from fault import LAB_TOOL, REDIS, RunningLab, fault, run  # noqa: E402, F401

NEMURI = os.environ.get("NEMURI", os.path.join(REPO, "build", "nemuri"))
SCRATCH = "nemuri-lab-test."
REDIS_PORT = 7379
LAB_IS_FREE_WITHIN = int(os.environ.get("NEMURI_LAB_WAIT", "60"))  # s; one machine has one lab
ADDRESS = "10.77.0.254"
STORAGE_ADDRESS, SHARED = "10.77.0.60", "/srv/shared"  # of a lab with --storage
BUSY, IDLE = 65, 2  # % of a vCPU: a host has room for one busy guest, and two overload it

WINDOW_S = 4
SETTINGS = {
    "snapshot_every": "10s",
    "window": f"{WINDOW_S}s",
    "hold": {"default": "1h", "manual": "0s"},  # so a VM stays where a test has moved it
    "admission": {"memory_reserve": "128MiB"},
    "libvirt": {"uri": "qemu+tcp://ADDRESS/system"},
    # They have no clock of their own, and see the terminals of the machine; tests wake them by hand.
    "power": {"wake_test": {"mode": "off"}, "max_sleep": "0s", "manual_grace": "0s"},
}

# Hosts are woken by this, so that a test can count the calls and let them come to nothing.
WAKE = """#!/bin/sh
echo "$1" >>"{scratch}/wakes"
[ -e "{scratch}/no-wake-$1" ] || exec "{tool}" wake "$1"
"""


def content_of(path):
    with open(path, encoding="utf-8") as text:
        return text.read()


def until(condition, within, what):
    """What `condition` returns once it is true; an AssertionError after `within` seconds."""
    end = time.monotonic() + within
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > end:
            raise AssertionError(f"not within {within} s: {what}")
        time.sleep(0.05)


def merged(base, changes):
    out = dict(base)
    for key, value in changes.items():
        out[key] = {**out.get(key, {}), **value} if isinstance(value, dict) else value
    return out


class Lab(RunningLab):
    """One of a test's own; see docs/lab.md."""

    def __init__(self):
        self.scratch = tempfile.mkdtemp(prefix=SCRATCH)
        locked(self.scratch)  # until this process ends
        super().__init__(dict(os.environ, NEMURI_LAB=os.path.join(self.scratch, "lab"), NEMURI=NEMURI))
        self.names = []
        self.limit = 240  # s: of `up`, on a machine that is busy
        self.busy = set()  # guests with a load
        self.worked_at = 0  # when a guest last booted, or stopped being busy

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.down()

    def up(self, hosts, options=()):
        self.names = [f"h{n + 1}" for n in range(hosts)]
        remove_lab_of_killed_test()
        until(lambda: not owner_of_bridge(), LAB_IS_FREE_WITHIN, "the machine's lab is free")
        self.limit = 1800 if "--cloud" in options else self.limit
        self("up", str(hosts), *options)

    def boot(self, guests, options):
        starts = [subprocess.Popen([LAB_TOOL, "guest", "h1", name, *options], env=self.environment) for name in guests]
        codes = [start.wait() for start in starts]
        assert codes == [0] * len(guests), f"guests: exit codes {codes}"
        self.worked_at = time.monotonic() if guests else self.worked_at

    def reset(self, guests, options):
        """Awake hosts, new guests on h1, no other domain, and a pool that no controller has seen."""
        for host in self.names:
            self("wake", host)
        for folder in ("redis", "definitions", "missed"):
            shutil.rmtree(f"{self.folder}/nemuri/{folder}", ignore_errors=True)
        for host in self.names:
            for name in self("in", host, "virsh", "-q", "list", "--name", "--all").split():
                self("in", host, "virsh", "-q", f"destroy {name}; undefine {name} --managed-save --snapshots-metadata "
                     "--checkpoints-metadata", check=False)
        self.boot(guests, options)

    def load(self, vm, percent, dirty_mib_s=2, wss_mib=16):
        self("load", vm, str(percent), str(dirty_mib_s), str(wss_mib))
        if percent > IDLE:
            self.busy.add(vm)
        elif vm in self.busy:
            self.busy.remove(vm)
            self.worked_at = time.monotonic()

    def verify(self, vm):
        """Fails if the guest's memory, disk or TCP connection was ever damaged. Returns the guest's figures."""
        return self.figures("verify", vm)

    def figures(self, order, vm):
        words = (word.split("=") for word in self(order, vm).split())
        return {key: int(value) if value.isdigit() else value for key, value in words}

    def huge_mib(self, host, vm):
        """The memory of the VM's QEMU that is in transparent huge pages."""
        rollup = self("in", host, "sh", "-c", f"cat /proc/$(cat /run/libvirt/qemu/{vm}.pid)/smaps_rollup")
        return int(rollup.split("AnonHugePages:")[1].split()[0]) >> 10

    def calm_down(self):
        """Agents keep their samples until a controller starts. Waits until its first window has no earlier work."""
        time.sleep(max(0, self.worked_at + WINDOW_S + 1 - time.monotonic()))

    def state_of(self, host):
        return dict(line.split() for line in self("hosts").splitlines())[host]

    def conf(self, settings):
        """conf.yaml of the pool. JSON is YAML, hence one line of it a section."""
        wake = os.path.join(self.scratch, "wake")
        base = {"pool": "lab", "state_dir": f"{self.folder}/nemuri", "hosts": self.equal_hosts(awake=1),
                "redis": {"listen": f"{ADDRESS}:{REDIS_PORT}"}}
        all_of_it = merged(merged(base, SETTINGS), settings)
        with open(wake, "w", encoding="utf-8") as out:
            out.write(WAKE.format(scratch=self.scratch, tool=LAB_TOOL))
        os.chmod(wake, 0o755)
        return "".join(f"{key}: {json.dumps(value)}\n" for key, value in all_of_it.items())

    def equal_hosts(self, awake):
        """The setting `hosts`. The first `awake` hosts never sleep."""
        return [{"name": name, "may_sleep": n >= awake, "wake": [{"exec": [f"{self.scratch}/wake", name]}]}
                for n, name in enumerate(self.names)]

    def let_wakes_fail(self, host, fail=True):
        path = pathlib.Path(self.scratch, f"no-wake-{host}")
        path.touch() if fail else path.unlink()

    def wakes_of(self, host):
        path = f"{self.scratch}/wakes"
        return content_of(path).split().count(host) if os.path.exists(path) else 0

    def down(self):
        self("down", check=False)
        left = until_none(self.leftovers, within=10)
        shutil.rmtree(self.scratch, ignore_errors=True)
        assert not left, f"left behind: {left}"

    def leftovers(self):
        """Processes, mounts, cgroups, links and folders of the lab that are still there."""
        word = self.scratch.encode()
        found = [path for path in glob.glob("/proc/[0-9]*/cmdline") if mentions(path, word)]
        found += [path for path in glob.glob("/proc/[0-9]*/mountinfo") if mentions(path, word)]
        found += [path for path in glob.glob("/proc/[0-9]*/cwd") if is_in(path, self.scratch)]
        if owner_of_bridge() in ("", self.folder):  # else somebody else's lab came up meanwhile
            found += glob.glob("/sys/fs/cgroup/nemuri-lab.*") + glob.glob("/sys/fs/cgroup/*/nemuri-lab.*")
            found += glob.glob("/sys/class/net/lab*")
        return found + ([self.folder] if os.path.exists(self.folder) else [])


def owner_of_bridge():
    """The folder of the lab that is up, if one is."""
    try:
        return content_of("/sys/class/net/labbr/ifalias").strip()
    except OSError:
        return ""


def locked(folder):
    """Locks the folder, and returns its descriptor. None: the folder is gone, or another process has locked it."""
    try:
        descriptor = os.open(folder, os.O_RDONLY)
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        return descriptor
    except OSError:
        return None


def remove_lab_of_killed_test():
    """ctest kills a test at its time limit. Its lab would make all later tests fail."""
    folder = owner_of_bridge()
    scratch = os.path.dirname(folder)
    if os.path.basename(scratch).startswith(SCRATCH) and locked(scratch) is not None:
        run(LAB_TOOL, "down", env=dict(os.environ, NEMURI_LAB=folder), check=False)
        shutil.rmtree(scratch, ignore_errors=True)


def mentions(path, word):
    try:
        return word in pathlib.Path(path).read_bytes()
    except OSError:  # it ended meanwhile
        return False


def is_in(link, folder):
    try:
        return os.readlink(link).startswith(folder)
    except OSError:
        return False


def until_none(look, within):
    end = time.monotonic() + within
    while (found := look()) and time.monotonic() < end:
        time.sleep(0.1)
    return found
