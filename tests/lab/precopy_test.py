#!/usr/bin/python3
"""The paper's point: a precopy of a guest that writes as fast as the link never ends; a postcopy does."""
import signal
import time
import unittest

from lab import IDLE, fault
from pool import PoolTest, needs_postcopy

LINK_MBIT = 48                # 6 MB/s
ONE_PASS_MBIT = 24            # what is sent until the limit is less than a pass (docs/lab.md, Guests)
DIRTY_MIB_S, WSS_MIB = 12, 24  # twice the link, in a set that no pause of 300 ms carries over
GIVEN_UP_S = 10               # longer than libvirts wait for one another
LIMIT_S = 10                  # 80 s/GiB, for 128 MiB
BY = {mode: {"migration": {"mode": mode, "precopy_timeout_per_gib": "80s"}}
      for mode in ("precopy", "precopy_then_postcopy")}


class NeverEnds(PoolTest):
    @needs_postcopy
    def test_precopy_is_given_up_and_one_that_is_switched_then_ends(self):
        self.run_awake(BY["precopy"])
        heal = self.slow_link("h1", LINK_MBIT)
        self.lab.load("vm0", 70, DIRTY_MIB_S, WSS_MIB)
        mark = self.migrate()
        precopy = self.given_up(mark)
        postcopy = self.ends()
        self.report(f"precopy given up after {precopy / 1000:.1f} s")
        self.report(f"switched at its limit: {postcopy['text']}")
        heal()
        self.assertIn("bad_pages=0", self.lab("verify", "vm0"))
        self.replay()
        self.replay("--from-snapshot")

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

    def given_up(self, mark):
        copying = self.wait(actor="migration", name="vm0", to="copying", after=mark)
        stayed = self.wait(actor="migration", name="vm0", to="failed", after=copying)
        took = stayed["t_ms"] - copying["t_ms"]
        self.assertGreaterEqual(took, LIMIT_S * 1000)
        self.assertIn("precopy did not end within 10.0 s", stayed["text"])
        self.assertEqual(self.lab("where", "vm0"), "h1")
        self.lab("slow", "h1", str(ONE_PASS_MBIT))
        self.controller.configure({**BY["precopy_then_postcopy"], "power": {"never_sleep": self.lab.names}})
        self.controller.send(signal.SIGHUP)
        return took

    def ends(self):
        changed = self.settings()
        self.migrate()
        switched = self.wait(actor="migration", name="vm0", text="switched to postcopy", after=changed)
        self.assertEqual(switched["to"], "copying")
        done = self.postcopy_of("vm0", after=changed)
        self.assertEqual(self.lab("where", "vm0"), "h2")
        return done

    def settings(self):
        return self.wait(actor="pool", text="migration.mode")


if __name__ == "__main__":
    unittest.main()
