#!/usr/bin/python3
"""Postcopies that break half way: resumed, and the guest goes on with all of its memory; or started anew."""
import glob
import re
import subprocess
import time
import unittest

from lab import BUSY, fault, mentions, until
from pool import PoolTest, needs_postcopy

LINK_MBIT = 24      # 3 MB/s: some 25 s of memory to come after the switch
SWITCH_MBIT = 6     # the switch then takes about 1 s
DIRTY_MIB_S, WSS_MIB = 20, 24
# A break right after the resume may hang QEMU (libvirt.md C6). So this share of the memory arrives first.
IN_ITS_STRIDE = 0.3
SETTINGS = {"migration": {"status_timeout": "4s", "resume_wait": "1s", "half_open_timeout": "5s"}}


@needs_postcopy
class HalfWay(PoolTest):
    """vm0 runs on h2 already, and the rest of its memory comes slowly."""
    settings = SETTINGS

    def setUp(self):
        super().setUp()
        self.run_awake(self.settings)
        self.heal = self.slow_link("h1", LINK_MBIT)
        self.lab.load("vm0", BUSY, DIRTY_MIB_S, WSS_MIB)
        self.resumed = self.migrate_until("resumed")
        self.let_it_come(IN_ITS_STRIDE)

    def let_it_come(self, share):
        """Until so much of the memory has come that was still to come at the switch."""
        began = self.memory_left()
        until(lambda: self.memory_left() <= began * (1 - share), 60, "memory comes")

    def memory_left(self):
        return float(re.search(r"Memory remaining: +([0-9.]+)", self.on_source("domjobinfo")).group(1))

    def on_source(self, command, *options):
        return self.lab("in", "h1", "virsh", "-q", command, *options, "vm0")


class Broken(HalfWay):
    def stop_source(self):
        """As QEMU does it when it notices that the connection is gone."""
        self.on_source("domjobabort", "--postcopy")

    # In 4 s both libvirts lose one another too; else the source's tells the target's that it failed, and
    # this one says so of a QEMU that does not know.
    def lose_connection(self, seconds=4):
        """The source's end is gone, and what it would say of that does not get through."""
        with fault(self.lab, "connection-lost", "h1"):
            time.sleep(seconds)

    def is_resumed(self):
        again = self.wait(actor="migration", name="vm0", to="recovering", after=self.resumed)
        self.heal()
        done = self.wait(actor="migration", name="vm0", to="complete", after=again)
        self.report(f"resumed {(again['t_ms'] - self.resumed['t_ms']) / 1000:.1f} s after the switch, "
                    f"{done['text']}, {(done['t_ms'] - again['t_ms']) / 1000:.1f} s after that")
        asked = self.tail.find(after=self.resumed, actor="migration", text="NEEDS OPERATOR")
        self.assertEqual(asked, [])
        self.assertEqual(self.lab("where", "vm0"), "h2")
        self.assertIn("bad_pages=0", self.lab("verify", "vm0"))
        self.replay()

    def test_connection_breaks_at_both_ends(self):
        with fault(self.lab, "connection-broken", "h1"):
            self.is_resumed()

    # libvirt gives up before the late data arrives, and then reports no more failures (libvirt.md C9).
    def test_data_of_the_first_resume_comes_late(self):
        def tc(line):
            subprocess.run(["tc", *line.split()], check=True)

        tc("qdisc add dev lab-h2 root handle 1: htb")
        tc("class add dev lab-h2 parent 1: classid 1:1 htb rate 1mbit")
        tc("qdisc add dev lab-h2 parent 1:1 pfifo limit 0")  # drops all packets to the migration ports but SYN
        tc("filter add dev lab-h2 parent 1: protocol ip u32 match ip dport 49152 0xffc0 match u8 0 0x02 at 33 flowid 1:1")
        self.lab.end_connection("h2", "sport")
        self.wait(actor="migration", name="vm0", text="attempt 1 of 5 to resume the migration failed", after=self.resumed)
        tc("qdisc del dev lab-h2 root")
        time.sleep(3)  # the link stays slow, so that the migration does not complete yet
        self.is_resumed()

    # The target may ask the source for a page, and so notice by itself that nobody is there; else its
    # host's agent ends the connection.
    def test_link_is_lost_and_comes_back(self):
        self.stop_source()
        self.lose_connection()
        self.is_resumed()

    def test_target_is_told_that_it_failed_and_does_not_notice(self):
        self.lose_connection(0.5)
        self.is_resumed()

    # nemuri stops the source, and the new libvirtd never reports that (libvirt.md C9).
    def test_target_libvirtd_restarts_while_memory_comes_slowly(self):
        self.slow_link("h1", SWITCH_MBIT)
        with fault(self.lab, "libvirtd-killed", "h2"):
            pass
        self.is_resumed()

    def test_somebody_destroys_it_on_its_source(self):
        self.on_source("destroy")
        gone = self.wait(actor="vm", name="vm0", to="gone", after=self.resumed)
        self.report(gone["text"])
        until(lambda: "running" not in self.states("vm0").values(), 30, "its part on the target ends")
        self.assertEqual(self.tail.find(text="NEEDS OPERATOR"), [])
        self.replay()

    # Started anew, libvirtd follows what it found under way: it says of the source that it failed.
    def test_source_libvirtd_died_and_then_the_connection_is_lost(self):
        with fault(self.lab, "libvirtd-killed", "h1"):
            pass
        self.lose_connection()
        self.is_resumed()


