#!/usr/bin/python3
"""A real controller and its Redis start on a state folder that a power cut has damaged.

NEMURI_CUTS=200 tries so many random damages, and NEMURI_SEED other ones.
"""
import concurrent.futures
import json
import os
import pathlib
import random
import shutil
import signal
import subprocess
import time
import unittest

from servers import NEMURI, REDIS, WithServers, free_port, run

BOOT = "11111111-2222-4333-8444-555555555555"
VM = "00000000-0000-4000-8000-000000000001"


def cut_short(data, dice):
    return data[:dice.choice([dice.randrange(len(data) + 1), max(len(data) - dice.randint(1, 40), 0)])]


def end_in_zeros(data, dice):
    return cut_short(data, dice).ljust(len(data), b"\0")


def add_zeros(data, dice):
    return data + bytes(dice.randint(1, 5000))


def lose_a_block(data, dice):
    begin = dice.randrange(len(data) // 512 + 1) * 512
    return (data[:begin] + bytes(4096) + data[begin + 4096:])[:len(data)]


DAMAGES = [cut_short, end_in_zeros, add_zeros, lose_a_block, lambda data, dice: b""]


class Pool:
    """h1 and h2 sleep. Their agents are not there, so Redis alone knows that."""

    def __init__(self, test, folder):
        self.test, self.folder, self.state = test, pathlib.Path(folder), pathlib.Path(folder, "state")
        self.folder.mkdir(exist_ok=True)
        self.config = self.folder / "conf.yaml"
        self.config.write_text(json.dumps({
            "state_dir": str(self.state), "web": {"listen": ""}, "redis": {"listen": f"127.0.0.1:{free_port()}"},
            "alert": {"command": ["sh", "-c", f"cat >>{self.folder}/alerts"]},
            "hosts": [{"name": name, "wake": [{"exec": ["touch", f"{self.folder}/woke-{name}"]}]} for name in ("h1", "h2")]
        }).replace(', "', ',\n "'))

    def start(self):
        with open(self.folder / "log", "w", encoding="utf-8") as log:
            self.process = subprocess.Popen([NEMURI, "run", "--config", self.config], stderr=log)
        self.test.addCleanup(self.cut_power)
        self.test.until(lambda: self.test.assertIsNone(self.process.poll(), self.log()) or self.status().get("state") in ("leading", "held", "paused"))

    def cut_power(self):
        if self.process.poll() is not None:
            return
        redis = int((self.state / "redis/redis.pid").read_text())
        self.process.kill()
        self.process.wait()
        os.kill(redis, signal.SIGKILL)
        self.test.until(lambda: not os.path.exists(f"/proc/{redis}/cwd"))

    def log(self):
        return (self.folder / "log").read_text(errors="replace")

    def status(self):
        return json.loads(run(NEMURI, "status", "--json", "--socket", self.state / "nemuri.sock").stdout or "{}")

    def redis(self, *words):
        password = (self.state / "secrets/controller").read_text().strip()
        return run(f"{REDIS}-cli", "-s", self.state / "redis/redis.sock", "--user", "nemuri-controller", *words,
                   env={**os.environ, "REDISCLI_AUTH": password}).stdout

    def alerts(self):
        path = self.folder / "alerts"
        return [json.loads(line) for line in path.read_text().splitlines()] if path.exists() else []

    def knows_or_wakes(self, name):
        state = next(host["state"] for host in self.status()["hosts"] if host["name"] == name)
        return state == "asleep" or (self.folder / f"woke-{name}").exists()


class PowerCut(WithServers):
    def used_pool(self):
        """A state folder with a file of each kind, after a power cut that damaged nothing."""
        pool = Pool(self, f"{self.folder}/used")
        self.succeeds(run(NEMURI, "init", "--config", pool.config))
        pool.start()
        for name in ("h1", "h2"):
            pool.redis("HSET", f"nemuri:{{default}}:host:{name}", "v", 1, "host", name, "boot", BOOT + name, "state", "down",
                       "revision", 1, "up_since_ms", 1, "capacity_mcores", 1000, "memory_kib", 1 << 20, "address", "127.0.0.1",
                       "migration_address", "", "version", "test", "epoch", 0, "vms", "[]", "uses", "[]")
            if name == "h1":  # so the base and the increment both have data
                pool.redis("BGREWRITEAOF")
                self.until(lambda: "aof_rewrite_in_progress:0" in pool.redis("INFO", "persistence"))
        self.until(lambda: [host["state"] for host in pool.status()["hosts"]] == ["asleep"] * 2)
        self.succeeds(run(NEMURI, "pool", "pause", "--config", pool.config))
        pool.cut_power()
        for name, text in {"energy/2026-01-01.csv": "unix_time,name\n" + "1767225600,h1,1,2,3\n" * 40, "bmc.secret": "secret\n",
                           "hosts/h3.json": json.dumps({"address": "127.0.0.1", "migration_address": "127.0.0.1", "mac": "", "broadcast": "",
                                                        "bmc": "", "public_key": "", "has_s3": False, "qemu_key": ""}),
                           f"definitions/{VM}": '{"host":"h1","name":"a","runs":true,"autostart":false}\n'
                                                f"<domain><name>a</name><uuid>{VM}</uuid></domain>\n"}.items():
            (pool.state / name).parent.mkdir(mode=0o700, exist_ok=True)
            (pool.state / name).write_text(text)
        return pool

    def copy_of(self, used, name):
        pool = Pool(self, f"{self.folder}/{name}")
        shutil.copytree(used.state, pool.state, ignore=shutil.ignore_patterns("*.sock*"))
        return pool

    def test_zeros_at_the_end_of_redis_file_lose_nothing(self):
        pool = self.copy_of(self.used_pool(), "zeros")
        file, = pool.state.glob("redis/appendonlydir/*.incr.aof")
        damaged = file.read_bytes() + bytes(203)
        file.write_bytes(damaged)
        pool.start()
        self.until(lambda: "the last 203 bytes that Redis wrote are lost" in pool.log())
        self.assertEqual(pool.status()["state"], "paused")
        self.assertEqual((pool.state / "damaged/appendonly.aof").read_bytes(), damaged)
        self.assertEqual(pool.alerts(), [])

    def test_a_loss_that_needs_a_person_raises_an_alert(self):
        pool = self.copy_of(self.used_pool(), "grave")
        next(pool.state.glob("redis/appendonlydir/*.rdb")).write_bytes(b"")
        (pool.state / "secrets/agent-h2").write_bytes(bytes(129))
        pool.start()
        self.until(lambda: len([alert for alert in pool.alerts() if alert["alert"] == "damaged"]) == 2)
        self.assertRegex(str(pool.alerts()), "agent-h2 was damaged.*nemuri host add.*pauses and maintenances are lost")

    def test_a_controller_that_cannot_start_says_so_once(self):
        pool = Pool(self, f"{self.folder}/down")
        good = json.loads(pool.config.read_text())
        yaml = "".join(f"{key}: {json.dumps(value)}\n" for key, value in good.items())
        for text, obstacle in ((yaml + "hold: [unclosed\n", "has faults"), (yaml, "not a folder")):
            pool.config.write_text(text)
            pool.state.mkdir(mode=0o700, exist_ok=True)
            shutil.rmtree(pool.state / "redis", ignore_errors=True)
            (pool.state / "redis").touch()
            for _ in range(2):
                self.assertNotEqual(run(NEMURI, "run", "--config", pool.config).returncode, 0)
            (pool.state / "redis").unlink()
            pool.config.write_text(yaml)
            pool.start()
            self.assertEqual(run(NEMURI, "run", "--config", pool.config).returncode, 1)  # a second one is no trouble
            self.until(lambda: len(pool.alerts()) >= 2)
            self.assertEqual([(alert["alert"], alert["step"]) for alert in pool.alerts()], [("down", "raised"), ("down", "cleared")])
            self.assertIn(obstacle, pool.alerts()[0]["text"])
            pool.cut_power()
            (pool.folder / "alerts").unlink()

    def test_a_typo_stops_neither_the_commands_nor_a_restart(self):
        pool = Pool(self, f"{self.folder}/typo")
        good = "".join(f"{key}: {json.dumps(value)}\n" for key, value in json.loads(pool.config.read_text()).items())
        pool.start()
        pool.config.write_text(good + "exlude: [x]\n")
        for words in (["status"], ["wake", "--watch", "0s", "h2"], ["inhibit", "--no-wait", "h1"]):
            self.succeeds(run(NEMURI, *words, "--config", pool.config))
        self.assertEqual(run(NEMURI, "run", "--check", "--config", pool.config).returncode, 2)
        pool.cut_power()
        pool.start()
        self.assertEqual(len(pool.status()["hosts"]), 2)
        self.until(lambda: "exlude" in str(pool.alerts()))
        pool.config.write_text(good)
        pool.process.send_signal(signal.SIGHUP)
        self.until(lambda: ("misconfigured", "cleared") in [(alert["alert"], alert["step"]) for alert in pool.alerts()])

    def test_random_damage(self):
        used, first = self.used_pool(), int(os.environ.get("NEMURI_SEED", "1"))
        began, seeds = time.monotonic(), range(first, first + int(os.environ.get("NEMURI_CUTS", "8")))
        with concurrent.futures.ThreadPoolExecutor(8) as threads:
            list(threads.map(lambda seed: self.survives(used, seed), seeds))
        print(f"{len(seeds)} damaged folders in {time.monotonic() - began:.0f} s")

    def survives(self, used, seed):
        dice, pool = random.Random(seed), self.copy_of(used, str(seed))
        files = sorted(path for path in pool.state.rglob("*") if path.is_file())
        chosen = dice.sample(files, dice.choice([1, 2, 5])) + [path for path in files if path.suffix == ".aof" and dice.random() < 0.5]
        for file in chosen:
            file.write_bytes(dice.choice(DAMAGES)(file.read_bytes(), dice))
        try:
            pool.start()
            self.until(lambda: time.sleep(0.3) or all(map(pool.knows_or_wakes, ("h1", "h2"))))
        except AssertionError as error:
            raise AssertionError(f"NEMURI_SEED={seed} damaged {[str(file) for file in chosen]}: {pool.log()}") from error
        pool.cut_power()
        shutil.rmtree(pool.folder)


if __name__ == "__main__":
    unittest.main()
