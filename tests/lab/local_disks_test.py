#!/usr/bin/python3
"""The controller moves a guest with its local disks."""
import os
import signal
import unittest

from lab import NEMURI, run, until
from local_disks import BASE, DATA, DISK, IMAGES, MIB, SEED, LocalDisksTest

ON = {"migration": {"local_disks": True}}
OWN = sorted([BASE, DATA, DISK, SEED])


class Moves(LocalDisksTest):
    def begin(self, settings=None):
        self.run_awake(settings or ON)
        self.wait(actor="vm", name="vm0", to="running")

    def nemuri(self, *words, check=True):
        done = run(NEMURI, *words, "--socket", self.controller.socket, check=check, limit=240)
        self.report(f"$ nemuri {' '.join(words)}\n{done.stdout}")
        return done.stdout

    def begin_slow_copy(self):
        """Returns what makes the link fast again."""
        with open(self.file("h1", DATA), "r+b") as data:
            data.write(os.urandom(64 * MIB))
        self.begin()
        heal = self.slow_link("h1", 30)
        self.wait(actor="migration", text="has compared", after=self.migrate())
        return heal

    def has_disks(self, host):
        other, = set(self.lab.names) - {host}
        until(lambda: (self.real_names(host), self.hidden_names(host)) == (OWN, []) and
              set(self.real_names(other)) <= {BASE}, 60, f"only {host} has the disks")

    def test_without_the_setting_it_stays(self):
        self.run_awake()
        self.assertIn("migration.local_disks", self.wait(actor="vm", name="vm0", to="unmanaged")["text"])

    def test_there_and_back_with_a_snapshot(self):
        self.virsh("h1", "detach-disk", "vm0", "vdb", "--config")
        self.virsh("h1", "detach-disk", "vm0", "vdc", "--config")
        self.virsh("h1", "destroy", "vm0")
        self.virsh("h1", "snapshot-create-as", "vm0", "first")
        before = self.blocks_on_disk("h1")
        self.virsh("h1", "start", "vm0")
        until(lambda: "up=" in self.lab("stat", "vm0", check=False), 120, "the guest has booted")
        self.virsh("h1", "autostart", "vm0")
        definition = self.definition("h1")
        self.begin()
        for host in ("h2", "h1"):
            self.assertIn(f"{host} has its local disks", self.nemuri("migrate", "vm0", host))
            until(lambda: self.virsh(host, "snapshot-list", "--name", "vm0") == "first", 30, "it has its snapshot")
            self.lab.verify("vm0")
        self.assertEqual(self.definition("h1"), definition)
        self.assertEqual(self.virsh("h1", "list", "--name", "--autostart"), "vm0")
        self.assertEqual([(copy["name"], copy["host"]) for copy in self.controller.status()["old_copies"]],
                         [("vm0", "h2")])
        self.assertRegex(self.nemuri("status"), r"OLD COPY OF.*\nvm0 +h2")
        self.virsh("h1", "destroy", "vm0")
        self.virsh("h1", "snapshot-revert", "vm0", "first")
        self.assertEqual(self.blocks_on_disk("h1"), before)
        self.replay()

    def test_a_vm_that_is_shut_off_moves_by_a_command_and_in_a_maintenance(self):
        self.let_guest_write()
        self.virsh("h1", "destroy", "vm0")
        blocks, definition = self.blocks_on_disk("h1"), self.definition("h1")
        self.run_awake(ON)
        self.nemuri("migrate", "vm0", "h2")
        self.has_disks("h2")
        self.nemuri("maintenance", "h2")
        self.has_disks("h1")
        self.assertEqual((self.blocks_on_disk("h1"), self.definition("h1")), (blocks, definition))
        self.nemuri("start", "vm0")
        self.replay()

    def test_a_cancel_leaves_the_vm_as_it_was(self):
        definition = self.definition("h1")
        self.begin_slow_copy()
        self.assertRegex(self.nemuri("status"), r"of\s+its\s+disks\s+compared")
        self.nemuri("migrate", "--cancel", "vm0")
        self.has_disks("h1")
        self.assertEqual(self.definition("h1"), definition)
        self.lab.verify("vm0")

    def test_the_next_controller_continues_the_copy(self):
        heal = self.begin_slow_copy()
        self.controller.end(signal.SIGKILL)
        self.run_pool({**ON, "power": {"never_sleep": self.lab.names}})
        self.wait(actor="migration", to="copying_disks")
        heal()
        self.wait(actor="migration", to="complete")
        self.has_disks("h2")
        self.lab.verify("vm0")

    def test_a_target_that_runs_full_gets_no_vm(self):
        self.lab("in", "h2", "mount", "-t", "tmpfs", "-o", "size=160M", "small", IMAGES)
        self.addCleanup(self.lab, "in", "h2", "umount", IMAGES)
        heal = self.begin_slow_copy()
        self.lab("in", "h2", "sh", "-c", f"head -c 160M /dev/zero >{IMAGES}/filler", check=False)
        heal()
        self.assertIn("space", self.wait(actor="migration", to="failed")["text"])
        self.wait(actor="vm", text="are as before the move")
        until(lambda: self.controller.status()["vms"][0]["state"] == "running", 30, "it may move again")
        self.assertIn("too little space", self.nemuri("migrate", "vm0", "h2", check=False))
        self.assertEqual(self.lab("in", "h2", "ls", IMAGES), "filler")
        self.lab.verify("vm0")

    def test_a_file_of_the_same_name_stays_as_it_is(self):
        self.file("h2", DATA).write_text("of another VM")
        self.begin()
        self.assertIn(f"another file has the name {DATA}", self.nemuri("migrate", "vm0", "h2", check=False))
        self.assertEqual((self.real_names("h2"), self.file("h2", DATA).read_text()), ([DATA], "of another VM"))
        self.lab.verify("vm0")


if __name__ == "__main__":
    unittest.main()
