#!/usr/bin/python3
"""Where a VM is defined and started, and how it ends, while hosts differ, migrate it or are in maintenance."""
import time
import unittest

from lab import SHARED, until
from other_tools import ToolsTest, disk, tiny_vm
from pool import needs_postcopy

DMZ = "<interface type='bridge'><source bridge='br-dmz'/></interface>"


class Placement(ToolsTest):
    hosts = 3

    def xml(self, name, devices=""):
        return self.file("vm.xml", tiny_vm(name, devices))

    def image(self, path, host="h1"):
        self.on(host, f"mkdir -p $(dirname {path}); qemu-img create -q -f qcow2 {path} 8M")
        return disk(path)

    def add_bridge(self, host):
        self.on(host, "ip link add br-dmz up type bridge")
        self.addCleanup(self.on, host, "ip link del br-dmz", check=False)

    def is_defined(self, name):
        until(lambda: name in self.pool("list --all --name").split(), 30, f"nemuri knows {name}")

    def test_a_new_vm_goes_to_the_host_that_has_its_bridge_or_image(self):
        self.begin(awake=("h1", "h3"))
        self.is_off("h2")
        wakes = self.lab.wakes_of("h2")
        self.virsh("h1", f"create {self.xml('other')}")  # so nemuri prefers h1
        self.wait(actor="vm", name="other", to="running")
        self.add_bridge("h3")
        ways = {"a": lambda xml: self.pool(f"define {xml}; start a"),
                "b": lambda xml: self.pool(f"create {xml}"),
                "c": lambda xml: self.nemuri("create", xml)}
        for devices in (DMZ, self.image("/var/lib/libvirt/images/nas.qcow2", "h3")):
            for name, start in ways.items():
                start(self.xml(name, devices))
                self.assertEqual(self.states(name), {"h3": "running"})
                self.pool(f"destroy {name}")
                self.pool(f"undefine {name}", check=False)
        self.assertEqual(self.lab.wakes_of("h2"), wakes)
        self.assertIn("br-none", self.pool(f"create {self.xml('d', DMZ.replace('dmz', 'none'))}", check=False))
        self.nemuri("maintenance", "--no-wait", "h3")
        self.assertIn("nemuri maintenance --end h3", self.nemuri("place", self.xml("e", devices), check=False))
        self.replay()

    def test_a_start_takes_the_vm_to_a_host_that_can_run_it(self):
        self.begin(awake=("h1", "h2"))
        self.add_bridge("h2")
        self.virsh("h1", f"define {self.xml('web', DMZ + self.image(SHARED + '/web.qcow2'))}; autostart web")
        self.is_defined("web")
        self.pool("start web")
        self.assertEqual(self.states("web"), {"h2": "running"})
        self.assertRegex(self.virsh("h2", "dominfo web"), "Autostart: +enable")
        self.replay()

    def test_a_maintenance_moves_the_vms_that_are_shut_off_and_its_advice_leads_on(self):
        self.begin(awake=("h1", "h2"))
        self.virsh("h2", f"define {self.xml('spare', self.image(SHARED + '/spare.qcow2'))}; snapshot-create-as spare s")
        self.virsh("h2", f"define {self.xml('own', self.image('/var/lib/libvirt/images/own.qcow2', 'h2'))}")
        self.is_defined("spare")
        self.is_defined("own")
        self.assertIn("`nemuri recover h2` moves them, or says why", self.nemuri("maintenance", "h2"))
        self.assertEqual((self.states("spare"), self.states("own")), ({"h1": "shut off"}, {"h2": "shut off"}))
        self.assertIn("local disk", self.nemuri("recover", "h2", "--yes", check=False))
        self.assertIn("local disk", self.pool("start own", check=False))

        self.lab("shutdown", "h2")
        until(lambda: "nemuri wake h2" in self.pool("start own", check=False), 60, "the advice names the wake")
        self.pool("start spare; desc spare --config changed")
        self.assertEqual(self.pool("snapshot-list spare --name"), "s")
        until(lambda: "add --host-is-off" in self.nemuri("recover", "h2", "--dry-run", check=False), 60,
              "recover says how to go on")
        self.nemuri("wake", "h2")
        self.nemuri("maintenance", "--end", "h2")
        until(lambda: "error" not in self.pool("start own", check=False), 60, "it starts on its host")
        self.assertEqual(self.states("own"), {"h2": "running"})
        self.replay()

    def test_the_clone_of_a_vm_with_a_local_disk_goes_to_its_host(self):
        self.begin(awake=("h1", "h2"))
        self.virsh("h2", f"define {self.xml('model', self.image('/var/lib/libvirt/models/model.qcow2', 'h2'))}")
        self.is_defined("model")
        self.pool("desc model --config kept")  # so nemuri has read the definition
        self.typed("virt-clone", "--original", "model", "--name", "copy", "--auto-clone")
        self.pool("start copy")
        self.assertEqual(self.states("copy"), {"h2": "running"})

    def stops_in(self, phase):
        """A fence agent gives the command 20 s."""
        self.virsh("h1", f"define {self.xml('a')}")
        self.is_defined("a")
        for stop in (lambda: self.pool("destroy a"), lambda: self.nemuri("stop", "--now", "a")):
            self.pool("start a")
            self.is_free("a")
            source = self.vm("a")["host"]
            heal = self.slow_link(source, 1)
            self.wait(actor="migration", name="a", to=phase, after=self.migrate("a", {"h1": "h2", "h2": "h1"}[source]))
            began = time.monotonic()
            stop()
            self.report(f"{phase}: off after {time.monotonic() - began:.1f} s")
            self.assertEqual(self.pool("domstate a"), "shut off")
            heal()
            until(lambda: list(self.states("a").values()) == ["shut off"], 30, "one definition is left")
        self.assertEqual(self.tail.find(actor="migration", to="complete"), [])
        self.assertEqual(self.controller.status()["alerts"], [])
        self.replay()

    def test_a_forced_stop_ends_a_vm_in_its_precopy(self):
        self.begin(awake=("h1", "h2"))
        self.stops_in("copying")

    @needs_postcopy
    def test_a_forced_stop_ends_a_vm_in_its_postcopy(self):
        self.begin(awake=("h1", "h2"), migration={"mode": "postcopy"})
        self.stops_in("switched")

    def test_snapshots_outlive_a_rename_a_new_disk_and_moves(self):
        self.begin(awake=("h1", "h2"))
        self.image(SHARED + "/more.qcow2")
        self.pool(f"define {self.xml('old', self.image(SHARED + '/old.qcow2'))}; start old")
        self.pool("snapshot-create-as old first; snapshot-create-as old second; snapshot-delete old first")
        self.pool("destroy old; domrename old Büro-PC; start Büro-PC")
        self.pool(f"attach-disk Büro-PC {SHARED}/more.qcow2 vdb --subdriver qcow2 --cache none --persistent")
        self.is_free("Büro-PC")
        first = self.vm("Büro-PC")["host"]
        self.move("Büro-PC", {"h1": "h2", "h2": "h1"}[first])
        self.assertEqual(self.pool("snapshot-list Büro-PC --name"), "second")
        self.assertIn("more.qcow2", self.pool("domblklist Büro-PC"))
        self.pool("snapshot-revert Büro-PC second --force")
        self.assertNotIn("more.qcow2", self.pool("domblklist Büro-PC"))
        self.move("Büro-PC", first)
        self.assertEqual(self.pool("list --all --name").split(), ["Büro-PC"])


if __name__ == "__main__":
    unittest.main()
