#!/usr/bin/python3
"""Measures `nemuri energy`, `nemuri report` and the live page, for 100 hosts with 2 000 VMs and a year of energy."""
import contextlib
import json
import os
import pathlib
import re
import resource
import runpy
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

REPO = pathlib.Path(__file__).resolve().parents[3]
Browser: Any = runpy.run_path(str(REPO / "tests/report/browser.py"))["Browser"]

NEMURI = os.environ["NEMURI"]
HOSTS, VMS, DAYS, IDLE_SECONDS = 100, 2000, 366, 60
TAIL_BYTES = 60 << 20
SCENARIO = f"""length: 1h
link: {{bandwidth_mb_s: 1250}}
hosts: [{{name: "host{{n}}", count: {HOSTS}, cores: 8, memory: 32GiB}}]
vms:
  - name: "vm{{n}}"
    count: {VMS}
    on: [{", ".join(f"host{number}" for number in range(HOSTS))}]
    memory: 1GiB
    load: {{active_share: 5%, active_from: 60%, idle_from: 1%, idle_to: 15%, lasts_from: 200s, lasts_to: 400s}}
"""
USABLE = """return new Promise(done => {
  const look = () => document.querySelector('#hosts a') ? done(performance.now()) : requestAnimationFrame(look);
  look();
})"""


def write_energy(folder: pathlib.Path) -> None:
    """About 3 GB of minutes."""
    folder.mkdir(parents=True)
    rows = [""] + [f",host{host},{1200 + host},6000,0,0,0,0,{7200 + host},7200,60000,60000,12000,{host},0,0,0\n"
                   for host in range(HOSTS)]
    now = int(time.time()) // 60 * 60
    for day in range(now // 86400 - DAYS, now // 86400 + 1):
        minutes = range(day * 86400, min((day + 1) * 86400, now), 60)
        name = time.strftime("%Y-%m-%d.csv", time.gmtime(day * 86400))
        (folder / name).write_text("names\n" + "".join(str(minute).join(rows) for minute in minutes))


def cpu_of_command(state: pathlib.Path, *words: str) -> float:
    """The median of five runs, in seconds."""
    def once() -> float:
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        subprocess.run([NEMURI, *words, "--state-dir", state], capture_output=True, check=True)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    return round(statistics.median(once() for _ in range(5)), 3)


def cpu_of_group(group: int) -> float:
    """Of all processes in that process group, in seconds."""
    ticks = 0
    for stat in pathlib.Path("/proc").glob("[0-9]*/stat"):
        try:
            fields = stat.read_text().rpartition(")")[2].split()
        except OSError:  # it has just ended
            continue
        if int(fields[2]) == group:
            ticks += int(fields[11]) + int(fields[12])
    return ticks / os.sysconf("SC_CLK_TCK")


def answer_ms(page: str, path: str) -> int:
    began = time.monotonic()
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(page + path, timeout=60) as answer:
        answer.read()
    return round(1000 * (time.monotonic() - began))


def measure_page(page: str) -> dict[str, object]:
    out: dict[str, object] = {}
    browser = Browser()
    try:
        browser.device()
        times = []
        for _ in range(5):
            browser.open("about:blank")
            browser.open(page)
            times.append(browser.run(USABLE))
        out["usable_ms"] = round(statistics.median(times))
        for view in ("#/", "#/vms"):
            browser.open(page + view)
            time.sleep(10)
            before = cpu_of_group(browser.driver.pid)
            time.sleep(IDLE_SECONDS)
            out[f"browser_cpu_pct {view}"] = round(100 * (cpu_of_group(browser.driver.pid) - before) / IDLE_SECONDS, 1)
    finally:
        browser.close()
    return out


def fill_tail(state: pathlib.Path) -> None:
    """Repeats the lines of the tail in Redis, until the next controller finds a tail of the largest default size."""
    lines = subprocess.check_output([NEMURI, "replay", "--tail", "--json", "--state-dir", state]).splitlines(True)
    entries = [b"".join(lines[first:first + 100]) for first in range(0, len(lines), 100)]
    repeats = TAIL_BYTES // sum(map(len, entries))
    words = [(b"XADD", b"nemuri:{default}:tail", b"*", b"lines", entry) for entry in entries * repeats]
    protocol = b"".join(b"*5\r\n" + b"".join(b"$%d\r\n%b\r\n" % (len(word), word) for word in one) for one in words)
    subprocess.run(["redis-cli", "-s", state / "redis/redis.sock", "--user", "nemuri-controller", "--pipe"],
                   input=protocol, stdout=subprocess.DEVNULL, check=True,
                   env={**os.environ, "REDISCLI_AUTH": (state / "secrets/controller").read_text().strip()})


@contextlib.contextmanager
def live_page(folder: pathlib.Path) -> Iterator[str]:
    """Runs the pool, and gives the address of its page when all days are summed up."""
    state, log = folder / "state", folder / "log"
    command = [NEMURI, "run", "--simulate", str(folder / "scenario.yaml"), "--state-dir", str(state)]
    with log.open("w") as errors, subprocess.Popen(command, stderr=errors) as controller:
        try:
            while "page is at" not in log.read_text() or len(list(state.glob("energy/hours/*.csv"))) < DAYS:
                if controller.poll() is not None:
                    sys.exit(log.read_text())
                time.sleep(1)
            yield re.findall(r"page is at (\S+)", log.read_text())[0]
        finally:
            for _ in range(2):  # the second signal does not wait for migrations
                controller.terminate()
                time.sleep(1)


def main(folder: pathlib.Path) -> None:
    state = folder / "state"
    state.mkdir(mode=0o700)
    write_energy(state / "energy")
    (folder / "scenario.yaml").write_text(SCENARIO)
    with live_page(folder) as page:
        print("page:", json.dumps(measure_page(page)), flush=True)
        fill_tail(state)
    with live_page(folder) as page:
        time.sleep(20)  # the controller reads the tail back, and meets its hosts
        paths = ("pool", "past", "past/vm7", "past/host7", "explain/vm7", "energy/day", "energy/month")
        print("answer_ms:", json.dumps({path: answer_ms(page, path) for path in paths}), flush=True)
    report = ("report", "--out", str(folder / "report.html"))
    commands = [("energy", "--since", "24h"), ("energy", "--since", "30d"), (*report, "--month", "last"),
                ("energy", "--since", "365d"), (*report, "--since", "365d")]
    print("cpu_s:", json.dumps({f"{words[0]} {words[-1]}": cpu_of_command(state, *words) for words in commands}))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="nm-", dir="/var/tmp") as scratch:
        main(pathlib.Path(scratch))
