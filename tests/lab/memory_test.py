#!/usr/bin/python3
"""Real guests whose caches are full. Two fit on a host, but three do not. tests/room/swap_test.py has `memory.reclaim`."""
import time
import unittest

from lab import SHARED, until
from pool import PoolTest

HOST_MIB, GUEST_MIB = 2200, 768
RESERVES = {"window": "2s", "hold": {"default": "5s"}, "admission": {"memory_reserve": "600MiB"}}
DATA = (f"<disk type='file'><driver name='qemu' type='raw' cache='none'/><source file='{SHARED}/data'/>"
        "<target dev='vdb' bus='virtio'/><readonly/></disk>")


def boot(lab, **places):
    lab("in", "h1", "sh", "-c", f"[ -e {SHARED}/data ] || yes | dd of={SHARED}/data bs=1M count={GUEST_MIB} iflag=fullblock oflag=direct")
    for vm, host in places.items():
        lab("guest", host, vm, "--memory", str(GUEST_MIB), "--persistent", "--device", DATA)


class Memory(PoolTest):
    hosts, guests, host_options = 2, [], ["--memory", str(HOST_MIB), "--storage", "--capacity", "4"]

    def setUp(self):
        super().setUp()
        for host in self.lab.names:  # or the plan of the last case would count for its namesakes
            self.lab("agent", host, "kill")
            self.lab("agent", host, "start")

    def state_of(self, host):
        return next(one["state"] for one in self.controller.status()["hosts"] if one["name"] == host)

    def verify(self):
        for vm in ("vm0", "vm1", "vm2"):
            self.assertIn("bad_pages=0", self.lab("verify", vm))
        self.replay()

    def test_with_default_settings_a_full_host_is_relieved(self):
        boot(self.lab, vm0="h1", vm1="h1", vm2="h1")
        self.run_pool(RESERVES)
        until(lambda: self.state_of("h2") == "asleep", 90, "h2 sleeps")
        for vm in ("vm0", "vm1", "vm2"):
            self.lab.load(vm, 10, 15, 420)
        leaves = self.wait(actor="vm", to="pending", text="short of memory")
        self.wait(actor="vm", name=leaves["name"], text="migrated to h2", after=leaves)
        self.verify()

    def test_if_no_vm_can_leave_the_growing_one_waits_and_none_is_killed(self):
        boot(self.lab, vm0="h1", vm1="h1", vm2="h1")
        self.run_awake(RESERVES)
        self.controller.command("maintenance", "h2")
        for vm in ("vm0", "vm1"):
            self.lab("cache", vm)
        self.lab.load("vm2", 20, 30, 620)
        until(lambda: "out_of_memory" in str(self.controller.status()["alerts"]) and "paused" in self.virsh("h1", "list"),
              120, "the agent has paused a VM")
        self.lab("agent", "h1", "kill")
        self.lab("agent", "h1", "start")
        self.controller.command("maintenance", "--end", "h2")
        self.wait(actor="vm", text="migrated to h2")
        until(lambda: "paused" not in self.virsh("h1", "list"), 60, "all VMs run again")
        self.verify()

    def test_a_paused_vm_leaves_itself_if_no_other_can(self):
        boot(self.lab, vm0="h1", vm1="h1", vm2="h1")
        self.run_awake({**RESERVES, "exclude": ["vm0", "vm1"]})
        self.controller.command("maintenance", "h2")
        for vm in ("vm0", "vm1"):
            self.lab("cache", vm)
        self.lab.load("vm2", 20, 30, 620)
        paused = self.wait(actor="vm", name="vm2", text="nemuri has paused it")
        time.sleep(5)
        self.assertIn("paused", self.virsh("h1", "domstate", "vm2"))
        self.controller.command("maintenance", "--end", "h2")
        arrived = self.wait(actor="vm", name="vm2", text="resumes it here", after=paused)
        self.wait(actor="vm", name="vm2", text="runs again", after=arrived)
        self.assertIn("running", self.virsh("h2", "domstate", "vm2"))
        for options in ([], ["--inactive"]):
            self.assertNotIn("paused", self.virsh("h2", "dumpxml", *options, "vm2"))
        self.verify()


if __name__ == "__main__":
    unittest.main()
