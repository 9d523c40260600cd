"""What the policies achieve with the scenarios whose READMEs give figures."""
import json
import os
import statistics
import subprocess
import tempfile
import unittest

SCENARIOS = os.path.join(os.path.dirname(__file__), "..", "scenarios")
TRACES = os.environ.get("NEMURI_TRACES")


def simulate(scenario, *options):
    with tempfile.TemporaryDirectory(prefix="nm-") as out:
        subprocess.run([os.environ["NEMURI"], "sim", f"{SCENARIOS}/{scenario}", "--no-journal", "--out", out, *options],
                       check=True)
        with open(f"{out}/summary.json") as file:
            return json.load(file)["runs"]


def medians(scenario, *options):
    runs = [run for run in simulate(scenario, "--policy", "pack", *options) if run["migration"] == "postcopy"]
    return lambda figure: statistics.median(run[figure] for run in runs)


class Paper(unittest.TestCase):
    def test_table_iv(self):
        runs = simulate("paper_complex", "--seeds", "1..200", "--migration", "all")
        for migration, paper, readme in (("ideal", 24.6, 22.2), ("postcopy", 11.8, 11.4), ("precopy", 5.2, 7.0)):
            with self.subTest(migration):
                saved = [run["saved_pct"] for run in runs if run["migration"] == migration]
                self.assertAlmostEqual(statistics.median(saved), readme, delta=1)
                deciles = statistics.quantiles(saved, n=10)
                self.assertTrue(deciles[0] < paper < deciles[-1], deciles)  # the paper has a single run


class Goals(unittest.TestCase):
    def test_paper_complex(self):
        median = medians("paper_complex", "--seeds", "1..60")
        self.assertGreater(median("eliminated_pct"), 50)
        self.assertLess(median("lost_cpu_s"), 280)

    @unittest.skipUnless(TRACES, "NEMURI_TRACES names no folder")
    def test_planetlab_equal(self):
        median = medians("planetlab_equal", "--no-baselines", "--set", f"trace={TRACES}/20110303.csv.gz")
        self.assertLessEqual(median("energy_j") / 3.6e6, 150)
        self.assertLessEqual(median("migrations"), 4000)
        self.assertLessEqual(round(median("slatah_pct"), 2), 0.1)

    @unittest.skipUnless(TRACES, "NEMURI_TRACES names no folder")
    def test_office(self):
        for overcommit, hosts in (("100%", 6.2), ("150%", 4.2)):
            median = medians("office", "--no-baselines", "--set", f"conf.pack.memory_overcommit={overcommit}",
                             "--set", f"trace={TRACES}/rnd-2013-08-week1-100vm-cpu.csv.gz")
            self.assertLessEqual(median("hosts_on_mean"), hosts)
            self.assertLessEqual(median("slatah_pct"), 0.1)


if __name__ == "__main__":
    unittest.main()
