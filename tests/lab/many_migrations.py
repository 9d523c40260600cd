#!/usr/bin/python3
"""Lets nemuri migrate a guest many times, also to hosts that have slept for a minute. Run it as root.

It fails at the first wrong read, broken TCP connection or failed migration.
"""
import argparse
import sys
import time
import unittest

sys.dont_write_bytecode = True

from pool import PoolTest  # noqa: E402

SLEEP_S = 60  # GlusterFS drops a client after 42 s
IO_RATE = 10
SLEEPERS = ("h3", "h4", "h5")


class ManyMigrations(PoolTest):
    hosts, guests = 5, ["vm0"]
    host_options, guest_options = ("--storage",), ("--persistent", "--io-rate", str(IO_RATE))
    count = 100

    def test_migrations(self):
        self.run_awake(awake=["h1", "h2"])
        self.checks_ms = []  # between awake hosts
        self.due = {}  # host: when it will have slept long enough
        for host in SLEEPERS:
            self.put_to_sleep(host)
        source, wakes = "h1", 0
        for number in range(1, self.count + 1):
            target = self.sleeper(wait=number == self.count and not wakes) or ("h2" if source == "h1" else "h1")
            wakes += target in SLEEPERS
            self.migrate(number, target)
            if source in SLEEPERS:
                self.put_to_sleep(source)
            source = target
        figures = self.lab.verify("vm0")
        self.report(f"{self.count} migrations, {wakes} of them to a host that slept for {SLEEP_S} s or more; "
                    f"{figures['written_blocks']} blocks written; no wrong read, no broken connection, no failure; "
                    f"longest TCP gap {figures['longest_tcp_gap_ms']} ms, including the usual {1000 // IO_RATE} ms")
        self.report(f"the target checks between awake hosts took {sorted(self.checks_ms)} ms")

    def put_to_sleep(self, host):
        self.controller.command("sleep", host)
        self.due[host] = time.monotonic() + SLEEP_S

    def sleeper(self, wait):
        """Takes a host that has slept long enough. None if there is none."""
        host = min(self.due, key=self.due.get)
        left = self.due[host] - time.monotonic()
        if left > 0 and not wait:
            return None
        time.sleep(max(0, left))
        self.assertEqual(self.lab.state_of(host), "asleep")
        del self.due[host]
        return host

    def migrate(self, number, target):
        began, mark = time.monotonic(), self.tail.mark()
        self.controller.command("migrate", "vm0", target)
        took = time.monotonic() - began
        ticket, start = (self.wait(actor="vm", to=state, after=mark)["t_ms"] for state in ("waiting", "moving"))
        if target not in SLEEPERS:
            self.checks_ms.append(start - ticket)
        figures = self.lab.figures("stat", "vm0")  # `verify` would take longer than the migration
        self.report(f"{number}: to {target} in {took:.1f} s; longest TCP gap so far {figures['longest_tcp_gap_ms']} ms")
        self.assertEqual(figures["host"], target)
        self.assertEqual(self.tail.find(actor="migration", to="failed"), [])
        for damage in "bad_pages", "bad_blocks", "disk_errors", "broken_connections":
            self.assertEqual(figures[damage], 0, figures)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("migrations", type=int, nargs="?", default=ManyMigrations.count)
    ManyMigrations.count = parser.parse_args().migrations
    unittest.main(argv=sys.argv[:1])
