#!/usr/bin/python3
"""Hosts show that they wake before they may sleep for good; whoever leads next knows it."""
import signal
import unittest

from lab import NEMURI, run
from pool import PoolTest

PROVING = {"power": {"wake_test": {"mode": "required", "sleep": "2s"}, "max_sleep": "0s"}}


class WakeTest(PoolTest):
    hosts, guests = 3, ["vm0"]

    def test_fresh_pool_then_by_hand_then_the_next_controller(self):
        self.run_pool({**PROVING, "hosts": self.lab.equal_hosts(awake=0)})
        self.proved_one_after_the_other()
        self.settled()
        self.by_hand()
        self.controller.end(signal.SIGKILL)
        self.run_pool({**PROVING, "hosts": self.lab.equal_hosts(awake=0)})
        self.settled()
        self.assertEqual(self.tail.find(actor="host", text="wake test: "), [])
        self.replay()

    def proved_one_after_the_other(self):
        first = self.wait(actor="host", to="suspending", text="wake test: ")
        passed = self.wait(actor="host", name=first["name"], text="wake test passed: ")
        second = self.wait(actor="host", to="suspending", text="wake test: ", after=passed)
        self.assertEqual({first["name"], second["name"]}, {"h2", "h3"})
        asleep = [line["name"] for line in self.tail.find(actor="host", to="asleep")
                  if line["t_ms"] < passed["t_ms"]]
        self.assertEqual(asleep, [first["name"]])
        self.wait(actor="host", name=second["name"], text="wake test passed: ", after=second)
        self.report(f"{first['name']}: {passed['text']}")

    def by_hand(self):
        done = run(NEMURI, "power", "test", "h2", "--socket", self.controller.socket, limit=90)
        self.assertIn("wake test passed: ", done.stdout)
        refused = run(NEMURI, "power", "test", "h1", "--socket", self.controller.socket, check=False)
        self.assertEqual(refused.returncode, 1)
        self.assertIn("needed by 1 VM", refused.stdout)
        unknown = run(NEMURI, "power", "test", "h9", "--socket", self.controller.socket, check=False)
        self.assertIn("no host 'h9'", unknown.stdout)
        table = run(NEMURI, "status", "--power", "--socket", self.controller.socket).stdout
        self.assertRegex(table, r"h2 +2/2 +100%")
        self.assertRegex(table, r"  exec +2/2 ")
        self.report("\n" + table)


if __name__ == "__main__":
    unittest.main()
