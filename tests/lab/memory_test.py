#!/usr/bin/python3
"""Guests were given more memory than their host has, and begin to use it: one of them leaves before the host runs out."""
import unittest

from pool import PoolTest

HOST_MIB, GUEST_MIB, RESERVE_MIB = 1000, 256, 300
GROWS_MIB_S, GROWN_MIB = 40, 180
USED = {"pack": {"memory_overcommit": "200%"},
        "admission": {"memory_reserve": f"{RESERVE_MIB}MiB"}}


class Overcommitted(PoolTest):
    hosts, guests = 2, ["vm0", "vm1", "vm2", "vm3"]
    host_options, guest_options = ["--memory", str(HOST_MIB)], ["--memory", str(GUEST_MIB)]

    def test_a_host_short_of_memory_is_relieved_and_no_guest_is_killed(self):
        self.run_pool(USED)
        self.settled()
        for vm in ("vm0", "vm1"):
            self.lab.load(vm, 10, GROWS_MIB_S, GROWN_MIB)
        leaves = self.wait(actor="vm", to="waiting", text="of free memory")
        self.wait(actor="vm", name=leaves["name"], text="migrated to h2", after=leaves)
        self.report(leaves["text"])
        for vm in self.guests:
            self.assertIn("bad_pages=0", self.lab("verify", vm))
        self.replay()


if __name__ == "__main__":
    unittest.main()
