"""A lab whose guest has local disks, and writes numbered blocks to the first one all the time."""
import os
import pathlib

from lab import until
from pool import PoolTest

ROOT = "/var/lib/libvirt/root"  # see tools/dev/lab/copier.sh
IMAGES = "/var/lib/libvirt/images"
DISK, DATA, BASE, SEED = (f"{IMAGES}/{name}" for name in ("vm0.qcow2", "data.raw", "base.qcow2", "seed.iso"))
SHARED = "/srv/shared/data.raw"
MIB = 1 << 20
BLOCK, BLOCKS = 16 << 10, 8192  # of tools/dev/workload; the guest then begins again at the first block


def outside(lab, host, path):
    """Where the lab's machine has this file of a host."""
    return pathlib.Path(lab.folder, "hosts", host, "var", path.removeprefix("/var/lib/libvirt/"))


def disk(path, target, kind="raw", device="disk"):
    return (f"<disk type='file' device='{device}'><driver name='qemu' type='{kind}' discard='unmap' cache='none'/>"
            f"<source file='{path}'/><target dev='{target}'/></disk>")


class LocalDisksTest(PoolTest):
    """vm0 runs on h1. It has a qcow2 with a base image, a thin raw file, a shared disk, and a CD for cloud-init."""
    guests, host_options = [], ("--storage", "--qemu-10", "--local-disks")

    def setUp(self):
        super().setUp()
        for host in self.lab.names:
            self.lab("in", host, "sh", "-c", f"rm -rf {IMAGES} {ROOT}/var/lib/*; mkdir {IMAGES}")
            self.lab("agent", host, "stop")
            self.lab("agent", host, "start")
        self.file("h1", DATA).write_bytes(os.urandom(8 * MIB))
        self.file("h1", SEED).write_bytes(bytes(32808) + b"cidata".ljust(32) + bytes(2008))
        self.lab("in", "h1", "sh", "-ec", f"qemu-img convert -O qcow2 {DATA} {BASE}; truncate -s 1G {DATA}; "
                 f"qemu-img create -q -f qcow2 -F qcow2 -b {BASE} {DISK} 1G; truncate -s 1M {SHARED}")
        disks = disk(DISK, "vda", "qcow2") + disk(DATA, "vdb") + disk(SHARED, "vdc") + disk(SEED, "hdc", device="cdrom")
        self.lab("guest", "h1", "vm0", "--persistent", "--io-rate", "20", "--disk", disks)
        self.uuid = self.virsh("h1", "domuuid", "vm0")

    def file(self, host, path):
        return outside(self.lab, host, path)

    def real_names(self, host):
        return sorted(f"{IMAGES}/{name}" for name in os.listdir(self.file(host, IMAGES)) if name != ".nemuri")

    def hidden_names(self, host):
        return sorted(path.name for path in self.file(host, IMAGES).glob(".nemuri/*/*"))

    def definition(self, host):
        return self.virsh(host, "dumpxml", "--migratable", "--inactive", "vm0")

    def written(self):
        return self.lab.figures("stat", "vm0")["written_blocks"]

    def let_guest_write(self):
        """Returns the number of blocks that it had written before."""
        before = self.written()
        until(lambda: self.written() > before + 10, 60, "the guest writes")
        return before

    def kill_qemu(self, host):
        self.lab("in", host, "sh", "-c", "kill -9 $(cat /run/libvirt/qemu/vm0.pid)", check=False)

    def blocks_on_disk(self, host, path=DISK):
        """Returns the number in the first block, and how many blocks follow each other as the guest wrote them."""
        self.lab("in", host, "qemu-img", "convert", "-O", "raw", path, f"{ROOT}/flat")
        with open(self.file(host, f"{ROOT}/flat"), "rb") as flat:
            first = int.from_bytes(flat.read(8), "little")
            flat.seek(0)
            is_next = (flat.read(BLOCK) == (first + place).to_bytes(8, "little") * (BLOCK // 8)
                       for place in range(BLOCKS))
            return first, next((place for place, fits in enumerate(is_next) if not fits), BLOCKS)
