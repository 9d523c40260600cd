"""The cost of a simulation, with its start, grows linearly with the pool (docs/bench.md).

valgrind counts the instructions, so the speed and the load of this machine do not matter.
"""
import os
import re
import subprocess
import unittest

SMALL, LARGE = 30, 240
MOST = 1.15  # searches in ordered maps take a few more steps


def instructions_per_host(policy, hosts):
    run = subprocess.run(["valgrind", "--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file=/dev/null",
                          os.environ["RUN_FLEET"], policy, str(hosts)], capture_output=True, text=True)
    assert run.returncode == 0, run.stderr
    return int(re.search(r"I\s+refs:\s+([\d,]+)", run.stderr)[1].replace(",", "")) // hosts


class Growth(unittest.TestCase):
    def check(self, policy):
        small, large = (instructions_per_host(policy, hosts) for hosts in (SMALL, LARGE))
        print(f"{policy}: {small} instructions for each of {SMALL} hosts, {large} for each of {LARGE}")
        self.assertLessEqual(large / small, MOST,
                             f"to find the cause: valgrind --tool=callgrind {os.environ['RUN_FLEET']} {policy} {LARGE}")

    def test_pack(self):
        self.check("pack")

    def test_paper2011(self):
        self.check("paper2011")


if __name__ == "__main__":
    unittest.main()
