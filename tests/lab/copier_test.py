#!/usr/bin/python3
"""The copiers move the local disks of a guest that writes all the time, and checks each block."""
import json
import os
import shutil
import unittest

from copiers import Copiers
from lab import until
from local_disks import BASE, DATA, DISK, IMAGES, MIB, SEED, LocalDisksTest


class Copier(LocalDisksTest):
    def setUp(self):
        super().setUp()
        self.copiers = Copiers(self.lab)
        self.copiers.begin(self.uuid, "h1", "h2")

    def xmls(self, host):
        return {"live": self.virsh(host, "dumpxml", "--migratable", "vm0"), "defined": self.definition(host)}

    def mirror(self, source):
        before = self.xmls(source)
        self.copiers.must("freeze", "freeze")
        self.let_guest_write()
        sent = self.copiers.copy()
        self.copiers.must("publish", "publish")
        self.copiers.mirror(before)
        return sent

    def move(self, source, target):
        self.copiers.begin(self.uuid, source, target)
        sent = self.mirror(source)
        self.copiers.must("accept", "accept")
        self.virsh(target, "resume", "vm0")
        self.copiers.must("retire", "retire")
        self.lab.verify("vm0")
        return sent

    def test_there_and_back(self):
        self.assertEqual({file["path"]: file["is_own"] for file in self.copiers.files},
                         {DISK: True, DATA: True, SEED: True, BASE: False})
        definition = self.definition("h1")
        self.assertGreater(self.move("h1", "h2"), 16 * MIB)
        self.assertEqual((self.real_names("h1"), self.real_names("h2")), ([BASE], sorted([BASE, DATA, SEED, DISK])))
        self.assertEqual((self.hidden_names("h1"), self.hidden_names("h2")),
                         (["data.raw", "seed.iso", "vm0.qcow2"], []))
        self.assertLess(self.file("h2", DATA).stat().st_blocks * 512, 9 * MIB)
        self.assertEqual(self.copiers.attempt("withdraw")["outcome"], "refused")
        self.assertLess(self.move("h2", "h1"), 8 * MIB)
        self.assertEqual(self.definition("h1"), definition)
        self.copiers.target = "h2"
        self.copiers.must("remove")
        self.assertEqual((self.real_names("h2"), self.hidden_names("h2")), ([BASE], []))

    def test_a_copy_that_is_called_off_is_undone(self):
        definition = self.definition("h1")
        self.copiers.must("freeze")
        sender, receiver = self.copiers.start_copy(bandwidth_mib_s=1)
        until(lambda: sender.next_report()["progress"]["sent_bytes"] > MIB, 30, "the copy runs")
        sender.call_off()
        self.assertEqual((sender.end()["outcome"], receiver.end()["outcome"]), ("failed", "failed"))
        self.assertEqual(self.copiers.attempt("publish")["outcome"], "refused")
        self.let_guest_write()
        self.copiers.must("withdraw", "thaw", "thaw")
        self.let_guest_write()
        self.lab.verify("vm0")
        self.assertEqual((self.definition("h1"), self.hidden_names("h1"), self.real_names("h2")),
                         (definition, [], []))
        self.move("h1", "h2")

    def test_a_killed_qemu_loses_no_write(self):
        definition = self.definition("h1")
        self.copiers.must("freeze")
        self.let_guest_write()
        confirmed = self.let_guest_write()
        self.kill_qemu("h1")
        until(lambda: self.virsh("h1", "domstate", "vm0") == "shut off", 30, "libvirt has noticed")
        self.assertLess(self.blocks_on_disk("h1")[1], confirmed)
        self.virsh("h1", "start", "vm0", check=False)
        self.assertEqual(self.virsh("h1", "domstate", "vm0"), "shut off")
        self.copiers.must("thaw")
        self.assertGreaterEqual(self.blocks_on_disk("h1")[1], confirmed)
        self.assertEqual(self.definition("h1"), definition)

    def test_the_source_takes_over_if_the_target_fails_before_it_accepts(self):
        definition = self.definition("h1")
        confirmed = self.let_guest_write()
        self.mirror("h1")
        self.assertIn("its target may still accept", self.copiers.attempt("thaw")["why"])
        self.copiers.must("withdraw", "thaw", is_target_out=True)
        self.assertEqual(self.states("vm0"), {"h1": "shut off"})
        self.assertEqual(self.copiers.attempt("accept")["outcome"], "refused")
        self.assertGreater(self.blocks_on_disk("h1")[1], confirmed + 20)
        self.assertEqual((self.definition("h1"), self.real_names("h2")), (definition, [BASE]))

    def test_an_overlay_that_somebody_has_merged_is_not_merged_again(self):
        self.copiers.must("freeze")
        self.let_guest_write()
        self.virsh("h1", "blockcommit", "vm0", "vda", "--active", "--shallow", "--wait", "--pivot")
        self.let_guest_write()
        confirmed = self.let_guest_write()
        self.virsh("h1", "destroy", "vm0")
        self.copiers.must("thaw")
        self.assertGreaterEqual(self.blocks_on_disk("h1")[1], confirmed)

    def test_files_of_others_stay_as_they_are(self):
        self.file("h2", DATA).write_text("of another VM")
        self.assertEqual(self.copiers.attempt("receive")["why"], f"another file has the name {DATA}")
        self.file("h2", DATA).unlink()
        shutil.copy(self.file("h1", BASE), self.file("h2", BASE))
        with open(self.file("h2", BASE), "r+b") as base:
            base.seek(4 * MIB)
            base.write(b"another release")
        self.copiers.must("freeze")
        self.assertEqual([order.end() for order in self.copiers.start_copy()][1]["why"],
                         f"another file has the name {BASE}")
        self.file("h2", BASE).unlink()
        self.copiers.copy()
        self.file("h2", DISK).write_text("made meanwhile")
        self.assertEqual(self.copiers.attempt("publish")["outcome"], "refused")
        self.assertEqual(self.copiers.attempt("accept")["outcome"], "refused")
        self.copiers.must("withdraw", "thaw")
        self.assertEqual((self.real_names("h2"), self.file("h2", DISK).read_text()), ([BASE, DISK], "made meanwhile"))
        self.lab.verify("vm0")

    def test_a_backup_bitmap_has_the_writes_of_moves_and_thaws(self):
        self.virsh("h1", "checkpoint-create-as", "vm0", "night", "--diskspec", "vda,checkpoint=bitmap")
        self.virsh("h1", "checkpoint-delete", "vm0", "night", "--metadata")
        first = self.let_guest_write() + 1
        self.copiers.must("freeze")
        self.let_guest_write()
        self.copiers.must("thaw")
        self.move("h1", "h2")
        self.virsh("h2", "destroy", "vm0")
        extents = json.loads(self.lab(
            "in", "h2", "sh", "-c", f"qemu-nbd --fork -r -B night -k /run/night {DISK} >/run/log 2>&1 || cat /run/log; "
            "qemu-img map --output json --image-opts driver=nbd,server.type=unix,server.path=/run/night,"
            "x-dirty-bitmap=qemu:dirty-bitmap:night"))
        dirty, = [extent for extent in extents if not extent["data"]]
        self.assertLessEqual(dirty["start"], first << 14)
        self.assertGreaterEqual(dirty["start"] + dirty["length"], self.blocks_on_disk("h2")[1] << 14)

    def test_what_cannot_move_is_refused_with_its_cause(self):
        def why_not():
            return self.copiers.attempt("list")["why"]
        os.link(self.file("h1", DATA), self.file("h1", f"{IMAGES}/second"))
        self.assertEqual(why_not(), f"{DATA} has a second name")
        self.file("h1", f"{IMAGES}/second").unlink()
        self.virsh("h1", "undefine", "vm0")
        self.assertIn("the VM is transient", why_not())


if __name__ == "__main__":
    unittest.main()
