"""The range of `nemuri plan` after each day of a recorded week, against what nemuri saves in that whole week."""
import gzip
import itertools
import os
import sys
import unittest

from hosts import WithHosts, vm

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "sim_command"))
from simulated import simulate  # noqa: E402

TRACES = os.environ.get("NEMURI_TRACES")
OLD, NEW = {"cores": 24, "gib": 128}, {"cores": 32, "gib": 256}
RACK = ["--watts", "97W,329W,10W", "--watts", "new*=107W,318W,10W", "--set", "power.never_sleep=[ctl]"]


@unittest.skipUnless(TRACES, "NEMURI_TRACES names no folder")
class Range(WithHosts):
    def check(self, scenario, trace, step_s, hosts, turns, options):
        """`hosts` and `turns` are those of the scenario: its hosts by name, and the order in which they get the VMs."""
        runs = simulate(scenario, "--policy", "pack", "--set", f"trace={trace}")
        week = next(run for run in runs if run["migration"] == "auto")
        saved = week["saved_pct"] / 100
        all_awake = week["energy_j"] / (1 - saved)
        with gzip.open(trace, "rt") as file:
            rows = [line.strip().split(",") for line in file]
        vms = {name: [] for name in hosts}
        for row, host in zip(rows, itertools.cycle(turns)):
            vms[host].append(vm(f"vm{row[0]}", float(row[3]) / 1024, row[1]))
        uris = [self.host(name, *vms[name], **size) for name, size in hosts.items()]
        steps = 86400 // step_s
        days = (len(rows[0]) - 4) // steps
        for day in range(days):
            loads = "\n".join(",".join([f"vm{row[0]}", *(str(min(int(value), 1000) / 10)
                                                         for value in row[4 + day * steps:][:steps])]) for row in rows)
            found = self.answer(*uris, *options, "--loads", self.file("day.csv", loads), "--every", f"{step_s}s")
            least, most = (found["projection"][key] * days / 365 / all_awake
                           for key in ("least_saved_j", "most_saved_j"))
            print(f"{scenario}, day {day + 1}: {least:.1%} to {most:.1%}; the week: {saved:.1%}", file=sys.stderr)
            with self.subTest(day=day + 1):
                self.assertTrue(least <= saved <= most)
                self.assertLessEqual(most - least, 0.2)

    def test_business_jul(self):
        old, new = [f"old{n}" for n in range(4)], [f"new{n}" for n in range(3)]
        hosts = dict.fromkeys(["ctl", *old], OLD) | dict.fromkeys(new, NEW)
        turns = ["new0", "new1", "new1", "new2", "new0", "new2", "ctl", *old]
        self.check("business_jul", f"{TRACES}/business_jul/cpu.csv.gz", 300, hosts, turns, RACK)

    def test_build_farm(self):
        old, new = [f"old{n}" for n in range(7)], [f"new{n}" for n in range(4)]
        hosts = dict.fromkeys(["ctl", *old], OLD) | dict.fromkeys(new, NEW)
        self.check("build_farm", f"{TRACES}/build_farm/cpu.csv.gz", 30, hosts, [*new, "ctl", *old], RACK)

    def test_office(self):
        hosts = dict.fromkeys(["first", *(f"host{n}" for n in range(7))], {"cores": 16, "gib": 128})
        self.check("office", f"{TRACES}/rnd-2013-08-week1-100vm-cpu.csv.gz", 300, hosts, list(hosts),
                   ["--watts", "100W,250W,5W"])


if __name__ == "__main__":
    unittest.main()
