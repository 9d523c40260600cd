#!/usr/bin/python3
"""nemuri wake: straight from conf.yaml to the wake methods, without a controller or Redis."""
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import unittest

NEMURI = os.environ["NEMURI"]


class Wake(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="nemuri-wake-test.")
        self.addCleanup(shutil.rmtree, self.folder)

    def run_wake(self, *words, hosts):
        config = f"{self.folder}/conf.yaml"
        with open(config, "w") as file:
            file.write("redis: {url: 'unix:/nonexistent/redis.sock'}\nhosts:\n"
                       "- {name: wh1, may_sleep: false}\n" + hosts)
        return subprocess.run([NEMURI, "wake", "--config", config, *words], capture_output=True,
                              text=True, timeout=60)

    def host(self, name, *scripts, power=""):
        """One whose ways are these shell scripts, each noted in a log when it runs."""
        ways = ", ".join(f'{{exec: [sh, -c, "echo {name}.{place} >>{self.folder}/log; {script}"]}}'
                         for place, script in enumerate(scripts))
        command = f', power_command: [sh, -c, "{power}"]' if power else ""
        return f"- {{name: {name}, wake: [{ways}]{command}}}\n"

    def log(self):
        with open(f"{self.folder}/log") as file:
            return sorted(file.read().split())

    def test_all_of_them_each_by_its_first_way(self):
        done = self.run_wake("--all", hosts=self.host("s1", "true", "false") + self.host("s2", "true"))
        self.assertEqual(done.returncode, 0, done)
        self.assertIn("s1: request sent by exec\n", done.stdout)
        self.assertIn("s2: request sent by exec\n", done.stdout)
        self.assertIn("2 of 2 requests sent", done.stdout)
        self.assertIn("No controller answers", done.stdout)
        self.assertEqual(self.log(), ["s1.0", "s2.0"])

    def test_only_those_that_are_named(self):
        done = self.run_wake("s2", hosts=self.host("s1", "true") + self.host("s2", "true"))
        self.assertEqual(done.returncode, 0, done)
        self.assertEqual(self.log(), ["s2.0"])

    def test_a_way_fails_the_next_one_is_tried(self):
        hosts = self.host("s1", "echo no such card >&2; exit 3", "true", "true")
        done = self.run_wake("s1", hosts=hosts)
        self.assertEqual(done.returncode, 0, done)
        self.assertIn("s1: exec failed: wake command sh: exit status 3: no such card; request sent by exec",
                      done.stdout)
        self.assertEqual(self.log(), ["s1.0", "s1.1"])

    def test_the_text_of_a_failure_is_cleaned(self):
        done = self.run_wake("s1", hosts=self.host("s1", "printf '\\\\033[2J' >&2; exit 3"))
        self.assertIn(r"\x1b[2J", done.stdout)

    def test_a_controller_that_hangs_is_not_waited_for(self):
        with socket.socket(socket.AF_UNIX) as hanging:
            hanging.bind(f"{self.folder}/nemuri.sock.commands")
            hanging.listen()
            done = self.run_wake("s1", hosts=self.host("s1", "true") + f"state_dir: {self.folder}\n")
        self.assertEqual(done.returncode, 0, done)

    def test_no_way_works_is_1_and_the_others_are_woken(self):
        done = self.run_wake("--all", hosts=self.host("s1", "exit 1", "exit 2") + self.host("s2", "true"))
        self.assertEqual(done.returncode, 1, done)
        self.assertRegex(done.stdout, r"s1: exec failed: .*status 1; exec failed: .*status 2")
        self.assertIn("s2: request sent", done.stdout)
        self.assertIn("1 of 2 requests sent", done.stdout)

    def test_the_power_state_is_read_until_it_is_on(self):
        """Off at first, on when it is read again."""
        power = f"if test -e {self.folder}/seen; then echo on; else touch {self.folder}/seen; echo off; fi"
        done = self.run_wake("s1", hosts=self.host("s1", "true", power=power))
        self.assertIn("s1: request sent by exec; its power state reads on", done.stdout)

    def test_a_request_that_the_bmc_drops_is_repeated_and_the_session_is_ended(self):
        double = os.path.join(os.path.dirname(os.path.abspath(__file__)), "doubles", "redfish_double.py")
        secret = f"{self.folder}/secret"
        with open(os.open(secret, os.O_CREAT | os.O_WRONLY, 0o600), "w") as file:
            file.write("secret\n")
        with subprocess.Popen([sys.executable, "-B", double, "--drops", "1", "--late", "1.5", "--log", f"{self.folder}/bmc"],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as bmc:
            url = "http://127.0.0.1:" + bmc.stdout.readline().split()[1]
            done = self.run_wake("s1", hosts=f"- {{name: s1, wake: [{{redfish: {{url: '{url}', user: admin, "
                                             f"password_file: {secret}}}}}]}}\n")
        self.assertEqual(done.returncode, 0, done)
        self.assertIn("s1: request sent by redfish; its power state reads on", done.stdout)
        with open(f"{self.folder}/bmc") as log:
            events = [json.loads(line)["event"] for line in log]
        self.assertEqual([event for event in events if event in ("login", "reset", "logout")],
                         ["login", "reset", "reset", "logout"])

    def test_a_host_that_stays_off_is_said_to_be_so(self):
        done = self.run_wake("s1", "--watch", "0s", hosts=self.host("s1", "true", power="echo off"))
        self.assertEqual(done.returncode, 0, done)  # the request did go out
        self.assertIn("its power state reads off", done.stdout)

    def test_a_host_that_stays_off_gets_the_next_way(self):
        done = self.run_wake("s1", "--watch", "0s", hosts=self.host("s1", "true", "false", power="echo off"))
        self.assertIn("1 of 1 requests sent", done.stdout)
        self.assertEqual(self.log(), ["s1.0", "s1.1"])

    def test_a_state_that_cannot_be_read_is_said(self):
        done = self.run_wake("s1", "--watch", "0s", hosts=self.host("s1", "true", power="exit 1"))
        self.assertIn("its power state could not be read: power command sh: exit status 1", done.stdout)

    def test_many_at_once(self):
        """Sixteen at a time: forty commands of 0.2 s each take far less than 8 s one by one."""
        began = time.monotonic()
        done = self.run_wake("--all", hosts="".join(self.host(f"s{i}", "sleep 0.2") for i in range(40)))
        print(f"40 hosts in {time.monotonic() - began:.2f} s", flush=True)
        self.assertEqual(done.returncode, 0, done)
        self.assertEqual(len(self.log()), 40)

    def test_bad_usage_is_2_and_wakes_nobody(self):
        hosts = self.host("s1", "true")
        for words, said in (((), "give the names of hosts, or --all"),
                            (("--all", "s1"), "give the names of hosts, or --all"),
                            (("wh1",), "host wh1 has no `wake:`"),
                            (("s1", "--watch", "soon"), "")):
            done = self.run_wake(*words, hosts=hosts)
            self.assertEqual(done.returncode, 2, done)
            self.assertIn(said, done.stderr)
        self.assertEqual(self.run_wake("s1", "s9", hosts=hosts).returncode, 1)  # like every unknown name
        self.assertEqual(self.run_wake("s1", hosts=hosts + "  nonsense").returncode, 2)
        self.assertFalse(os.path.exists(f"{self.folder}/log"))


if __name__ == "__main__":
    unittest.main()
