#!/usr/bin/python3
"""migration.py: the work and the huge pages that a real guest loses when nemuri moves it at 1 Gbit/s.

Before that, the CPU that a migration costs with and without encryption. Needs root, and NEMURI.
"""
import contextlib
import pathlib
import re
import statistics
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "tests/lab"))
from lab import Lab, until  # noqa: E402
from pool import Controller  # noqa: E402

GUEST_MIB, USED_MIB = 896, 640
QEMU_GB = 0.04  # its own memory


class Guest:
    def __init__(self, lab):
        self.lab, self.host = lab, "h1"
        lab.boot(["vm0"], ["--memory", str(GUEST_MIB)])
        lab.load("vm0", 90, 200, USED_MIB)
        until(lambda: lab.figures("stat", "vm0")["dirtied_mib"] > USED_MIB + 4, 120, "the guest has filled its memory")
        lab.load("vm0", 0, 0)

    def requests_while(self, action):
        """The requests that it served, and the time by its own clock, which goes on during a downtime."""
        before = self.lab.figures("stat", "vm0")
        action()
        after = self.lab.figures("stat", "vm0")
        return after["requests"] - before["requests"], float(after["up"]) - float(before["up"])

    def move(self, controller, hot_mib):
        self.lab("read", "vm0", str(USED_MIB), str(hot_mib))
        served, took = self.requests_while(lambda: time.sleep(10))
        rate, huge_before, mark = served / took, self.lab.huge_mib(self.host, "vm0"), controller.tail.mark()
        self.host = "h2" if self.host == "h1" else "h1"
        served, took = self.requests_while(lambda: controller.command("migrate", "vm0", self.host))
        first, last = (controller.tail.wait(10, mark, actor="migration", to=phase) for phase in ("copying", "complete"))
        moved_s = (last["t_ms"] - first["t_ms"]) / 1000
        time.sleep(max(0, last.read_at + 60 - time.monotonic()))
        self.lab.verify("vm0")
        return (f"{moved_s:5.1f} s, {100 * (took - served / rate) / moved_s:3.0f} % of its work lost, "
                f"{100 * self.lab.huge_mib(self.host, 'vm0') / max(huge_before, 1):3.0f} % of {huge_before} MiB in huge pages after a minute")

    def cpu_s(self):
        """What both hosts have used, the source first."""
        def of(host):
            text = self.lab("in", host, "sh", "-c", "cd /run/nemuri/cgroup; cat cpuacct.usage || head -n 1 cpu.stat")
            return int(re.search(r"\d+", text)[0]) / (1e6 if "usec" in text else 1e9)
        return [of(host) for host in sorted(self.lab.names, key=lambda host: host != self.host)]

    def cost_of_move(self, controller):
        """CPU seconds of the source and of the target for each GB, and Gbit/s."""
        before, mark, target = self.cpu_s(), controller.tail.mark(), "h2" if self.host == "h1" else "h1"
        controller.command("migrate", "vm0", target)
        after = self.cpu_s()
        first, last = (controller.tail.wait(10, mark, actor="migration", to=phase) for phase in ("copying", "complete"))
        self.host = target
        gb = int(re.search(r"rss (\d+)", self.lab("in", target, "virsh", "dommemstat", "vm0"))[1]) * 1024 / 1e9 - QEMU_GB
        return [(late - early) / gb for early, late in zip(before, after)] + [8000 * gb / (last["t_ms"] - first["t_ms"])]


@contextlib.contextmanager
def controlled(lab, **migration):
    with Controller(lab, {"migration": migration, "power": {"never_sleep": lab.names}}) as controller:
        controller.follow().wait(60, actor="vm", name="vm0", to="running")
        yield controller


def compare_encryption(lab, guest):
    for mode in ("auto", "postcopy"):
        plain = None
        for tls in (False, True):
            with controlled(lab, mode=mode, tls=tls) as controller:
                source, target, gbit = map(statistics.median, zip(*(guest.cost_of_move(controller) for _ in range(5))))
            plain = plain or target
            print(f"{mode:<9} {'encrypted' if tls else 'plain':<10} CPU for each GB: source {source:.1f} s, "
                  f"target {target:.1f} s ({target / plain:.1f} times); {gbit:.1f} Gbit/s", flush=True)


def main(lab):
    lab.up(2, ["--qemu-10", "--capacity", "2"])
    guest = Guest(lab)
    compare_encryption(lab, guest)
    for host in lab.names:
        lab("slow", host, "1000")
    for mode in ("auto", "postcopy"):
        with controlled(lab, mode=mode) as controller:
            for name, hot_mib in (("all its memory", USED_MIB), ("a hot twentieth", USED_MIB // 20)):
                print(f"{mode:<9} reads {name:<16}{guest.move(controller, hot_mib)}", flush=True)


if __name__ == "__main__":
    with Lab() as the_lab:
        main(the_lab)
