"""An open page says when its data is old, returns by itself, and keeps the past."""
import http.server
import json
import os
import pathlib
import re
import signal
import subprocess
import threading
import time
import unittest
import urllib.error

from running_pool import DIRECT, HERE, LIMIT, NEMURI, RunningPool, until


def start_proxy(address):
    """It has the page at /pools/one/. Like nginx, it answers 502 while the server behind it is down."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            if not self.path.startswith("/pools/one/"):
                return self.send_error(404)
            try:
                with DIRECT.open(f"http://{address}{self.path.removeprefix('/pools/one')}", timeout=LIMIT) as answer:
                    status, kind, body = answer.status, answer.headers["Content-Type"], answer.read()
            except (urllib.error.URLError, OSError):
                status, kind, body = 502, "text/html", b"<h1>Bad Gateway</h1>"
            self.send_response(status)
            self.send_header("Content-Type", kind)
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


class Outage(RunningPool):
    scenario = os.path.join(HERE, "outage_test.yaml")

    def nemuri(self, *words):
        return subprocess.run([NEMURI, *words, "--state-dir", self.state], capture_output=True, text=True,
                              timeout=LIMIT, check=True).stdout

    def is_current(self, browser):
        return browser.text("#state") == "● running" and not browser.run("return document.querySelector('.stale')")

    def test_a_frozen_controller_is_named_and_its_data_is_dimmed(self):
        browser = self.page()
        until(lambda: self.is_current(browser), "the page is current")
        until(lambda: self.pool()["hosts"][1].get("mw", 9_000) < 8_000, "a host sleeps")
        joules_before, seconds_before = self.sleep_energy()
        self.run_.send_signal(signal.SIGSTOP)
        try:
            until(lambda: "nemuri does not answer" in browser.text("#trouble"), "the warning")
            self.assertRegex(browser.text("#trouble"), r"All below is from \d\d:\d\d:\d\d, \d+ s ago")
            self.assertIn("no answer", browser.run("return document.title"))
            self.assertIn("grayscale", browser.run("return getComputedStyle(document.querySelector('#view')).filter"))
            self.assertEqual(browser.barriers(), [])
            time.sleep(8)  # longer than the energy accounts bridge
        finally:
            self.run_.send_signal(signal.SIGCONT)
        until(lambda: self.is_current(browser), "the page returns")
        until(lambda: self.sleep_energy()[1] > seconds_before + 5, "energy is counted again")
        joules, seconds = self.sleep_energy()
        self.assertAlmostEqual((joules - joules_before) / (seconds - seconds_before), 7, delta=1)  # the stall adds none

    def sleep_energy(self):
        """The joules of sleep, and the seconds that each of the two hosts was counted."""
        metrics = self.metrics()
        seconds = sum(map(float, re.findall(r"nemuri_energy_seconds_total\S+ (\S+)", metrics)))
        return int(re.search(r'joules_total{cause="sleep"} (\d+)', metrics)[1]), seconds / 2

    def test_behind_a_proxy_the_page_returns_after_a_restart_with_its_past(self):
        proxy = start_proxy(self.address)
        self.addCleanup(proxy.server_close)
        self.addCleanup(proxy.shutdown)
        browser = self.page(address=f"127.0.0.1:{proxy.server_port}/pools/one")
        move = until(lambda: browser.texts(".activities .moved"), "a move")[-1]
        self.assertIn("so that the host can sleep", move)

        address = self.address
        self.run_.terminate()
        self.assertEqual(self.run_.wait(LIMIT), 0)
        until(lambda: "nemuri does not answer" in browser.text("#trouble"), "the warning")
        recorded = json.loads(self.nemuri("energy", "--json"))["used_j"]
        self.start()
        self.assertEqual(self.address, address)
        self.assertNotIn("damaged", pathlib.Path(self.log).read_text(encoding="utf-8"))
        until(lambda: self.is_current(browser), "the page returns")

        browser.run("location.reload()")
        until(lambda: browser.run("return document.querySelector('time-chart') !== null"), "the chart")
        browser.run("document.querySelector('details.earlier summary')?.click()")
        until(lambda: move in browser.texts(".activities .moved"), "the earlier move, with its reason")
        self.assertGreaterEqual(json.load(self.ask("/energy/hour"))["real"]["used_j"], recorded)

    def test_eight_tabs_all_work(self):
        browser = self.page()
        for _ in range(7):
            browser.new_tab()
            browser.open(f"http://{self.address}/#/vm/small")
        until(lambda: "runs here" in browser.text("#view"), "the last tab explains a VM")


class Figures(RunningPool):
    scenario = Outage.scenario
    nemuri = Outage.nemuri

    def test_the_page_the_report_the_command_and_the_metrics_agree(self):
        def figures():
            """The metrics count each second, so they lie between the files before and after their minute."""
            command = json.loads(self.nemuri("energy", "--json", "--since", "1h"))
            pages = [json.load(self.ask(f"/energy/{period}"))["real"] for period in ("hour", "day", "week", "month")]
            report = re.search('id="data">(.*?)</script>', self.nemuri("report", "--out", "/dev/stdout"))[1]
            sums = {(one["used_j"], one["all_awake_j"], one["moves"]) for one in [*pages, json.loads(report)["real"]]}
            return sums == {(command["used_j"], command["all_awake_j"], command["migrations"])} and command

        until(lambda: json.load(self.ask("/energy/hour"))["real"]["moves"] == 1, "the minute of the move is written")
        before = until(figures, "all have the same minutes")
        metrics = self.metrics()
        counted = sum(map(int, re.findall(r"nemuri_energy_joules_total\S* (\d+)", metrics)))
        self.assertIn('nemuri_migrations_ended_total{result="complete"} 1\n', metrics)
        browser = self.page("#/?period=hour")

        def is_shown():
            watt_hours = json.load(self.ask("/energy/hour"))["real"]["used_j"] / 3600
            return f"used {watt_hours:.2f} Wh" in browser.text("#saving")
        until(is_shown, "the page shows that figure")
        self.run_.terminate()
        self.assertEqual(self.run_.wait(LIMIT), 0)
        self.assertLessEqual(before["used_j"], counted)
        self.assertLessEqual(counted, json.loads(self.nemuri("energy", "--json"))["used_j"])
        self.assertIn('"simulated":true', self.nemuri("report", "--out", "/dev/stdout"))


if __name__ == "__main__":
    unittest.main()
