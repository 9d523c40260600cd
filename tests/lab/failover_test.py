#!/usr/bin/python3
"""Two controllers and three Redis servers with Sentinels lose machines, while guests migrate and hosts sleep.

NEMURI_FAULTS=50 plays more faults, and NEMURI_SEED other ones.
"""
import json
import os
import pathlib
import random
import shutil
import socket
import time
import unittest

from lab import IDLE, content_of, until
from pool import PoolTest

CONTROLLERS, SERVERS = ("c1", "c2"), ("r1", "r2", "r3")
SETTINGS = {"redis": {"listen": "10.77.0.71:7379", "keep": "24h"}, "snapshot_every": "1m",
            "admission": {"max_cpu": "95%"}, "migration": {"max_per_hour": 100000}}
# What happens to whom, and within how many seconds a leader must act.
FAULTS = [("crash", ["leader"], 10), ("freeze", ["leader"], 10), ("crash", ["leader", "master"], 20),
          ("cut", ["leader", "master"], 20), ("kill", ["master"], 20), ("stop", ["leader"], 4),
          ("kill", ["leader"], 10), ("freeze", ["master"], 20), ("cut", ["leader"], 10), ("cut", ["standby", "master"], 20)]
ROUTE = {"h1": "h3", "h3": "h2", "h2": "h1"}  # of vm0; h3 sleeps without it


