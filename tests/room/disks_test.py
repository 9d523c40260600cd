#!/usr/bin/python3
"""Local disks with the packages, KVM, AppArmor and LVM, between Debian 12 (srv2) and Debian 13 (srv1).

Unlike on the lab, a power cut here also takes away what a host had only in its page cache.
"""
import re
import unittest

from story import HOSTS, Story, join_pool, on, quick_start, room, soon

SETTINGS = """
host: {unreachable_after: 2m}
libvirt: {call_timeout: 1m}
power: {never_sleep: [srv1, srv2]}
migration: {local_disks: true, bandwidth: 4MiB/s, status_timeout: 3m}
"""
DISK, BASE, VOLUME = "/srv/local/vm1.qcow2", "/srv/local/base.qcow2", "/dev/local/vm1"
USE_GROUP = "losetup -f /pv.img; udevadm settle; vgchange -ay local"
BLOCK = 16 << 10  # of tools/dev/workload


def figures(host):
    line = soon(lambda: re.search("ok .*bad_pages.*", room("order", host, "vm1", "verify", check=False)), "vm1 answers")
    return {key: int(value) for key, value in re.findall(r"(\w+)=(\d+)", line[0])}


def real_names(host):
    return on(host, f"ls -d {DISK} {VOLUME} 2>/dev/null || true").split()


class Disks(Story):
    def runs_on(self, host):
        other, = set(HOSTS) - {host}
        soon(lambda: (len(real_names(host)), real_names(other)) == (2, []), f"only {host} has the disks")
        found = figures(host)
        self.assertEqual((found["bad_pages"], found["bad_blocks"], found["disk_errors"]), (0, 0, 0))
        self.assertEqual(on(host, f"head -c 16M {VOLUME} | md5sum"), self.volume_sum)
        profile = on(host, "cat /proc/$(cat /run/libvirt/qemu/vm1.pid)/attr/current")
        self.assertRegex(profile, r"^libvirt-\S+ \(enforce\)")

    def begin_long_copy(self, source, target):
        on(source, f"head -c 200M /dev/urandom | dd of={VOLUME} bs=1M seek=16 iflag=fullblock conv=fsync")
        on("srv1", f"nemuri migrate --no-wait vm1 {target}")
        self.said(actor="migration", text="has compared")

    def test_1_a_guest_has_a_qcow2_with_a_base_image_and_a_logical_volume(self):
        join_pool(self, SETTINGS)
        on("srv1", quick_start("dry-run off"))
        self.forget_controller()
        for host in HOSTS:
            on(host, "mkdir /srv/local; truncate -s 1G /pv.img; vgcreate local $(losetup -f --show /pv.img); sync")
        on("srv2", f"head -c 8M /dev/urandom >data; qemu-img convert -O qcow2 data {BASE}; "
           f"qemu-img create -f qcow2 -F qcow2 -b {BASE} {DISK} 1G; "
           f"lvcreate -y -L 256M -n vm1 local; dd if=data of={VOLUME} conv=fsync")
        type(self).volume_sum = on("srv2", f"head -c 16M {VOLUME} | md5sum")
        room("guest", "srv2", "vm1", "--cpu", "host-model", "--disk", DISK, "--disk", VOLUME)
        self.said(actor="vm", name="vm1", to="running")
        self.runs_on("srv2")

    def test_2_it_moves_and_returns_with_its_checkpoint(self):
        on("srv2", "virsh checkpoint-create-as vm1 night --diskspec vda,checkpoint=bitmap")
        for host in HOSTS:
            print(on("srv1", f"nemuri migrate vm1 {host}"))
            self.runs_on(host)
        soon(lambda: "night" in on("srv2", "virsh checkpoint-list vm1"), "it has its checkpoint")
        self.assertRegex(on("srv1", "nemuri status --wide"), r"OLD COPY OF.*\nvm1 +srv1")

    def test_3_a_cancel_merges_the_overlays(self):
        self.begin_long_copy("srv2", "srv1")
        on("srv1", "nemuri migrate --cancel vm1")
        self.said(text="are as before the move")
        self.assertNotIn("overlay", on("srv2", "virsh dumpxml vm1; virsh dumpxml --inactive vm1"))
        self.runs_on("srv2")

    def test_4_a_power_cut_of_the_source_loses_no_confirmed_write(self):
        on("srv2", "virsh autostart --disable vm1")  # a boot would write the first blocks again
        self.begin_long_copy("srv2", "srv1")
        confirmed = figures("srv2")["written_blocks"]
        room("cut", "srv2")
        room("on", "srv2")
        room("wait", "srv2")
        self.assertIn("is moving the local disks", on("srv2", "virsh start vm1 2>&1", check=False))
        on("srv2", USE_GROUP)
        self.said(text="are as before the move")
        on("srv2", f"qemu-img convert -O raw {DISK} flat")
        first, last = (int(on("srv2", f"od -An -tu8 -N8 -j{block * BLOCK} flat")) for block in (0, confirmed - 1))
        self.assertEqual(last - first, confirmed - 1)
        on("srv1", "nemuri start vm1")
        self.runs_on("srv2")


if __name__ == "__main__":
    unittest.main()
