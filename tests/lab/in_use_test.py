#!/usr/bin/python3
"""Tools that use the hosts' own sockets, and tell nemuri nothing."""
import re
import subprocess
import unittest

from lab import LAB_TOOL, NEMURI, SHARED, until
from other_tools import INPUTS, VIRT_INSTALL, ToolsTest, disk, tiny_vm

DEFAULT_TIMES = {"hold": {"default": "20s", "manual": "10m"}, "power": {"manual_grace": "10m"}}

# A guest with one file system and the real qemu-guest-agent.
MAKE_GUEST = r"""set -e; cd "$(mktemp -d -p /run)"
kernel=$(ls -v /boot/vmlinuz-*-cloud-amd64 | tail -n 1)
modules=$(modprobe -a -S "${kernel#*vmlinuz-}" --show-depends virtio_pci virtio_blk virtio_console ext4 | awk '/^insmod/ && !seen[$2]++ { print $2 }')
mkdir dev proc mnt
cp -L --parents /bin/busybox /usr/sbin/qemu-ga $(ldd /usr/sbin/qemu-ga | grep -o '/[^ ]*') $modules .
echo "#!/bin/busybox sh
/bin/busybox mount -t proc proc /proc; mount -t devtmpfs dev /dev
for module in $(echo $modules); do insmod \$module; done
until mount -t ext4 /dev/vda /mnt; do sleep 1; done
while sleep 1; do /usr/sbin/qemu-ga -t / -p /dev/vport*; done" >init
chmod +x init; find . | cpio --quiet -o -H newc >/srv/shared/initrd
cp "$kernel" /srv/shared/kernel; mkfs.ext4 -q /srv/shared/a.raw 16M
"""


