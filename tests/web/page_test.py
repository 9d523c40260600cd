"""The live page of a running pool, in a browser, and what the web server refuses."""
import contextlib
import json
import os
import re
import socket
import subprocess
import sys
import threading
import time
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "report"))
from browser import Browser  # noqa: E402
from running_pool import LIMIT, NEMURI, RunningPool, until  # noqa: E402


class Web(RunningPool):
    scenario = os.path.join(HERE, "..", "scenarios", "day")

    def test_a_viewer_sees_hosts_and_vms_and_what_moves(self):
        browser = Browser()
        self.addCleanup(browser.close)
        browser.open(f"http://{self.address}/")
        places = """return Object.fromEntries([...document.querySelectorAll('.vm')].map(
            vm => [vm.textContent, vm.closest('.host').querySelector('h3 span').textContent]))"""
        before = until(lambda: browser.run(places), "VMs are there")
        self.assertEqual(len(before), 6)
        until(lambda: browser.run(places) != before, "a VM has moved to another host")
        until(lambda: browser.run("return document.querySelectorAll('#lines li').length") > 0, "lines")
        self.assertRegex(browser.run("return document.getElementById('power').textContent"), r"\d+ W")
        self.assertIn("Simulation", browser.run("return document.querySelector('header').innerText"))
        self.check_memory_and_the_row_of_a_migration(browser)
        self.check_the_row_of_a_broken_migration(browser)
        browser.run("document.querySelector('.vm').click()")
        until(lambda: "runs here" in browser.run("return document.body.innerText"), "a click explains the VM")
        self.assertEqual(browser.run("""addLine({type: 'change', wall_ms: 0, actor: 'vm', from: '', to: '', name: 'x": NEEDS OPERATOR'});
            return document.querySelector('#lines span').textContent"""), 'vm "x\': NEEDS OPERATOR"')
        self.assertEqual(browser.console(), [])

    def check_memory_and_the_row_of_a_migration(self, browser):
        memory = browser.run("return [...document.querySelectorAll('.figure.memory')].map(one => one.textContent)")
        self.assertEqual(sum(float(text.split(" of 15.5 GiB")[0]) for text in memory), 7)
        self.assertNotIn("needed", " ".join(memory))  # only memory.reclaim measures that
        self.assertEqual(browser.run("""showHost({n: 'srv0', s: 'awake', f: 0, c: 0, m: 1, u: 4 << 20, l: 8 << 20, need: 1 << 20, v: []});
            return hosts.get('srv0').box.querySelector('.figure.memory').textContent"""), "4.0 of 8.0 GiB, 1.0 needed")
        rows = "return [...document.querySelectorAll('#lines li')].map(row => row.innerText.replace(/\\s+/g, ' '))"
        moved = until(lambda: [row for row in browser.run(rows) if " moved " in row and "sleep" in row], "a row shows the migration")
        self.assertRegex(moved[-1], r"vm \w+ moved (srv\d) → srv\d leaves \1, so that the host can sleep$")
        self.assertIn("host srv0 unreachable → awake", " ".join(browser.run(rows)))
        self.assertNotIn("preparing → copying", " ".join(browser.run(rows)))
        browser.run("document.querySelectorAll('.journey summary').forEach(row => row.click())")
        self.assertRegex(" ".join(browser.run(rows)), "preparing → copying.*copying → complete")

    def check_the_row_of_a_broken_migration(self, browser):
        def row_after(actor, before, after, text):
            line = {"type": "change", "wall_ms": 0, "actor": actor, "id": "1", "vm": "1", "name": "a", "host": "h1",
                    "from": before, "to": after, "text": text}
            return browser.run("""addLine(arguments[0]);
                return [...document.querySelectorAll('#lines li:first-child summary span')].map(one => one.textContent)""", line)

        row_after("vm", "running", "pending", "h1 is overloaded")
        self.assertEqual(row_after("vm", "pending", "waiting", "ticket"), ["vm a", "waits to leave h1", "ticket"])
        self.assertEqual(row_after("vm", "waiting", "moving", "starts"), ["vm a", "moving from h1", "h1 is overloaded"])
        self.assertEqual(row_after("migration", "resumed", "stranded", "NEEDS OPERATOR"), ["vm a", "stranded, from h1", "NEEDS OPERATOR"])
        self.assertEqual(row_after("vm", "stranded", "running", "it failed"), ["vm a", "stayed on h1", "it failed"])

    def test_only_this_machine_is_answered_and_nothing_can_be_changed(self):
        self.assertEqual(self.ask("/", Host="evil.example").status, 403)
        self.assertEqual(self.ask("/", Host=f"evil.example:{self.address.split(':')[1]}").status, 403)
        self.assertEqual(self.ask("/", method="POST").status, 405)
        missing = self.ask("/etc/passwd")
        self.assertEqual(missing.status, 404)
        self.assertNotIn(b"passwd", missing.read())  # a link must not put its own words on the page
        page = self.ask("/")
        self.assertEqual(page.status, 200)
        self.assertIsNone(page.headers["Access-Control-Allow-Origin"])
        self.assertIn("default-src 'none'", page.headers["Content-Security-Policy"])

    def test_events_come_each_second_and_a_stuck_viewer_holds_up_nobody(self):
        stuck = [self.ask("/events") for _ in range(10)]
        events = self.ask("/events")
        pools = []
        while len(pools) < 3:
            line = events.readline().decode()
            if line.startswith("data: ") and '"hosts"' in line:
                pools.append(json.loads(line[len("data: "):]))
        self.assertEqual([host["n"] for host in pools[0]["hosts"]], ["srv0", "srv1", "srv2", "srv3"])
        self.assertEqual(len(stuck), 10)

    def test_listeners_who_take_all_places_keep_out_nobody(self):
        first = [self.ask("/events") for _ in range(40)]
        self.assertEqual(self.ask("/").status, 200)
        self.assertIn("event: ", self.ask("/events").readline().decode())
        self.assertEqual(len(first), 40)

    def test_the_page_answers_again_after_many_unfinished_requests(self):
        host, port = self.address.split(":")
        unfinished = []
        for n in range(150):
            one = socket.socket()
            one.bind((f"127.0.1.{n + 1}", 0))
            one.setblocking(False)
            one.connect_ex((host, int(port)))
            unfinished.append(one)
        for one in unfinished:
            with contextlib.suppress(OSError):
                one.send(b"GET / HTTP/1.1\r\nX: ")
            one.close()
        until(self.answers, "the page answers")

    def answers(self):
        try:
            return self.ask("/").status == 200
        except OSError:
            return False

    def test_a_flood_of_requests_and_uploads_does_not_hold_up_the_controller(self):
        over = threading.Event()
        floods = [threading.Thread(target=self.flood, args=(over, n % 2 == 0)) for n in range(8)]
        for flood in floods:
            flood.start()
        try:
            time.sleep(1)
            socket_path = os.path.join(self.folder.name, "state", "nemuri.sock")
            subprocess.run([NEMURI, "status", "--json", "--socket", socket_path], stdout=subprocess.DEVNULL,
                           timeout=LIMIT, check=True)  # the flood goes on until then
        finally:
            over.set()
            for flood in floods:
                flood.join()

    def flood(self, over, uploads):
        """Asks without a pause, or sends without an end, until the server closes; then again."""
        host, port = self.address.split(":")
        head = "POST / HTTP/1.1" if uploads else "GET /metrics HTTP/1.1"
        text = f"{head}\r\nHost: localhost\r\nContent-Length: {10**12 if uploads else 0}\r\n\r\n".encode()
        while not over.is_set():
            with socket.create_connection((host, int(port)), timeout=1) as one:
                try:
                    one.sendall(text)
                    while not over.is_set():
                        one.sendall(b"x" * 100_000 if uploads else text * 20)
                        if not uploads and not one.recv(1 << 20):
                            break
                except OSError:
                    pass

    def test_metrics(self):
        text = until(lambda: self.measured(), "energy is booked")
        self.assertIn('nemuri_hosts{state="awake"}', text)
        self.assertIn('nemuri_host_cpu_wait_cores{host="srv1"}', text)
        self.assertRegex(text, r'nemuri_host_power_watts\{host="srv1",source="meter"\} [0-9.]+\n')

    def measured(self):
        text = self.metrics()
        return text if re.search(r"nemuri_energy_all_awake_joules_total [1-9]", text) else None


if __name__ == "__main__":
    unittest.main()
