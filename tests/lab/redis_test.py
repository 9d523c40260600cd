#!/usr/bin/python3
"""The controller's Redis goes, stops or comes late; a controller is killed; statistics are garbage."""
import pathlib
import re
import secrets
import shutil
import signal
import subprocess
import time
import unittest

from lab import ADDRESS, REDIS, REDIS_PORT, WINDOW_S, content_of, fault, until
from pool import PoolTest, Redis

BLIND_WITHIN = 3.5  # s: 3, and what a busy machine adds
OUTAGE_TIME = 6      # s: longer than the window, so that the overload would have been answered

MALFORMED = re.compile(r'"malformed":(\d+)')


def quoted(word):
    """A word as redis-cli reads it."""
    return '"' + "".join(c if c.isalnum() or c in " .:-{}" else f"\\x{ord(c):02x}" for c in word) + '"'


def entry_of(text):
    """The fields and texts of redis-cli's answer to an XRANGE of one entry: its id comes first."""
    return text.splitlines()[1:]


def epoch_of(leading):
    return int(re.search(r"epoch (\d+)", leading["text"]).group(1))


class RedisTest(PoolTest):
    guests = ["vm0", "vm1"]

    def assert_not_leading(self, mark, since, by):
        line = self.wait(10, actor="pool", to="not_leading", after=mark)
        took = line.read_at - since
        self.report(f"{by}: not leading after {took:.1f} s")
        self.assertLess(took, BLIND_WITHIN)
        return line

    def assert_still(self, since, seconds):
        """Nothing is moved or put to sleep, though there would be reason."""
        time.sleep(seconds)
        for wrong in ({"actor": "migration"}, {"to": "waiting"}, {"to": "suspending"}):
            self.assertEqual(self.tail.find(after=since, **wrong), [])


