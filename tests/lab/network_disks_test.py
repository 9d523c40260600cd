#!/usr/bin/python3
"""Disks that QEMU reaches by its own clients. nemuri migrates a guest that writes to one, there and back."""
import pathlib
import unittest
import uuid

from lab import STORAGE_ADDRESS, until
from pool import PoolTest

IQN = "iqn.2011-01.test.nemuri:disk"
# One monitor, and one OSD that keeps its data in memory.
CEPH_CONF = f"""[global]
fsid = {uuid.uuid4()}
mon host = {STORAGE_ADDRESS}
auth cluster required = none
auth service required = none
auth client required = none
osd pool default size = 1
osd objectstore = memstore
osd op queue = wpq
mon data = /srv/mon
mon data avail crit = 0
osd data = /srv/osd
crash dir = /srv/crash
run dir = /run
"""


class NetworkDisks(PoolTest):
    guests, host_options = [], ("--storage",)

    def test_nbd(self):
        self.serve(f"""truncate -s 64M /srv/nbd
            qemu-nbd --fork --persistent --shared 8 --format raw --export-name disk --bind {STORAGE_ADDRESS} /srv/nbd""")
        self.there_and_back("nbd", "disk", 10809)

    def test_iscsi(self):
        self.serve(f"""truncate -s 64M /srv/lun
            tgtd
            until tgtadm --mode system --op show; do sleep 0.1; done
            tgtadm --mode target --op new --tid 1 --targetname {IQN}
            tgtadm --mode logicalunit --op new --tid 1 --lun 1 --backing-store /srv/lun
            tgtadm --mode target --op bind --tid 1 --initiator-address ALL""")
        self.there_and_back("iscsi", f"{IQN}/1", 3260)

    def test_rbd(self):
        pathlib.Path(self.lab.folder, "hosts/storage/srv/ceph.conf").write_text(CEPH_CONF, encoding="utf-8")
        self.serve("""export CEPH_CONF=/srv/ceph.conf
            mkdir /srv/mon /srv/osd /var/log/ceph
            ceph-mon --id a --mkfs
            ceph-mon --id a
            ceph osd create
            ceph-osd --id 0 --mkfs
            ceph-osd --id 0
            ceph osd pool create vms 1
            rbd create --size 64M vms/disk""")
        self.there_and_back("rbd", "vms/disk", 6789)

    def serve(self, script):
        """The servers end with the lab. They write to a file, because they would keep a pipe open."""
        self.lab("in", "storage", "sh", "-c", 'sh -exc "$0" >/srv/log 2>&1 || { cat /srv/log; exit 1; }', script)

    def there_and_back(self, protocol, name, port):
        vm = protocol
        self.lab("guest", "h1", vm, "--io-rate", "10", "--disk",
                 f"<disk type='network' device='disk'><driver name='qemu' type='raw' cache='none'/>"
                 f"<source protocol='{protocol}' name='{name}'><host name='{STORAGE_ADDRESS}' port='{port}'/></source>"
                 f"<target dev='vda' bus='virtio'/></disk>")
        self.run_awake()
        self.wait(actor="vm", name=vm, to="running")
        for host in "h2", "h1":
            self.controller.command("migrate", vm, host)
            arrived = self.lab.verify(vm)
            self.assertEqual(arrived["host"], host)
            until(lambda: self.lab.verify(vm)["written_blocks"] > arrived["written_blocks"], 60, f"{vm} writes on {host}")


if __name__ == "__main__":
    unittest.main()
