"""The commands that a user types while `tools/run` simulates a pool."""
import json
import os
import subprocess
import time
import unittest

from live_test import LIMIT, NEMURI, WithSimulation

NO_ROOM = os.path.join(os.path.dirname(__file__), "no_room.yaml")
SLEEPERS = os.path.join(os.path.dirname(__file__), "../scenarios/wake_never/scenario.yaml")


class Commands(WithSimulation):
    def exported(self):
        """The environment after the line that tools/run prints."""
        return dict(os.environ, NEMURI_SOCKET=os.path.join(self.state, "nemuri.sock"))

    def typed(self, *words):
        return subprocess.run([NEMURI, *words], capture_output=True, text=True, timeout=LIMIT, env=self.exported())

    def test_status_shows_memory_and_a_move_that_waits_for_room_and_a_pause_waits_for_the_migration(self):
        self.start("--simulate", NO_ROOM, "--state-dir", self.state)
        first = self.tail().wait(LIMIT, actor="vm", to="moving")["name"]
        status = self.typed("status", "--wide").stdout
        self.assertRegex(status, r"\nhot .* 2\.0/4\.0 +2\.0 +2 .*\nfull .* 2\.0/2\.0 +2\.0 +2 ")  # no need is measured
        self.assertRegex(status, r"\n(mail|web) +hot +running .* full +room on full; other VMs must leave")
        self.assertRegex(self.typed("pool", "pause", "--wait").stdout,
                         f"(?s)the migration of {first} from full to hot.*no migration runs\n$")
        self.assertRegex(self.typed("host", "list", "--wide").stdout, r"^HOST .*\nhot .* 3\.0/4\.0 .*\nfull .* 1\.0/2\.0 .*\n$")
        self.assertRegex(self.typed("vm", "list").stdout, f"(?s)^VM .*\n{first} +hot ")
        self.end()

    def test_migrate_says_that_it_waits_for_a_host_that_sleeps(self):
        self.start("--simulate", SLEEPERS, "--state-dir", self.state)
        self.tail().wait(LIMIT, actor="vm", name="idle", to="running")
        self.assertRegex(self.typed("migrate", "idle", "h3").stdout, "(?s)you typed.*waits until h3 is awake.*migrated to h3")
        self.end()

    def test_reboot_runs_the_command_stops_at_its_failure_and_goes_on(self):
        self.start("--simulate", SLEEPERS, "--state-dir", self.state)
        self.tail().wait(LIMIT, actor="vm", name="idle", to="running")
        self.assertEqual(self.typed("reboot").returncode, 2)
        self.assertIn("no such program", self.typed("reboot", "h3", "--", "./mistyped").stderr)
        hangs = self.typed("reboot", "h3", "--timeout", "1s", "--", "sh", "-c", "sleep 60 >&- 2>&- & echo pid $!; wait")
        self.assertRegex(hangs.stderr, "stopped at h3: .*--timeout.*stays in maintenance.*--continue -- COMMAND")
        second = self.typed("reboot", "--continue", "--", "true")
        os.kill(int(hangs.stdout.partition("pid ")[2].split()[0]), 9)
        self.assertIn("still runs", second.stderr)
        self.assertIn("exit status 1", self.typed("reboot", "--continue", "--", "false").stderr)
        self.assertIn("has stopped at h3", self.typed("status").stdout)
        done = self.typed("reboot", "--continue", "--", "sh", "-c", "echo upgrading $NEMURI_HOST")
        self.assertEqual(done.returncode, 0, done)
        self.assertRegex(done.stdout, r"\nupgrading h3\nh3 reboots \(host 1 of 1\)\n(.*\n)?h3 has rebooted\n$")
        self.assertNotIn("maintenance to end", self.typed("status").stdout)
        self.end()

    def test_the_exported_socket_serves_all_commands(self):
        self.start("--simulate", NO_ROOM, "--state-dir", self.state)
        self.tail().wait(LIMIT, actor="vm", to="running")
        for words in (["doctor"], ["wake", "hot"]):
            done = self.typed(*words)
            self.assertEqual(done.returncode, 2)
            self.assertRegex(done.stderr, "^nemuri .* is a simulation, .*\n$")
        uri = self.typed("uri")
        self.assertEqual((uri.returncode, uri.stdout), (1, ""))
        self.assertIn("is a simulation", uri.stderr)
        with subprocess.Popen(["timeout", str(LIMIT), NEMURI, "tail", "--vm", "mial"], stderr=subprocess.PIPE, text=True,
                              env=self.exported()) as tail:
            said = tail.stderr.readline()
            tail.terminate()
        self.assertIn("no VM 'mial' in the pool (did you mean mail?)", said)
        path = os.path.join(self.folder.name, "vm.xml")
        with open(path, "w") as out:
            out.write("<domain type='kvm'><name>new</name><memory>65536</memory></domain>")
        self.assertEqual(json.loads(self.typed("place", "--json", path).stdout)["host"], "hot")
        self.assertIn("simulated hosts run only the VMs of their scenario", self.typed("create", path).stdout)
        self.assertIn("identical", self.typed("replay").stdout)
        time.sleep(3)  # energy is counted between two whole seconds
        self.run.terminate()
        self.end()  # the second signal does not wait for migrations
        for words in (["energy"], ["report", "--out", os.path.join(self.folder.name, "report.html")], ["replay"]):
            done = self.typed(*words)
            self.assertEqual(done.returncode, 0, done)


if __name__ == "__main__":
    unittest.main()
