#!/usr/bin/python3
"""`nemuri recover`, as an operator types it: for a broken postcopy, a second copy, a lost VM and a dead host."""
import json
import os
import pathlib
import pty
import signal
import subprocess
import time
import unittest

from lab import LAB_TOOL, NEMURI, fault, until
from pool import PoolTest, needs_postcopy

LINK_MBIT = 24  # some 25 s of memory to come after the switch
SMALL_VM = """<domain type='qemu'><name>{name}</name><memory unit='MiB'>32</memory>
  <os><type arch='x86_64'>hvm</type></os><devices><controller type='usb' model='none'/></devices></domain>"""


class Recover(PoolTest):
    """h1 and h2 stay awake, and h3 sleeps."""
    hosts, guests = 3, ["vm0"]
    host_options, guest_options = ("--no-s3",), ("--persistent",)

    def begin(self, bmc=True, **migration):
        hosts = self.lab.equal_hosts(awake=2)
        for host in hosts:
            if bmc or host["name"] == "h3":
                host["power_command"] = [LAB_TOOL, "power", host["name"]]
        self.controller = self.start({"hosts": hosts,
                                      "migration": {"status_timeout": "4s", "resume_wait": "1s",
                                                    "half_open_timeout": "5s", **migration}})
        self.tail = self.controller.follow()
        self.wait(actor="pool", to="leading")

    def begin_at_rest(self, **settings):
        """Returns the host of vm0, and the other one."""
        self.begin(**settings)
        for host in ("h1", "h2"):
            self.wait(actor="host", name=host, to="awake")
        self.wait(actor="host", name="h3", to="asleep")
        here = self.wait(actor="vm", name="vm0", to="running")["host"]
        return here, "h1" if here == "h2" else "h2"

    def words(self, *words):
        return [NEMURI, "recover", "--socket", self.controller.socket, *words]

    def recover(self, *words, code=0, says=""):
        done = subprocess.run(self.words(*words), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=240)
        self.report(f"$ nemuri recover {' '.join(words)}\n{done.stdout}")
        self.assertEqual(done.returncode, code)
        self.assertIn(says, done.stdout)
        return done.stdout

    def recover_at_terminal(self, name, before_yes):
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        with subprocess.Popen(self.words(*name.split()), stdin=terminal, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, text=True) as typed:
            self.assertEqual(typed.stderr.read(8), "Do this?")
            before_yes()
            os.write(keyboard, b"y\n")
            return typed.communicate(timeout=120)[0], typed.returncode

    def in_postcopy(self, source, target):
        """Returns what makes the link fast again. A break right after the switch may hang QEMU (libvirt.md C6)."""
        heal = self.slow_link(source, LINK_MBIT)
        self.controller.command("migrate", "--no-wait", "vm0", target)
        self.wait(actor="migration", name="vm0", to="resumed")
        time.sleep(8)
        return heal

    def boots_on(self, host):
        self.assertEqual(self.states("vm0"), {host: "running"})
        until(lambda: "up=" in self.lab("stat", "vm0", check=False), 120, "the guest has booted")

    def file_of_vm0(self):
        path = pathlib.Path(self.lab.scratch, "vm0.xml")
        path.write_text(self.virsh(self.lab("where", "vm0"), "dumpxml", "--inactive", "vm0"))
        return str(path)

    @needs_postcopy
    def test_a_broken_postcopy_is_resumed(self):
        source, target = self.begin_at_rest(resume_tries=0)
        self.assertEqual(self.recover("vm0", "--yes"), f"vm0 runs on {source}, and needs no recovery.\n")
        self.recover("vm7", code=1, says="no host or VM is called")
        self.lab.load("vm0", 30, 20, 24)
        heal = self.in_postcopy(source, target)
        self.recover("vm0", "--yes", "--give-up", code=1, says="is migrating")
        with fault(self.lab, "connection-broken", source):
            asked = self.wait(actor="migration", text="NEEDS OPERATOR: nemuri recover vm0")
        heal()
        self.recover("vm0", code=1, says="nothing was changed")
        self.recover("vm0", "--yes", says="done: resume the migration")
        self.wait(actor="migration", name="vm0", to="complete", after=asked)
        self.assertEqual(self.states("vm0"), {target: "running"})
        self.assertEqual(self.virsh(target, "list", "--name", "--persistent").split(), ["vm0"])
        self.assertIn("bad_pages=0", self.lab("verify", "vm0"))
        self.replay()

    # Only the source notices the break, so the target's agent must close the connection (libvirt.md C5).
    @needs_postcopy
    def test_somebody_elses_postcopy_is_resumed(self):
        source, target = self.begin_at_rest()
        heal = self.slow_link(source, LINK_MBIT)
        with subprocess.Popen(["virsh", "-q", "-c", self.lab("uri", source), "migrate", "--live", "--p2p", "--persistent",
                               "--undefinesource", "--postcopy", "vm0", self.lab("uri", target)]) as virsh:
            until(lambda: self.virsh(source, "migrate-postcopy", "vm0", check=False) == "" and
                  self.state_on(target, "vm0") == "running", 60, "it has switched")
            time.sleep(8)
            with fault(self.lab, "connection-lost", source):
                time.sleep(4)
            virsh.kill()  # the cut may have taken its answer
        heal()
        self.wait(name="vm0", text="to repair it, type `nemuri recover vm0`")
        self.recover("vm0", "--yes", says="done: resume the migration")
        self.assertEqual(self.states("vm0"), {target: "running"})
        self.assertIn("bad_pages=0", self.lab("verify", "vm0"))

    def test_a_second_copy_is_destroyed(self):
        here, other = self.begin_at_rest()
        self.virsh(other, "define", self.file_of_vm0())
        self.second_copy(other, "start", "vm0")
        self.wait(actor="vm", name="vm0", text="type `nemuri recover vm0`")
        self.recover("vm0", "--yes", code=1, says="--keep HOST")
        plan = json.loads(self.recover("vm0", "--keep", here, "--json"))
        self.assertEqual([copy["host"] for copy in plan["vms"][0]["copies"]], ["h1", "h2"])

        def start_it_again():
            self.virsh(other, "destroy", "vm0")
            self.second_copy(other, "start", "vm0")

        said, code = self.recover_at_terminal(f"vm0 --keep {here}", start_it_again)
        self.assertEqual((code, "something has changed" in said), (1, True), said)
        self.assertEqual(self.states("vm0"), {"h1": "running", "h2": "running"})
        mark = self.tail.mark()
        said, code = self.recover_at_terminal(f"vm0 --keep {here}", lambda: None)
        self.assertEqual((code, "qemu-img check" in said), (0, True), said)
        self.assertEqual(self.states("vm0"), {here: "running"})
        self.wait(actor="vm", name="vm0", to="running", after=mark)

        self.virsh(here, "autostart", "vm0")
        self.second_copy(other, "create", self.file_of_vm0())
        self.recover("vm0", "--keep", other, "--yes", says="done: give it a permanent definition")
        self.assertEqual(self.states("vm0"), {other: "running"})
        self.assertEqual(self.virsh(other, "list", "--autostart", "--name").split(), ["vm0"])
        self.virsh(other, "autostart", "--disable", "vm0")
        self.replay()

    @needs_postcopy
    def test_a_lost_vm_boots_again(self):
        source, target = self.begin_at_rest()
        heal = self.in_postcopy(source, target)
        self.lab("in", target, "sh", "-c", "kill -9 $(cat /run/libvirt/qemu/vm0.pid)")
        self.wait(actor="migration", name="vm0", to="lost", text="nemuri recover vm0")
        heal()
        self.recover("vm0", "--yes", says=f"done: boot it on {source}")
        self.boots_on(source)
        self.replay()

    @needs_postcopy
    def test_a_vm_that_is_given_up_boots_once_although_nemuri_restarts_lost_vms(self):
        source, target = self.begin_at_rest(resume_tries=0, on_lost="restart")
        heal = self.in_postcopy(source, target)
        with fault(self.lab, "connection-broken", source):
            self.wait(actor="migration", text="NEEDS OPERATOR")
        heal()
        self.recover("vm0", "--give-up", "--yes", says=f"done: boot it on {source}")
        self.boots_on(source)
        self.assertEqual(self.tail.find(actor="migration", to="restarting"), [])
        self.replay()

    def test_the_vms_of_a_dead_host_start_elsewhere(self):
        dead, other = self.begin_at_rest(bmc=False)
        self.define(dead, "template")
        self.virsh(dead, "autostart", "vm0")
        self.controller.end()
        self.begin_at_rest(bmc=False)  # a new controller reads all definitions at once
        kept = pathlib.Path(self.controller.state_dir, "definitions")
        until(lambda: any('"autostart":true' in file.read_text() for file in kept.glob("*-*-*-*-????????????")), 30, "the flag is kept")
        self.recover(dead, "--host-is-off", "--yes", code=1, says="is not off")
        self.lab.let_wakes_fail(dead)
        self.addCleanup(self.lab.let_wakes_fail, dead, False)
        self.lab("crash", dead)
        self.wait(actor="host", name=dead, to="unreachable", text="no ")
        until(lambda: not self.is_connected(dead), 30, "its libvirt is gone")
        self.recover("vm0", "--yes", code=1, says=f"nemuri recover {dead}")
        self.recover(dead, "--yes", code=1, says="no BMC proves that it is off")
        self.recover(dead, "--host-is-off", "--dry-run", says=f"boot it on {other}")
        self.controller.end(signal.SIGKILL)
        self.begin()
        self.wait(actor="host", name=other, to="awake")
        until(lambda: "being woken" not in self.plan_for(dead), 240, "nemuri no longer tries to wake it")
        self.recover(dead, "--yes", code=1, says="has not proved that it belongs to this host")
        self.stays_in_the_status(dead, other)
        self.recover(dead, "--yes", code=1, says="no BMC proves that it is still off")
        self.recover(dead, "--host-is-off", "--yes")
        self.boots_on(other)
        self.assertEqual(self.states("template"), {other: "shut off"})
        self.assertEqual(self.virsh(other, "list", "--autostart", "--name").split(), ["vm0"])
        self.replay()
        self.stays_dead_after_a_restart(dead, other)
        self.returns(dead, other)
        self.is_emptied(other, dead)

    def stays_in_the_status(self, dead, other):
        """The first start fails."""
        hook = self.hook_on(other, '[ "$2" != prepare ]')
        until(lambda: f"boot it on {other}" in self.plan_for(dead, "--host-is-off"), 30, f"{other} answers again")
        self.assertIn("FAILED", self.recover(dead, "--host-is-off", "--yes", code=1, says="you say that it is off"))
        vm0, = [vm for vm in self.controller.status()["shut_off"] if vm["name"] == "vm0"]
        self.assertIn("nemuri recover vm0", vm0["why_not"])
        hook.write_text("#!/bin/sh\n")

    def stays_dead_after_a_restart(self, dead, other):
        wakes = self.lab.wakes_of(dead)
        self.controller.end(signal.SIGKILL)
        self.begin(bmc=False)
        self.wait(actor="vm", name="vm0", to="running")
        self.controller.command("stop", "--now", "vm0")
        self.controller.command("start", "vm0")
        self.recover(dead, "--yes", says="None of its VMs needs a recovery")
        self.assertEqual(self.lab.wakes_of(dead), wakes)
        self.boots_on(other)

    def returns(self, dead, other):
        self.lab("wake", dead)
        self.wait(actor="host", name=dead, to="awake")
        self.assertEqual(self.states("vm0"), {dead: "shut off", other: "running"})
        self.assertIn(f"`nemuri recover {dead}`", str(self.controller.status()["hosts"]))
        self.recover(dead, "--yes")
        self.assertEqual(self.states("vm0"), {other: "running"})
        self.assertEqual(self.states("template"), {other: "shut off"})
        self.controller.command("maintenance", "--end", dead)

    def is_emptied(self, host, other):
        """A host in maintenance gives up the VMs that are shut off."""
        self.controller.command("stop", "--now", "vm0")
        self.recover("vm0", says="runs nowhere")
        self.controller.command("maintenance", host)
        for vm in ("vm0", "template"):
            self.assertEqual(self.states(vm), {other: "shut off"})
        self.controller.command("start", "vm0")

    def define(self, host, name):
        path = pathlib.Path(self.lab.scratch, f"{name}.xml")
        path.write_text(SMALL_VM.format(name=name))
        self.virsh(host, "define", str(path))

    def is_connected(self, name):
        return any(host["name"] == name and host["libvirt"] == "connected" for host in self.controller.status()["hosts"])

    def plan_for(self, *words):
        return subprocess.run(self.words(*words, "--dry-run"), capture_output=True, text=True, timeout=60).stdout


if __name__ == "__main__":
    unittest.main()
