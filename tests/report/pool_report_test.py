"""`nemuri report` and `nemuri energy` on made-up energy files, with the report in a browser and on paper."""
import calendar
import json
import os
import pathlib
import subprocess
import tempfile
import time
import unittest

from browser import DESKTOP, PHONE, Browser

MARCH = calendar.timegm((2026, 3, 1, 0, 0, 0)) - 3600  # in Berlin, where that month has 743 hours
APRIL = MARCH + 743 * 3600
SETTINGS = 'energy: {price: "0.30 EUR", co2: 400}\nhosts: [{name: srv1, may_sleep: false}]\n'
BLUE = (0x1c, 0x63, 0xc4)  # of the used power


def line(at, name, cause, watts, metered=True, moves=0):
    """Ten minutes. A host would draw 100 W if it were awake."""
    causes = {"idle": 1, "sleep": 2, "network": 5}
    used = [watts * 600 * (column == causes[cause]) for column in range(6)]
    all_awake = 600 * (100 if cause == "sleep" else watts)
    waited, asleep = 6_000 * (cause == "idle"), 600_000 * (cause == "sleep")
    values = [*used, all_awake, 0, 600_000, 600_000 * metered, 0, waited, 0, asleep, moves]
    return ",".join(map(str, [at, name, *values])) + "\n"


def acting(at, metered=True):
    return (line(at, "srv1", "idle", 100, metered, moves=int(at % 86400 == 0)) + line(at, "srv2", "sleep", 10, metered)
            + line(at, "lan", "network", 20, metered))


def all_awake(at):
    return line(at, "srv1", "idle", 100) + line(at, "srv2", "idle", 100)


def simulated(at):
    return line(at, "srv1", "idle", 100, metered=False) + line(at, "srv2", "sleep", 10, metered=False)


class Report(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.browser = Browser()
        cls.addClassCleanup(cls.browser.close)

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "conf.yaml").write_text(f"state_dir: {self.folder}\n{SETTINGS}")
        self.browser.device()

    def record(self, times, lines_at, folder="energy"):
        days = {}
        for at in times:
            days.setdefault(time.strftime("%Y-%m-%d", time.gmtime(at)), []).append(lines_at(at))
        (self.folder / folder).mkdir(parents=True, exist_ok=True)
        for day, lines in days.items():
            (self.folder / folder / f"{day}.csv").write_text("names of the columns\n" + "".join(lines))

    def nemuri(self, *words, check=True):
        return subprocess.run([os.environ["NEMURI"], *words, "--config", self.folder / "conf.yaml"], text=True,
                              capture_output=True, check=check, env={**os.environ, "TZ": "CET-1CEST,M3.5.0,M10.5.0/3"})

    def open_march(self):
        self.nemuri("report", "--month", "2026-03", "--out", self.folder / "report.html")
        self.browser.open(f"file://{self.folder}/report.html")
        self.assertEqual(self.browser.console(), [])

    def test_a_month_begins_with_its_saving_and_agrees_with_the_command(self):
        self.record(range(MARCH - 86400, APRIL + 86400, 600), acting)
        self.open_march()
        # 163.46 kWh with all hosts awake become 164, so that the sentence adds up.
        self.assertEqual(self.browser.text("#headline"), "In March 2026, the pool used 97 kWh instead of 164. "
                         "That saved 67 kWh (41 %), 20 EUR and 27 kg of CO2.")
        self.assertRegex(self.browser.text("#basis"), "^Measured ")
        self.assertNotIn("left out", self.browser.text("#basis"))
        self.assertRegex(self.browser.text(".tiles"), "Used 97 kWh 29 EUR, 39 kg of CO2 .* 1.0 of 2")
        self.assertRegex(self.browser.text("#costs"), "31 moves.* lacked 0.01 processor cores")
        self.assertRegex(self.browser.text("#hosts"),
                         r"^The 2 hosts .* srv2 100 % 7.4 kWh 66.9 kWh .* lan \(network switch\)")
        self.assertNotRegex(self.browser.text("main"), "default|ideal|SLATAH|PDM|kJ")
        energy = json.loads(self.nemuri("energy", "--month", "2026-03", "--json").stdout)
        self.assertEqual((energy["used_j"], energy["migrations"]), (130 * 743 * 3600, 31))

    def test_time_without_figures_is_a_gap_and_is_named(self):
        self.record([at for at in range(MARCH, APRIL - 86400, 600) if not 5 <= (at - MARCH) // 86400 < 9],
                    lambda at: acting(at, metered=False))
        self.open_march()
        self.assertRegex(self.browser.text("#basis"), "^Estimated .* cover 26 days, which is 84 % of this time")
        rows = self.browser.run("""const graph = document.querySelector('time-chart').graph;
            return Array.from({length: graph.numRows()}, (_, row) => graph.getValue(row, 1))""")
        self.assertEqual((set(rows), rows.count(None), rows[-1]), ({130, None}, 2, None))
        labels = self.browser.texts("#power .dygraph-axis-label-x")
        self.assertEqual(len(labels), len(set(labels)))

    def test_a_dry_run_shows_what_it_would_have_saved(self):
        self.record(range(MARCH, APRIL, 600), all_awake)
        self.record(range(MARCH, APRIL, 600), simulated, "energy/dry-run")
        self.open_march()
        self.assertIn("would have used 82 kWh instead of 149. That would have saved 67 kWh (45 %)",
                      self.browser.text("#headline"))
        self.assertRegex(self.browser.text("#basis"), "^Dry run .* really used 149 kWh in 31 days.$")
        self.assertNotRegex(self.browser.text("main"), r"\b(took|Used|Saved)\b")
        self.assertRegex(self.nemuri("energy", "--month", "2026-03").stdout, r"would have saved +66.87 kWh .* 45 %")

    def test_a_young_pool_has_its_figures_in_wh(self):
        self.record([MARCH], acting)
        self.open_march()
        self.assertIn("used 21.7 Wh instead of 36.7. That saved 15.0 Wh", self.browser.text("#headline"))

    def test_a_name_is_text(self):
        self.record([MARCH], lambda at: line(at, "</script><b>x", "idle", 100))
        self.open_march()
        self.assertIn("</script><b>x", self.browser.text("#hosts"))
        self.assertIn("No host slept", self.browser.text("#headline"))

    def test_a_month_without_figures_and_a_wrong_month_are_refused(self):
        self.record([MARCH], acting)
        self.assertIn("no figures for this time", self.nemuri("report", "--month", "2026-02", check=False).stderr)
        self.assertIn("'2026-13' is no month", self.nemuri("report", "--month", "2026-13", check=False).stderr)

    def test_it_has_no_barrier_and_prints_on_a4_with_its_charts(self):
        self.record(range(MARCH, APRIL, 600), acting)
        self.open_march()
        for size, scheme in ((DESKTOP, "light"), (PHONE, "dark")):
            self.browser.device(size, scheme)
            self.assertEqual(self.browser.barriers(), [])
        pdf = self.folder / "report.pdf"
        self.browser.print(pdf)
        self.assertRegex(subprocess.check_output(["pdfinfo", pdf], text=True), r"(?s)Pages: +[12]\n.*\(A4\)")
        first_page = subprocess.check_output(["pdftoppm", "-r", "100", "-l", "1", pdf]).split(b"\n", 3)[3]
        self.assertGreater(first_page.count(bytes(BLUE)), 500)  # a line across the page, not only the keys


if __name__ == "__main__":
    unittest.main()