class InUse(ToolsTest):
    def start_on(self, host, name):
        image = f"{SHARED}/{name}.qcow2"
        self.on(host, f"head -c 4M /dev/urandom >/run/data; qemu-img convert -O qcow2 /run/data {image}")
        self.virsh(host, f"define {self.file(name, tiny_vm(name, disk(image)))}; start {name}")
        return image

    def stays(self, name, why):
        until(lambda: self.vm(name).get("state") in ("running", "unmanaged"), 60, f"nemuri knows {name}")
        host = self.vm(name)["host"]
        self.assertIn(why, self.nemuri("migrate", name, check=False))
        self.assertIn(why, self.nemuri("explain", "--json", name))
        self.assertEqual(self.vm(name)["host"], host)

    def follow_advice(self, name, command, host="h1", **places):
        """Types the command of the doctor that begins so."""
        said = self.nemuri("doctor", "--config", self.controller.config, name, check=False)
        self.assertIn(f"`virsh {command}", said)
        line = re.search(f"`virsh ({command}[^`]*)`", said)[1]
        self.virsh(host, *({"VM": name, **places}.get(word, word) for word in line.split()))

    def test_the_nightly_script_ends_before_its_vm_moves(self):
        self.begin(**DEFAULT_TIMES)
        self.nemuri("inhibit", "h2")
        image = self.start_on("h2", "a")
        script = self.spawn(LAB_TOOL, "in", "h2", "sh", INPUTS / "backup-by-overlay.sh", "a", SHARED, "20", stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        until(lambda: "overlay" in self.virsh("h2", "domblklist", "a"), 30, "the snapshot")
        self.nemuri("inhibit", "--end", "h2")
        self.nemuri("maintenance", "--no-wait", "h2")
        self.wait(actor="vm", name="a", text="in use: it runs on the new overlay")
        self.assertNotIn(b"error", script.stdout.read())
        self.wait(actor="vm", name="a", text="migrated to h1")
        self.pool("destroy a; start a")
        self.on("h1", f"qemu-img compare -U {image} {SHARED}/a.backup")
        self.assertIn("has changed it", until(lambda: self.vm("a")["state"] == "running" and self.vm("a")["waits"]["why"], 60, "its grace"))
        self.replay()

    def test_an_open_image_and_a_command_keep_a_host_on(self):
        self.begin()
        self.nemuri("inhibit", "h2")
        image = self.start_on("h2", "a")
        self.virsh("h2", "destroy", "a")
        self.on("h2", f"qemu-nbd --fork -r -k /run/a.nbd --pid-file /run/a.pid {image} >/dev/null 2>&1")  # as virtnbdbackup does
        self.nemuri("inhibit", "--end", "h2")
        self.wait(actor="vm", name="a", text="in use: qemu-nbd has")
        self.assertIn("qemu-nbd has", self.nemuri("sleep", "h2", check=False))
        self.on("h2", "kill $(cat /run/a.pid)")
        self.is_off("h2")

        command = self.spawn(NEMURI, "inhibit", "a", "--", "sh", "-c", f"{LAB_TOOL} power $NEMURI_HOST; exec sleep 600", stdout=subprocess.PIPE)
        self.assertEqual(command.stdout.readline(), b"on\n")
        self.assertRegex(self.nemuri("status"), f"sh-{command.pid} +a +all")
        command.kill()
        self.wait(actor="vm", name="a", text=f"sh-{command.pid} has ended")
        self.is_off("h2")

    def test_a_frozen_guest_stays_until_it_thaws(self):
        self.begin(awake=("h1", "h2"), **DEFAULT_TIMES)  # or its boot would move it
        self.on("h1", MAKE_GUEST)
        channel = "<channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0'/></channel>"
        boot = f"<kernel>{SHARED}/kernel</kernel><initrd>{SHARED}/initrd</initrd><cmdline>no_timer_check</cmdline></os>"
        self.pool("create " + self.file("a", tiny_vm("a", channel + disk(SHARED + "/a.raw", "raw")).replace("</os>", boot).replace(">64<", ">192<")))
        until(lambda: "Froze 1" in self.on("h1", "virsh domfsfreeze a", check=False), 90, "the guest freezes")
        self.stays("a", "frozen")
        self.virsh("h1", "domfsthaw", "a")
        self.move("a", "h2")

    def test_virt_install_and_the_advice_of_the_doctor(self):
        self.begin(awake=("h1", "h2"))
        install = "HOME=/run /usr/bin/python3 /usr/bin/" + " ".join(VIRT_INSTALL)
        self.on("h1", f"truncate -s 1M {SHARED}/inst.iso; {install} --name w1 --cdrom {SHARED}/inst.iso --disk {SHARED}/w1.qcow2,size=0.1,cache=none")
        self.stays("w1", "its installer runs")
        self.virsh("h1", "destroy w1; start w1")
        self.virsh("h1", "metadata", "w1", "urn:nemuri", "--key", "nemuri", "--set", "<labels>manage=false</labels>", "--live", "--config")
        self.stays("w1", "manage=false")
        self.assertIn("write manage=no", self.nemuri("doctor", "--config", self.controller.config, check=False))
        self.virsh("h1", "destroy", "w1")

        self.on("h1", f"{install} --name ci1 --import --disk {SHARED}/ci1.qcow2,size=0.1,cache=none --cloud-init disable=on")
        self.on("h1", f"cd {SHARED}; qemu-img create -q -f qcow2 base 1M; qemu-img create -q -f qcow2 -b $PWD/base -F qcow2 top")
        self.virsh("h1", "create", self.file("b", tiny_vm("b", disk(SHARED + "/top"))))
        self.on("h1", f"sleep 6; rm {SHARED}/base")  # the agent gives a new QEMU 5 s to open its disks
        self.follow_advice("ci1", "change-media", DISK="hdb")
        self.follow_advice("b", "blockpull", DISK="vda")
        self.move("ci1", "h2")
        self.move("b", "h2")

    def test_the_advice_about_saved_memory_and_cpus(self):
        self.begin(awake=("h1", "h2"))
        self.virsh("h2", f"define {self.file('a', tiny_vm('a'))}; start a; managedsave a")
        definition = self.file("a", self.virsh("h2", "dumpxml", "a"))
        self.virsh("h1", "create", definition)
        self.follow_advice("a", "managedsave-remove", "h2")
        # All hosts of a lab have one CPU, so the doctor never prints this. The room follows its advice on a common model.
        source = (INPUTS.parents[2] / "actors/migration/preflight.cpp").read_text()
        (line,) = re.findall("`virsh (hypervisor-cpu[^`]*)`", re.sub(r'"\s+"', "", source))
        self.assertIn("CPU described in", self.virsh("h2", *line.replace("VM.xml", definition).split(), check=False))

    def test_the_hook_refuses_a_second_copy_and_fails_open(self):
        self.begin(awake=("h1", "h2"))
        h1 = self.lab("uri", "h1")
        self.play(h1)
        self.terraform("apply", h1)
        for vm in ("an1", "tf1"):
            self.move(vm, "h2")
        self.assertIn("already runs on h2", self.play(h1, check=False))
        self.assertIn("already runs on h2", self.terraform("apply", h1, check=False))
        image = self.start_on("h2", "f")
        self.is_free("f")
        self.virsh("h1", "define", self.file("f", tiny_vm("f", disk(image))))
        for vm in ("an1", "tf1", "f"):
            self.assertIn(f"{vm} on h2 already writes to its disk", self.virsh("h1", f"domrename {vm} {vm}b; start {vm}b", check=False))
        self.virsh("h2", "destroy", "tf1")
        self.virsh("h1", "start", "tf1b")

        self.controller.end()
        self.virsh("h1", "start", "an1b")
        self.run_pool(self.settings)
        until(lambda: {one["name"] for one in self.controller.status()["alerts"] if one["alert"] == "twice"} == {"an1", "an1b"}, 60, "twice")


if __name__ == "__main__":
    unittest.main()
