#!/usr/bin/python3
"""Watts prove that a host of the lab sleeps, and the energy that it saves is counted."""
import json
import pathlib
import time
import unittest

from lab import LAB_TOOL, NEMURI, run, until
from pool import PoolTest


class Watts(PoolTest):
    def test_a_host_is_asleep_only_when_its_meter_says_so(self):
        outlets = pathlib.Path(self.lab.scratch, "outlets")
        outlets.write_text("h1 60\nh2 55\n")
        self.run_pool({
            "hosts": [{"name": "h1", "may_sleep": False},
                      {"name": "h2", "wake": [{"exec": [LAB_TOOL, "wake", "h2"]}], "suspend": {"verify": "watts"}}],
            "meters": [{"host": host, "command": ["cat", str(outlets)], "metric": host} for host in self.lab.names],
            "power": {"idle_before_sleep": "5s"}, "energy": {"idle": "100W", "full": "100W"}})
        until(lambda: self.lab.state_of("h2") == "asleep", 60, "h2 sleeps")
        time.sleep(6)  # silence alone would have been enough by now
        self.assertEqual(self.tail.find(name="h2", to="asleep"), [])
        outlets.write_text("h1 60\nh2 5\n")
        self.wait(actor="host", name="h2", to="asleep")
        time.sleep(5)  # it saves energy
        self.replay()
        self.controller.end()
        h2 = json.loads(run(NEMURI, "energy", "--json", "--config", self.controller.config).stdout)["hosts"]["h2"]
        self.assertAlmostEqual(h2["all_awake_j"] / h2["covered_s"], 55, delta=5)
        self.assertGreater(h2["all_awake_j"] - h2["used_j"], 100)


if __name__ == "__main__":
    unittest.main()