@unittest.skipUnless(shutil.which("redis-check-rdb"), "needs Debian's redis-tools")
class Failover(PoolTest):
    hosts, guests = 4, ["vm0", "vm1"]

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        os.makedirs(f"{cls.lab.folder}/nemuri", 0o700, exist_ok=True)
        cls.config = f"{cls.lab.folder}/nemuri/conf.yaml"
        with open(cls.config, "w", encoding="utf-8") as out:
            out.write(cls.lab.conf({**SETTINGS, "hosts": cls.lab.equal_hosts(awake=2)}))
        cls.lab.boot(cls.guests, ())
        for vm in cls.guests:
            cls.lab.load(vm, IDLE)
        cls.lab("standby")

    def setUp(self):
        """The controllers run on. Each case begins by waiting until the pool is whole."""

    def tearDown(self):
        if self.failed():
            for node in CONTROLLERS + SERVERS:
                print(node, content_of(f"{self.lab.folder}/nodes/{node}/log")[-2500:])
            print(self.nemuri("c1", "replay", "--all", "--tail", check=False)[-12000:])

    def nemuri(self, node, *words, check=True):
        return self.lab("node", node, "in", "nemuri", *words, "--config", self.config, check=check)

    def state_folder(self, node):
        return self.lab.folder + ("/nemuri" if node == "c1" else f"/nodes/{node}/nemuri")

    def ask(self, node, **request):
        """The answer on the node's command socket; empty if there is none."""
        try:
            with socket.socket(socket.AF_UNIX) as line:
                line.settimeout(2)
                line.connect(f"{self.state_folder(node)}/nemuri.sock.commands")
                line.sendall(json.dumps(request).encode() + b"\n")
                return next(answer for answer in map(json.loads, line.makefile()) if answer["type"] != "change")
        except (OSError, StopIteration):
            return {}

    def leader(self, among=CONTROLLERS):
        """Its name and status, or None."""
        for node in among:
            status = self.ask(node, op="status")
            if status.get("state") == "leading":
                return node, status
        return None

    def master(self):
        """The server that has both replicas, or None."""
        password = content_of(f"{self.lab.folder}/nemuri/secrets/sentinel").strip()
        for n, node in enumerate(SERVERS, 81):
            said = self.lab("node", node, "in", "env", f"REDISCLI_AUTH={password}", "redis-cli", "--tls", "--insecure",
                            "-h", f"10.77.0.{n}", "-p", "7381", "--user", "nemuri-controller", "INFO", "replication", check=False)
            if said.count("state=online") == 2:
                return node
        return time.sleep(0.5)

    def whole(self):
        """Waits until all machines are back and nothing moves. Returns who is who, and the status."""
        def at_rest():
            time.sleep(0.2)
            node, status = self.leader() or (None, None)
            ready = node and [one["ready"] for one in status["controllers"]] == [True, True]
            return ready and [vm["state"] for vm in status["vms"]] == ["running"] * 2 and (node, status)

        master = until(self.master, 90, "a master with two replicas")
        leader, status = until(at_rest, 120, "a leader, a standby, and VMs at rest")
        return {"leader": leader, "standby": CONTROLLERS[leader == "c1"], "master": master}, status

    def acts(self, among, home):
        """True once a leader has journaled a new migration of vm1, and so begun it."""
        node, status = self.leader(among) or (None, None)
        vm = node and next((vm for vm in status["vms"] if vm["name"] == "vm1"), None)
        if not vm:
            return False
        if vm["state"] == "running" and vm["host"] == home:
            self.ask(node, op="migrate", name="vm1", to="h2" if home == "h1" else "h1")
        return vm["host"] != home or any(one["vm"] == "vm1" and one["phase"] != "preparing" for one in status["migrations"])

    def play(self, number, kind, roles, within, dice):
        who, status = self.whole()
        nodes, homes = [who[role] for role in roles], {vm["name"]: vm["host"] for vm in status["vms"]}
        self.ask(who["leader"], op="migrate", name="vm0", to=ROUTE[homes["vm0"]])
        time.sleep(dice.uniform(0, 5))
        maintained = number % 2 == 0
        self.assertEqual(self.ask(who["leader"], op="maintenance", hosts=["h4"], on=maintained).get("type"), "progress")
        began = time.monotonic()
        for words in [["partition", *nodes]] if kind == "cut" else [["node", node, kind] for node in nodes]:
            self.lab(*words)
        until(lambda: self.acts([node for node in CONTROLLERS if node not in nodes], homes["vm1"]), 90, "a leader acts")
        took = time.monotonic() - began
        self.report(f"{number + 1}: {kind} {' and '.join(roles)}: a leader acts after {took:.1f} s")
        for words in [["partition"]] if kind == "cut" else [["node", node, "thaw" if kind == "freeze" else "start"] for node in nodes]:
            self.lab(*words)
        self.check(maintained)
        return [f"{number + 1}: {took:.1f} s"] if took > within else []

    def check(self, maintained):
        _, status = self.whole()
        for vm in status["vms"]:
            self.assertEqual(self.states(vm["name"]), {vm["host"]: "running"})  # asks the awake hosts
        h4 = next(host for host in status["hosts"] if host["name"] == "h4")
        self.assertEqual(bool(h4.get("maintenance")), maintained, h4)

    def test_faults(self):
        dice = random.Random(int(os.environ.get("NEMURI_SEED", "1")))
        faults = int(os.environ.get("NEMURI_FAULTS", "5"))
        late = [line for number in range(faults) for line in self.play(number, *FAULTS[number % len(FAULTS)], dice)]
        for vm in self.guests:
            self.lab.verify(vm)
        replay = self.nemuri("c1", "replay", "--all")
        self.report(replay)
        self.assertIn("identical", replay)
        self.assertEqual(late, [])

    def test_without_a_majority_hosts_wake_and_nothing_moves(self):
        who, _ = self.whole()
        self.ask(who["leader"], op="maintenance", hosts=["h4"], on=False)
        for vm in self.guests:
            self.nemuri(who["leader"], "migrate", vm, "h1", check=False)
        until(lambda: [self.lab.state_of(host) for host in ("h3", "h4")] == ["asleep"] * 2, 60, "h3 and h4 sleep")
        kept_off = pathlib.Path(self.state_folder(who["standby"]), "keep-off.json")
        self.nemuri(who["leader"], "maintenance", "h4")
        until(lambda: kept_off.exists() and "h4" in kept_off.read_text(), 10, "the standby has heard of the maintenance")
        self.assertIn("type the command on the leader, " + who["leader"], self.nemuri(who["standby"], "pool", "pause", check=False))
        gone = [who["leader"], *(node for node in SERVERS if node != who["master"])]
        for node in gone:
            self.lab("node", node, "crash")
        began = time.monotonic()
        until(lambda: time.sleep(1) or self.lab.state_of("h3") == "awake", 90, "the standby wakes h3")
        self.report(f"h3 is awake after {time.monotonic() - began:.0f} s")
        self.assertEqual(self.ask(who["standby"], op="controllers")["state"], "not_leading")
        self.assertEqual(self.lab.state_of("h4"), "asleep")
        doctor = self.nemuri(who["standby"], "doctor", check=False)
        self.assertRegex(doctor, r"These Sentinels name no working Redis: [\d.]+:7382,[\d.]+:7382\n")
        for node in gone:
            self.lab("node", node, "start")
        self.check(maintained=True)


if __name__ == "__main__":
    unittest.main()
