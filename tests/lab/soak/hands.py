"""Another pair of hands: somebody who pauses, saves, ends, starts, edits and migrates VMs beside nemuri.

A VM whose owner paused or ended it must stay so, whatever nemuri and the faults do meanwhile.
"""
import collections
import random
import threading
import time

from lab import until
from losses import NOTICED_S
from soaked_pool import say

RUNS, PAUSED, OFF = "running", "paused", "shut off"
# What is typed, of a VM in which state, and in which state it has to stay then.
ACTS = (("suspend", RUNS, PAUSED), ("resume", PAUSED, RUNS), ("destroy", RUNS, OFF), ("managedsave", RUNS, OFF),
        *[("start", OFF, RUNS)] * 3,  # or else most VMs would be off for most of the time
        ("migrate", RUNS, RUNS), ("dump", RUNS, RUNS), ("shutdown", RUNS, OFF),
        ("edit", RUNS, RUNS), ("rename", OFF, OFF), ("undefine", OFF, OFF), ("rename-agent", RUNS, RUNS))
# The acts that are more than `virsh ACT VM`, and how the VM then gets its name or definition back.
SCRIPTS = {"dump": "virsh dump $0 /var/lib/libvirt/dump --memory-only",
           "edit": "virsh desc --config $0 edited",
           "rename": "virsh domrename $0 other",
           "undefine": "virsh dumpxml $0 >/run/new && mv /run/new /run/kept && virsh undefine $0"}
BACK = {"rename": "virsh domuuid $0 || virsh domrename other $0",
        "undefine": "[ ! -e /run/kept ] || { virsh define /run/kept && rm /run/kept; }"}
# An answer of libvirt, a look of nemuri, and what it then does about it.
GRACE_S = 15
STANDS_S = 600  # longer than all attempts to repair a migration


