#!/usr/bin/python3
"""disks.py: how long a real guest with a local disk needs to move and to return, against libvirt's own copy.

Needs root, NEMURI, and 10 GiB of disk space.
"""
import os
import pathlib
import random
import statistics
import sys
import time
from collections.abc import Callable

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "tests/lab"))
from lab import NEMURI, Lab, run  # type: ignore  # noqa: E402
from local_disks import DATA, IMAGES, MIB, disk, outside  # type: ignore  # noqa: E402
from pool import Controller  # type: ignore  # noqa: E402

DATA_MIB, SIZE_MIB = 4096, 8192
CHANGED, CHANGE_BYTES = 0.03, 16 << 10  # a page of InnoDB
ROUNDS = 3


def fill(file: pathlib.Path) -> None:
    with open(file, "wb") as out:
        for _ in range(DATA_MIB):
            out.write(os.urandom(MIB))
        out.truncate(SIZE_MIB * MIB)


def change(file: pathlib.Path) -> None:
    places = range(0, DATA_MIB * MIB, CHANGE_BYTES)
    with open(file, "r+b") as out:
        for place in random.sample(places, int(len(places) * CHANGED)):
            os.pwrite(out.fileno(), os.urandom(CHANGE_BYTES), place)


def measure(lab: Lab, source: str, move: Callable[[], object]) -> tuple[float, float]:
    """Returns the seconds, and the MiB that the source has sent. The page cache has none of the disks before."""
    def sent() -> int:
        return int(lab("in", source, "cat", "/sys/class/net/eth0/statistics/tx_bytes"))

    for file in pathlib.Path(lab.folder).glob("hosts/*/var/images/**/data.raw"):
        with open(file, "rb") as cached:
            os.fsync(cached)
            os.posix_fadvise(cached.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    before, began = sent(), time.monotonic()
    move()
    return time.monotonic() - began, (sent() - before) / MIB


def one_round(lab: Lab) -> dict[str, tuple[float, float]]:
    """The guest begins on h1."""
    def by_nemuri(target: str) -> None:
        run(NEMURI, "migrate", "vm0", target, "--socket", controller.socket, limit=600)

    def by_libvirt() -> None:
        lab("in", "h1", "virsh", "migrate", "--live", "--p2p", "--persistent", "--undefinesource", "--tls",
            "--copy-storage-all", "vm0", lab("uri", "h2"))

    out = {}
    with Controller(lab, {"migration": {"local_disks": True}, "power": {"never_sleep": lab.names}}) as controller:
        controller.follow().wait(60, actor="vm", name="vm0", to="running")
        out["first move"] = measure(lab, "h1", lambda: by_nemuri("h2"))
        change(outside(lab, "h2", DATA))
        out["return"] = measure(lab, "h2", lambda: by_nemuri("h1"))
    lab("in", "h2", "sh", "-c", f"rm -r {IMAGES}/.nemuri; truncate -s {SIZE_MIB}M {DATA}")
    out["virsh"] = measure(lab, "h1", by_libvirt)
    return out


def main() -> None:
    rounds = []
    for _ in range(ROUNDS):
        with Lab() as lab:
            lab.up(2, ["--qemu-10", "--local-disks", "--capacity", "2"])
            for host in lab.names:
                lab("in", host, "mkdir", "-p", IMAGES)
                lab("slow", host, "1000")
            fill(outside(lab, "h1", DATA))
            lab("guest", "h1", "vm0", "--persistent", "--disk", disk(DATA, "vda"))
            rounds.append(one_round(lab))
    print(f"a disk of {SIZE_MIB} MiB with {DATA_MIB} MiB of data, at 1 Gbit/s; medians of {ROUNDS}")
    for name in rounds[0]:
        seconds, mib = (statistics.median(figures) for figures in zip(*(one[name] for one in rounds)))
        print(f"{name:12}{seconds:7.1f} s{mib:8.0f} MiB sent, with the guest's memory")


if __name__ == "__main__":
    main()
