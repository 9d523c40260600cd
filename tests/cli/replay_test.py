"""`nemuri replay` when the controller, or its Redis too, does not run."""
import glob
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

from cli_test import NEMURI, WithController, nemuri
from servers import WithServers


class Replay(WithController):
    def replay(self, *options):
        """Checks that the command leaves no files behind."""
        with tempfile.TemporaryDirectory(prefix="nm-") as scratch:
            done = nemuri("replay", "--config", self.config, *options, env=dict(os.environ, TMPDIR=scratch))
            self.assertEqual(os.listdir(scratch), [])
        return done

    def test_replay_works_after_a_stop_and_after_a_crash_and_names_the_runs_that_it_leaves_out(self):
        self.assertIn("no controller has run", self.replay().stderr)
        self.end(self.start())
        first_run = self.replay().stdout
        self.assertRegex(first_run, r"^replayed from .* to .*\n\d+ turns .* identical\n$")
        process = self.start()
        self.until(lambda: "leaves out 1 earlier run " in self.replay().stdout and "epoch 2" in self.replay("--tail").stdout)
        with open(f"{self.state}/redis/redis.pid", encoding="utf-8") as text:
            redis = int(text.read())
        process.kill()
        process.wait()
        try:
            with_redis = json.loads(self.replay("--json").stdout)
            self.assertNotIn("leaves out", self.replay("--all").stdout)
        finally:
            os.kill(redis, signal.SIGKILL)
        self.assertEqual((with_redis["identical"], with_redis["runs_left_out"]), (True, 1))
        self.until(lambda: self.replay().returncode == 0)  # Redis may still be dying
        self.assertEqual(self.replay().stdout, first_run)  # the disk has only this journal, but all decisions
        self.assertRegex(self.replay("--tail").stdout, "(?s)epoch 1.*epoch 2")

    def test_the_files_have_the_journal_that_redis_has_lost(self):
        self.end(self.start())
        whole = json.loads(self.replay("--json").stdout)
        shutil.rmtree(f"{self.state}/redis")
        self.end(self.start())
        both = json.loads(self.replay("--json", "--since", "1h").stdout)
        self.assertEqual((both["identical"], both["from_ms"], both["skipped_turns"]), (True, whole["from_ms"], 0))
        self.assertGreater(both["until_ms"], whole["until_ms"])
        self.assertIn("the journal has nothing earlier", self.replay("--since", "1h").stdout)
        before = time.strftime("%Y-%m-%d %H:%M", time.localtime(whole["from_ms"] / 1000 - 120))
        done = self.replay("--until", before)
        self.assertEqual(done.returncode, 1)
        self.assertIn("the journal has no entry in this time", done.stderr)

    def test_an_earlier_run_whose_clock_was_ahead_is_no_part_of_the_last_seconds(self):
        with open(self.config, "a", encoding="utf-8") as out:
            out.write("snapshot_every: 10s\n")
        lab = pathlib.Path(__file__).resolve().parents[2] / "tools/lab"
        ahead = self.start(wrapper=["env", f"NEMURI_LAB={self.folder}", lab, "clocked"])
        pathlib.Path(self.folder, "clock").write_text("3600\n", encoding="utf-8")
        self.until(lambda: json.loads(self.replay("--json", "--since", "0s").stdout or "{}").get("from_ms", 0)
                   > 1000 * (time.time() + 3000))
        self.end(ahead)
        shutil.rmtree(f"{self.state}/redis")

        began = time.time()
        self.start()
        self.until(lambda: json.loads(self.replay("--json").stdout or "{}").get("until_ms", 0) > 1000 * (began + 3))
        done = json.loads(self.replay("--json", "--since", "1s").stdout)
        self.assertTrue(1000 * began <= done["from_ms"] <= done["until_ms"] <= 1000 * time.time(), done)

    def test_the_files_alone_can_be_replayed_and_a_damaged_one_is_named(self):
        for _ in range(2):
            self.end(self.start())
        whole = self.replay("--all").stdout
        shutil.rmtree(f"{self.state}/redis")
        done = self.replay("--all")
        self.assertEqual((done.returncode, done.stdout), (0, whole))
        self.assertIn("reads only the files in", done.stderr)
        oldest = min(glob.glob(f"{self.state}/journal/*.blocks"))
        os.truncate(oldest, os.path.getsize(oldest) - 1)
        self.assertIn(f"{oldest} is damaged", self.replay("--all").stderr)

    def test_save_replaces_only_a_journal_and_only_by_a_complete_one(self):
        self.end(self.start())
        file = f"{self.folder}/saved.ndjson"
        for _ in range(2):
            self.assertEqual(self.replay("--save", file).returncode, 0)
        sizes = [os.path.getsize(path) for path in (file, self.config)]
        for times in (("--since", "2020-03-01", "--until", "2020-03-02"), ("--since", "2099-03-01")):
            self.assertIn("nothing to save", self.replay("--save", file, *times).stderr)
            self.assertIn("nothing to replay", self.replay(*times).stderr)
        self.assertIn("is no journal", self.replay("--save", self.config).stderr)
        self.assertEqual([os.path.getsize(path) for path in (file, self.config)], sizes)
        self.assertEqual(glob.glob(f"{file}*"), [file])

    def test_a_saved_journal_may_gain_empty_lines_and_the_line_ends_of_windows(self):
        self.end(self.start())
        file = pathlib.Path(self.folder, "saved.ndjson")
        self.assertEqual(self.replay("--save", str(file)).returncode, 0)
        before = self.replay("--file", str(file))
        file.write_bytes(file.read_bytes().replace(b"\n", b"\r\n") + b"\r\n\n")
        after = self.replay("--file", str(file))
        self.assertEqual((after.returncode, after.stdout), (0, before.stdout), after.stderr)

    def test_a_controller_starts_during_a_replay_and_a_killed_replay_leaves_nothing(self):
        self.end(self.start())
        scratch, pipe = f"{self.folder}/tmp", f"{self.folder}/pipe"
        os.mkdir(scratch)
        os.mkfifo(pipe)  # nobody reads it, so the replay does not end
        with subprocess.Popen([NEMURI, "replay", "--config", self.config, "--save", pipe],
                              env=dict(os.environ, TMPDIR=scratch)) as replay:
            try:
                self.until(lambda: glob.glob(f"{scratch}/*/redis.sock"))
                self.start()
                self.assertIsNone(replay.poll())
            finally:
                replay.kill()
        self.until(lambda: not os.listdir(scratch))
        self.assertEqual(self.status()["state"], "leading")

    @unittest.skipUnless(os.geteuid() == 0, "needs a second user")
    def test_root_loads_the_data_of_another_user_with_the_rights_of_that_user(self):
        self.end(self.start())
        os.chmod(self.folder, 0o711)
        subprocess.run(["chown", "-R", "nobody", self.state], check=True)
        self.assertIn("identical", nemuri("replay", "--config", self.config, env=dict(os.environ, TMPDIR="/tmp")).stdout)
        self.assertIn("Permission denied", self.replay().stderr)  # only root may write to that TMPDIR

    def test_replay_says_why_redis_cannot_load_its_data(self):
        self.end(self.start())
        with open(glob.glob(f"{self.state}/redis/appendonlydir/*.incr.aof")[0], "a", encoding="utf-8") as out:
            out.write("nonsense\n")
        self.assertRegex(self.replay().stderr, "reads only the files .*Bad file format")
        shutil.rmtree(f"{self.state}/journal")
        done = self.replay()
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertRegex(done.stderr, "cannot load a copy of .*Bad file format")


