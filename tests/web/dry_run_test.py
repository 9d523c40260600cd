"""A dry run answers "what would I save?" on the page, in the tail and in `nemuri energy`."""
import json
import os
import re
import signal
import subprocess
import tempfile
import unittest

from running_pool import LIMIT, NEMURI, RunningPool, until

SCENARIO = """length: 1h
conf: {exclude: [tied1, tied2], window: 2s, hold: {default: 2s}}
link: {bandwidth_mb_s: 115}
hosts: [{name: "h{n}", count: 3, cores: 4, memory: 9GiB}]
vms:
  - {name: free, on: h0, memory: 128MiB, load: [{at: 0s, cpu: 5%}]}
  - {name: tied1, on: h1, memory: 1GiB, load: [{at: 0s, cpu: 5%}]}
  - {name: tied2, on: h2, memory: 1GiB, load: [{at: 0s, cpu: 5%}]}
"""
CONF = """state_dir: {state}
dry_run: {dry_run}
energy: {{price: "3000 EUR"}}
redis: {{listen: ""}}
web: {{listen: ""}}
hosts: [{{name: h0, may_sleep: false}}, {{name: h1, may_sleep: false}}]
"""


class DryRun(RunningPool):
    options = ["--dry-run"]

    @classmethod
    def setUpClass(cls):
        file = tempfile.NamedTemporaryFile("w", suffix=".yaml")
        cls.addClassCleanup(file.close)
        file.write(SCENARIO)
        file.flush()
        cls.scenario = file.name
        super().setUpClass()

    def test_the_savings_are_shown_and_kept_until_nemuri_acts(self):
        self.page_shows("nemuri would migrate it from h0 to h", "VM tied1 keeps h1 awake", "nemuri would put it to sleep",
                        "Hosts that would sleep 1 of 3", "with 1 move.")
        until(lambda: self.pool()["savings"]["saved_j"] > 100, "a saving")
        until(self.totals_agree_with_minutes, "a minute has ended")
        self.page_projects_a_year()
        self.run_.send_signal(signal.SIGTERM)
        self.assertEqual(self.run_.wait(LIMIT), 0)
        self.configure(dry_run="true")
        self.assertRegex(self.energy(), r"(?s)would have saved +[0-9.]+ Wh  [0-9.]+ EUR.*migrations +1\n.*VM tied2 keeps h2")
        self.assertRegex(self.energy(), r"With `memory.reclaim: true`:\nwould have saved +[0-9.]+ Wh")
        before = self.savings()
        by_minutes = json.loads(self.energy("--json"))["if_acted"]
        self.assertEqual([by_minutes[key] for key in ("used_j", "all_awake_j", "migrations")],
                         [before[key] for key in ("used_j", "all_awake_j", "migrations")])
        self.run_real()
        self.assertEqual(self.savings(), before)
        self.configure(dry_run="false")
        self.run_real()
        self.assertIsNone(self.savings())

    def totals_agree_with_minutes(self):
        self.configure(dry_run="true")
        answer = json.loads(self.energy("--json"))
        return "if_acted" in answer and answer["if_acted"]["used_j"] == answer["dry_run"]["used_j"]

    def page_shows(self, *texts):
        browser = self.page()
        until(lambda: browser.run("return document.querySelector('details.earlier:not([open]) summary')?.click()")
              or all(text in browser.text() for text in texts), str(texts))
        self.assertRegex(browser.text(".would-sleep"), "^h0 .* would sleep")
        self.assertNotIn("Saved,", browser.text())
        later = self.pool()
        later["savings"]["other"]["donors"] = ["free 2.0 GiB"]  # nemuri first watches a guest for minutes
        browser.run("window.fetch = async (path) => path === 'pool' ? Response.json(arguments[0]) : Response.error()", later)
        until(lambda: re.search(r"With memory.reclaim: true, it would save \d+.*can give most: free 2.0 GiB", browser.text()),
              "the saving with memory.reclaim")
        self.assertEqual(browser.console(), [])

    def page_projects_a_year(self):
        browser = self.page()
        until(lambda: "A year with nemuri When the pool has come to rest, 2 of 3 hosts" in browser.text(),
              "the projection, which begins after a minute and a half", within=3 * LIMIT)

    def configure(self, dry_run):
        self.config = os.path.join(self.folder.name, "conf.yaml")
        with open(self.config, "w", encoding="utf-8") as out:
            out.write(CONF.format(state=os.path.join(self.folder.name, "state"), dry_run=dry_run))

    def energy(self, *options):
        return subprocess.run([NEMURI, "energy", "--config", self.config, *options], capture_output=True,
                              text=True, timeout=LIMIT, check=True).stdout

    def savings(self):
        return json.loads(self.energy("--json")).get("dry_run")

    def run_real(self):
        """Runs a controller without hosts until it has written or removed the file."""
        path = os.path.join(self.folder.name, "state", "energy", "dry-run.json")
        written = os.stat(path).st_mtime_ns
        with subprocess.Popen([NEMURI, "run", "--config", self.config], stderr=subprocess.DEVNULL) as run:
            try:
                until(lambda: not os.path.exists(path) or os.stat(path).st_mtime_ns != written,
                      "the controller has handled the file")
            finally:
                run.terminate()


if __name__ == "__main__":
    unittest.main()
