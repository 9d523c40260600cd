#!/usr/bin/python3
"""A VM runs twice if the target's last message of a precopy is lost. After other migrations, it runs once."""
import pathlib
import unittest

from lab import until
from pool import PoolTest, needs_postcopy

LINK_MBIT = 200  # a guest is copied in some 3 s: longer than it takes to stop its target's libvirtd
HANGS_S = 10     # longer than keepalives wait (6 s)
EMPTY_VM = """<domain type='qemu'><name>empty</name><memory unit='MiB'>32</memory>
  <os><type arch='x86_64'>hvm</type></os><features><acpi/></features><devices><controller type='usb' model='none'/></devices></domain>"""


class Twice(PoolTest):
    host_options = ("--qemu-10",)

    def test_precopy_is_found_and_parted(self):
        copying = self.target_hangs("precopy", self.is_copied)
        twice = self.wait(actor="migration", name="vm0", to="stranded", after=copying)
        self.report(f"{(twice['t_ms'] - copying['t_ms']) / 1000:.1f} s after its begin: {twice['text']}")
        self.assertEqual(twice["reason"]["code"], "runs_twice")
        until(lambda: self.states("vm0") == {"h1": "running", "h2": "paused"}, 10, "its second is suspended")
        self.assertEqual(self.controller.status()["hosts"][1]["state"], "awake")
        self.controller.command("recover", "--yes", "vm0")
        self.assertEqual(self.states("vm0"), {"h1": "running"})
        self.wait(actor="migration", name="vm0", to="failed", after=twice)
        self.assertIn("bad_pages=0", self.lab("verify", "vm0"))
        self.replay()

    # libvirt 9.0 keeps a shell of it at its source then, which lets no vm0 come back, until it is
    # started anew.
    @needs_postcopy
    def test_postcopy_runs_once(self):
        copying = self.target_hangs("postcopy", lambda: self.tail.find(actor="migration", to="switched"))
        self.wait(actor="migration", name="vm0", to="complete", after=copying)
        self.assertEqual(self.states("vm0"), {"h1": "shut off", "h2": "running"})
        self.assertIn("bad_pages=0", self.lab("verify", "vm0"))
        self.lab("restart-libvirtd", "h1")
        self.assertEqual(self.states("vm0"), {"h2": "running"})
        self.replay()

    # The source may end the VM between two of nemuri's questions about it. That is a race, so try it often.
    def test_a_migration_by_hand_is_no_second_copy(self):
        self.run_pool({"migration": {"poll_interval": "100ms"}, "power": {"never_sleep": self.lab.names}})
        definition = pathlib.Path(self.lab.folder, "empty.xml")
        definition.write_text(EMPTY_VM)
        self.virsh("h1", "define", str(definition))
        self.virsh("h1", "start", "empty")
        self.wait(actor="vm", name="empty", to="running")
        for source, target in [("h1", "h2"), ("h2", "h1")] * 10:
            mark = self.tail.mark()
            self.virsh(source, "migrate", "--live", "--p2p", "--persistent", "--undefinesource", "empty",
                       self.lab("uri", target))
            self.wait(actor="vm", name="empty", host=target, after=mark)
        self.virsh("h1", "destroy", "empty")
        self.wait(actor="vm", name="empty", text="destroyed")
        self.virsh("h1", "undefine", "empty")
        self.assertEqual(self.tail.find(name="empty", text="can destroy its disk"), [])

    def target_hangs(self, mode, then):
        """Before the copy ends, until libvirt has given up its connection to the target."""
        self.run_awake({"migration": {"mode": mode}})
        self.slow_link("h1", LINK_MBIT)
        copying = self.migrate_until("copying")
        until(then, 20, "vm0 is being copied")
        self.lab("fault", "libvirtd-stopped", "h2", "--for", str(HANGS_S))
        return copying


if __name__ == "__main__":
    unittest.main()
