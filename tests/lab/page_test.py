#!/usr/bin/python3
"""A page stays open in Chromium while the controllers of real libvirt hosts take turns."""
import os
import pathlib
import shutil
import sys
import unittest

from lab import IDLE, until
from pool import PoolTest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "report"))
from browser import Browser  # noqa: E402

PAGES = {"c1": "http://10.77.0.71:7380", "c2": "http://10.77.0.72:7380"}
SETTINGS = {"redis": {"listen": "10.77.0.71:7379"}, "web": {"listen": "10.77.0.71:7380"}}


@unittest.skipUnless(shutil.which("redis-check-rdb"), "needs Debian's redis-tools")
class OpenPage(PoolTest):
    hosts, guests = 2, ["vm0", "vm1"]

    def setUp(self):
        os.makedirs(f"{self.lab.folder}/nemuri", 0o700, exist_ok=True)
        self.config = pathlib.Path(self.lab.folder, "nemuri/conf.yaml")
        self.config.write_text(self.lab.conf({**SETTINGS, "hosts": self.lab.equal_hosts(awake=2)}), encoding="utf-8")
        self.lab.boot(self.guests, ["--persistent"])
        for vm in self.guests:
            self.lab.load(vm, IDLE)
        self.lab("standby")
        self.browser = Browser()
        self.addCleanup(self.browser.close)

    def nemuri(self, node, *words):
        return self.lab("node", node, "in", "nemuri", *words, "--config", str(self.config))

    def shows(self, selector, text, node):
        def is_shown():
            is_current = self.browser.run("return !document.querySelector('.stale') && location.origin")
            return is_current == PAGES[node] and text in self.browser.text(selector)
        until(is_shown, 120, f"the page of {node} shows {text}")

    def test_it_follows_the_leader_and_keeps_its_view(self):
        self.browser.open(f"{PAGES['c1']}/#/vm/vm0")
        self.shows("#view", "runs here", "c1")
        self.nemuri("c1", "migrate", "vm0", "h2")
        self.shows(".activities", "vm0 moved h1 → h2", "c1")

        self.lab("node", "c1", "crash")
        self.shows("#present", "running on h2", "c2")
        self.shows(".activities", "vm0 moved h1 → h2", "c2")
        self.shows(".timeline", "on h1", "c2")

        self.lab("node", "c1", "start")
        until(lambda: self.lab("node", "c1", "in", "nemuri", "status", "--config", str(self.config), check=False)
              .startswith("pool lab: standby"), 60, "c1 is a standby")
        self.browser.open(f"{PAGES['c1']}/#/vms")
        self.shows("tbody", "vm1", "c2")

        self.lab("in", "h2", "virsh", "suspend", "vm0")
        self.shows("tbody", "vm0 ‖ paused h2", "c2")
        self.nemuri("c2", "stop", "--now", "vm1")
        self.shows("tbody", "vm1 ○ shut off h1", "c2")


if __name__ == "__main__":
    unittest.main()