class NearlyThere(HalfWay):
    """QEMU has sent all memory, but 12 MB still wait in the source's socket (libvirt.md C10)."""
    settings = {"migration": {**SETTINGS["migration"], "half_open_timeout": "20s"}}

    def setUp(self):
        self.lab("in", "h1", "sysctl", "net.ipv4.tcp_wmem=12000000 12000000 12000000")
        super().setUp()
        self.lab("in", "h1", "sysctl", "net.ipv4.tcp_notsent_lowat=12000000")

    def test_the_source_is_not_stopped_when_the_target_libvirtd_restarts(self):
        self.slow_link("h1", LINK_MBIT // 3)  # the last 12 MB then take 12 s, so the fault comes in time
        until(lambda: self.memory_left() == 0, 120, "QEMU has sent all memory")
        self.slow_link("h1", SWITCH_MBIT // 2)
        with fault(self.lab, "libvirtd-killed", "h2"):
            pass
        stranded = self.wait(actor="migration", name="vm0", to="stranded", after=self.resumed)
        time.sleep(3)  # nemuri would stop the source now
        self.heal()
        self.wait(actor="migration", name="vm0", to="complete", after=stranded)
        self.assertEqual(self.tail.find(after=stranded, actor="migration", to="recovering"), [])
        self.assertIn("bad_pages=0", self.lab("verify", "vm0"))


@needs_postcopy
class NobodyCanSave(PoolTest):
    """It breaks before the guest has run on its target."""

    def test_somebody_destroys_it_on_its_target(self):
        self.run_awake({"migration": {**SETTINGS["migration"], "on_lost": "restart"}})
        self.slow_link("h1", LINK_MBIT)
        switched = self.migrate_until("switched")
        self.virsh("h2", "destroy", "vm0", check=False)  # works, and may say that there is no such domain
        gone = self.wait(actor="vm", name="vm0", to="gone", after=switched)
        self.report(gone["text"])
        time.sleep(3)
        self.assertNotIn("running", self.states("vm0").values())
        self.replay()

    # Started anew, it kills what came of the guest.
    def test_target_libvirtd_dies(self):
        self.is_started_anew("libvirtd-killed", "h2", 3)

    # Its target may notice, or wait for ever: its agent ends that. Either way nobody is asked.
    def test_source_gives_up(self):
        self.is_started_anew("link-cut", "h1", 15, {"resume_timeout": "20s"})
        self.assertEqual(self.tail.find(text="NEEDS OPERATOR"), [])

    def is_started_anew(self, kind, host, seconds, settings=None):
        self.run_awake({"migration": {**SETTINGS["migration"], "on_lost": "restart", **(settings or {})}})
        heal = self.slow_link("h1", SWITCH_MBIT // 3)
        switched = self.migrate_until("switched")
        self.wait_for_last_call()
        with fault(self.lab, kind, host):
            time.sleep(seconds)
        heal()
        clearing = self.wait(actor="migration", name="vm0", to="restarting", after=switched)
        anew = self.wait(actor="migration", name="vm0", to="failed", after=clearing)
        self.assertEqual(self.tail.find(after=switched, actor="migration", to="resumed"), [])
        self.report(f"started anew {(anew['t_ms'] - switched['t_ms']) / 1000:.1f} s after the switch")
        self.assertEqual(self.lab("where", "vm0"), "h1")
        until(lambda: self.ran_for() is not None, 60, "the guest answers")
        self.assertLess(self.ran_for(), time.monotonic() - clearing.read_at)
        self.assertEqual(len(self.processes_of("vm0")), 1)
        self.assertIn("bad_pages=0", self.lab("verify", "vm0"))
        self.replay()

    def wait_for_last_call(self):
        """Waits until the source has called "finish" on the target. An earlier break ends differently (libvirt.md C8)."""
        status = f"{self.lab.folder}/hosts/h2/run/libvirt/qemu/vm0.xml"
        until(lambda: mentions(status, b"phase='finish3'"), 30, "the target got the call")

    def ran_for(self):
        """Seconds, by the guest's own count; None as long as it does not answer."""
        found = re.search(r"\bup=([0-9]+)", self.lab("stat", "vm0", check=False))
        return int(found.group(1)) if found else None

    def processes_of(self, vm):
        """QEMUs that run it, on any host of this lab. Another lab may have a guest with this name."""
        return [path for path in glob.glob("/proc/[0-9]*")
                if mentions(f"{path}/cmdline", f"guest={vm},".encode())
                and mentions(f"{path}/mountinfo", self.lab.scratch.encode())]


if __name__ == "__main__":
    unittest.main()
