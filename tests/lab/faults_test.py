#!/usr/bin/python3
"""Parts and whole hosts that go and come back, wakes that never come, migrations that are refused."""
import time
import unittest

from lab import ADDRESS, fault
from pool import PoolTest, needs_postcopy

NO_LIBVIRT, NO_SAMPLE = "libvirt has not answered", "no samples from its agent"


class Broken(PoolTest):
    def falls_silent(self, kind, host, why):
        mark, since = self.tail.mark(), time.monotonic()
        with fault(self.lab, kind, host):
            silent = self.wait(actor="host", name=host, to="unreachable", text=why, after=mark)
        undone = time.monotonic()
        awake = self.wait(actor="host", name=host, to="awake", after=silent)
        self.report(f"{kind} {host}: silent after {silent.read_at - since:.1f} s, awake "
                    f"{awake.read_at - undone:.1f} s after its end")


@needs_postcopy
class ThereAndBack(Broken):
    # One after the other: at rest, on the way out, and on the way back. The guest lives through all.
    def test_parts_go_and_come_back(self):
        self.run_pool()
        self.settled()
        mark = self.tail.mark()
        for kind, why in (("libvirtd-killed", NO_LIBVIRT), ("agent-killed", NO_SAMPLE),
                          ("agent-frozen", NO_SAMPLE), ("link-cut", NO_SAMPLE)):
            self.falls_silent(kind, "h1", why)
        self.assertEqual(self.tail.find(after=mark, actor="vm"), [])
        self.breaks_on_its_way("h2", ("libvirtd-killed", "h1", NO_LIBVIRT),
                               ("libvirtd-killed", "h2", NO_LIBVIRT))
        self.assertEqual(self.lab("where", "vm0"), "h2")
        self.breaks_on_its_way("h1", ("link-cut", "h2", NO_SAMPLE),
                               ("libvirtd-killed", "h2", NO_LIBVIRT))
        self.settled()
        self.replay()

    # The link is so slow that there is a middle; nothing else is said of it.
    def breaks_on_its_way(self, target, at_the_switch, after_the_resume):
        mark = self.tail.mark()
        with fault(self.lab, "link-slow", "h1"):
            switched = self.migrate_until("switched", target)
            self.assertEqual(self.tail.find(after=mark, to="unreachable"), [])
            self.falls_silent(*at_the_switch)
            resumed = self.wait(actor="migration", name="vm0", to="resumed", after=switched)
            self.falls_silent(*after_the_resume)
            self.assertEqual(self.tail.find(after=resumed, actor="migration"), [])
        done = self.wait(actor="migration", name="vm0", to="complete", after=resumed)
        self.wait(actor="vm", name="vm0", to="running", after=done)
        self.report(done["text"])
        self.assertIn("bad_pages=0", self.lab("verify", "vm0"))


@needs_postcopy
class Crashed(Broken):
    # nemuri starts nothing of a host that crashed.
    def test_host_then_target(self):
        self.run_pool({"migration": {"status_timeout": "4s"}})
        self.settled()
        gone = self.host_crashes()
        with fault(self.lab, "link-slow", "h1"):
            self.lab("guest", "h1", "vm0")
            self.wait(actor="vm", name="vm0", to="running", after=gone)
            resumed = self.migrate_until("resumed")
            self.falls_silent("host-crashed", "h2", NO_SAMPLE)
        self.is_lost(resumed)
        self.replay()

    def host_crashes(self):
        mark = self.tail.mark()
        self.falls_silent("host-crashed", "h1", NO_SAMPLE)
        gone = self.wait(actor="vm", name="vm0", to="gone", text="stopped on h1", after=mark)
        self.assertEqual(self.lab("in", "h1", "virsh", "-q", "list", "--all", "--name"), "")
        return gone

    def is_lost(self, resumed):
        lost = self.wait(actor="migration", name="vm0", to="lost", after=resumed)
        self.assertIn("nemuri recover vm0", lost["text"])
        self.wait(actor="vm", name="vm0", to="gone", after=resumed)
        # The source notices the crash only when TCP sends again. The advice must work before that.
        self.assertRegex(self.lab("in", "h1", "virsh", "-q", "domstate", "--reason", "vm0"),
                         r"^paused \(post-copy( failed)?\)$")
        self.assertIn("boot it on h1", self.controller.command("recover", "vm0", "--dry-run"))


