"""A host dies. The page in a browser, `nemuri status` and the metrics all show it."""
import json
import os
import subprocess
import sys
import unittest

from running_pool import LIMIT, NEMURI, RunningPool, until

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "report"))
from browser import Browser  # noqa: E402


class DeadHost(RunningPool):
    scenario = os.path.join(HERE, "failure_test.yaml")

    def setUp(self):
        until(lambda: 'nemuri_alert{alert="faulty",id="dead"' in self.metrics(), "the alert")

    def status(self, *words):
        socket = os.path.join(self.folder.name, "state", "nemuri.sock")
        return subprocess.run([NEMURI, "status", "--socket", socket, *words],
                              capture_output=True, text=True, timeout=LIMIT)

    def test_the_page_has_the_alert_and_marks_the_vm(self):
        browser = Browser()
        self.addCleanup(browser.close)
        browser.open(f"http://{self.address}/")
        alerts = until(lambda: browser.run("return document.getElementById('alerts').innerText"),
                       "the page has the alert")
        self.assertIn("`nemuri recover dead`", alerts)
        self.assertEqual(browser.run("return [...document.querySelectorAll('.vm.lost')].map(vm => vm.title)"),
                         ["db on dead: 5.0 GiB, stopped"])
        self.assertEqual(browser.run("return document.getElementById('state').textContent"), "running, with 1 alert")
        self.assertEqual(browser.console(), [])

    def test_status_does_not_count_the_vm_as_running_and_its_exit_code_says_so(self):
        done = self.status()
        self.assertIn("VMs: 1 running, 1 STOPPED with their host", done.stdout)
        self.assertEqual(done.returncode, 3)

    def test_a_script_gets_its_json_without_an_error(self):
        done = self.status("--json")
        self.assertEqual(done.returncode, 0)
        self.assertEqual({vm["name"]: vm["state"] for vm in json.loads(done.stdout)["vms"]}["db"], "stopped")


if __name__ == "__main__":
    unittest.main()
