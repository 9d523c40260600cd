"""What the policies achieve with the scenarios whose READMEs give figures."""
import os
import statistics
import unittest

from simulated import SCENARIOS, simulate

TRACES = os.environ.get("NEMURI_TRACES")
OFFICE = f"{TRACES}/rnd-2013-08-week1-100vm"
RECLAIM = "conf.memory.reclaim=true"
# With so much memory, four hosts are enough, and CPU is the limit.
LARGER = ["hosts.first.memory=192GiB", "hosts.host{n}.memory=192GiB", "vms.vm{n}.resident=43%"]
WITHOUT_S3 = [f"hosts.{host}.{one}" for host in ("first", "host{n}") for one in ("s3=false", "suspend_takes=30s", "resume_takes=240s")]


def medians(scenario, *options):
    runs = [run for run in simulate(scenario, "--policy", "pack", *options) if run["migration"] == "auto"]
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

    def test_the_default_policy_beats_the_papers(self):
        seeds = ("--seeds", "1001..1050")  # `pack` was tuned on 1..300
        pack = medians("paper_complex", *seeds)
        paper = [run for run in simulate("paper_complex", *seeds) if run["migration"] == "postcopy"]
        self.assertGreaterEqual(pack("saved_pct"), 12)
        self.assertLessEqual(pack("lost_cpu_s"), statistics.median(run["lost_cpu_s"] for run in paper))


class Cases(unittest.TestCase):
    """Each scenario in scenarios/planner states its limits in a comment."""

    def check(self, case):
        with open(f"{SCENARIOS}/planner/{case}/scenario.yaml") as file:
            limits = [line for line in file if line.startswith("# Limits: ")][0].removeprefix("# Limits: ")
        run = simulate(f"planner/{case}", "--no-baselines")[0]
        for figure, sign, bound in (limit.split() for limit in limits.split(", ")):
            with self.subTest(case, figure=figure):
                {"<=": self.assertLessEqual, ">=": self.assertGreaterEqual}[sign](run[figure], float(bound))

    def test_short(self):
        for case in ("wide_vm", "hungry_host", "fragments", "overload_swap", "start_on_full_host", "spare_two_sizes", "large_overload"):
            self.check(case)

    def test_all(self):
        for case in sorted(os.listdir(f"{SCENARIOS}/planner")):
            self.check(case)


class Goals(unittest.TestCase):
    def test_desktops(self):
        days = simulate("desktops", "--no-baselines")[0]["lost_by_day"]
        self.assertLess(max(days[2:]), days[0] / 10)

    @unittest.skipUnless(TRACES, "NEMURI_TRACES names no folder")
    def test_planetlab_equal(self):
        median = medians("planetlab_equal", "--no-baselines", "--set", f"trace={TRACES}/20110303.csv.gz")
        self.assertLessEqual(median("energy_j") / 3.6e6, 148)
        self.assertLessEqual(median("migrations"), 3000)
        self.assertLessEqual(median("slatah_pct"), 0.1)

    def week(self, scenario, *settings):
        """The figures of one run."""
        figure = medians(scenario, "--no-baselines", *(word for one in settings for word in ("--set", one)))
        self.assertEqual(figure("vms_killed"), 0)
        reclaims = RECLAIM in settings
        self.assertLess(figure("memory_short_pct"), 0.1 if reclaims else 0.01)
        if not reclaims:  # with swap, a wait of a second is the usual price of growth
            self.assertLessEqual(figure("memory_shortages"), 50)
        self.assertLessEqual(figure("migrations"), 400)
        return figure

    def office(self, *settings):
        return self.week("office", f"trace={OFFICE}-cpu.csv.gz", *settings)

    @unittest.skipUnless(TRACES, "NEMURI_TRACES names no folder")
    def test_reclaim(self):
        traces = (f"trace={TRACES}/business_jul/cpu.csv.gz", f"memory_trace={TRACES}/business_jul/mem.csv.gz")
        equal = self.week("business_jul", RECLAIM, *traces)
        self.assertLess(equal("energy_j") / 3.6e6, 94.5)
        unequal = self.week("business_jul", RECLAIM, *traces, "base_need=10%", "base_need_to=74%", "seed=2")
        self.assertLessEqual(unequal("energy_j") / 3.6e6, 100)
        office = self.office(RECLAIM, f"memory_trace={OFFICE}-memMB.csv.gz", *WITHOUT_S3)
        self.assertLessEqual(office("energy_j") / 3.6e6, 118)
        self.assertLessEqual(equal("worst_stall_pct"), 1)

    @unittest.skipUnless(TRACES, "NEMURI_TRACES names no folder")
    def test_local_disks_at_one_gbit(self):
        week = self.week("business_jul", f"trace={TRACES}/business_jul/cpu.csv.gz", "vms.vm{n}.local_disks=600%",
                         "conf.migration.local_disks=true", "link.bandwidth_mb_s=125")
        self.assertLessEqual(week("energy_j") / 3.6e6, 132)
        self.assertLessEqual(week("lost_cpu_s"), 2000)

    def test_reclaim_never_costs_a_home_lab_energy(self):
        for memory in ("24GiB", "32GiB", "64GiB"):
            with self.subTest(memory):
                sizes = [f"hosts.{host}.memory={memory}" for host in ("first", "mini{n}")]
                without = self.week("home_lab", "conf.memory.reclaim=false", *sizes)
                self.assertLessEqual(self.week("home_lab", RECLAIM, *sizes)("energy_j"), without("energy_j"))

    @unittest.skipUnless(TRACES, "NEMURI_TRACES names no folder")
    def test_office(self):
        median = self.office(*LARGER)
        self.assertLessEqual(median("energy_j") / 3.6e6, 114)
        self.assertLessEqual(median("migrations"), 300)
        self.assertLessEqual(median("lost_cpu_s"), 1500)
        settings = (word for one in (f"trace={OFFICE}-cpu.csv.gz", *LARGER) for word in ("--set", one))
        by_postcopy = simulate("office", "--policy", "pack", "--migration", "postcopy", "--no-baselines", *settings)[0]
        self.assertLess(median("lost_cpu_s"), by_postcopy["lost_cpu_s"] / 2)

    @unittest.skipUnless(TRACES, "NEMURI_TRACES names no folder")
    def test_office_without_s3(self):
        median = self.office(*LARGER, *WITHOUT_S3)
        self.assertLessEqual(median("energy_j") / 3.6e6, 118)
        self.assertLessEqual(median("lost_cpu_s"), 2000)


if __name__ == "__main__":
    unittest.main()
