#!/usr/bin/python3
"""Breaks a part in the middle of moves with local disks. The guest must keep each write that was confirmed to it.

Each fault comes once in each phase, in a seeded order. MOVES=200 in the environment makes so many moves, and SEED
gives another order. FAULTS and PHASES choose some, separated by commas.
"""
import collections
import contextlib
import itertools
import json
import os
import random
import signal
import threading
import time
import unittest

from lab import NEMURI, run, until
from local_disks import BASE, BLOCKS, DATA, DISK, IMAGES, MIB, ROOT, SEED, LocalDisksTest

SETTINGS = {"migration": {"local_disks": True, "status_timeout": "10s", "cool_down": "1s", "max_cool_down": "1s"},
            "power": {"never_sleep": ["h1", "h2"]}}
OWN = {DATA, DISK, SEED}
# The line of the tail that begins a phase, and for how many seconds after it the fault may come.
PHASES = {"copying_disks": 1.0, "copying": 2.0, "handing_over": 0.0}
LINK_MBIT = 200  # the first two phases then last longer than that
OF_A_HOST = ("qemu_killed", "libvirtd_killed", "copier_killed", "power_cut")
FAULTS = [*(f"{kind} {end}" for kind in OF_A_HOST for end in ("source", "target")),
          "controller_killed", "link_cut", "name_taken", "base_replaced", "backup_begins"]
MAY_END_THE_GUEST = ("qemu_killed", "libvirtd_killed", "power_cut")


def chosen(key, every):
    return os.environ[key].split(",") if key in os.environ else list(every)


def go_on(pid):
    with contextlib.suppress(ProcessLookupError):  # after a power cut
        os.kill(pid, signal.SIGCONT)


