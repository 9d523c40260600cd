#!/usr/bin/python3
"""Two simulated pools on a real Redis Cluster, while a slot moves and a master dies."""
import pathlib
import time
import unittest

from servers import NEMURI, REDIS, WithServers, cli, free_port, run

POOLS = ("north", "south")
SCENARIO = """length: 1h
conf: {{pool: {pool}, window: 2s, hold: {{default: 1h}}, power: {{wake_test: {{mode: off}}}}}}
link: {{bandwidth_mb_s: 1000, setup: 200ms}}
hosts: [{{name: "h{{n}}", count: 2, cores: 4, memory: 16GiB}}]
vms:
  - {{name: vm, on: h0, memory: 1GiB, load: [{{at: 0s, cpu: 5%}}]}}
"""


class Cluster(WithServers):
    def setUp(self):
        super().setUp()
        self.servers = dict(self.redis("--cluster-enabled", "yes", "--cluster-port", free_port(), "--cluster-node-timeout", 2000,
                                       "--repl-diskless-sync-delay", 0) for _ in range(6))
        nodes = [f"127.0.0.1:{port}" for port in self.servers]
        self.succeeds(run(f"{REDIS}-cli", "--cluster", "create", *nodes, "--cluster-replicas", 1, "--cluster-yes"))
        for pool in POOLS:
            pathlib.Path(self.folder, f"{pool}.yaml").write_text(SCENARIO.format(pool=pool))
            self.spawn(NEMURI, "run", "--simulate", f"{self.folder}/{pool}.yaml", "--state-dir", f"{self.folder}/{pool}",
                       "--redis", "tcp://" + ",".join(nodes))

    def masters(self):
        return [port for port in self.servers if cli(port, "ROLE").startswith("master")]

    def owner(self, pool):
        return next(port for port in self.masters() if cli(port, "EXISTS", f"nemuri:{{{pool}}}:epoch") == "1")

    def works(self, pool):
        """A VM migrates, which needs samples, the journal, commands to both agents, and their answers."""
        def running_on():
            status = self.status(pool)
            return status.get("state") == "leading" and [vm["host"] for vm in status["vms"] if vm["state"] == "running"]

        target = "h1" if self.until(running_on) == ["h0"] else "h0"
        self.until(lambda: run(NEMURI, "migrate", "vm", target, "--socket", f"{self.folder}/{pool}/nemuri.sock").returncode == 0)
        self.until(lambda: running_on() == [target])

    def test_both_pools_keep_working(self):
        for pool in POOLS:
            self.works(pool)
        self.slot_moves_slowly("north", other="south")
        self.slot_moves_as_usual()
        self.master_dies("south")
        for pool in POOLS:
            self.works(pool)
            config = pathlib.Path(self.folder, "replay.yaml")
            config.write_text(f'pool: {pool}\nredis: {{url: "tcp://127.0.0.1:{self.masters()[0]}", listen: "x:1"}}\n')
            self.assertIn("identical", self.succeeds(run(NEMURI, "replay", "--config", config)))

    # While its keys are on two nodes, no script can use them. So the pool waits, and loses nothing.
    def slot_moves_slowly(self, pool, other):
        source = self.owner(pool)
        target = next(port for port in self.masters() if port != source)
        slot = cli(source, "CLUSTER", "KEYSLOT", pool)
        cli(target, "CLUSTER", "SETSLOT", slot, "IMPORTING", cli(source, "CLUSTER", "MYID"))
        cli(source, "CLUSTER", "SETSLOT", slot, "MIGRATING", cli(target, "CLUSTER", "MYID"))
        cli(source, "MIGRATE", "127.0.0.1", target, f"nemuri:{{{pool}}}:journal", 0, 5000)
        self.until(lambda: self.status(pool)["state"] == "not_leading")
        self.works(other)
        while keys := cli(source, "CLUSTER", "GETKEYSINSLOT", slot, 100).split():
            cli(source, "MIGRATE", "127.0.0.1", target, "", 0, 5000, "KEYS", *keys)
        for port in (target, source):
            cli(port, "CLUSTER", "SETSLOT", slot, "NODE", cli(target, "CLUSTER", "MYID"))
        self.works(pool)
        self.assertEqual(self.owner(pool), target)

    def slot_moves_as_usual(self):
        source = self.owner("south")
        target = next(port for port in self.masters() if port != source)
        slot = cli(source, "CLUSTER", "KEYSLOT", "south")
        cli(target, "CLUSTER", "SETSLOT", slot, "IMPORTING", cli(source, "CLUSTER", "MYID"))
        cli(source, "CLUSTER", "SETSLOT", slot, "MIGRATING", cli(target, "CLUSTER", "MYID"))
        self.succeeds(run(f"{REDIS}-cli", "--cluster", "fix", f"127.0.0.1:{source}", "--cluster-yes"))  # moves the keys
        self.works("south")
        self.assertEqual(self.owner("south"), target)

    def master_dies(self, pool):
        self.succeeds(run(NEMURI, "pool", "pause", "--socket", f"{self.folder}/{pool}/nemuri.sock"))
        self.servers.pop(self.owner(pool)).kill()
        began = time.monotonic()
        self.until(lambda: self.status(pool)["state"] == "not_leading")
        self.until(lambda: self.status(pool)["state"] == "paused")
        print(f"leads again {time.monotonic() - began:.1f} s after its master died")
        self.until(lambda: run(NEMURI, "pool", "resume", "--socket", f"{self.folder}/{pool}/nemuri.sock").returncode == 0)


if __name__ == "__main__":
    unittest.main()