class OwnRedis(RedisTest):
    def redis_pid(self):
        return int(content_of(f"{self.controller.state_dir}/redis/redis.pid"))

    # Commands are in flight at any time: the reader's XREAD, the lease, journal entries.
    def test_killed_then_takes_no_writes_then_stopped(self):
        self.run_pool()
        self.settled()
        self.killed()
        self.takes_no_writes("redis-read-only")
        self.stopped_under_load()
        self.replay()
        self.replay("--since", "2s")

    def killed(self):
        mark, since = self.tail.mark(), time.monotonic()
        with fault(self.lab, "redis-killed"):
            outage = self.assert_not_leading(mark, since, "killed")
        self.wait(actor="pool", to="leading", after=outage)

    # Agents can't write either. Without its lease, the controller reads nothing, and so stops
    # counting silence. Afterwards it counts again, so only a host that writes is awake.
    def takes_no_writes(self, kind):
        mark = self.tail.mark()
        with fault(self.lab, kind):
            outage = self.wait(actor="pool", to="not_leading", after=mark)
            self.assert_still(outage, OUTAGE_TIME)
        self.report(f"{kind}: {outage['text']}")
        self.wait(actor="pool", to="leading", after=outage)
        time.sleep(OUTAGE_TIME)
        until(lambda: any(host["name"] == "h1" and host["state"] == "awake" for host in self.controller.status()["hosts"]),
              30, "h1 reports again")
        self.assertEqual(self.tail.find(after=mark, actor="vm"), [])

    def stopped_under_load(self):
        mark, since = self.tail.mark(), time.monotonic()
        with fault(self.lab, "redis-stopped"):
            outage = self.assert_not_leading(mark, since, "stopped")
            self.overload()
            self.assert_still(outage, OUTAGE_TIME)
        self.relieved(self.wait(actor="pool", to="leading", after=outage))

    # Its own clock and that of its Redis: entry ids, the lease, ages of orders.
    def test_clock_steps(self):
        self.run_pool({"redis": {"keep": "24h"}}, clocked=True)  # else the later clock makes all of it old
        self.settled()
        for kind in ("clock-ahead", "clock-back"):
            mark = self.tail.mark()
            self.lab("fault", kind, "--for", "6")
            self.report(f"{kind}: {[str(line) for line in self.tail.find(after=mark)]}")
            self.assertEqual(self.tail.find(after=mark, actor="vm"), [])
        self.overload()
        self.relieved(mark)
        self.replay()

    def test_controller_killed(self):
        self.run_pool()
        self.settled()
        pid = self.redis_pid()
        self.killed_at_its_next_line(self.controller)
        began = time.monotonic()
        self.controller = self.start()
        self.tail = self.controller.follow()
        leading = self.wait(actor="pool", to="leading")
        self.report(f"leads {leading.read_at - began:.1f} s after its start")
        self.assertLess(leading.read_at - began, 4)  # the killed one's lease had 5 s
        self.assertEqual(self.redis_pid(), pid)
        there = self.relieved(leading)
        self.report(f"a VM is out {there.read_at - began:.1f} s after the start")
        self.replay()
        self.next_one_starts_with_nothing(epoch_of(leading), there["name"])
        self.replay()

    def brings_back(self, vm):
        """h1 has room for it once the load has left the windows."""
        until(lambda: time.sleep(1) or sum(host.get("cpu_mcores", 0) for host in self.controller.status()["hosts"]) < 400,
              60, "the guests are idle")
        self.controller.command("migrate", vm, "h1")

    # A pool at rest has turns, but says nothing: the line is that a VM departs.
    def killed_at_its_next_line(self, controller):
        mark, turn = self.tail.mark(), self.tail.lines[-1]["turn"] + 1
        self.begin_fault("controller-killed", "--at-turn", str(turn), "--for", "0")
        self.overload()
        self.is_killed(controller)
        said = self.tail.find(after=mark)
        self.assertGreaterEqual(said[0]["turn"], turn)
        self.assertLess(said[-1]["t_ms"] - said[0]["t_ms"], 1000)
        self.report(f"killed at turn {turn} or later: {said[0]}")

    # Its windows begin anew, and hosts obey it: it has heard of their epoch. One that sleeps would not be
    # known to it, so h2 is awake.
    def next_one_starts_with_nothing(self, epoch, moved):
        self.brings_back(moved)
        self.controller.end(signal.SIGKILL)
        self.lab("wake", "h2")
        self.overload()
        emptied = time.monotonic()  # the agents keep their samples from now on, until Redis is back
        self.lab("fault", "redis-emptied", "--for", "0")
        self.controller = self.start()
        self.tail = self.controller.follow()
        leading = self.wait(actor="pool", to="leading")
        full = self.wait(actor="vm", name="vm0", to="running", after=leading)
        took = full["t_ms"] / 1000 - emptied
        self.report(f"{leading['text']} with nothing; its windows are full {took:.1f} s after Redis was emptied")
        self.assertGreater(took, WINDOW_S / 2)  # half a second by the statistics of an earlier controller
        self.wait(actor="vm", to="waiting", after=full)
        self.assertGreater(self.tail.find(to="waiting")[0].index, full.index)
        self.brings_back(self.relieved(leading)["name"])
        self.settled()
        order = entry_of(Redis(self.lab)("XREVRANGE", "nemuri:{lab}:commands:h2", "+", "-", "COUNT", "1"))
        self.assertGreaterEqual(int(order[order.index("epoch") + 1]), epoch)

    def test_a_host_that_sleeps_is_found_though_redis_was_deleted(self):
        self.run_pool()
        self.settled()
        self.assertEqual(self.controller.end(), 0)
        shutil.rmtree(f"{self.lab.folder}/nemuri/redis")
        self.run_pool()
        self.assertEqual(self.relieved(self.overload())["host"], "h2")

    # The controller lives, so it has its windows, and a higher epoch than before.
    def test_garbage_in_the_statistics_then_emptied(self):
        self.run_pool()
        self.settled()
        self.garbage()
        self.replay()
        before = self.tail.find(actor="pool", to="leading")[-1]
        mark, since = self.tail.mark(), time.monotonic()
        self.lab("fault", "redis-emptied", "--for", "0")
        leading = self.wait(actor="pool", to="leading", after=self.assert_not_leading(mark, since, "emptied"))
        self.assertGreater(epoch_of(leading), epoch_of(before))
        self.overload()
        self.relieved(leading)
        self.replay()

    def garbage(self):
        mark = self.tail.mark()
        bad = self.add_garbage()
        until(lambda: self.malformed() >= bad, 10, f"{bad} bad entries are counted")
        self.assertEqual(self.malformed(), bad)
        self.assertIn("not understood", self.controller.log())
        self.assertEqual(self.tail.find(after=mark), [])

    def add_garbage(self):
        """Adds bad, old, foreign and repeated entries to the stream of h2; answers how many are bad."""
        bad = [["a", "b"], ["v", "9"], ["v", "1", "host", "h1"], ["v", "1", "host", "\x01\xff"],
               ["x" * 70000, "y" * 70000], [word for n in range(3000) for word in (str(n), "1")],
               self.entry_of_another()]
        lines = "\n".join("XADD nemuri:{lab}:stats:h2 * " + " ".join(map(quoted, entry))
                          for entry in bad + self.old_entries())
        answers = Redis(self.lab)(text=lines + "\n").splitlines()
        self.assertEqual([answer for answer in answers if "-" not in answer], [])
        return len(bad)

    def entry_of_another(self):
        return entry_of(Redis(self.lab)("XREVRANGE", "nemuri:{lab}:stats:h1", "+", "-", "COUNT", "1"))

    # As they came: the latest, once more; the first, again; and as of an earlier boot.
    def old_entries(self):
        reader = Redis(self.lab)
        last = entry_of(reader("XREVRANGE", "nemuri:{lab}:stats:h2", "+", "-", "COUNT", "1"))
        first = entry_of(reader("XRANGE", "nemuri:{lab}:stats:h2", "-", "+", "COUNT", "1"))
        boot_before = list(last)
        boot_before[boot_before.index("boot") + 1] = "earlier"
        return [last, last, first, boot_before]

    def malformed(self):
        """As the journal has it: a field of each batch of statistics that was read."""
        text = Redis(self.lab)("XRANGE", "nemuri:{lab}:journal", "-", "+")
        return sum(int(number) for number in MALFORMED.findall(text))


