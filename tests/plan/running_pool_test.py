"""`nemuri plan`, `--dry-run` and the completion of names, on a controller with simulated hosts."""
import json
import os
import re
import subprocess
import sys
import time
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "sim_live"))
from live_test import LIMIT, NEMURI, WithSimulation  # noqa: E402

COMPLETION = os.path.join(HERE, "../../tools/dist/completions/nemuri")
SCENARIO = """length: 10h
conf: {window: 2s, startup_timeout: 2s, dry_run: true}
link: {bandwidth_mb_s: 115}
hosts: [{name: "srv{n}", count: 3, cores: 8, memory: 32GiB}]
vms:
  - {name: "web{n}", count: 4, on: [srv0, srv1], memory: 2GiB, load: [{at: 0s, cpu: 10%}]}
  - {name: db, on: srv2, memory: 2GiB, labels: [manage=no], load: [{at: 0s, cpu: 31.8%}]}
"""


class RunningPool(WithSimulation):
    def typed(self, *words):
        return subprocess.run([NEMURI, *words, "--state-dir", self.state],
                              capture_output=True, text=True, timeout=LIMIT)

    def offered(self, *words):
        script = f'''nemuri() {{ "$NEMURI" "$@"; }}; . {COMPLETION}
            COMP_WORDS=(nemuri "$@") COMP_CWORD=$#; _nemuri nemuri "${{!#}}"; echo "${{COMPREPLY[@]}}"'''
        line = ["bash", "-c", script, "bash", "--state-dir", self.state, *words]
        return sorted(subprocess.check_output(line, text=True).split())

    def test_all(self):
        scenario = os.path.join(self.folder.name, "pool.yaml")
        with open(scenario, "w", encoding="utf-8") as file:
            file.write(SCENARIO)
        self.start("--simulate", scenario, "--state-dir", self.state, "--dry-run")
        tail = self.tail()
        for number in range(4):
            tail.wait(LIMIT, actor="vm", name=f"web{number}", to="running")
        self.plan_answers()
        self.dry_runs_change_nothing()
        self.names_are_completed()
        self.the_dry_run_projects_a_year()
        self.end()

    def plan_answers(self):
        answer = json.loads(self.typed("plan", "--json", "--fit", "web0").stdout)
        self.assertEqual([host["sleeps"] for host in answer["hosts"]], [True, True, False])
        self.assertEqual((answer["fit"]["count"], answer["fatal_losses"]), (38, []))  # 40, less one in twenty
        self.assertRegex(self.typed("plan", "--without", "srv1").stdout, "^Yes, you can retire srv1")
        copy = os.path.join(self.folder.name, "copy")
        self.typed("plan", "--scenario", copy)
        subprocess.run([NEMURI, "sim", copy, "--set", "length=1m", "--no-journal"], check=True, capture_output=True)

    def dry_runs_change_nothing(self):
        empties = self.typed("maintenance", "srv0", "srv1", "--dry-run")
        self.assertEqual(empties.returncode, 0)
        self.assertRegex(empties.stdout, "^srv0 can be emptied: 2 VMs would move, in about .*\n  web0 -> srv2\n")
        stays = self.typed("maintenance", "srv2", "--dry-run")
        self.assertEqual(stays.returncode, 1)
        self.assertRegex(stays.stdout, "^srv2 cannot be emptied: .*\n  stays: db on srv2: ")
        self.assertRegex(self.typed("reboot", "srv0", "--dry-run").stdout, "in this order:\n  srv0: 2 VMs would move")
        self.assertIn("db on srv2", self.typed("reboot", "--all", "--dry-run").stderr)
        status = json.loads(self.typed("status", "--json").stdout)
        self.assertFalse(any(host["maintenance"] for host in status["hosts"]))
        self.assertNotIn("reboot", status)
        self.assertRegex(self.typed("host", "list").stdout,
                         r"AGENT +LIBVIRT +QEMU.*\nsrv0 .* \d+\.\d+\.\d+ +\d+\.\d+\.\d+")

    def names_are_completed(self):
        hosts, webs = ["srv0", "srv1", "srv2"], [f"web{number}" for number in range(4)]
        self.assertEqual(self.offered("migrate", ""), ["db", *webs])
        self.assertEqual(self.offered("migrate", "db", ""), hosts)
        self.assertEqual(self.offered("host", "maintenance", "srv0", ""), hosts)
        self.assertEqual(self.offered("explain", ""), ["db", *hosts, *webs])
        self.assertEqual(self.offered("tail", "--vm", "w"), webs)
        self.assertEqual(self.offered("maintenance", "--d"), ["--dry-run"])
        self.assertNotIn("srv0", self.offered("maintenance", "--for", ""))

    def the_dry_run_projects_a_year(self):
        deadline = time.monotonic() + 240
        while not re.search("1 of 3 hosts are awake. In a year", " ".join(self.typed("energy").stdout.split())):
            self.assertLess(time.monotonic(), deadline)
            time.sleep(2)


if __name__ == "__main__":
    unittest.main()
