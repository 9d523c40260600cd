#!/usr/bin/python3
"""Hosts without S3, and guests with disks: a night and a morning, a power cut, and two crashes."""
import pathlib
import re
import signal
import unittest

from lab import LAB_TOOL, NEMURI, run, until
from pool import PoolTest


class Servers(PoolTest):
    hosts, guests = 3, ["vm0", "vm1"]
    host_options, guest_options = ("--storage", "--no-s3"), ("--persistent",)

    def settings(self, **more):
        hosts = [{**host, "power_command": [LAB_TOOL, "power", host["name"]]} for host in self.lab.equal_hosts(awake=1)]
        return {"hosts": hosts, **more}

    def has_flag(self, host, vm):
        return vm in self.virsh(host, "list", "--all", "--autostart", "--name").split()

    def runs_once(self, vm, host):
        until(lambda: self.state_on(host, vm) == "running", 120, f"{vm} runs on {host}")
        self.assertEqual([on for on, state in self.states(vm).items() if state == "running"], [host])

    def test_all(self):
        self.virsh("h1", "autostart", "vm0")
        self.night()
        self.morning()
        self.power_cut()
        self.crash_and_start_elsewhere()
        self.crash_without_autostart()

    def night(self):
        self.run_pool(self.settings(power={"wake_test": {"mode": "required", "sleep": "2s"}}))
        for host in ("h2", "h3"):
            self.wait(actor="host", name=host, text="sleeps by poweroff, because it has no S3")
            self.wait(actor="host", name=host, text="wake test passed: ")
        self.settled()
        self.assertEqual([self.lab.state_of(host) for host in self.lab.names], ["awake", "off", "off"])
        doctor = run(NEMURI, "doctor", "--config", self.controller.config, check=False).stdout
        self.assertRegex(doctor, "h2 +sleeps by poweroff, because it has no S3")
        self.replay()
        self.controller.end(signal.SIGKILL)
        self.run_pool(self.settings())
        self.settled()

    def morning(self):
        arrived = self.migrate_until("complete")
        self.server = self.lab("where", "vm0")
        self.report(arrived["text"])
        until(lambda: self.has_flag(self.server, "vm0"), 30, "the flag has followed the VM")
        self.assertFalse(self.has_flag("h1", "vm0"))
        for vm in self.guests:
            self.lab.verify(vm)
        self.assertEqual(self.tail.find(to="faulty"), [])
        self.replay()

    def power_cut(self):
        """vm0 has the flag, and vm1 has none."""
        self.controller.end(signal.SIGKILL)
        for host in ("h1", self.server):
            self.lab("crash", host)
        self.lab("wake", self.server)
        self.assertEqual(self.state_on(self.server, "vm0"), "shut off")
        self.lab("wake", "h1")
        self.controller = self.start(self.settings())
        self.tail = self.controller.follow()
        self.wait(actor="vm", name="vm0", text=f"was started on {self.server}")
        self.runs_once("vm0", self.server)
        self.assertEqual(self.state_on("h1", "vm1"), "shut off")
        until(lambda: all(host["needed_by"] <= 1 for host in self.controller.status()["hosts"]),
              30, "only vm0 needs a host")

    def crash_and_start_elsewhere(self):
        self.controller.command("pool", "pause")
        definition = pathlib.Path(self.lab.scratch, "vm0.xml")
        xml = self.virsh(self.server, "dumpxml", "--inactive", "vm0")
        # Without a disk, QEMU's image lock cannot prevent a second copy.
        definition.write_text(re.sub("<disk.*</disk>", "", xml, flags=re.S), encoding="utf-8")
        mark = self.tail.mark()
        self.lab("crash", self.server)
        self.wait(actor="host", name=self.server, to="switched_off", after=mark)
        self.virsh("h1", "define", str(definition))
        self.virsh("h1", "start", "vm0")
        run(NEMURI, "wake", self.server, "--config", self.controller.config)
        self.wait(actor="host", name=self.server, to="awake", after=mark)
        self.assertTrue(self.has_flag(self.server, "vm0"))
        until(lambda: all(host["needed_by"] == 0 for host in self.controller.status()["hosts"]
                          if host["name"] == self.server), 30, "its autostart is over")
        self.runs_once("vm0", "h1")
        self.assertEqual(self.tail.find(text="will be started", after=mark), [])
        self.replay()

    def crash_without_autostart(self):
        def lost():
            return [alert["name"] for alert in self.controller.status()["alerts"] if alert["alert"] == "lost"]

        self.controller.command("pool", "resume")
        mark = self.tail.mark()
        self.controller.command("start", "vm1")
        self.runs_once("vm1", "h1")
        self.wait(actor="vm", name="vm1", to="running", after=mark)
        self.wait(actor="migration", name="vm1", to="complete", after=self.migrate("vm1", self.server))
        self.wait(actor="vm", name="vm1", to="running", text=f"migrated to {self.server}")
        mark = self.tail.mark()
        self.lab("crash", self.server)
        self.lab("wake", self.server)
        self.wait(actor="vm", name="vm1", text="type `nemuri start vm1`", after=mark)
        until(lambda: "vm1" in lost(), 180, "vm1 has the alert `lost`")
        self.controller.command("start", "vm1")
        self.runs_once("vm1", self.server)
        until(lambda: "vm1" not in lost(), 30, "the start has ended the alert")
        self.replay()


if __name__ == "__main__":
    unittest.main()