class RealFolder(WithController):
    def test_a_simulation_refuses_the_folder_of_a_pool_with_another_redis(self):
        definition = pathlib.Path(self.state, "definitions", "kept")
        definition.parent.mkdir(parents=True)
        definition.touch()
        scenario = pathlib.Path(__file__).resolve().parents[1] / "scenarios/day"
        done = nemuri("run", "--simulate", str(scenario), "--state-dir", self.state)
        self.assertIn("contains the data of a real pool", done.stderr)
        self.assertTrue(definition.exists())


class QuickRestart(WithServers):
    SCENARIO = """
length: 1h
link: {bandwidth_mb_s: 1000}
hosts: [{name: a, cores: 4, memory: 8GiB, verify: command, may_sleep: false}]
vms: [{name: web, on: a, memory: 1GiB, load: [{at: 0s, cpu: 30%}]}]
"""

    def test_no_turn_is_skipped_although_both_runs_have_read_the_same_samples(self):
        url = f"tcp://127.0.0.1:{self.redis()[0]}"
        with open(f"{self.folder}/one.yaml", "w", encoding="utf-8") as out:
            out.write(self.SCENARIO)
        with open(f"{self.folder}/conf.yaml", "w", encoding="utf-8") as out:
            json.dump({"state_dir": f"{self.folder}/pool", "redis": {"url": url},
                       "hosts": [{"name": "a", "may_sleep": False}]}, out)
        for _ in range(2):
            process = self.spawn(NEMURI, "run", "--simulate", f"{self.folder}/one.yaml", "--redis", url,
                                 "--state-dir", f"{self.folder}/pool")
            self.until(lambda: self.status("pool").get("state") == "leading")
            time.sleep(3)
            process.terminate()
            process.wait()
        done = json.loads(self.succeeds(nemuri("replay", "--config", f"{self.folder}/conf.yaml", "--all", "--json")))
        self.assertEqual((done["identical"], done["skipped_turns"]), (True, 0))
        self.assertGreater(done["until_ms"] - done["from_ms"], 4000)


if __name__ == "__main__":
    unittest.main()
