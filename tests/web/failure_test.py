"""A host dies, or a VM is stranded. The page in a browser, `nemuri status` and the metrics all show it."""
import json
import os
import subprocess
import unittest

from running_pool import HERE, LIMIT, NEMURI, RunningPool, until
from browser import DESKTOP, PHONE


class DeadHost(RunningPool):
    scenario = os.path.join(HERE, "failure_test.yaml")

    def setUp(self):
        until(lambda: 'nemuri_alert{alert="faulty",id="dead"' in self.metrics(), "the alert")

    def status(self, *words):
        socket = os.path.join(self.folder.name, "state", "nemuri.sock")
        return subprocess.run([NEMURI, "status", "--socket", socket, *words],
                              capture_output=True, text=True, timeout=LIMIT)

    def test_the_page_has_the_alert_and_marks_the_vm(self):
        browser = self.page(size=PHONE)
        until(lambda: browser.text("#state") == "✕ 1 alert", "the page has the alert")
        self.assertIn("nemuri recover dead", browser.texts("#alerts .command"))
        self.assertIn("⚠ 1 alert", " ".join(browser.run("return document.title").split()))
        self.assertEqual(browser.texts(".chip.trouble"), ["db stopped"])
        self.assertIn("lost its power", browser.text(".host.trouble"))
        bottom = "return document.querySelector(arguments[0]).getBoundingClientRect().bottom"
        for on_first_screen in ("#alerts", ".host h3"):
            self.assertLess(browser.run(bottom, on_first_screen), PHONE[1])
        for size, scheme in ((PHONE, "light"), (DESKTOP, "dark")):
            browser.device(size, scheme)
            self.assertEqual(browser.barriers(), [])
        browser.run("location.hash = '#/vm/db'")
        until(lambda: "has stopped, because dead is off" in browser.text("#view"), "the view of the VM")
        self.assertEqual(browser.text("#present")[:17], "✕ stopped on dead")
        self.assertEqual(browser.console(), [])

    def test_status_does_not_count_the_vm_as_running_and_its_exit_code_says_so(self):
        done = self.status()
        self.assertIn("VMs: 1 running, 1 STOPPED with their host", done.stdout)
        self.assertEqual(done.returncode, 3)

    def test_a_script_gets_its_json_without_an_error(self):
        done = self.status("--json")
        self.assertEqual(done.returncode, 0)
        self.assertEqual({vm["name"]: vm["state"] for vm in json.loads(done.stdout)["vms"]}["db"], "stopped")


class CrashedHost(RunningPool):
    """Its BMC cannot tell S3 from off, so nemuri tries to wake it. It boots at last, without its VM."""
    scenario = os.path.join(HERE, "crash_test.yaml")

    def test_the_page_shows_trouble_until_the_vm_runs_again(self):
        browser = self.page()
        until(lambda: "nemuri tries to wake it" in browser.text(".host.trouble"), "the host is marked")
        self.assertIn("does not answer", browser.text(".host.trouble"))
        self.assertEqual(self.pool()["all_awake_mw"], self.pool()["used_mw"])
        until(lambda: "2 VMs, 1 off" in browser.text(".tiles"), "the host is back")
        until(lambda: "nemuri start db" in browser.texts("#alerts .command"), "the alert about its VM")
        self.assertEqual(browser.texts(".chip.trouble"), ["db stopped"])
        subprocess.check_output([NEMURI, "start", "db", "--state-dir", self.state], timeout=LIMIT)
        until(lambda: browser.text("#state") == "● running", "all is well")


class StrandedVm(RunningPool):
    scenario = os.path.join(HERE, "stranded_test.yaml")

    def test_the_page_has_the_command_and_marks_the_vm_and_its_move(self):
        browser = self.page()
        until(lambda: browser.texts(".chip.trouble") == ["shop stranded"], "the VM is marked")
        self.assertIn("✕", browser.text("#state"))
        until(lambda: "shop is stranded on its way away → home" in browser.text(".activities"), "its move")
        until(lambda: "nemuri recover shop" in browser.texts("#alerts .command"), "the command")


if __name__ == "__main__":
    unittest.main()
