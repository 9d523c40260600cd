#!/usr/bin/python3
"""Failures on real hosts raise an alert, and its advice works."""
import os
import subprocess
import unittest

from lab import NEMURI, run, until
from pool import PoolTest


class StorageFails(PoolTest):
    host_options, guest_options = ("--storage",), ("--persistent", "--io-rate", "1")

    def alerts(self):
        return {(alert["alert"], alert["name"]) for alert in self.controller.status()["alerts"]}

    def volume(self, action):
        self.lab("in", "storage", "gluster", "--mode=script", "volume", action, "vms")

    def test_an_io_error_pauses_a_vm(self):
        definition = os.path.join(self.lab.scratch, "vm0.xml")
        with open(definition, "w", encoding="utf-8") as out:
            out.write(self.virsh("h1", "dumpxml", "--inactive", "vm0")
                      .replace("cache='none'", "cache='none' error_policy='stop'"))
        for words in (["define", definition], ["destroy", "vm0"], ["start", "vm0"]):
            self.virsh("h1", *words)
        self.run_awake()

        self.volume("stop")
        try:
            until(lambda: ("io_error", "vm0") in self.alerts(), 120, "an alert names the VM")
            until(lambda: ("mount_lost", "h2") in self.alerts(), 240, "an alert names the host without VMs")
            status = subprocess.run([NEMURI, "status", "--socket", self.controller.socket],
                                    capture_output=True, text=True, timeout=60, check=False)
            self.assertEqual(status.returncode, 3)
            self.assertIn('virsh -c "$(nemuri uri)" resume vm0', status.stdout)
        finally:
            self.volume("start")

        until(lambda: all(kind != "mount_lost" for kind, _ in self.alerts()), 120, "the mounts work again")
        run("virsh", "-c", run(NEMURI, "uri", "--config", self.controller.config).stdout.strip(), "resume", "vm0")
        until(lambda: not self.alerts(), 60, "all alerts end")
        self.assertEqual(self.virsh("h1", "domstate", "vm0"), "running")


if __name__ == "__main__":
    unittest.main()
