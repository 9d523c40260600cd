"""Runs `nemuri sim` on a scenario of tests/scenarios."""
import csv
import json
import os
import subprocess
import tempfile

SCENARIOS = os.path.join(os.path.dirname(__file__), "..", "scenarios")


def simulate(scenario, *options):
    """The runs of summary.json. The first one also has "lost_by_day"."""
    with tempfile.TemporaryDirectory(prefix="nm-") as out:
        subprocess.run([os.environ["NEMURI"], "sim", os.path.join(SCENARIOS, scenario), "--no-journal", "--out", out,
                        *options], check=True)
        with open(f"{out}/summary.json") as file:
            runs = json.load(file)["runs"]
        if os.path.exists(f"{out}/seconds.csv"):
            with open(f"{out}/seconds.csv") as file:
                lost = [float(row[4]) for row in list(csv.reader(file))[1:]]
            runs[0]["lost_by_day"] = [sum(lost[at:at + 86400]) for at in range(0, len(lost), 86400)]
        return runs
