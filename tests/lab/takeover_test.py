#!/usr/bin/python3
"""What a killed controller, or its guest, leaves in the middle of a migration, and the next one makes of it."""
import json
import os
import signal
import unittest

from lab import content_of, fault, until
from pool import PoolTest, Redis, needs_postcopy

FAR_MBIT = 48  # the memory of a guest follows for some 10 s
RESTART = {"migration": {"status_timeout": "4s", "on_lost": "restart"}}


class Takeover(PoolTest):
    def next_one(self, settings):
        self.controller = self.start(settings)
        self.tail = self.controller.follow(within=60)  # if its Redis hangs it has to end that first
        return self.wait(actor="pool", to="leading")

    def moves_read(self):
        """By all controllers so far, the last one's at the end: the VMs whose moves were kept."""
        journal = Redis(self.lab)("XRANGE", "nemuri:{lab}:journal", "-", "+")
        inputs = [json.loads(line) for line in journal.splitlines() if line.startswith('[{"kind":"')]
        return [[move["name"] for move in event["moves"]]
                for turn in inputs for event in turn if event["kind"] == "leading"]


class Killed(Takeover):
    # On the way back, so libvirt says of vm0 that it was migrated, as it does of most VMs of a pool.
    # The next controller ends this Redis, which gives no answer, and has another read its file.
    def test_while_it_is_copied_and_its_redis_with_it(self):
        self.run_awake()
        self.controller.command("migrate", "vm0", "h2")
        self.slow_link("h1", 100)
        self.migrate_until("copying", "h1")
        os.kill(int(content_of(f"{self.controller.state_dir}/redis/redis.pid")), signal.SIGSTOP)
        self.controller.end(signal.SIGKILL)
        leading = self.next_one({})
        self.assertEqual(self.moves_read()[-1], ["vm0"])
        found = self.wait(actor="vm", name="vm0", after=leading)
        self.report(f"{found['text']}, {found.read_at - leading.read_at:.1f} s after the next one leads")
        self.wait(actor="vm", name="vm0", to="running", after=leading)  # on h2, if libvirt never got the call
        until(lambda: Redis(self.lab)("HLEN", "nemuri:{lab}:moves") == "0", 120, "the move is forgotten")
        self.assertEqual(list(self.states("vm0").values()), ["running"])
        self.assertIn("bad_pages=0", self.lab("verify", "vm0"))
        self.replay("--all")


@needs_postcopy
class EndsInTheMiddle(Takeover):
    """Its memory is on two hosts as somebody dies."""

    def resumed_far_away(self):
        self.run_awake(RESTART)
        self.slow_link("h1", FAR_MBIT)
        return self.migrate_until("resumed")

    # Its half on h1 is all that shows, and what was kept knows that h2 was its other end.
    def test_controller_then_its_target(self):
        self.resumed_far_away()
        self.controller.end(signal.SIGKILL)
        with fault(self.lab, "host-crashed", "h2"):
            leading = self.next_one(RESTART)
            self.wait(actor="vm", name="vm0", text="from h1 to h2", after=leading)
        stayed = self.wait(actor="migration", name="vm0", to="failed", after=leading)
        self.report(f"{stayed['from']} -> failed: {stayed['text']}")
        self.assertEqual(self.lab("where", "vm0"), "h1")
        self.assertEqual(self.tail.find(after=leading, text="has shown the other part"), [])
        until(lambda: "up=" in self.lab("stat", "vm0", check=False), 60, "the guest answers")
        self.replay("--all")

    # Who shuts it down does not want it started again, on_lost or not. On a slow link, the pages that the guest
    # needs to power off would wait behind all others. So this limits only the pages that nobody asked for.
    def test_guest_powers_itself_off(self):
        self.run_pool({"migration": {**RESTART["migration"], "postcopy_bandwidth": "1MiB/s"}})
        self.settled()
        resumed = self.migrate_until("resumed")
        self.lab("off", "vm0")
        ended = self.wait(actor="migration", name="vm0", to="ended", after=resumed)
        self.report(f"{ended['from']} -> ended: {ended['text']}")
        self.wait(actor="vm", name="vm0", to="gone", after=resumed)
        self.wait(actor="host", name="h2", to="asleep", after=ended)
        self.assertIn("runs on no host", self.lab("where", "vm0", check=False))
        self.assertEqual(self.tail.find(after=resumed, to="restarting"), [])
        self.replay()


if __name__ == "__main__":
    unittest.main()
