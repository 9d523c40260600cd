"""Whoever reads the tail: does what it asks for, and starts anew the guests that are lost."""
import collections
import glob
import re
import subprocess
import time

from losses import explanation, seconds
from soaked_pool import NEMURI, fault, say

NEEDS_OPERATOR = "NEEDS OPERATOR: "
MAY_HANG = ("half_open", "needs_operator", "resume_stuck")  # reasons
# A guest that stands still for its pages calls that a lockup; that is none.
KERNEL_CRASH = re.compile(r"BUG: (?!soft lockup)|Oops|Kernel panic|general protection|Bad page state")
BAD_BLOCK = re.compile(r"workload: bad block.*\n")


class Operator:
    def __init__(self, pool, faults, hands):
        self.pool, self.faults, self.hands = pool, faults, hands
        self.asked_for = collections.Counter()
        self.lost = []      # (line, the fault that explains it or None)
        self.crashed = {}   # guest: what its kernel said
        self.bad_blocks = set()  # from the consoles, because a guest that boots again forgets them
        self.targets = {}   # guest: of its last migration
        self.ran_at = {}    # guest: when the tail last told that it runs
        self.to_start = []

    def look(self):
        self.heed()
        self.read_consoles()
        self.start_lost()

    def heed(self):
        for line in self.pool.news():
            if line.get("actor") == "migration":
                self.heed_migration(line)
            if line.get("actor") == "vm":
                self.heed_vm(line)
            if NEEDS_OPERATOR in line["text"]:
                self.obey(line)

    def heed_vm(self, line):
        vm = line["name"]
        moved = "migrated by you or another program" in line["text"]
        by_hand = self.hands.ended(vm, self.ran_at.get(vm, 0), surely=line["reason"]["code"] == "lost")
        if line["to"] == "gone" and not moved and not by_hand and vm not in self.to_start:
            self.lose(line)
        elif line["to"] == "gone" and line["reason"]["code"] == "lost":
            say(f"  NOT COUNTED, as somebody ended it, or it is counted already: {line}")
            self.show_what_led_to(line)
        if line["to"] == "running":  # "moving" may only mean that a new controller found its remains
            self.ran_at[vm] = seconds(line)

    def heed_migration(self, line):
        if line["to"] == "copying":
            self.targets[line["name"]] = self.pool.target_of(line["name"])

    def obey(self, line):
        """Types what the line says."""
        self.asked_for[line["reason"]["code"]] += 1
        say(f"  {line['name']}: {line['text']}")
        words = line["text"].split(NEEDS_OPERATOR)[1].removeprefix("nemuri")
        self.type_in(None, f"{NEMURI} {words} --yes --socket {self.pool.controller.socket}")
        if line["reason"]["code"] == "incomplete_copy_left":
            self.destroy_if_it_stays(line["reason"]["about"], line["name"])
        if line["reason"]["code"] in MAY_HANG and (hangs := self.pool.hangs(line["name"])):
            self.lose(line, hangs)

    def destroy_if_it_stays(self, host, vm):
        """`nemuri recover` leaves a copy that may still work. But nobody migrates a VM from outside of the lab."""
        command = f"virsh domstate --reason {vm} | grep -E 'post-copy|migrating|starting up' && virsh destroy {vm}"
        if "cannot acquire state change lock" in self.type_in(host, command):
            self.remove_if_without_process(host, vm)

    def remove_if_without_process(self, host, vm):
        """As docs/failures.md says in "A copy cannot be destroyed"."""
        path = f"/run/libvirt/qemu/{vm}.xml"
        if self.pool.lab_does("in", host, "grep", "pid='0'", path):
            say(f"  {vm} on {host} has no process: removed while libvirtd is down")
            for words in ("kill-libvirtd", host), ("in", host, "rm", path), ("start-libvirtd", host):
                self.pool.lab_does(*words)

    def type_in(self, host, command):
        """In the shell of a host, or outside."""
        words = ([fault.LAB_TOOL, "in", host] if host else []) + ["sh", "-c", command]
        try:
            done = fault.run(*words, check=False, limit=fault.LIMIT_S, env=self.pool.lab.environment,
                             stdin=subprocess.DEVNULL)
            said = f"exit {done.returncode} {done.stdout.strip()}"
        except fault.Broken as broken:
            said = str(broken)
        say(f"  {host or ''} $ {command}: {said}")
        return said

    def read_consoles(self):
        """A guest's kernel that crashed, and did so on a host that it may have left since."""
        for vm in set(self.pool.guests) - set(self.crashed):
            for path in glob.glob(f"{self.pool.lab.folder}/hosts/*/log/{vm}.console"):
                with open(path, encoding="utf-8", errors="replace") as console:
                    text = console.read()
                self.bad_blocks.update(f"{vm}: {line.strip()}" for line in BAD_BLOCK.findall(text))
                if KERNEL_CRASH.search(text):
                    self.crashed[vm] = text
                    say(f"  CRASHED {path}:\n{text}")

    def lose(self, line, hung_on=None):
        line.setdefault("target", self.targets.get(line["name"]))
        why = explanation(line, self.pool.lines, self.faults, hung_on)
        self.lost.append((line, why))
        self.to_start.append(line["name"])
        say(f"  LOST ({why}) {line}")
        if not why:
            self.show_what_led_to(line)

    def show_what_led_to(self, loss):
        """All there is to see of a loss that nothing explains: later on nobody can look."""
        told = [line for line in self.pool.lines
                if (line.get("actor"), line.get("name")) == ("migration", loss["name"])]
        faults = [f"{fault} from {fault.began:.1f} to {fault.ended:.1f} s" for fault in self.faults]
        say("\n    ".join(["  before it:", *map(str, told[-8:]), *faults[-6:]]))

    def lose_missing(self, wait):
        """Those that ended while no controller ran, so no tail says it. One that moves may be on
        neither list of one look; `wait` lets time pass."""
        missing = set(self.pool.guests)
        for _ in range(3):
            wait.go_on(5 if missing else 0)
            missing &= wait.until(self.pool.nowhere, 60, "all hosts list their guests")[0]
            missing -= set(self.to_start)
        for vm in sorted(missing):
            self.lose({"name": vm, "t_ms": int(time.monotonic() * 1000), "text": "it is nowhere",
                       "reason": {"code": "lost"}, "host": self.last_seen_on(vm),
                       "target": self.targets.get(vm)})

    def last_seen_on(self, vm):
        lines = [line for line in self.pool.lines if (line.get("actor"), line.get("name")) == ("vm", vm)]
        return lines[-1]["host"] if lines else None

    def start_lost(self):
        for vm in list(self.to_start):
            if self.pool.start_anew(vm):
                self.hands.vm_restarted(vm)
                self.to_start.remove(vm)
