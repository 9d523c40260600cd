#!/usr/bin/python3
"""Real programs in a guest that has a third of its memory in swap. The tests are one story."""
import json
import os
import pathlib
import unittest

from story import HOSTS, REPO, ROOM_TOOL, Story, on, quick_start, run, together
from swap_story import SwapIsSetUp, configure

ROUNDS = 5  # on each server, with and without earlyoom


def on_both(*words):
    """Runs a step of guest_jobs.py on both servers at the same time, and returns the results."""
    def step(host):
        return json.loads(on(host, f"python3 guest_jobs.py {' '.join(words)}", limit=3600))
    results = dict(zip(HOSTS, together(*(lambda host=host: step(host) for host in HOSTS))))
    print(*words, results, flush=True)
    return results


def share_of_twin(pgbench, from_s, to_s):
    """The guest's rate, divided by that of its twin.

    The speed of the emulator changes all the time, but for both guests alike. Besides, one of two equal guests can be
    up to 30 % faster for as long as it runs. So only the change of this share shows what the reclaim costs.
    """
    guest, twin = (sum(pgbench[name]["rates"][from_s // 10:to_s // 10]) for name in ("guest", "twin"))
    return guest / twin


class SwapJobs(SwapIsSetUp, Story):
    @classmethod
    def setUpClass(cls):
        cls.programs = run(f"{REPO}/tools/dev/room/programs/make", limit=None).stdout.splitlines()[-1]
        os.environ["NEMURI_ROOM_DISK"] = f"{cls.programs}/disk.raw"
        super().setUpClass()

    def test_3_the_dry_run_ends_and_both_hosts_stay_awake(self):
        configure("reclaim", "false")
        configure("memory_reserve", "1360MiB")  # so two guests of 1 GiB fit only with swap
        configure("cold_after", "5m")
        on("srv1", "nemuri inhibit srv2 --what sleep")
        on("srv1", quick_start("dry-run off"))
        self.forget_controller()
        for host in HOSTS:
            self.said(actor="host", name=host, to="awake")

    def test_4_a_database_begins_with_a_third_in_swap(self):
        run("sh", "-c", '"$0" in srv1 "cat >/srv/vms/programs.img" <"$1"', ROOM_TOOL, f"{self.programs}/initrd.img")
        for file in ("tools/dev/room/guests.py", "tests/room/guest_jobs.py"):
            for host in HOSTS:
                on(host, f"cat >{os.path.basename(file)}", input=pathlib.Path(REPO, file).read_text(encoding="utf-8"))
        on_both("boot")
        type(self).before = on_both("pgbench", "120")
        configure("reclaim", "true")
        on_both("await_swap")
        configure("cold_after", "1h")  # the default; with less, the agent soon takes again what it has given back
        type(self).after = on_both("pgbench", "180")
        for host, result in self.after.items():
            with self.subTest(host):
                self.assertGreaterEqual(result["guest"]["mib_in_swap"], 1024 * 0.3)
                self.assertEqual(result["twin"]["mib_in_swap"], 0)

    def test_5_no_fast_job_is_killed_or_refused(self):
        for guard in ("kernel", "earlyoom"):
            for host, result in on_both("jobs", guard, str(ROUNDS)).items():
                with self.subTest(host, guard=guard):
                    self.assertEqual(result["passed"], dict.fromkeys(("jvm", "one", "two"), ROUNDS))
                    self.assertEqual(result["left"], f"250 oom_kill 0 {int(guard == 'earlyoom')}")

    # This check of step 4 comes last, because a failure skips all later steps.
    def test_6_the_database_had_regained_its_rate_within_two_minutes(self):
        for host in HOSTS:
            with self.subTest(host):
                share_before = share_of_twin(self.before[host], 0, 110)
                self.assertGreaterEqual(share_of_twin(self.after[host], 110, 170), share_before * 0.95)


if __name__ == "__main__":
    unittest.main()
