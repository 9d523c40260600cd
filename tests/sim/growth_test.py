"""The cost of a simulation, with its start, grows linearly with the pool (docs/bench.md).

valgrind counts the blocks of machine code that run, so the speed and the load of this machine do not matter.
It makes one "event check" for each block. Counting single instructions would take twice as long.
"""
import os
import re
import subprocess
import unittest

SMALL, LARGE = 30, 240
MOST = 1.05  # linear growth gives less than 1, because more hosts share the fixed costs


def blocks_per_host(policy, hosts):
    run = subprocess.run(["valgrind", "--tool=none", "--stats=yes", os.environ["RUN_FLEET"], policy, str(hosts)],
                         capture_output=True, text=True)
    assert run.returncode == 0, run.stderr
    return int(re.search(r"([\d,]+) event checks", run.stderr)[1].replace(",", "")) // hosts


class Growth(unittest.TestCase):
    def check(self, policy):
        small, large = (blocks_per_host(policy, hosts) for hosts in (SMALL, LARGE))
        print(f"{policy}: {small} blocks for each of {SMALL} hosts, {large} for each of {LARGE}")
        self.assertLessEqual(large / small, MOST,
                             f"to find the cause: valgrind --tool=callgrind {os.environ['RUN_FLEET']} {policy} {LARGE}")

    def test_pack(self):
        self.check("pack")

    def test_paper2011(self):
        self.check("paper2011")


if __name__ == "__main__":
    unittest.main()
