#!/usr/bin/python3
"""Makes the pictures of the pages in docs/ again, with build/nemuri and Chromium. It takes about five minutes.

night.png needs the traces of docs/traces.md, in the folder that NEMURI_TRACES names.
"""
import contextlib
import math
import os
import pathlib
import re
import runpy
import subprocess
import tempfile
import time
from collections.abc import Iterator
from typing import Any

REPO = pathlib.Path(__file__).resolve().parents[2]
Browser: Any = runpy.run_path(str(REPO / "tests/report/browser.py"))["Browser"]

NEMURI, DOCS = REPO / "build/nemuri", REPO / "docs"
TEN_SERVERS = """length: 1h
link: {bandwidth_mb_s: 3000}
hosts: [{name: "srv{n}", count: 10, cores: 16, memory: 64GiB, s3: false, suspend_takes: 5s}]
vms:
  - {name: "db{n}", count: 5, on: [srv0, srv1, srv2, srv3, srv4], memory: 40GiB, vcpus: 4, load: [{at: 0s, cpu: 240%}]}
  - name: "web{n}"
    count: 24
    on: [srv0, srv1, srv2, srv3, srv4, srv5, srv6, srv7]
    memory: 2GiB
    load: [{at: 0s, cpu: 20%}]
faults: [{kind: host_dead, host: srv1, at: 70s}]
"""


@contextlib.contextmanager
def live_page(scenario: pathlib.Path, folder: pathlib.Path) -> Iterator[str]:
    """Runs a simulated pool, and gives the address of its page."""
    log = folder / "log"
    command = [str(NEMURI), "run", "--simulate", str(scenario)]
    with log.open("w") as errors, subprocess.Popen(command, stderr=errors) as controller:
        try:
            time.sleep(3)
            yield re.findall(r"page is at (\S+)", log.read_text())[0]
        finally:
            controller.terminate()


def made_up_minute(at: int) -> str:
    """Ten servers, of which more are awake in office hours."""
    day = time.gmtime(at)
    rush = max(0.0, math.sin(math.pi * (day.tm_hour + day.tm_min / 60 - 6) / 14)) * (1 if day.tm_wday < 5 else 0.2)
    awake = 4 + round(4 * rush)
    work = round(60 * (25 + 40 * rush))
    moves = int(day.tm_min == 0 and rush > 0.5)
    on = f"{work},6600,0,0,{4000 * moves},0,{6600 + work + 4000 * moves},0,60000,60000,9000,300,0,0,{moves}"
    off = "0,0,540,0,0,0,6600,0,60000,60000,0,0,0,60000,0"
    return "".join(f"{at},srv{host},{on if host <= awake else off}\n" for host in range(1, 11))


def month(folder: pathlib.Path) -> pathlib.Path:
    (folder / "energy").mkdir()
    settings = 'energy: {price: "0.30 EUR", co2: 400}\nhosts: [{name: srv1, may_sleep: false}]\n'
    (folder / "conf.yaml").write_text(f"state_dir: {folder}\n{settings}")
    today = int(time.time()) // 86400
    for day in range(today - 63, today):
        minutes = map(made_up_minute, range(day * 86400, (day + 1) * 86400, 60))
        name = time.strftime("%Y-%m-%d.csv", time.gmtime(day * 86400))
        (folder / "energy" / name).write_text("names\n" + "".join(minutes))
    page = folder / "month.html"
    subprocess.run([NEMURI, "report", "--config", folder / "conf.yaml", "--month", "last", "--out", page], check=True)
    return page


def show_simulation(browser: Any, out: pathlib.Path, part: str, scenario: str, *options: str) -> None:
    command = [str(NEMURI), "sim", f"{REPO}/tests/scenarios/{scenario}", *options, "--no-journal", "--out", str(out)]
    subprocess.run(command, check=True)
    browser.open(f"file://{out}/report.html")
    browser.run("document.getElementById(arguments[0]).scrollIntoView()", part)


def main(browser: Any, folder: pathlib.Path) -> None:
    browser.device((1280, 800))
    with live_page(REPO / "tests/scenarios/day", folder) as page:
        browser.open(page + "#/vm/web")
        time.sleep(95)
        browser.picture(DOCS / "page-vm.png")
        browser.device((1280, 560))
        browser.open(page + "#/")
        time.sleep(25)
        browser.picture(DOCS / "page.png")

    (folder / "ten.yaml").write_text(TEN_SERVERS)
    browser.device((1280, 800))
    with live_page(folder / "ten.yaml", folder) as page:
        browser.open(page)
        time.sleep(90)
        browser.picture(DOCS / "page-alert.png")

    browser.device((800, 900))
    browser.open(f"file://{month(folder)}")
    browser.picture(DOCS / "month.png", 1000)

    browser.device((1100, 860))
    show_simulation(browser, folder / "sim", "power", "paper_simple", "--migration", "all")
    browser.picture(DOCS / "report.png")

    if traces := os.environ.get("NEMURI_TRACES"):
        browser.device((1100, 425))
        trace = f"trace={traces}/build_farm.csv.gz"
        show_simulation(browser, folder / "farm", "modes", "build_farm", "--set", trace, "--set", "length=48h")
        browser.picture(DOCS / "night.png")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="nm-") as scratch, contextlib.closing(Browser()) as chromium:
        main(chromium, pathlib.Path(scratch))
