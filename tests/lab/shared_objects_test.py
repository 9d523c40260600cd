#!/usr/bin/python3
"""Storage pools, volumes, networks and secrets on the pool's libvirt socket, while hosts differ or are off."""
import os
import pathlib
import signal
import time
import unittest

import libvirt

from lab import SHARED, run, until
from other_tools import INPUTS, VIRT_INSTALL, ToolsTest, disk, tiny_vm
from pool import Redis

NETWORK = "<network><name>lan</name><forward mode='bridge'/><bridge name='br0'/></network>"


def secret(name):
    return f"<secret><usage type='ceph'><name>{name}</name></usage></secret>"


class SharedObjects(ToolsTest):
    hosts = 3

    def begin(self, **settings):
        super().begin(awake=("h1", "h2"), **settings)
        self.is_off("h3")
        self.wakes = self.lab.wakes_of("h3")

    def wake_h3(self):
        """Nothing has woken it so far."""
        self.assertEqual(self.lab.wakes_of("h3"), self.wakes)
        self.nemuri("inhibit", "h3")

    def test_an_iso_in_a_folder_of_the_client_is_refused_and_leaves_nothing(self):
        self.begin()
        in_own_folder = 'mount -t tmpfs none /mnt; mkdir /mnt/Downloads; truncate -s 2M /mnt/Downloads/os.iso; "$@"'
        said = self.typed("unshare", "-m", "sh", "-c", in_own_folder, "sh", *VIRT_INSTALL, "--name", "fresh",
                          "--disk", "none", "--cdrom", "/mnt/Downloads/os.iso", check=False)
        self.assertRegex(said, "ERROR.*/mnt/Downloads")
        self.wake_h3()
        self.assertNotIn("Downloads", self.pool("pool-list --all"))
        for host in self.lab.names:
            self.assertNotIn("Downloads", self.virsh(host, "pool-list --all"))

    def test_a_host_that_was_off_catches_up_under_the_next_controller(self):
        self.begin()
        network = self.file("net.xml", NETWORK)
        self.pool(f"pool-define-as isos dir --target {SHARED}/isos; pool-build isos; pool-start isos")
        self.pool(f"net-define {network}; net-start lan; net-autostart lan")
        self.pool(f"pool-define-as brief dir --target {SHARED}/brief; pool-undefine brief")
        self.pool(f"secret-define {self.file('secret.xml', secret('late'))}")
        uuid, = [line.split()[0] for line in self.pool("secret-list").splitlines() if "late" in line]
        self.pool(f"secret-set-value {uuid} --plain --file {self.file('key', 'sesame')}")
        missed = pathlib.Path(self.controller.state_dir, "missed", "h3")
        self.assertEqual(missed.stat().st_mode & 0o077, 0)

        self.controller.end(signal.SIGKILL)
        self.run_pool(self.settings)
        self.wake_h3()
        until(lambda: not missed.exists(), 60, "h3 has caught up")
        self.assertEqual(self.virsh("h3", "pool-uuid isos"), self.virsh("h1", "pool-uuid isos"))
        self.assertIn("isos", self.virsh("h3", "pool-list"))
        self.assertNotIn("brief", self.virsh("h3", "pool-list --all"))
        self.assertRegex(self.virsh("h3", "net-list"), "lan +active +yes")
        self.assertEqual(self.virsh("h3", f"secret-get-value --plain {uuid}"), "sesame")
        self.pool("pool-destroy isos; pool-undefine isos")

    def test_a_change_that_one_host_refuses_leaves_nothing_on_the_others(self):
        self.begin()
        for refuser, other in (("h1", "h2"), ("h2", "h1")):
            path = self.file("secret.xml", secret(f"of-{refuser}"))
            self.virsh(refuser, "secret-define", path)
            self.assertIn("already defined", self.pool(f"secret-define {path}", check=False))
            self.assertNotIn(f"of-{refuser}", self.virsh(other, "secret-list"))
        self.wake_h3()
        self.assertNotIn("of-", self.virsh("h3", "secret-list"))

    def test_what_only_one_host_has_is_listed_and_never_called_missing(self):
        self.begin(power={"max_cycles_per_day": 0})
        self.wake_h3()
        for host in self.lab.names:
            self.virsh(host, "pool-define-as own dir --target /var/lib/libvirt/own; pool-autostart own; "
                       f"pool-start --build own; vol-create-as own {host}.raw 1M; "
                       f"pool-define-as only-{host} dir --target /var/lib/libvirt/only")
        self.assertEqual(sorted(line.split()[0] for line in self.pool("vol-list own").splitlines()),
                         ["h1.raw", "h2.raw", "h3.raw"])
        self.assertEqual(sorted(self.pool("pool-list --inactive --name").split()), ["only-h1", "only-h2", "only-h3"])
        self.pool("vol-clone h2.raw copy.raw --pool own")
        self.assertEqual(self.on("h2", "ls /var/lib/libvirt/own").split(), ["copy.raw", "h2.raw"])

        self.assertIn("exists already", self.pool("vol-create-as own h2.raw 1M", check=False))

        until(lambda: "only-h3" in Redis(self.lab)("HVALS", "nemuri:{lab}:host:h3"), 60, "h3 has reported them")
        time.sleep(3)  # its next sample makes the controller read that report
        for line in ("vol-info h3.raw --pool own", "vol-info /var/lib/libvirt/own/h3.raw", "pool-info only-h3"):
            self.nemuri("inhibit", "--end", "h3", check=False)
            self.is_off("h3")
            self.wakes = self.lab.wakes_of("h3")
            self.assertIn("not found", self.pool("vol-info h4.raw --pool own", check=False))
            self.assertIn("not found", self.pool("pool-info only-h4", check=False))
            self.assertIn("exists already on h3", self.pool("pool-define-as only-h3 dir --target /x", check=False))
            self.assertEqual(self.lab.wakes_of("h3"), self.wakes)
            self.assertIn("h3", self.pool(line))

    def test_two_vms_have_their_own_disks_at_one_path_and_neither_is_deleted(self):
        path = "/var/lib/libvirt/twice/data.raw"
        for host in ("h1", "h2"):
            self.virsh(host, "pool-define-as twice dir --target /var/lib/libvirt/twice; pool-autostart twice; "
                       "pool-start --build twice; vol-create-as twice data.raw 1M")
            uuid = f"<uuid>{host[1] * 32}</uuid>"  # so a lookup finds the disk of h1
            xml = tiny_vm(f"of-{host}", disk(path, "raw")).replace("<os>", uuid + "<os>")
            self.virsh(host, "define", self.file("vm.xml", xml))
        self.begin()
        for host in ("h1", "h2"):
            self.pool(f"desc of-{host} --config kept")  # so nemuri has read the definition
        self.assertIn("each have their own", self.pool("undefine of-h2 --remove-all-storage", check=False))
        for host in ("h1", "h2"):
            self.on(host, f"test -e {path}")

    def test_a_volume_is_not_deleted_while_another_host_has_a_new_one_at_its_path(self):
        folder = "/var/lib/libvirt/young"
        self.begin()
        for host in ("h1", "h2"):
            self.virsh(host, f"pool-define-as young dir --target {folder}; pool-start --build young")
        for name, keeper in (("unused.raw", "h1"), ("used.raw", "h2")):
            for host in ("h1", "h2"):
                self.virsh(host, f"vol-create-as young {name} 1M")
            if name == "used.raw":
                self.virsh("h1", "define", self.file("vm.xml", tiny_vm("user", disk(f"{folder}/{name}", "raw"))))
                until(lambda: "user" in self.pool("list --all --name"), 30, "nemuri knows the VM")
                self.pool("desc user --config kept")  # so nemuri has read the definition
            for change in (f"vol-delete {name} --pool young", f"vol-wipe {folder}/{name}"):
                self.assertRegex(self.pool(change, check=False), "h[12] and h[12] each have their own")
            self.pool("undefine user", check=False)  # another client has looked at its disk
            self.assertIn("each have their own", self.pool(f"vol-delete {name} --pool young", check=False))
            for host in ("h1", "h2"):
                self.on(host, f"test -e {folder}/{name}")
            self.virsh({"h1": "h2", "h2": "h1"}[keeper], f"vol-delete {name} --pool young")
            self.pool(f"vol-delete {name} --pool young")
            self.on(keeper, f"test ! -e {folder}/{name}")

    def with_volume_group(self, host, *volumes):
        """libvirt's own driver for LVM. A lab has no device mapper, so the volumes are loop devices."""
        self.on(host, f"mkdir /dev/vg /run/lvm; cp {INPUTS}/lvm /run/lvm/lvs")
        self.on(host, "cd /run/lvm; for tool in pvs vgs vgscan vgchange lvchange lvremove; do cp lvs $tool; done; "
                      "mount -t overlay -o lowerdir=/run/lvm:/usr/sbin lvm /usr/sbin")
        self.addCleanup(self.on, host, "virsh 'pool-destroy vg; pool-undefine vg'; umount -l /usr/sbin; rm -r /dev/vg")
        for name in volumes:
            device = run("losetup", "--find", "--show", self.file(f"{host}-{name}", "\0" * 4096)).stdout.strip()
            self.addCleanup(run, "losetup", "--detach", device)
            self.on(host, f"mknod /dev/vg/{name} b 7 {os.minor(os.stat(device).st_rdev)}")
        self.virsh(host, "pool-define-as vg logical --source-name vg; pool-start vg")

    def test_a_volume_of_lvm_is_not_deleted_while_another_host_has_one_of_its_name(self):
        self.begin()
        self.with_volume_group("h1", "data")
        self.with_volume_group("h2", "data", "single")
        for volume in ("data --pool vg", "/dev/vg/data"):
            self.assertRegex(self.pool(f"vol-delete {volume}", check=False), "each have their own ./dev/vg/data")
        self.pool("vol-delete single --pool vg")
        self.assertEqual([self.on(host, "ls /dev/vg").split() for host in ("h1", "h2")], [["data"], ["data"]])

    def test_a_client_changes_its_new_volume_although_another_host_gets_one_at_its_path(self):
        folder = "/var/lib/libvirt/raced"
        self.begin()
        for host in ("h1", "h2"):
            self.virsh(host, f"pool-define-as raced dir --target {folder}; pool-start --build raced")
        client = libvirt.open(self.uri)
        self.addCleanup(client.close)
        volume = client.storagePoolLookupByName("raced").createXML(
            "<volume><name>new.raw</name><capacity>4096</capacity></volume>")
        own, other = ("h1", "h2") if self.on("h1", f"ls {folder}").strip() else ("h2", "h1")
        self.virsh(other, "vol-create-as raced new.raw 4096")
        self.assertIn("each have their own", self.pool("vol-resize new.raw 16384 --pool raced", check=False))
        volume.resize(8192)
        sizes = [int(self.on(host, f"stat -c %s {folder}/new.raw")) for host in (own, other)]
        self.assertEqual(sizes, [8192, 4096])

    def test_a_shared_volume_changes_although_a_vm_that_is_shut_off_elsewhere_names_it(self):
        path = f"{SHARED}/named.raw"
        self.begin()
        self.pool("vol-create-as shared named.raw 1M")
        for host in ("h1", "h2"):
            self.virsh(host, "define", self.file("vm.xml", tiny_vm(f"reads-{host}", disk(path, "raw"))))
            until(lambda: f"reads-{host}" in self.pool("list --all --name"), 30, "nemuri knows the VM")
            self.pool(f"desc reads-{host} --config kept")  # so nemuri has read the definition
        self.pool(f"vol-resize {path} 2M; vol-delete {path}; undefine reads-h1; undefine reads-h2")
        self.on("h1", f"test ! -e {path}")

    def test_a_host_whose_storage_pool_is_not_active_does_not_call_a_volume_missing(self):
        self.begin()
        self.pool("vol-create-as shared db.raw 1M")
        self.virsh("h2", "create", self.file("vm.xml", tiny_vm("db", disk(f"{SHARED}/db.raw", "raw"))))
        self.wait(actor="vm", name="db", to="running")
        for host in ("h1", "h2"):
            self.virsh(host, "pool-destroy shared")
            self.assertIn("db.raw", self.pool(f"vol-info {SHARED}/db.raw"))
            self.pool(f"vol-create-as shared {host}.raw 1M; vol-delete {SHARED}/{host}.raw")
            self.virsh(host, "pool-start shared")


if __name__ == "__main__":
    unittest.main()
