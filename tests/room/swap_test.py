#!/usr/bin/python3
"""With `memory.reclaim`, a host sleeps, and wakes when the guests grow. The tests are one story."""
import json
import re
import unittest

from story import HOSTS, Story, on, quick_start, room, soon, together
from swap_story import SwapIsSetUp, configure

BALLAST_MIB = 1216  # unused huge pages make the servers small
MOVERS = {"vm1": "srv1", "vm2": "srv1", "vm3": "srv2"}  # of 512 MiB each; a host admits two of them without swap


def vms():
    return {vm["name"]: vm for vm in json.loads(on("srv1", "nemuri status --json"))["vms"]}


def mib_in_swap(vm):
    return vm.get("balloon_kib", 0) >> 10


def written_mib(host, vm):
    return int(re.search(r"dirtied_mib=(\d+)", room("order", host, vm, "stat"))[1])


class Swap(SwapIsSetUp, Story):
    def test_3_guests_fill_their_memory(self):
        def boot(host):
            on(host, f"echo 1 >/proc/sys/vm/drop_caches; sysctl vm.nr_hugepages={BALLAST_MIB // 2}")
            for vm in (name for name, home in MOVERS.items() if home == host):
                room("guest", host, vm, "--memory", "512", "--cpu", "host-model")
                soon(lambda: "ok" in room("order", host, vm, "load", "20", "20", "380", check=False), f"{vm} answers")
                soon(lambda: written_mib(host, vm) > 380, f"{vm} is full")
                room("order", host, vm, "load", "0", "0")

        configure("reclaim", "false")  # or nemuri would remember this need for two hours
        together(*(lambda host=host: boot(host) for host in HOSTS))
        configure("reclaim", "true")

    def test_4_they_share_a_host_and_the_other_one_sleeps(self):
        # zswap would keep all pages of these guests in RAM, because they compress so well.
        on("srv1", "echo 0 >/sys/module/zswap/parameters/enabled")
        on("srv1", quick_start("dry-run off"))
        self.forget_controller()
        drain = self.said(name="srv2", text="is emptied step by step")
        moved = self.said(drain, actor="vm", name="vm3", text="migrated to srv1")
        self.said(moved, actor="host", name="srv2", to="asleep")
        swapped = [mib_in_swap(vm) for vm in vms().values()]
        print("in swap:", swapped, on("srv1", "nemuri explain vm1"))
        self.assertGreater(sum(swapped), 200)
        self.assertLess(max(swapped), 256 + 32)  # a request to Linux is not exact

    def test_5_all_guests_grow_so_it_wakes(self):
        # Only what a guest uses within this time is its need. Three guests on an emulated core may each write under
        # 3 MiB/s, and then need over two minutes for their 380 MiB.
        configure("cold_after", "5m")
        for vm in MOVERS:
            room("order", "srv1", vm, "load", "5", "10", "380")
        leaves = self.said(actor="migration", name="vm3", to="copying")
        # The hosts' QEMUs differ, so this is a precopy. The emulated core encrypts only about 2 MiB/s, which is less
        # than the guest writes.
        for vm in MOVERS:
            room("order", "srv1", vm, "load", "0", "0")
        self.said(leaves, actor="vm", name="vm3", text="migrated to srv2")
        soon(lambda: all(mib_in_swap(vm) < 8 for vm in vms().values()), "all have their memory back")
        self.assertRegex(on("srv1", "nemuri energy"), r"Written to swap.*\nsrv1 ")
        on("srv1", "nemuri inhibit srv2 --what sleep")  # or vm3 could leave it again
        for vm, host in MOVERS.items():
            soon(lambda: "bad_pages" in room("order", host, vm, "verify", check=False), f"{vm} answers")
            self.assertIn("bad_pages=0", room("order", host, vm, "verify"))


if __name__ == "__main__":
    unittest.main()