class DiskFaults(LocalDisksTest):
    def setUp(self):
        super().setUp()
        self.run_awake(SETTINGS)
        self.wait(actor="vm", name="vm0", to="running")
        self.home = "h1"
        self.slow_link("h1", LINK_MBIT)
        self.slow_link("h2", LINK_MBIT)

    def nemuri(self, *words):
        return run(NEMURI, *words, "--socket", self.controller.socket, check=False, limit=240)

    # The faults. Each returns when its part works again.

    def qemu_killed(self, host):
        self.kill_qemu(host)

    def libvirtd_killed(self, host):
        self.lab("kill-libvirtd", host)
        self.lab("start-libvirtd", host)

    def copier_killed(self, host):
        self.lab("in", host, "sh", "-c", "for pid in /proc/[0-9]*; do "
                 "[ \"$(tr '\\0' ' ' <$pid/cmdline)\" != \"$0 agent --copier \" ] || kill -9 ${pid#/proc/}; done",
                 NEMURI, check=False)

    def power_cut(self, host):
        self.lab("crash", host)
        self.lab("wake", host)

    def controller_killed(self, _):
        self.controller.end(signal.SIGKILL)
        self.run_pool(SETTINGS)

    def link_cut(self, target):
        self.lab("cut", target)
        time.sleep(self.random.choice((2, 15)))
        self.lab("heal", target)

    def name_taken(self, target):
        """Until the copy has the real name, this makes a file that nemuri must leave alone."""
        if self.lab("in", target, "sh", "-c", f"set -C; echo other >{SEED} && echo made", check=False) == "made":
            time.sleep(5)
            self.assertEqual(self.lab("in", target, "sh", "-c", f"cat {SEED}; rm {SEED}"), "other")

    def base_replaced(self, target):
        """Only before the target has the real names. Later, that would be the same as on any host with a VM."""
        script = f"[ ! -e {DISK} ] && qemu-img create -q -f qcow2 {BASE}.new 8M && mv {BASE}.new {BASE} && echo made"
        if self.lab("in", target, "sh", "-c", script, check=False) == "made":
            self.come_to_rest()
            self.assertNotEqual(self.home, target)
            self.lab("in", target, "rm", BASE)

    def backup_begins(self, _):
        """As most scripts do it: an overlay, a while to read the disk, and a merge."""
        source, overlay = self.home, f"{IMAGES}/backup.qcow2"
        others = [word for name in ("vdb", "vdc") for word in ("--diskspec", f"{name},snapshot=no")]
        self.virsh(source, "snapshot-create-as", "vm0", "--disk-only", "--no-metadata", "--atomic",
                   "--diskspec", f"vda,file={overlay}", *others, check=False)
        if self.file(source, overlay).exists():
            time.sleep(3)
            self.virsh(source, "blockcommit", "vm0", "vda", "--active", "--shallow", "--wait", "--pivot")
            self.file(source, overlay).unlink()

    # The checks.

    def records(self):
        files = (self.file(host, f"{ROOT}/var/lib/nemuri-copier/{self.uuid}.json") for host in self.lab.names)
        return [json.loads(file.read_text())["state"] for file in files if file.exists()]

    def rests(self):
        status = self.controller.status()
        states = [vm["state"] for vm in status["vms"]]
        return (not status["migrations"] and states in ([], ["running"]) and set(self.records()) <= {"owned", "copy"}
                and all(host["state"] == "awake" for host in status["hosts"]))

    def come_to_rest(self):
        def look():
            self.assertLessEqual(list(self.states("vm0").values()).count("running"), 1)
            return self.rests()

        until(look, 180, "the move has ended")
        owners = [host for host in self.lab.names if OWN & set(self.real_names(host))]
        self.assertEqual(len(owners), 1, owners)
        self.home = owners[0]
        self.assertLessEqual(OWN, set(self.real_names(self.home)))

    def runs(self):
        return self.state_on(self.home, "vm0") == "running"

    def check_writes(self, confirmed):
        """Stops a guest that would soon overwrite its first blocks."""
        if self.runs():
            self.lab.verify("vm0")
            if self.written() < BLOCKS // 2:
                return
            self.virsh(self.home, "destroy", "vm0")
        first, blocks = self.blocks_on_disk(self.home)
        self.assertGreaterEqual(blocks, confirmed)
        other, = set(self.lab.names) - {self.home}
        copy = f"{IMAGES}/.nemuri/{self.uuid}/vm0.qcow2"
        if self.lab("in", other, "sh", "-c", f"qemu-img check -q {copy} && echo whole", check=False) == "whole":
            old_first, old_blocks = self.blocks_on_disk(other, copy)
            self.assertTrue(old_first != first or old_blocks <= blocks, "the old copy is newer than the disk")

    def boot(self):
        def starts():
            self.nemuri("recover", "--yes", "vm0")
            return self.runs() or self.nemuri("start", "vm0").returncode == 0

        until(starts, 60, "nemuri starts the VM")
        until(lambda: "up=" in self.lab("stat", "vm0", check=False), 120, "the guest has booted")

    def hold_hand_over(self, target, mark):
        """It would take a tenth of a second. So the target's agent gets the order only two seconds later."""
        agent = int(self.lab("agent", target, "pid"))
        self.wait(actor="migration", to="copying", after=mark)
        time.sleep(0.5)  # the agent first reports the new names
        os.kill(agent, signal.SIGSTOP)
        self.wait(actor="migration", to="handing_over", after=mark)
        threading.Timer(2, go_on, [agent]).start()

    def move_with(self, fault, phase):
        """Returns what has become of the VM."""
        source, (target,) = self.home, set(self.lab.names) - {self.home}
        with open(self.file(source, DATA), "r+b") as data:  # the guest does not use this disk
            data.write(os.urandom(32 * MIB))
        mark = self.tail.mark()
        until(lambda: self.nemuri("migrate", "--no-wait", "vm0", target).returncode == 0, 120, "the VM may move")
        self.wait(actor="migration", to="copying_disks", after=mark)
        confirmed = self.written()
        if phase == "handing_over":
            self.hold_hand_over(target, mark)
        self.wait(actor="migration", to=phase, after=mark)
        time.sleep(self.random.uniform(0, PHASES[phase]))
        kind, _, end = fault.partition(" ")
        getattr(self, kind)(source if end == "source" else target)
        self.come_to_rest()
        has_survived = self.runs()
        self.assertTrue(has_survived or kind in MAY_END_THE_GUEST, f"{fault} in {phase}")
        self.check_writes(confirmed)
        if not self.runs():
            self.boot()
        return f"{'moved' if self.home == target else 'stayed'}, {'ran on' if has_survived else 'booted again'}"

    def test_no_confirmed_write_is_lost(self):
        self.random = random.Random(int(os.environ.get("SEED", 1)))
        cases = list(itertools.product(chosen("FAULTS", FAULTS), chosen("PHASES", PHASES)))
        self.random.shuffle(cases)
        ends = collections.Counter()
        for fault, phase in itertools.islice(itertools.cycle(cases), int(os.environ.get("MOVES", len(cases)))):
            end = self.move_with(fault, phase)
            ends[end] += 1
            self.report(f"{fault} in {phase}: {end}")
        self.report(f"{ends.total()} moves: {dict(ends)}")


if __name__ == "__main__":
    unittest.main()
