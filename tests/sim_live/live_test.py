"""`nemuri run --simulate`: simulated hosts in real time, and all else as in production."""
import glob
import json
import os
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lab"))
from tail import Tail  # noqa: E402

NEMURI = os.environ["NEMURI"]
DAY = os.path.join(os.path.dirname(__file__), "..", "scenarios", "paper_day")
LIMIT = 60  # seconds: for a machine that is busy with other tests
KILLS = int(os.environ.get("NEMURI_REDIS_KILLS", "3"))  # more by hand
NOTICED_WITHIN = 3  # seconds


def anything(dice, depth=0):
    """Some JSON of any type."""
    makers = [lambda: None, lambda: dice.random() < 0.5, lambda: dice.randrange(-10**20, 10**20),
              lambda: dice.random() * 10**dice.randrange(300), lambda: "srv1", lambda: "\x1b\u202e\0",
              lambda: [anything(dice, depth + 1) for _ in range(dice.randrange(4))],
              lambda: {str(n): anything(dice, depth + 1) for n in range(dice.randrange(4))}]
    return dice.choice(makers[:6] if depth > 3 else makers)()


class WithSimulation(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.TemporaryDirectory(prefix="nm-")
        self.state = os.path.join(self.folder.name, "state")
        self.log = open(os.path.join(self.folder.name, "log"), "w+")
        self.run = None

    def tearDown(self):
        if self.run and self.run.poll() is None:
            self.run.terminate()  # its Redis would outlive a SIGKILL
            try:
                self.run.wait(2 * LIMIT)
            finally:
                self.run.kill()
                self.run.wait()
        self.log.close()
        self.folder.cleanup()

    def start(self, *words):
        self.run = subprocess.Popen([NEMURI, "run", *words], stderr=self.log)

    def logged(self):
        self.log.seek(0)
        return self.log.read()

    def tail(self):
        path, ends = os.path.join(self.state, "nemuri.sock"), time.monotonic() + LIMIT
        while not (tail := Tail.connect(path)):
            self.assertLess(time.monotonic(), ends, self.logged())
            self.assertIsNone(self.run.poll(), self.logged())
            time.sleep(0.05)
        self.addCleanup(tail.close)
        return tail

    def end(self):
        self.run.send_signal(signal.SIGINT)
        self.assertEqual(self.run.wait(LIMIT), 0, self.logged())


class Live(WithSimulation):
    def test_the_first_distribution_shows_on_the_tail_and_sigint_ends_all_of_it(self):
        self.start("--simulate", DAY, "--state-dir", self.state)
        tail = self.tail()
        leaving = tail.wait(LIMIT, to="waiting")
        self.assertEqual(leaving["name"], "mail")
        tail.wait(LIMIT, actor="host", name="srv1", to="awake")
        self.end()
        self.assertEqual(glob.glob(self.state + "/redis/*.pid"), [])

    def test_a_maintenance_names_the_pause_that_it_waits_for_and_fails_if_it_is_ended(self):
        self.start("--simulate", self.long_day(), "--state-dir", self.state)
        host = self.tail().wait(LIMIT, actor="vm", to="running")["host"]
        here = ["--socket", os.path.join(self.state, "nemuri.sock")]
        subprocess.run([NEMURI, "pool", "pause", *here], check=True, capture_output=True)
        self.assertIn("the pool is paused", next(self.ask({"op": "migrate", "name": "mail"}))["error"])
        with subprocess.Popen(["timeout", str(LIMIT), NEMURI, "maintenance", *here, host], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as waits:
            self.assertTrue(any("the pool is paused" in line for line in waits.stdout))
            subprocess.run([NEMURI, "maintenance", *here, "--end", host], check=True)
            self.assertIn(f"the maintenance of {host} has ended", waits.stdout.read())
        self.assertEqual(waits.returncode, 1)
        self.end()

    def test_the_maintenance_of_several_hosts_begins_before_a_vm_moves(self):
        self.start("--simulate", self.long_day(), "--state-dir", self.state)
        tail = self.tail()
        host = tail.wait(LIMIT, actor="vm", to="running")["host"]
        status = next(self.ask({"op": "status"}))
        hosts = [host] + [other["name"] for other in status["hosts"] if other["name"] != host]
        next(self.ask({"op": "maintenance", "hosts": hosts}))
        first, last = (tail.wait(LIMIT, name=name, text="in maintenance:") for name in (hosts[0], hosts[-1]))
        self.assertEqual({line["actor"] for line in tail.lines[first.index:last.index]}, {"host"})
        self.end()

    def ask(self, *requests):
        """An answer for each request, on one connection."""
        with socket.socket(socket.AF_UNIX) as client:
            client.connect(os.path.join(self.state, "nemuri.sock.commands"))
            client.settimeout(LIMIT)
            with client.makefile("rw") as lines:
                for request in requests:
                    lines.write(json.dumps(request) + "\n")
                    lines.flush()
                    yield json.loads(lines.readline())

    def test_whatever_is_asked_on_the_socket_it_answers_and_goes_on(self):
        self.start("--simulate", self.long_day(), "--state-dir", self.state)
        self.tail().wait(LIMIT, to="leading")
        dice = random.Random(5)
        keys = ["hosts", "wait", "all_empty", "since_ms", "op", "x", "xml", "name", "host", "to", "on", "time_ms", "operation", "at_once"]
        ops = ["status", "wake_test", "vm", "create", "stop", "explain", "maintenance", "meters", "migrate", "inhibit", "place",
               "sleep", "start", "wake", "progress", "recover", "repair"]
        odd = [{"op": dice.choice(ops),
                **{key: anything(dice) for key in dice.sample(keys, dice.randrange(4))}}
               for _ in range(1000)]
        odd += [{"op": "wake_test", "all_empty": 1}, {"op": "wake_test", "hosts": [None]}]
        answers = list(self.ask(*(request for request in odd if request["op"] != "tail")))
        self.assertGreater(sum(answer["type"] == "error" for answer in answers), 90)
        for _ in range(30):
            next(self.ask({"op": "tail", "since_ms": anything(dice)}, {"op": "status"}))
        self.assertEqual(next(self.ask({"op": "status"}))["type"], "status")
        self.end()

    def test_a_definition_that_is_not_utf8_is_refused_instead_of_changed(self):
        self.start("--simulate", DAY, "--state-dir", self.state)
        self.tail().wait(LIMIT, to="leading")
        path = os.path.join(self.folder.name, "vm.xml")
        with open(path, "wb") as out:
            out.write(b"<domain type='kvm'><name>caf\xe9</name><memory>65536</memory></domain>")
        done = subprocess.run([NEMURI, "create", path], capture_output=True, text=True, timeout=LIMIT,
                              env=dict(os.environ, NEMURI_SOCKET=os.path.join(self.state, "nemuri.sock")))
        self.assertIn("not valid UTF-8", done.stderr)
        self.assertNotEqual(done.returncode, 0)
        self.end()

    @unittest.skipUnless(os.geteuid() == 0, "needs a second user")
    def test_one_group_reads_and_another_gives_commands(self):
        os.chmod(self.folder.name, 0o711)
        program, conf = shutil.copy(NEMURI, self.folder.name), os.path.join(self.folder.name, "conf.yaml")
        with open(conf, "w") as out:
            json.dump({"state_dir": self.state, "socket": {"group": "users", "admin_group": "staff"},
                       "web": {"listen": ""}, "hosts": [{"name": "h1", "may_sleep": False}]}, out)
        path = os.path.join(self.state, "nemuri.sock")

        def typed(group, *words, **more):
            return subprocess.run(words, user="nobody", group=group, extra_groups=[], capture_output=True, text=True,
                                  timeout=LIMIT, cwd="/", env=dict(os.environ, NEMURI_SOCKET=path), **more)

        for _ in range(2):  # the second controller accepts the folder of the first
            self.start("--config", conf)
            self.tail().wait(LIMIT, actor="pool")
            self.assertIn("h1", typed("users", program, "host", "list").stdout)
            self.assertIn("socket.admin_group", typed("users", program, "pool", "resume").stderr)
            self.assertIn("socket of their own",
                          typed("users", "socat", "-t", str(LIMIT), "-", f"UNIX:{path}", input='{"op":"inhibit"}').stdout)
            self.assertEqual(typed("staff", program, "pool", "resume").returncode, 0)
            self.assertEqual(typed("nogroup", program, "status").returncode, 1)
            for private in os.listdir(self.state):
                self.assertEqual(os.stat(os.path.join(self.state, private)).st_mode & 0o007, 0, private)
            self.end()

    # Commands are in flight at any time: the reader's XREAD, the lease, statistics, journal entries.
    def test_redis_is_killed_again_and_again_and_noticed_each_time(self):
        self.start("--simulate", self.long_day(), "--state-dir", self.state)
        tail, moments, took = self.tail(), random.Random(1), []
        leads = tail.wait(LIMIT, actor="pool", to="leading")
        for _ in range(KILLS):
            time.sleep(moments.uniform(0, 1))
            with open(self.state + "/redis/redis.pid") as pid:
                os.kill(int(pid.read()), signal.SIGKILL)
            since = time.monotonic()
            outage = tail.wait(LIMIT, after=leads, actor="pool", to="not_leading")
            took.append(time.monotonic() - since)
            leads = tail.wait(LIMIT, after=outage, actor="pool", to="leading")
        print(f"{KILLS} kills, noticed after {max(took) * 1000:.0f} ms at most", flush=True)
        self.assertLessEqual(max(took), NOTICED_WITHIN)
        self.end()

    def long_day(self):
        """The day, which does not end before the kills do."""
        with open(os.path.join(DAY, "scenario.yaml")) as day:
            text = day.read()
        self.assertIn("length: 5m\n", text)
        path = os.path.join(self.folder.name, "long_day.yaml")
        with open(path, "w") as longer:
            longer.write(text.replace("length: 5m\n", "length: 10h\n"))
        return path

    def test_a_folder_with_an_earlier_redis_is_refused(self):
        os.makedirs(self.state + "/redis")
        self.start("--simulate", DAY, "--state-dir", self.state)
        self.assertEqual(self.run.wait(LIMIT), 1)
        self.assertIn("name an empty folder with --state-dir", self.logged())

    def test_a_scenario_that_is_none_is_refused_with_its_line(self):
        bad = os.path.join(self.folder.name, "bad.yaml")
        with open(bad, "w") as file:
            file.write("lenght: 5m\n")
        self.start("--simulate", bad)
        self.assertEqual(self.run.wait(LIMIT), 2)
        self.assertIn("bad.yaml:1", self.logged())


if __name__ == "__main__":
    unittest.main()
