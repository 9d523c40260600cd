#!/usr/bin/python3
"""`nemuri plan` on real hosts without agents, and the removal of a host with VMs in a dry run."""
import json
import os
import shutil
import subprocess
import tempfile
import unittest

from lab import NEMURI, run, until
from pool import PoolTest


class Plan(PoolTest):
    hosts, guests = 3, ["vm0", "vm1"]
    host_options, guest_options = ("--storage",), ("--persistent",)

    def plan_as_nobody(self, *words):
        """The program is a copy, because that user may not enter the folder of the build."""
        with tempfile.TemporaryDirectory(prefix="nm-") as folder:
            os.chmod(folder, 0o755)
            uris = [self.lab("uri", host) for host in self.lab.names]
            done = subprocess.run([shutil.copy(NEMURI, folder), "plan", "--json", *uris, *words], user="nobody",
                                  env={"HOME": "/nonexistent"}, capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)

    def test_hosts_that_have_never_joined(self):
        for host in self.lab.names:
            self.lab("agent", host, "stop")
            self.addCleanup(self.lab, "agent", host, "start")
        self.lab("migrate", "vm1", "h2")
        self.lab.load("vm0", 40)
        self.lab.load("vm1", 0, 0)
        before = self.virsh("h1", "dumpxml", "vm0")
        answer = self.plan_as_nobody("--watch", "10s", "--shared", "/srv/shared")
        self.assertEqual([(host["name"], host["vms_now"]) for host in answer["hosts"]],
                         [("h1", 1), ("h2", 1), ("h3", 0)])
        self.assertEqual((answer["projection"]["usually_awake"], answer["warnings"]), (1, []))
        self.assertRegex(answer["summary"][0], r"a load of 0\.[2-8] cores")
        self.assertEqual(self.virsh("h1", "dumpxml", "vm0"), before)

        self.lab("cut", "h3")
        self.addCleanup(self.lab, "heal", "h3")
        answer = self.plan_as_nobody("--watch", "2s")
        self.assertIn(self.lab("uri", "h3") + " is left out", answer["warnings"][0])
        self.assertEqual([(one["remedies"], one["more_asleep"]) for one in answer["obstacles"]],
                         [(["shared_storage"], 1), (["local_disks"], 1)])

    def test_in_a_dry_run_a_host_leaves_with_its_vms(self):
        settings = {"hosts": self.lab.equal_hosts(awake=3), "dry_run": True}
        self.run_awake(settings)
        answer = json.loads(run(NEMURI, "plan", "--json", "--config", self.controller.config).stdout)
        self.assertEqual(sum(host["vms"] for host in answer["hosts"]), 2)
        self.controller.configure({**settings, "hosts": settings["hosts"][1:]})
        run(NEMURI, "host", "remove", "h1", "--config", self.controller.config)
        until(lambda: [host["name"] for host in self.controller.status()["hosts"]] == ["h2", "h3"], 30, "h1 has left")
        status = self.controller.status()
        self.assertEqual((status["vms"], status["shut_off"], status["alerts"]), ([], [], []))
        self.assertEqual(self.state_on("h1", "vm0"), "running")
        self.replay()


if __name__ == "__main__":
    unittest.main()
