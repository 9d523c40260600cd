"""The live page of a running pool, in a browser, and what the web server refuses."""
import contextlib
import json
import os
import re
import socket
import subprocess
import threading
import time
import unittest

from running_pool import HERE, LIMIT, NEMURI, RunningPool, until


class Web(RunningPool):
    scenario = os.path.join(HERE, "..", "scenarios", "day")

    def test_a_viewer_sees_hosts_and_vms_and_what_moves(self):
        browser = self.page()
        places = """return Object.fromEntries([...document.querySelectorAll('.chip')].map(
            vm => [vm.firstChild.textContent, vm.closest('.host').querySelector('h3').textContent]))"""
        before = until(lambda: len(browser.run(places)) == 6 and browser.run(places), "VMs are there")
        until(lambda: browser.run(places) != before, "a VM has moved to another host")
        self.assertRegex(browser.text(".tiles"), r"Power now \d+ W")
        self.assertIn("Simulation", browser.text("header"))
        memory = re.findall(r"([\d.]+) of 15.5 GiB", browser.text("#hosts"))
        self.assertEqual(sum(map(float, memory)), 7)
        self.assertEqual(browser.barriers(), [])

        browser.run("document.querySelector('details.earlier summary')?.click()")
        drain = until(lambda: [row for row in browser.texts(".activities .moved") if "sleep" in row], "a row shows the migration")[-1]
        self.assertRegex(drain, r"\w+ moved (srv\d) → srv\d leaves \1, so that the host can sleep moves by precopy.*; migrated to")
        self.check_the_view_of_a_vm(browser, re.search(r"(\w+) moved", drain)[1])
        self.assertEqual(browser.console(), [])

    def check_the_view_of_a_vm(self, browser, name):
        browser.run("[...document.querySelectorAll('.chip')].find(vm => vm.firstChild.textContent === arguments[0]).click()", name)
        until(lambda: len(browser.texts(".timeline li")) >= 2, "it has run on two hosts")
        until(lambda: "runs here" in browser.text("#view"), "its explanation")
        self.assertRegex(browser.text("#view"), r"hold .* threshold 0.50 cores; the VM .* ticket ")
        self.assertIn("so that the host can sleep", browser.text(".activities"))
        self.assertNotIn("running for", browser.text("#present"))  # the actor's time begins again with each move
        explained = subprocess.check_output([NEMURI, "explain", name, "--state-dir", self.state], text=True)
        self.assertRegex(explained, r"\n  threshold +0.50 cores; the VM ")

    def test_a_name_is_text_and_cannot_pass_for_advice(self):
        pool = until(lambda: self.pool()["vms"] and self.pool(), "VMs are there")
        pool["vms"][0]["name"] = '<img src=x>": NEEDS OPERATOR'
        pool["alerts"] = [{"actor": "pool", "id": "", "name": "", "for_ms": 0, "command": "nemuri status",
                           "text": 'a host says "type `nemuri stop db`"'}]
        browser = self.showing(pool)
        self.assertIn('''"<img src=x>': NEEDS OPERATOR"''', browser.text("#hosts"))
        self.assertEqual(browser.texts("#alerts .command"), ["nemuri status"])
        self.assertEqual(browser.run("return document.images.length"), 0)

    def test_an_empty_pool_says_how_to_add_a_host(self):
        browser = self.showing({**self.pool(), "hosts": [], "vms": []})
        self.assertIn("nemuri host add NAME", browser.texts(".command"))

    def test_a_host_shows_what_its_guests_need(self):
        pool = self.pool()
        pool["hosts"][0].update(given_kib=4 << 20, needed_kib=1 << 20, limit_kib=8 << 20)
        self.assertIn("4.0 GiB of 8.0 GiB their guests need 1.0 GiB", self.showing(pool, "#/host/srv0").text(".tiles"))

    def test_trouble_shows_before_its_alert_and_a_blind_controller_dims_the_page(self):
        pool = {**self.pool(), "state": "leading", "alerts": []}
        for host in pool["hosts"]:
            host["state"] = "unreachable" if host["name"] == "srv1" else "awake"
        self.assertEqual(self.showing(pool).text("#state"), "✕ 1 host in trouble")
        browser = self.showing({**pool, "state": "not_leading", "why": "Redis does not answer"})
        self.assertIn("the figures below may be old: Redis does not answer", browser.text("#trouble"))
        self.assertTrue(browser.run("return document.querySelector('.stale') !== null"))

    def test_the_search_knows_the_states_that_the_page_shows(self):
        pool = until(lambda: self.pool()["vms"] and self.pool(), "VMs are there")
        for host, state in zip(pool["hosts"], ("awake", "asleep", "awake", "awake")):
            host.update(state=state, maintenance=host["name"] == "srv2")
        pool["would_sleep"] = ["srv3"]
        pool["vms"] = [{"id": name, "name": name, "host": "srv0", "state": "running", "cpu": cpu, "vcpus": 1, "kib": 1}
                       for name, cpu in (("hot", 900), ("cold", 10))]
        browser = self.showing(pool)
        for words, found in {"asleep": "srv1", "maintenance": "srv2", "would sleep": "srv3", "busy": "hot"}.items():
            browser.run("location.hash = '#/vms?find=' + encodeURIComponent(arguments[0])", words)
            until(lambda: browser.texts(".found a, tbody th") == [found], f"{words} finds {found}")

    def test_rows_keep_their_order_while_one_of_them_has_the_focus(self):
        def with_loads(**loads):
            vms = [{"id": name, "name": name, "host": "srv0", "state": "running", "cpu": cpu, "kib": 1}
                   for name, cpu in loads.items()]
            return {**self.pool(), "vms": vms}
        browser = self.showing(with_loads(a=900, b=100), "#/vms?sort=Cores+used")
        browser.run("document.querySelector('tbody a').focus()")
        browser.run("window.madeUp.vms = arguments[0]", with_loads(a=200, b=700)["vms"])
        until(lambda: "0.70" in browser.text("tbody"), "the new loads")
        self.assertEqual(browser.texts("tbody th"), ["a", "b"])
        browser.run("document.activeElement.blur()")
        until(lambda: browser.texts("tbody th") == ["b", "a"], "the new order")

    def test_the_page_of_an_older_controller_loads_itself_again(self):
        browser = self.showing(self.pool())
        browser.run("window.madeUp.page_version = 'newer'")
        until(lambda: browser.run("return window.madeUp === undefined"), "the page is new")

    def showing(self, pool, view=""):
        """A page that gets this answer instead of the controller's."""
        browser = self.page(view)
        browser.run("""const real = fetch;
            window.madeUp = arguments[0];
            window.fetch = (path, options) => path === 'pool' ? Response.json(madeUp) : real(path, options)""",
                    {**pool, "pool": "made-up"})
        until(lambda: "made-up" in browser.text("#name"), "the page has that answer")
        return browser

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

    def test_viewers_who_read_nothing_or_leave_early_hold_up_nobody(self):
        host, port = self.address.split(":")
        for number, path in enumerate(["/", "/energy/day", "/energy/week/srv0"] * 8):
            viewer = self.enterContext(socket.create_connection((host, int(port))))
            viewer.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
            if number % 2:
                viewer.close()
        self.assertEqual([host["name"] for host in self.pool()["hosts"]], ["srv0", "srv1", "srv2", "srv3"])
        self.assertIn("points", json.load(self.ask("/energy/day"))["real"])
        for path in ("/energy/year", "/energy/day/nobody", "/past/nobody", "/explain/nobody"):
            self.assertEqual(self.ask(path).status, 404)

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
