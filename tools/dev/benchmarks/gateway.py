#!/usr/bin/python3
"""gateway.py: what the pool's libvirt socket costs, on a lab of two hosts with 2 000 VMs. Needs root, and NEMURI."""
import pathlib
import statistics
import sys
import time

import libvirt

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "tests/lab"))
from lab import Lab, until  # noqa: E402
from other_tools import tiny_vm  # noqa: E402
from pool import Controller  # noqa: E402

VMS = 2000


def measure(controller, name, times, call):
    """The CPU is that of the whole controller, so it includes its other work in that time."""
    def cpu_ms():
        return sum(int(path.read_text().split()[0]) for path in pathlib.Path(f"/proc/{controller.process.pid}/task").glob("*/schedstat")) / 1e6
    before, took = cpu_ms(), []
    for _ in range(times):
        began = time.monotonic()
        call()
        took.append(1000 * (time.monotonic() - began))
    print(f"{name:<24}{(cpu_ms() - before) / times:6.2f} ms of CPU {statistics.median(took):8.2f} ms for the client")


def main(lab):
    lab.up(2)
    hosts = [libvirt.open(lab("uri", name)) for name in lab.names]
    for n in range(VMS):
        hosts[n % 2].defineXML(tiny_vm(f"vm{n}"))
    with Controller(lab, {"power": {"never_sleep": lab.names}, "snapshot_every": "5m"}) as controller:
        controller.follow()
        pool = libvirt.open(f"qemu:///system?socket={controller.socket}.libvirt")
        until(lambda: len(pool.listAllDomains()) == VMS, 120, "the controller knows all VMs")
        vm = pool.lookupByName("vm7")
        vm.create()
        measure(controller, f"list {VMS} VMs", 100, pool.listAllDomains)
        measure(controller, "look up a name", 500, lambda: pool.lookupByName("vm7"))
        measure(controller, "read a definition", 2000, vm.XMLDesc)
        measure(controller, "change a VM", 200, lambda: vm.setAutostart(0))


if __name__ == "__main__":
    with Lab() as the_lab:
        main(the_lab)
