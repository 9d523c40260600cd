#!/usr/bin/python3
"""balloon.py: how a real guest follows its balloon, and which growth it survives under nemuri. Needs root, and NEMURI."""
import pathlib
import sys
import time

import libvirt

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "tests/lab"))
from lab import Lab, until  # noqa: E402
from memory_test import GUEST_MIB, RESERVES, Memory, boot  # noqa: E402
from pool import Controller  # noqa: E402


def mib(domain, figure):
    return domain.memoryStats()[figure] >> 10


def step(domain, name, change):
    began = time.monotonic()
    change()
    took = time.monotonic() - began
    time.sleep(3)
    print(f"{name:<20}{took:6.2f} s  " + "  ".join(f"{one} {mib(domain, one)} MiB" for one in ("actual", "rss", "usable")))


def resize(domain, size_mib):
    domain.setMemory(size_mib << 10)
    until(lambda: mib(domain, "actual") == size_mib, 60, "the balloon arrives")


def grow(lab, domain, mib_s):
    """The guest has no swap space, and stops when it runs out of memory."""
    before, usable, began = mib(domain, "actual"), mib(domain, "usable"), time.monotonic()
    lab("load", domain.name(), "90", str(mib_s), str(GUEST_MIB * 2 // 3))
    try:
        until(lambda: mib(domain, "actual") > before + 20, 60, "the guest gets more")
        answered = time.monotonic() - began
        until(lambda: mib(domain, "rss") > GUEST_MIB * 0.85, 60, "the guest has grown")
        result = f"got more after {answered:.1f} s, and had grown after {time.monotonic() - began:.1f} s"
        time.sleep(3)
        lab("verify", domain.name())
    except (AssertionError, KeyError, libvirt.libvirtError):
        result = "ran out of memory"
    print(f"{domain.name()}: {usable} of {before} MiB usable, {mib_s} MiB/s: {result}")


def main(lab):
    lab.up(1, Memory.host_options)
    boot(lab, vm0="h1", vm1="h1")
    host = libvirt.open(lab("uri", "h1"))
    guest = host.lookupByName("vm0")
    step(guest, "booted", lambda: None)
    step(guest, "read its disk", lambda: lab("cache", "vm0"))
    step(guest, "balloon inflated", lambda: resize(guest, GUEST_MIB // 3))
    step(guest, "balloon released", lambda: resize(guest, GUEST_MIB))
    with Controller(lab, {**RESERVES, "memory": {"reclaim": True}}) as controller:
        controller.follow()
        for autodeflate, mib_s in (("off", 30), ("off", 50), ("off", 75), ("off", 150), ("on", 400)):
            name = f"autodeflate-{autodeflate}-{mib_s}"  # nemuri remembers the need of each VM
            boot(lab, f"<memballoon model='virtio' autodeflate='{autodeflate}'/>", **{name: "h1"})
            guest = host.lookupByName(name)
            until(lambda: mib(guest, "actual") < GUEST_MIB * 2 // 3, 400, "nemuri has taken memory")
            time.sleep(5)
            grow(lab, guest, mib_s)
            lab("in", "h1", "virsh", f"destroy {name}; undefine {name}")


if __name__ == "__main__":
    with Lab() as the_lab:
        main(the_lab)