class OtherRedis(RedisTest):
    """A Redis that is somebody else's (redis.url)."""

    def setUp(self):
        super().setUp()
        self.folder = pathlib.Path(self.lab.scratch, "redis")
        self.secrets = pathlib.Path(self.lab.folder, "nemuri", "secrets")
        self.folder.mkdir()
        self.secrets.mkdir(0o700, parents=True)
        self.secrets.parent.chmod(0o700)
        self.write_users()
        self.server = None
        self.addCleanup(lambda: self.server and self.kill_server())
        self.socket = self.secrets.parent / "redis" / "redis.sock"  # where tests look for it
        self.socket.parent.mkdir()

    def write_users(self):
        secret = secrets.token_hex(16)
        (self.secrets / "controller").touch(0o600)
        (self.secrets / "controller").write_text(secret)
        (self.folder / "users.acl").write_text(
            f"user default off resetpass ~* &* +@all\nuser nemuri-controller on >{secret} ~nemuri:{{lab}}:* +@all\n")

    def start_server(self):
        self.server = subprocess.Popen(
            [f"{REDIS}-server", "--bind", ADDRESS, "--port", str(REDIS_PORT + 2), "--dir", str(self.folder),
             "--unixsocket", str(self.socket), "--aclfile", str(self.folder / "users.acl"), "--appendonly", "yes", "--save", "",
             "--logfile", "redis.log"])

    def kill_server(self):
        self.server.kill()
        self.server.wait()

    def settings(self, listen=f"{ADDRESS}:{REDIS_PORT}", **more):
        return {"redis": {"url": f"tcp://{ADDRESS}:{REDIS_PORT + 2}", "listen": listen,
                          "password_file": str(self.secrets / "controller")}, **more}

    def test_comes_late_goes_and_comes_back(self):
        self.lab.calm_down()
        self.controller = self.start(self.settings())
        self.tail = self.controller.follow()
        self.wait(actor="pool", to="not_leading", text="refused")
        self.start_server()
        self.wait(actor="pool", to="leading")
        self.settled()
        self.second_waits()
        mark, since = self.tail.mark(), time.monotonic()
        self.kill_server()
        outage = self.assert_not_leading(mark, since, "SIGKILL")
        self.overload()
        self.assert_still(outage, OUTAGE_TIME)
        self.start_server()
        self.relieved(self.wait(actor="pool", to="leading", after=outage))
        self.each_outage_is_one_line()
        self.replay()

    def each_outage_is_one_line(self):
        """Redis was gone once. The agents were also there before it."""
        agent = content_of(f"{self.lab.folder}/hosts/h1/log/agent.log")
        for name, log, lines in (("controller", self.controller.log(), 1), ("agent of h1", agent, 2)):
            last_start = log.rpartition("agent of host")[2]
            self.assertEqual(last_start.count("trying again until it answers"), lines, f"{name}: {log}")

    def second_waits(self):
        pathlib.Path(self.lab.scratch, "second").mkdir(0o700)
        shutil.copytree(self.secrets, f"{self.lab.scratch}/second/secrets")  # as `nemuri standby add` does
        second = self.start(self.settings("", state_dir=f"{self.lab.scratch}/second"), config="second.yaml")
        line = second.follow().wait(20, actor="pool", to="standby")
        self.assertIn(f"{ADDRESS}:{REDIS_PORT}", line["text"])
        self.assertEqual(second.status()["state"], "standby")
        self.assertEqual(self.controller.status()["state"], "leading")
        self.assertEqual(second.end(), 0)


if __name__ == "__main__":
    unittest.main()
