#!/usr/bin/python3
"""Measures a real controller and a real Redis. Each generated agent has its own TLS connections to the proxy.

    scale.py NEMURI [HOSTS...]      each host has 20 VMs; default: 2000

Only libvirt is simulated. The controller's figures include that simulation, and its memory also includes the agents.
"""
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time
import urllib.request

SECONDS = int(os.environ.get("NEMURI_SECONDS", "60"))
SCENARIO = """length: 1h
conf: {{snapshot_every: {snapshot}s, power: {{wake_test: {{mode: off}}}}}}
link: {{bandwidth_mb_s: 1250}}
hosts: [{{name: "host{{n}}", count: {hosts}, cores: 4, memory: 40GiB}}]
vms:
  - name: "vm{{n}}"
    count: {vms}
    on: [{names}]
    memory: 1GiB
    load: {{active_share: 5%, active_from: 60%, idle_from: 1%, idle_to: 15%, lasts_from: 200s, lasts_to: 400s}}
"""


def cpu_seconds(stat):
    fields = stat.read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def measure(pid, redis, page):
    """The counters now."""
    out = {"at": time.monotonic(), "redis": cpu_seconds(pathlib.Path(f"/proc/{redis}/stat")), "loop": 0}
    for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
        name = (thread / "comm").read_text().strip()
        name = name if name in ("proxy", "agents") else "loop"
        out[name] = out.get(name, 0) + cpu_seconds(thread / "stat")
    with urllib.request.urlopen(page + "metrics", timeout=60) as metrics:
        out.update((name, float(value)) for name, value in re.findall(r"^nemuri_(\S+) (\S+)$", metrics.read().decode(), re.M))
    return out


def peak_mib(pid):
    return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[1]) // 1024


def observe(hosts, pid, folder, log):
    began = time.monotonic()
    while not (page := re.search(r"page is at (\S+)", log.read_text())):
        if time.monotonic() - began > 120:
            sys.exit(log.read_text())
        time.sleep(0.5)
    redis = int(pathlib.Path(folder, "state/redis/redis.pid").read_text())
    while (first := measure(pid, redis, page[1]))['vms{state="unknown"}'] > 0 or first['hosts{state="unreachable"}'] > 0:
        if time.monotonic() - began > 120:
            return {"hosts": hosts, "failed": f"""after 120 s, {first['hosts{state="unreachable"}']:.0f} hosts are unreachable"""}
        time.sleep(3)
    time.sleep(SECONDS)
    last = measure(pid, redis, page[1])
    grown = {name: last[name] - first[name] for name in first if name in last}
    cores = {name: round(grown[name] / grown["at"], 2) for name in ("loop", "proxy", "redis", "agents")}
    return {"hosts": hosts, "start_s": round(first["at"] - began), "cores": cores, "peak_mib": peak_mib(pid),
            "redis_mib": peak_mib(redis), "turns": int(grown["turns_total"]),
            "under_50_ms_pct": round(100 - 100 * grown["slow_turns_total"] / grown["turns_total"], 2),
            "migrations": int(grown['migrations_ended_total{result="complete"}'])}


def run(nemuri, hosts):
    with tempfile.TemporaryDirectory(prefix="nm-") as folder:
        scenario, log = pathlib.Path(folder, "scenario.yaml"), pathlib.Path(folder, "log")
        scenario.write_text(SCENARIO.format(hosts=hosts, vms=20 * hosts, snapshot=SECONDS,
                                            names=", ".join(f"host{n}" for n in range(hosts))))
        with log.open("w") as errors, subprocess.Popen(
                [nemuri, "run", "--simulate", scenario, "--state-dir", f"{folder}/state"], stderr=errors) as process:
            try:
                result = observe(hosts, process.pid, folder, log)
                tail = subprocess.run(["timeout", "3", nemuri, "tail", "--since", f"{SECONDS}s", "--state-dir", f"{folder}/state"],
                                      capture_output=True, text=True, check=False).stdout
                return {**result, "not_leading": tail.count("-> not_leading"), "unreachable": tail.count("-> unreachable")}
            finally:
                for _ in range(2):  # the second signal does not wait for migrations
                    process.terminate()
                    time.sleep(1)


if __name__ == "__main__":
    for count in sys.argv[2:] or ["2000"]:
        figures = run(sys.argv[1], int(count))
        print("scale:", json.dumps(figures), flush=True)
        if "failed" in figures:
            sys.exit(1)
