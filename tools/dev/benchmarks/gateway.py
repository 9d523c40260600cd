#!/usr/bin/python3
"""gateway.py: what the pool's libvirt socket costs, on a lab of two hosts with 2 000 VMs, and its rate for a volume. Needs root, and NEMURI."""
import os
import pathlib
import statistics
import sys
import time

import libvirt

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "tests/lab"))
from lab import Lab, run, until  # noqa: E402
from other_tools import tiny_vm  # noqa: E402
from pool import Controller  # noqa: E402

VMS = 2000
VOLUME_MIB, TRANSFERS = 1024, 3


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


def compare_streams(lab, pool_uri):
    """virsh moves the same volume of h1 through both addresses in turn."""
    file = pathlib.Path(lab.scratch, "volume")
    file.write_bytes(os.urandom(1 << 20) * VOLUME_MIB)
    run("virsh", "-c", lab("uri", "h1"), "pool-define-as big dir --target /var/lib/libvirt/big; pool-start --build big; "
        f"vol-create-as big big.raw {VOLUME_MIB}M")
    for verb, other_end in (("upload", file), ("download", "/dev/null")):
        rates = {lab("uri", "h1"): [], pool_uri: []}
        for uri in list(rates) * TRANSFERS:
            began = time.monotonic()
            run("virsh", "-c", uri, f"vol-{verb} big.raw {other_end} big", limit=600)
            rates[uri].append(VOLUME_MIB / (time.monotonic() - began))
        plain, pool = map(statistics.median, rates.values())
        print(f"{verb + ' of 1 GiB':<24}{pool:6.0f} MiB/s, {100 * pool / plain:.0f} % of plain libvirt's {plain:.0f} MiB/s")


def main(lab):
    lab.up(2, ["--storage"])
    hosts = [libvirt.open(lab("uri", name)) for name in lab.names]
    for n in range(VMS):
        hosts[n % 2].defineXML(tiny_vm(f"vm{n}"))
    with Controller(lab, {"power": {"never_sleep": lab.names}, "snapshot_every": "5m"}) as controller:
        controller.follow()
        pool_uri = f"qemu:///system?socket={controller.socket}.libvirt"
        pool = libvirt.open(pool_uri)
        until(lambda: len(pool.listAllDomains()) == VMS, 120, "the controller knows all VMs")
        vm = pool.lookupByName("vm7")
        vm.create()
        measure(controller, f"list {VMS} VMs", 100, pool.listAllDomains)
        measure(controller, "look up a name", 500, lambda: pool.lookupByName("vm7"))
        measure(controller, "read a definition", 2000, vm.XMLDesc)
        measure(controller, "change a VM", 200, lambda: vm.setAutostart(0))
        compare_streams(lab, pool_uri)


if __name__ == "__main__":
    with Lab() as the_lab:
        main(the_lab)