class Hands:
    def __init__(self, pool, seed, every_s):
        self.pool, self.every_s = pool, every_s
        self.random = random.Random(f"hands {seed}")
        self.wanted = dict.fromkeys(pool.guests, RUNS)  # by its owner; None: nobody knows, as his command failed
        self.typed = collections.Counter()
        self.wrong = []
        self.typed_on = {}  # guest: the host on which somebody typed last
        self.typed_last = {}  # guest: what he typed
        self.ended_at = {}  # guest: when somebody ended it last; infinite: he is doing it
        self.tried_at = {}  # guest: when a command to end it failed last; it may have worked anyway
        self.ran_at = dict.fromkeys(pool.guests, time.monotonic())  # or was meant not to run
        self.against = {}  # guest: since when it is not as its owner wants it
        self.over = threading.Event()
        self.thread = threading.Thread(target=self.work)

    def begin(self):
        if self.every_s:
            self.thread.start()

    def end(self):
        self.over.set()
        if self.thread.is_alive():
            self.thread.join()

    def work(self):
        while not self.over.is_set():
            next_act = time.monotonic() + self.random.uniform(0, 2 * self.every_s)
            while time.monotonic() < next_act and not self.over.wait(1):
                self.tried(self.watch)
            self.tried(self.act)

    @staticmethod
    def tried(call, *words):
        """Why not, if a host is out of reach, or falls asleep."""
        try:
            call(*words)
            return None
        except AssertionError as error:
            return error

    def act(self):
        vm = self.random.choice(self.pool.guests)
        state = self.wanted[vm]
        if state is None:  # its host may sleep
            self.wake(self.random.choice(self.pool.lab.names))
        host = self.typed_on.get(vm) if state == OFF else next(
            (host for host, seen in self.pool.states()[vm].items() if seen == state), None)
        if host and state == PAUSED and self.has_only_remains(vm, host):
            self.type(vm, host, "destroy", OFF)  # a stray copy
        elif host:
            self.type(vm, host, *self.random.choice([(what, to) for what, of, to in ACTS if of == state]))

    def has_only_remains(self, vm, host):
        """Whether half of a broken postcopy is all that is left. If so, counts it, and shows what led to it."""
        if "post-copy" not in self.virsh(host, "domstate", "--reason", vm):
            return False
        if [on for on, state in self.pool.states()[vm].items() if state != OFF] != [host]:
            return False
        self.typed["destroy remains"] += 1
        told = [line for line in self.pool.lines if line.get("name") == vm]
        say("\n    ".join([f"  REMAINS of {vm} on {host}; before it:", *map(str, told[-12:])]))
        return True

    def type(self, vm, host, what, to):
        self.typed[what] += 1
        before, self.wanted[vm] = self.wanted[vm], to
        self.against.pop(vm, None)
        self.typed_on[vm], self.typed_last[vm] = host, what
        ended_at = self.ended_at.get(vm, 0)
        if to == OFF:
            self.ended_at[vm] = float("inf")
        failed = self.tried(self.do, vm, host, what)
        if to == OFF:
            self.ended_at[vm] = ended_at
            (self.tried_at if failed else self.ended_at)[vm] = time.monotonic()
        say(f"  by hand: {what} {vm} on {host}{f': {failed}' if failed else ''}")
        if failed:
            self.wanted[vm] = None if before != to else to
        elif what == "suspend" and "post-copy" in self.virsh(host, "domstate", "--reason", vm):
            self.wanted[vm] = before  # too late: it runs on at the other end, and libvirt says nothing of it
        elif what == "suspend" and self.is_unseen(vm, host):
            self.wanted[vm] = None  # if the migration fails, libvirt lets it run, and does not say that it was paused

    def is_unseen(self, vm, host):
        """Whether the guest migrates, and no controller has a connection to its host."""
        if "migrating" not in self.virsh(host, "domstate", "--reason", vm):
            return False
        try:
            return any(seen["name"] == host and seen["libvirt"] != "connected"
                       for seen in self.pool.controller.status()["hosts"])
        except (AssertionError, OSError, ValueError):
            return True

    def virsh(self, host, *words):
        return self.pool.lab("in", host, "virsh", "-q", *words)

    def do(self, vm, host, what):
        lab = self.pool.lab
        other = self.random.choice([name for name in lab.names if name != host])
        if what == "migrate":
            self.wake(other)
            lab("migrate", vm, other)  # no precopy: without KVM, several passes damage the memory
        elif what == "shutdown":
            lab("off", vm)
        elif what == "rename-agent":
            for name in other, host:
                self.tried(lab, "agent", host, "kill")
                self.tried_often(lab, "agent", host, "start", name)
                time.sleep(5)
        elif what in BACK:
            self.tried(self.run, host, SCRIPTS[what], vm)
            time.sleep(2)
            error = self.tried_often(self.run, host, BACK[what], vm)
            assert not error, error
        else:
            self.run(host, SCRIPTS.get(what, f"virsh {what} $0"), vm)

    def run(self, host, script, vm):
        self.wake(host)
        self.pool.lab("in", host, "sh", "-c", script, vm)

    def watch(self):
        for vm, where in self.pool.states().items():
            runs_on = [host for host, state in where.items() if state == RUNS]
            if self.wanted[vm] is None and where:
                self.wanted[vm] = RUNS if runs_on else min(where.values())
                if self.typed_on.get(vm) not in where:  # it migrated just before it ended
                    self.typed_on[vm] = min(where)
            if runs_on or self.wanted[vm] in (PAUSED, OFF):
                self.ran_at[vm] = time.monotonic()
            elif time.monotonic() - self.ran_at[vm] > STANDS_S:
                self.ran_at[vm] = time.monotonic()
                self.accuse(vm, f"{vm} has not run for {STANDS_S} s, and its owner has not stopped it")
            if len(runs_on) < 2 and (self.wanted[vm] == RUNS or not runs_on or self.cannot_shut_down(vm, runs_on[0])):
                self.against.pop(vm, None)
            elif time.monotonic() - self.against.setdefault(vm, time.monotonic()) > GRACE_S:
                self.accuse(vm, f"{vm} runs on {runs_on}, and its owner wants it {self.wanted[vm]}")

    def cannot_shut_down(self, vm, host):
        """Whether the guest was asked to shut down, but may still wait for memory from its source."""
        return self.typed_last.get(vm) == "shutdown" and "post-copy" in self.virsh(host, "domstate", "--reason", vm)

    def accuse(self, vm, what):
        say(f"  WRONG {what}")
        self.wrong.append(what)
        self.wanted[vm] = RUNS
        self.against.pop(vm, None)

    def ended(self, vm, since, surely):
        """Whether somebody has ended the guest since then. The tail may tell of it much later, and a
        guest needs some seconds to shut down."""
        if self.wanted[vm] == OFF and not surely:
            return True
        return max(self.ended_at.get(vm, 0), 0 if surely else self.tried_at.get(vm, 0)) > since - NOTICED_S

    def vm_restarted(self, vm):
        self.wanted[vm], self.ended_at[vm] = RUNS, time.monotonic()

    def leave(self):
        """All VMs run again. What was wrong."""
        self.end()
        if self.every_s:
            # Otherwise a host that was woken for its stopped VMs falls asleep again at once.
            until(lambda: not self.tried(self.pool.controller.command, "pool", "pause"), 60, "nemuri pauses")
            for vm in self.pool.guests:
                error = self.tried_often(self.bring_back, vm)
                if error:
                    self.wrong.append(f"{vm}, which its owner left {self.wanted[vm]}, can't be started again: {error}")
            self.pool.controller.command("pool", "resume")
        return self.wrong

    def tried_often(self, call, *words):
        """As `tried`: an empty host may fall asleep while it is asked."""
        for _ in range(10):
            error = self.tried(call, *words)
            if not error:
                break
            time.sleep(3)
        return error

    def wake(self, host):
        slept = self.pool.lab.state_of(host) == "asleep"
        self.pool.lab("wake", host)
        if slept and RUNS in self.virsh(host, "list"):
            self.wrong.append(f"{host} slept with VMs on it")

    def bring_back(self, vm):
        for host in self.pool.lab.names:
            self.wake(host)
        where = self.pool.states()[vm]
        assert self.pool.awake() == self.pool.lab.names, "a host fell asleep"
        if not where or (RUNS in where.values() and self.wanted[vm] in (RUNS, None)):
            return  # the operator starts a lost VM anew
        paused = next((host for host, state in where.items() if state == PAUSED), None)
        if paused and self.has_only_remains(vm, paused):
            self.virsh(paused, "destroy", vm)
            self.virsh(paused, "start", vm)
        elif paused:
            self.virsh(paused, "resume", vm)
        else:  # another host may have an old definition; but where he typed, he may have migrated it away
            last = self.typed_on.get(vm)
            self.virsh(last if last in where else next(iter(where)), "start", vm)
        self.wanted[vm] = RUNS