class BadTarget(PoolTest):
    """h2 is the first choice. A hook of its libvirtd holds up each migration to it."""
    hosts, guests = 3, ["vm0", "vm1"]

    def test_the_vm_goes_elsewhere(self):
        self.hook_on("h2", '[ "$2" = migrate ] || exit 0\nsleep 600')
        self.run_pool({"migration": {"status_timeout": "4s", "cool_down": "15s"}, "power": {"never_sleep": ["h2"]},
                       "hold": {"default": "4s"}, "exclude": ["vm1"]})
        late = self.wait(actor="migration", text="no switch to h2", after=self.overload())
        self.lab("in", "h2", "ip", "route", "add", "blackhole", ADDRESS)  # only h1 still reaches it
        stranded = self.wait(actor="migration", to="stranded", after=late)
        self.lab("crash", "h2")
        stayed = self.wait(actor="migration", to="failed", after=stranded)
        self.controller.command("pool", "pause")
        self.lab("wake", "h2")
        self.wait(actor="host", name="h2", to="awake", after=stranded)  # nemuri may have woken it already
        self.controller.command("pool", "resume")
        self.wait(actor="vm", name="vm0", text="migrated to h3", after=stayed)
        self.assertEqual(len(self.tail.find(actor="migration", to="failed")), 1)


class SecondChoice(PoolTest):
    hosts, guests = 3, ["vm0", "vm1"]

    def test_wake_never_comes(self):
        self.run_pool({"power": {"wake_method_timeout": "2s", "wake_timeout": "5s", "command_timeout": "1s"}})
        self.settled()
        self.lab.let_wakes_fail("h2")
        self.addCleanup(self.lab.let_wakes_fail, "h2", False)
        before, mark = self.lab.wakes_of("h2"), self.overload()
        self.wait(actor="host", name="h2", to="waking", after=mark)
        faulty = self.wait(actor="host", name="h2", to="faulty", after=mark)
        there = self.relieved(faulty)
        self.assertEqual(there["host"], "h3")
        calls = self.lab.wakes_of("h2") - before
        self.report(f"h2: {calls} wake calls in 5 s; a VM on h3 "
                    f"{(there['t_ms'] - faulty['t_ms']) / 1000:.1f} s after h2 was given up")
        self.assertLessEqual(calls, 3)  # at once, after 2 s, after 4 s
        self.replay()

    # QEMU on h2 can't make vm0's serial port, which nobody can know before it is tried.
    def test_migration_refused(self):
        self.obstruct()
        self.run_pool({"migration": {"cool_down": "5m"}})
        self.settled()
        at_rest = self.wait(actor="vm", name="vm0", to="running", after=self.migrate_until("failed"))
        self.report(f"refused: {at_rest['text']}")
        self.assertEqual(self.lab("where", "vm0"), "h1")
        self.assertEqual(self.relieved(self.overload())["name"], "vm1")
        vm0 = next(vm for vm in self.controller.status()["vms"] if vm["name"] == "vm0")
        self.assertIn("not moved yet: its migration failed", vm0["waits"]["why"])
        self.assertEqual(self.tail.find(after=at_rest, actor="vm", name="vm0", to="waiting"), [])
        self.assertIn("bad_pages=0", self.lab("verify", "vm0"))
        self.replay()

    def obstruct(self):
        self.lab("in", "h2", "mkdir", "/run/vm0.ctl")
        self.addCleanup(self.clear)

    def clear(self):
        self.lab("wake", "h2")
        self.lab("in", "h2", "rmdir", "/run/vm0.ctl")


if __name__ == "__main__":
    unittest.main()
