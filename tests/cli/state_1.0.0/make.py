#!/usr/bin/python3
"""Has nemuri 1.0.0 write `state` and `journal.ndjson.gz` beside this script, for tests/cli/upgrade_test.py.

These files stand for what users have on their disks, so never make them with a later release. The script takes up to
25 minutes, because a controller saves a load history only then. As root:

    NEMURI=PROGRAM_OF_1.0.0 unshare --mount --net --uts tests/cli/state_1.0.0/make.py

Secrets and private keys are left out.
"""
import gzip
import json
import os
import pathlib
import shutil
import subprocess
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))
from setup_test import NEMURI, Host  # noqa: E402

STATE, WORK = pathlib.Path("/var/lib/nemuri"), pathlib.Path("/var/lib/work")
CONFIG = WORK / "conf.yaml"
KEPT = ["controller-name", "definitions", "energy", "hosts", "pki/revoked.json", "redis/appendonlydir"]


def nemuri(*words, check=True):
    where = ["--config", CONFIG] if words[0] in ("init", "host") else ["--state-dir", STATE]
    return subprocess.run([NEMURI, *words, *where], stdout=subprocess.PIPE, text=True, check=check).stdout


def redis(*words):
    login = {**os.environ, "REDISCLI_AUTH": (STATE / "secrets/controller").read_text().strip()}
    return subprocess.check_output(
        ["redis-cli", "-s", STATE / "redis/redis.sock", "--user", "nemuri-controller", *words], env=login, text=True)


def until(condition):
    while not condition():
        time.sleep(0.5)


def hosts():
    status = json.loads(nemuri("status", "--json", check=False) or "{}")
    return {host["name"]: host["state"] for host in status.get("hosts", [])}


def write_files():
    """A dry run with one host, whose libvirt is the test driver. Two more hosts join, and one is removed."""
    CONFIG.write_text('web: {listen: ""}\ndry_run: true\nredis: {listen: "127.0.0.1:7379"}\n'
                      'hosts: [{name: h1, may_sleep: false, libvirt_uri: "test:///default"}]\n')
    nemuri("init")
    with subprocess.Popen([NEMURI, "run", "--config", CONFIG]) as controller:
        until(hosts)
        for name, address in (("h7", "127.0.1.7"), ("h8", "127.0.1.8")):
            Host(WORK, name, address).type(nemuri("host", "add", name)).check_returncode()
        nemuri("host", "remove", "h8")
        with subprocess.Popen([NEMURI, "agent", "--host", "h1", "--redis", "127.0.0.1:7379", "--redis-user", "agent-h1",
                               "--redis-password-file", STATE / "secrets/agent-h1", "--state-dir", WORK,
                               "--libvirt", "test:///default"]) as agent:
            until(lambda: list(STATE.glob("definitions/*")))
            time.sleep(40)
            agent.terminate()
        controller.terminate()
    shutil.rmtree(STATE / "redis")
    shutil.move(STATE / "definitions", WORK)
    shutil.move(STATE / "energy/dry-run.json", WORK)


def write_redis():
    """Kills the controller of a simulated pool while a migration, a repair and a reboot are under way."""
    with subprocess.Popen([NEMURI, "run", "--simulate", "scenario.yaml", "--state-dir", STATE]) as controller:
        until(hosts)
        nemuri("inhibit", "h3", "--name", "fans", "--why", "new fans", "--no-wait")
        nemuri("inhibit", "mail", "--name", "backup", "--why", "the weekly backup", "--no-wait")
        until(lambda: hosts()["h3"] == "awake")
        until(lambda: hosts()["h3"] == "unreachable")
        nemuri("maintenance", "h4")
        nemuri("migrate", "web", "h2")
        nemuri("migrate", "db", "h2", "--no-wait")
        until(lambda: redis("HLEN", "nemuri:{default}:moves") == "1\n")
        clients = []
        for words, record in ((["recover", "h3", "--host-is-off", "--yes"], "repair"), (["reboot", "h6"], "reboot")):
            clients.append(subprocess.Popen([NEMURI, *words, "--state-dir", STATE]))
            until(lambda: record in redis("HKEYS", "nemuri:{default}:pool").split())
        until(lambda: int(redis("HLEN", "nemuri:{default}:histories")) > 0)
        # The samples and most of the journal would take megabytes.
        redis("DEL", *redis("KEYS", "nemuri:{default}:stats:*").split())
        redis("XTRIM", "nemuri:{default}:journal", "MAXLEN", "5")
        redis("BGREWRITEAOF")
        until(lambda: "aof_rewrite_in_progress:0" in redis("INFO", "persistence"))
        nemuri("pool", "pause")  # so the base and the increment both have records
        for process in [controller, *clients]:
            process.kill()
    redis("SHUTDOWN")
    shutil.rmtree(STATE / "definitions")  # simulated hosts have no real XML
    shutil.move(WORK / "definitions", STATE)
    shutil.move(WORK / "dry-run.json", STATE / "energy")


def write_journal():
    """Random faults give the journal many kinds of inputs, effects and reasons."""
    subprocess.run([NEMURI, "sim", "--chaos", "12", "--seed", "3", "--out", "sim"], check=True)
    (HERE / "journal.ndjson.gz").write_bytes(gzip.compress((WORK / "sim/journal.ndjson").read_bytes(), mtime=0))


def main():
    subprocess.run("ip link set lo up && hostname mgmt && mount -t tmpfs none /var/lib", shell=True, check=True)
    WORK.mkdir()
    os.chdir(WORK)
    shutil.copy(HERE / "scenario.yaml", WORK)
    write_journal()
    write_files()
    write_redis()
    (HERE / "state").mkdir()
    subprocess.run(["cp", "-r", "--parents", *KEPT, HERE / "state"], cwd=STATE, check=True)


if __name__ == "__main__":
    main()
