"""The pool of a soak: a lab, and a controller that is followed from one start of it to the next."""
import os
import signal
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from lab import IDLE, NEMURI, Lab  # noqa: E402, F401
from pool import Controller  # noqa: E402
import fault  # noqa: E402

SETTINGS = {"migration": {"status_timeout": "12s", "resume_wait": "2s", "resume_timeout": "60s",
                          "cool_down": "5s", "max_cool_down": "20s"},
            "hold": {"default": "4s"}, "host": {"quarantine": "20s"},
            "redis": {"keep": "24h"},  # all of it is replayed
            "power": {"wake_method_timeout": "10s", "wake_timeout": "20s", "min_backoff": "5s",
                      "max_backoff": "20s"}}
PID_FILES = "/run/libvirt/qemu"


def say(text):
    print(f"{time.strftime('%H:%M:%S')} {text}", flush=True)


class SoakedPool:
    def __init__(self, guests, clocked):
        self.guests = [f"vm{n}" for n in range(guests)]
        self.clocked = clocked
        self.lab = Lab()
        self.controller = None
        self.lines = []   # of all tails, as far as they were looked at
        self.looked_at = 0  # lines of the tail that is on

    def up(self, hosts):
        self.lab.up(hosts, ["--storage"])
        self.lab.boot(self.guests, ["--persistent"])
        self.lab.limit = fault.LIMIT_S

    def start_anew(self, vm):
        """On h1, and nothing of it is left elsewhere. Whether it could be done."""
        self.lab_does("wake", "h1")
        for host in self.lab.names:
            self.lab_does("in", host, "virsh", "-q", "destroy", vm)
            self.lab_does("in", host, "virsh", "-q", "undefine", "--managed-save", vm)
        return self.lab_does("guest", "h1", vm, "--persistent")

    def controller_starts(self):
        """Whether it does."""
        self.controller = Controller(self.lab, SETTINGS, clocked=self.clocked)
        try:
            self.controller.follow()
            self.looked_at = 0
            return True
        except AssertionError as error:
            say(f"  the controller does not start: {error}: {self.controller.log()[-500:]}")
            self.controller.end(signal.SIGKILL)
            return False

    @property
    def tail(self):
        return self.controller.tail

    def news(self):
        """Lines of the tail that were not looked at; a new tail begins with the end of the last one."""
        lines = self.tail.lines[self.looked_at:]
        self.looked_at += len(lines)
        news = [line for line in lines if line not in self.lines]
        self.lines += news
        return news

    def load(self, vm, *load):
        return self.tried(self.lab.load, vm, *load)

    def lab_does(self, *words):
        return self.tried(self.lab, *words)

    @staticmethod
    def tried(call, *words):
        """Whether it could be done: the guest may be in the middle of something, say."""
        try:
            call(*words)
            return True
        except AssertionError:
            return False

    def idle(self, vm):
        return self.load(vm, IDLE)

    def awake(self):
        return [host for host in self.lab.names if self.lab.state_of(host) == "awake"]

    def states(self):
        """{guest: {host: state}}, of all hosts that are awake and have the domain."""
        lists = {host: self.domains(host) for host in self.awake()}
        return {vm: {host: seen[vm] for host, seen in lists.items() if vm in seen} for vm in self.guests}

    def domains(self, host):
        """{name: state}; none if the host falls asleep meanwhile."""
        try:
            lines = self.lab("in", host, "virsh", "-q", "list", "--all").splitlines()
        except AssertionError:
            if self.lab.state_of(host) == "awake":
                raise
            return {}
        return dict(line.split(maxsplit=2)[1:] for line in lines)

    def nowhere(self):
        """Guests that run on no host, in a tuple; None if a host can't be asked now, as it falls asleep, say."""
        try:
            return ({vm for vm, on in self.states().items() if not set(on.values()) - {"shut off"}},)
        except AssertionError:
            return None

    def target_of(self, vm):
        """None if it does not move, or the controller is busy."""
        try:
            vms = self.controller.status()["vms"]
        except AssertionError:
            return None
        return next((seen.get("target") for seen in vms if seen["name"] == vm), None)

    def hangs(self, vm):
        """The host on which QEMU's main thread waits for a lock or a page for three seconds (libvirt.md C6).
        libvirt cannot tell: it blocks all questions to the target of a broken postcopy."""
        look = f"for n in 1 2 3 4; do grep -qE 'futex|userfault' /proc/$(cat {PID_FILES}/{vm}.pid)/wchan || exit 1; sleep 1; done"
        return next((host for host in self.awake() if self.lab_does("in", host, "sh", "-c", look)), None)

    def end(self):
        if self.controller and self.controller.process.poll() is None:
            self.controller.end()
        self.lab.down()
