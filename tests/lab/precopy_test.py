#!/usr/bin/python3
"""A guest writes faster than the link carries. Its migration ends all the same."""
import time
import unittest

from lab import IDLE, fault, until
from pool import PoolTest, needs_postcopy

LINK_MBIT = 48                # 6 MB/s
DIRTY_MIB_S, WSS_MIB = 12, 24  # twice the link, in a set that no allowed pause carries over
GIVEN_UP_S = 10               # longer than libvirts wait for one another


class Ends(PoolTest):
    host_options = ("--qemu-10",)

    def arrives(self, mark, within=120):
        done = self.wait(within, actor="migration", name="vm0", to="complete", after=mark)
        self.report(done["text"])
        self.assertEqual(self.lab("where", "vm0"), "h2")
        self.assertIn("bad_pages=0", self.lab("verify", "vm0"))
        self.replay()
        return done

    def restart_agent(self, host):
        self.lab("agent", host, "kill")
        self.lab("agent", host, "start")

    def test_a_quiet_guest_is_never_in_postcopy(self):
        self.run_awake()
        self.assertEqual(self.arrives(self.migrate())["from"], "copying")

    def test_without_postcopy_it_is_slowed_down_until_it_arrives(self):
        self.run_awake({"migration": {"mode": "precopy"}})
        self.slow_link("h1", 100)
        self.lab.load("vm0", 30, 20, 30)
        mark = self.migrate()
        raised = self.wait(actor="migration", text="may end with a pause of 1.0 s", after=mark)
        self.wait(actor="migration", text="slower until it has arrived", after=raised)
        self.assertGreater(self.controller.status()["migrations"][0]["precopy"]["throttle_pct"], 0)
        self.assertEqual(self.arrives(mark, within=300)["from"], "copying")

    def test_a_fast_link_gets_several_streams(self):
        card = "/sys/devices/virtual/net/up0"
        for host in ("h1", "h2"):
            self.lab("in", host, "sh", "-c", f"cd {card} && mount -t tmpfs none {card} && cp address {card} && "
                                             f"touch {card}/device && echo 10000 >{card}/speed")
            self.addCleanup(self.restart_agent, host)
            self.addCleanup(self.lab, "in", host, "umount", card)
            self.restart_agent(host)
        self.run_awake({"migration": {"mode": "precopy"}})
        heal = self.slow_link("h1", LINK_MBIT)
        self.lab.load("vm0", 30, 4, 8)
        self.migrate()
        connections = lambda: len(self.lab("in", "h1", "ss", "-Htn", "state", "established", "dport >= :49152 and dport <= :49215").splitlines())
        until(lambda: connections() == 1 + 3, 30, "three streams run beside the main connection")
        self.controller.command("migrate", "--cancel", "vm0")
        heal()
        self.assertEqual(self.arrives(self.migrate())["from"], "copying")

    @needs_postcopy
    def test_it_can_be_cancelled_and_the_next_one_switches(self):
        self.run_awake()
        self.slow_link("h1", LINK_MBIT)
        self.lab.load("vm0", 70, DIRTY_MIB_S, WSS_MIB)
        self.migrate()
        until(lambda: [one for one in self.controller.status()["migrations"] if one.get("precopy")], 30, "the status shows a pass")
        self.controller.command("migrate", "--cancel", "vm0")
        self.assertEqual(self.lab("where", "vm0"), "h1")
        mark = self.migrate()
        self.wait(actor="migration", name="vm0", text="it switches to postcopy", after=mark)
        self.assertIn(self.arrives(mark)["from"], ("switched", "resumed"))
        self.replay("--since", "2s")

    # Until the switch all of it is at its source, whatever breaks.
    def test_it_stays_as_its_source_or_target_breaks(self):
        self.run_awake({"migration": {"mode": "precopy"}})
        heal = self.slow_link("h1", LINK_MBIT)
        self.lab.load("vm0", 70, DIRTY_MIB_S, WSS_MIB)
        self.stays("libvirtd-killed", "h1")
        self.stays("link-cut", "h2", GIVEN_UP_S)
        self.lab.load("vm0", IDLE)
        heal()
        self.assertIn("bad_pages=0", self.lab("verify", "vm0"))
        self.replay()

    def stays(self, kind, host, lasts=0):
        copying = self.migrate_until("copying")
        with fault(self.lab, kind, host):
            silent = self.wait(actor="host", name=host, to="unreachable", after=copying)
            time.sleep(max(0.0, copying.read_at + lasts - time.monotonic()))
        stayed = self.wait(actor="migration", name="vm0", to="failed", after=copying)
        self.report(f"{kind} {host}: {stayed['text']}")
        self.wait(actor="host", name=host, to="awake", after=silent)
        self.wait(actor="vm", name="vm0", to="running", after=copying)
        self.assertEqual(self.lab("where", "vm0"), "h1")


if __name__ == "__main__":
    unittest.main()
