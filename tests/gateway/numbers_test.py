#!/usr/bin/python3
"""Compares the numbers of the procedures with libvirt's own table, which its dissector for Wireshark contains."""
import pathlib
import re
import subprocess
import unittest

HEADER = pathlib.Path(__file__).resolve().parents[2] / "drivers/gateway/procedure_numbers.h"


class Numbers(unittest.TestCase):
    def test_each_name_has_the_number_that_libvirt_gives_it(self):
        values = subprocess.run(["tshark", "-G", "values"], check=True, capture_output=True).stdout
        theirs = {name.decode().lower(): int(number)
                  for number, name in re.findall(rb"(?m)^V\tlibvirt\.procedure\t(\d+)\t(\w+)$", values)}
        ours = {name: int(number) for name, number in re.findall(r"(\w+) = (\d+),", HEADER.read_text("utf-8"))}
        # A libvirt that is older than our table lacks the last procedures.
        known = {name: number for name, number in ours.items() if number <= max(theirs.values())}
        self.assertGreater(len(known), 0.9 * len(ours))
        self.assertEqual(known, {name: theirs.get(name) for name in known})


if __name__ == "__main__":
    unittest.main()
