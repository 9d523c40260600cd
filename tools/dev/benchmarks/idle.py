#!/usr/bin/python3
"""idle.py: disk writes, memory and replay of an idle pool of 10 hosts and 200 VMs. Needs NEMURI.

Only libvirt is simulated. Redis grows for an hour (redis.keep), so after a shorter run its memory is calculated.
"""
import os
import pathlib
import re
import resource
import subprocess
import tempfile
import time

NEMURI, SECONDS, KEEP_S = os.environ["NEMURI"], int(os.environ.get("NEMURI_SECONDS", "600")), 3600
SCENARIO = """length: 24h
conf: {power: {wake_test: {mode: off}}}
link: {bandwidth_mb_s: 125}
hosts: [{name: "host{n}", count: 10, cores: 16, memory: 44GiB}]
vms:
  - name: "vm{n}"
    count: 200
    on: [host0, host1, host2, host3, host4, host5, host6, host7, host8, host9]
    memory: 2GiB
    load: {active_share: 1%, active_from: 15%, active_to: 20%, idle_from: 1%, idle_to: 15%, lasts_from: 5s, lasts_to: 60s}
"""


def figure(pid, file, name):
    return int(re.search(rf"^{name}:\s*(\d+)", pathlib.Path(f"/proc/{pid}/{file}").read_text(), re.M)[1])


def counters(pids):
    return sum(figure(pid, "io", "write_bytes") for pid in pids), sum(figure(pid, "status", "VmRSS") for pid in pids)


def observe(controller, state):
    time.sleep(60)
    pids = controller, int(pathlib.Path(state, "redis/redis.pid").read_text())
    written, kib = counters(pids)
    time.sleep(SECONDS)
    last_written, last_kib = counters(pids)
    print(f"idle: writes {(last_written - written) * 86_400 / SECONDS / 1e6:.0f} MB a day")
    print(f"idle: controller and Redis need {(kib + (last_kib - kib) * max(KEEP_S / SECONDS, 1)) / 1024:.0f} MiB")
    subprocess.run([NEMURI, "replay", "--state-dir", state, "--since", "5m"], check=True)
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    print(f"idle: this replay needs {used.ru_maxrss / 1024:.0f} MiB and {used.ru_utime + used.ru_stime:.1f} CPU s")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="nm-", dir="/var/tmp") as folder:  # /tmp may be in memory
        pathlib.Path(folder, "idle.yaml").write_text(SCENARIO)
        with subprocess.Popen([NEMURI, "run", "--simulate", f"{folder}/idle.yaml", "--state-dir", f"{folder}/state"],
                              stderr=subprocess.DEVNULL) as process:
            try:
                observe(process.pid, f"{folder}/state")
            finally:
                process.terminate()
