#!/usr/bin/python3
"""A guest keeps its UEFI variables and the secret in its TPM, whatever tools and failures do to its VM."""
import gzip
import os
import pathlib
import re
import unittest

import sealing_guest
from lab import SHARED, until
from other_tools import INPUTS, ToolsTest

VOLUME = ("<disk type='volume'><driver name='qemu' type='qcow2' cache='none'/>"
          "<source pool='shared' volume='tf1.qcow2'/><target dev='vda' bus='virtio'/></disk>")


class VmState(ToolsTest):
    hosts, host_options = 2, (*ToolsTest.host_options, "--capacity", "4")  # so a boot is no overload

    def begin(self):
        super().begin(awake=("h1", "h2"))
        sealing_guest.make_system(self.lab.scratch)
        self.on("h1", f"cp {self.lab.scratch}/sealing.* {SHARED}")
        self.boots = 0

    def next_report(self, name="win"):
        """Waits for the guest's next boot."""
        def reports():
            return sealing_guest.reports_in(self.on("h1", f"strings {SHARED}/{name}.log"))[self.boots:]
        report, = until(reports, 180, "the guest has booted")
        self.boots += 1
        return report

    def provider(self, verb, xml):
        return self.typed("/usr/bin/python3", INPUTS / "terraform/replay.py", verb, self.uri, self.file("win.xml", xml))

    def tpm_states_on(self, host):
        return self.on(host, "find /var/lib/libvirt/swtpm -name '*.permall'").split()

    def copies(self):
        kept = pathlib.Path(self.controller.state_dir, "definitions")
        return [text for path in kept.glob("*") if path.suffix != ".new"
                for text in re.findall(r'"content":"(\w+)"', path.read_text())]

    def test_in_the_first_seconds_of_a_vm(self):
        self.begin()
        before = len(self.copies())
        self.pool(f"define {self.file('new.xml', sealing_guest.definition('new', SHARED))}; start new --paused")
        until(lambda: len(self.copies()) == before + 2, 5, "the copies are on the disk")
        first = self.vm("new")["host"]
        second = {"h1": "h2", "h2": "h1"}[first]
        self.pool("destroy new; undefine new --keep-nvram --keep-tpm")
        state = self.on(first, f"sha256sum {self.tpm_states_on(first)[0]}")
        self.assertIn(f"TPM state from {first} to {second}", self.nemuri("recover", "new", "--on", second, "--yes"))
        self.assertEqual(self.on(second, f"sha256sum {self.tpm_states_on(second)[0]}"), state)
        self.assertEqual(self.tpm_states_on(first), [])

        self.nemuri("create", self.file("next.xml", sealing_guest.definition("next", SHARED)))
        until(lambda: len(self.copies()) == before + 4, 10, "nemuri has copied the files of the next VM")
        self.pool("destroy next; undefine next --nvram; undefine new --nvram")
        self.replay()

    def test_through_terraform_a_rename_a_maintenance_and_a_clone(self):
        self.begin()
        xml = sealing_guest.definition("win", SHARED, devices=VOLUME)
        self.assertEqual(self.provider("apply", xml), "apply complete")
        secret, boots = self.next_report()
        self.assertEqual((len(secret), boots), (16, 1))
        first = self.vm("win")["host"]  # a new VM would get this host again
        second = {"h1": "h2", "h2": "h1"}[first]
        self.move("win", second)

        self.assertEqual(self.provider("update", xml.replace(">256<", ">288<")), "update complete")
        self.assertEqual(self.next_report(), (secret, 2))
        self.assertEqual(self.states("win"), {second: "running"})

        # The first host still has the variables of the first boot.
        self.pool("destroy win; domrename win office")
        self.typed("virt-clone", "--original", "office", "--name", "twin", "--auto-clone")
        self.nemuri("maintenance", second)
        self.assertEqual([self.states(name) for name in ("office", "twin")], [{first: "shut off"}] * 2)
        self.assertEqual(self.tpm_states_on(second), [])
        self.pool("start office")
        self.assertEqual(self.next_report(), (secret, 3))

        # As on a single host, a clone gets a copy of the variables, and a TPM of its own.
        self.pool("destroy office; start twin")
        other_secret, boots = self.next_report()
        self.assertEqual((len(other_secret), boots), (16, 3))
        self.assertNotEqual(other_secret, secret)
        self.pool("destroy twin; undefine twin --nvram; undefine office --nvram")
        self.replay()

    def test_through_the_death_of_its_host(self):
        self.begin()
        self.nemuri("create", self.file("pay.xml", sealing_guest.definition("pay", SHARED)), "--on", "h2")
        secret, _ = self.next_report("pay")
        kept = pathlib.Path(self.controller.state_dir, "definitions")
        files = ["/var/lib/libvirt/qemu/nvram/pay_VARS.fd", *self.tpm_states_on("h2")]
        on_host = [bytes.fromhex(self.on("h2", f"od -An -v -tx1 {path}")) for path in files]
        until(lambda: [gzip.decompress(bytes.fromhex(text)) for text in self.copies()] == on_host, 120,
              "nemuri has copied what the guest has written")
        self.assertEqual({os.stat(path).st_mode & 0o077 for path in (kept, *kept.iterdir())}, {0})
        holders = self.typed("grep", "-rlF", self.copies()[1][:200], self.controller.state_dir)
        self.assertEqual({pathlib.Path(path).parent for path in holders.split()}, {kept})
        self.assertEqual(self.virsh("h2", "pool-list --all --transient"), "")

        self.lab.let_wakes_fail("h2")
        self.addCleanup(self.lab.let_wakes_fail, "h2", False)
        self.lab("crash", "h2")
        until(lambda: self.vm("pay")["state"] != "running", 120, "nemuri misses the host")
        plan = until(lambda: re.search("(?s).*boot it on h1.*", self.nemuri(
            "recover", "h2", "--host-is-off", "--dry-run", check=False)), 120, "nemuri has a plan")[0]
        self.assertRegex(" ".join(plan.split()), r"copy of its UEFI variables or TPM state is \d.* old")
        self.nemuri("recover", "h2", "--host-is-off", "--yes")
        self.assertEqual(self.next_report("pay"), (secret, 2))
        self.pool("destroy pay; undefine pay --nvram")
        self.lab("wake", "h2")
        self.virsh("h2", "undefine pay --nvram")
        self.replay()


if __name__ == "__main__":
    unittest.main()
