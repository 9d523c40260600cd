#!/usr/bin/python3
"""The closing lines of tools/test, from a log as it and ctest write it."""
import os
import subprocess
import unittest

TOTALS = os.path.join(os.path.dirname(__file__), "..", "..", "tools", "dev", "totals.awk")


def totals(*lines):
    return subprocess.run(["awk", "-f", TOTALS], input="".join(f"{line}\n" for line in lines), text=True,
                          stdout=subprocess.PIPE, check=True).stdout.splitlines()


class Totals(unittest.TestCase):
    def test_counts_of_doctest_and_unittest_and_others(self):
        self.assertEqual(totals(
            "step build: passed", "step format: FAILED",
            "1: [doctest] test cases:  12 |  11 passed | 1 failed | 0 skipped",
            "1/3 Test #1: actors ....***Failed  1.00 sec",
            "2: Ran 5 tests in 1.0s", "2: OK (skipped=2)", "2/3 Test #2: cli ....   Passed  1.00 sec",
            "3/3 Test #3: lab_smoke ....   Passed  1.00 sec"), ["16 passed, 2 failed, 2 skipped"])


if __name__ == "__main__":
    unittest.main()
