#!/usr/bin/python3
"""Snapshots and checkpoints follow their VM, and still work afterwards."""
import json
import pathlib
import signal
import subprocess
import unittest

from lab import NEMURI, SHARED, run, until
from pool import PoolTest, Redis

MIB = 1 << 20
SETTINGS = {"migration": {"cool_down": "1s"}, "power": {"never_sleep": ["h1", "h2"]}}
# The VM has no operating system, so only this test writes to its disk.
VM = f"""<domain type='qemu'><name>vm0</name><memory unit='MiB'>32</memory><os><type arch='x86_64'>hvm</type></os>
  <devices><controller type='usb' model='none'/><disk type='file'><driver name='qemu' type='qcow2' cache='none'/>
  <source file='{SHARED}/vm0.qcow2'/><target dev='vda' bus='virtio'/></disk></devices></domain>"""
BACKUP = f"""<domainbackup><incremental>monday</incremental><disks><disk name='vda' type='file'>
  <target file='{SHARED}/backup.qcow2'/><driver type='qcow2'/></disk></disks></domainbackup>"""
HOOK = """[ "$2" = prepare ] || exit 0
while [ -e /run/wait ]; do sleep 0.1; done
[ ! -e /run/refuse ]"""


class Snapshots(PoolTest):
    hosts, guests, host_options = 2, [], ["--storage"]

    def test_they_follow_the_vm(self):
        self.hook_on("h2", HOOK)
        self.create_vm()
        self.run_pool(SETTINGS)
        self.migration_fails()
        self.write("h1", at=1 * MIB)
        self.postcopy_of("vm0", self.migrate("h2"))
        self.is_restored_on("h2")
        self.write("h2", at=3 * MIB)
        self.assertEqual(self.incremental_backup("h2"), [1 * MIB, 3 * MIB])
        self.virsh("h2", "checkpoint-delete", "vm0", "sunday", "--children")  # QEMU reverts no disk with bitmaps
        self.virsh("h2", "snapshot-revert", "vm0", "right")
        self.assertEqual(self.written_blocks("h2", "vm0.qcow2"), [0])
        self.virsh("h2", "snapshot-create-as", "vm0", "external", "--disk-only")
        self.wait(actor="vm", name="vm0", text="new overlay")
        self.controller.command("inhibit", "--end", "vm0")
        self.virsh("h2", "checkpoint-create-as", "vm0", "tuesday")
        self.expected = self.metadata("h2")
        self.target_refuses_the_snapshots()
        self.controller_is_killed()
        self.local_memory_file_keeps_the_vm()
        self.replay("--all")

    # The current snapshot is not the newest one.
    def create_vm(self):
        self.lab("in", "h1", "qemu-img", "create", "-f", "qcow2", f"{SHARED}/vm0.qcow2", "8M")
        self.virsh("h1", "define", self.file_with(VM))
        self.virsh("h1", "start", "vm0")
        self.write("h1", at=0)
        self.virsh("h1", "snapshot-create-as vm0 root; snapshot-create-as vm0 left; snapshot-revert vm0 root;"
                         "snapshot-create-as vm0 right; snapshot-revert vm0 left;"
                         "checkpoint-create-as vm0 sunday; checkpoint-create-as vm0 monday")
        self.expected = self.metadata("h1")
        self.assertEqual(set(self.expected), {"current", "root", "left", "right", "sunday", "monday"})

    def migration_fails(self):
        self.lab("in", "h2", "touch", "/run/refuse")
        self.assertIn("Hook script", self.wait(actor="migration", to="failed", after=self.migrate("h2"))["text"])
        self.is_restored_on("h1")
        self.lab("in", "h2", "rm", "/run/refuse")

    # h1 accepts only the checkpoint. So the next migration must add it to the saved snapshots.
    def target_refuses_the_snapshots(self):
        self.lab("in", "h1", "sh", "-c", "cd /var/lib/libvirt/qemu/snapshot && rm -rf vm0 && touch vm0")
        self.report(self.wait(actor="vm", text="cannot restore", after=self.migrate("h1"))["text"])
        self.assertEqual(set(self.metadata("h1")), {"current", "tuesday"})

    def controller_is_killed(self):
        self.lab("in", "h2", "touch", "/run/wait")
        self.migrate("h2")
        until(lambda: "Outgoing" in self.virsh("h1", "domjobinfo", "vm0"), 60, "libvirt begins the migration")
        self.controller.end(signal.SIGKILL)
        self.lab("in", "h2", "rm", "/run/wait")
        until(lambda: self.states("vm0") == {"h2": "running"}, 60, "vm0 arrives")
        self.assertEqual(set(self.metadata("h2")), {"current"})
        self.run_pool(SETTINGS)
        self.is_restored_on("h2")

    def local_memory_file_keeps_the_vm(self):
        self.virsh("h2", "snapshot-create-as", "vm0", "local", "--memspec", "file=/var/lib/libvirt/vm0.mem")
        self.wait(actor="vm", name="vm0", text="vm0.local")
        self.controller.command("inhibit", "--end", "vm0")
        command = [NEMURI, "migrate", "--socket", self.controller.socket, "vm0", "h1"]
        until(lambda: "vm0.mem" in run(*command, check=False).stdout, 60, "nemuri names the file")
        self.report(self.wait(text="vm0.mem")["text"])
        self.assertEqual(self.states("vm0"), {"h2": "running"})

    def migrate(self, target):
        """Asks until nemuri begins a migration. Returns a mark of the tail from before."""
        mark = self.tail.mark()

        def has_begun():
            return self.tail.find(actor="migration", to="copying", after=mark)

        def ask():
            with subprocess.Popen([NEMURI, "migrate", "--socket", self.controller.socket, "vm0", target],
                                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as command:
                try:
                    until(lambda: has_begun() or command.poll() is not None, 60, "an answer")
                finally:
                    command.kill()

        until(lambda: has_begun() or ask(), 60, "the migration begins")
        return mark

    def is_restored_on(self, host):
        until(lambda: not Redis(self.lab)("KEYS", "nemuri:{lab}:snapshots*"), 60, "the restore")
        self.assertEqual(self.metadata(host), self.expected)

    def metadata(self, host):
        found = {name: self.virsh(host, f"{kind}-dumpxml", "vm0", name) for kind in ("snapshot", "checkpoint")
                 for name in self.virsh(host, f"{kind}-list", "vm0", "--name").split()}
        return {"current": self.virsh(host, "snapshot-current", "vm0", "--name", check=False), **found}

    def write(self, host, at):
        self.virsh(host, "qemu-monitor-command", "vm0", "--hmp",
                   f'qemu-io -d /machine/peripheral/virtio-disk0/virtio-backend "write {at} 64k"')

    def incremental_backup(self, host):
        self.virsh(host, "backup-begin", "vm0", self.file_with(BACKUP))
        until(lambda: "None" in self.virsh(host, "domjobinfo", "vm0", check=False), 60, "the backup ends")
        return self.written_blocks(host, "backup.qcow2")

    def written_blocks(self, host, image):
        extents = json.loads(self.lab("in", host, "qemu-img", "map", "-U", "--output=json", f"{SHARED}/{image}"))
        return [extent["start"] for extent in extents if extent["data"] and extent["depth"] == 0]

    def file_with(self, xml):
        path = pathlib.Path(self.lab.scratch, "input.xml")
        path.write_text(xml, encoding="utf-8")
        return str(path)


if __name__ == "__main__":
    unittest.main()
