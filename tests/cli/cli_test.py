#!/usr/bin/python3
"""The program as people use it: help, exit codes, a controller with its own Redis, tail and status."""
import grp
import itertools
import json
import os
import re
import resource
import shutil
import signal
import socket
import stat
import subprocess
import tempfile
import time
import unittest

NEMURI = os.environ["NEMURI"]
LIMIT = 60  # seconds: beside builds one start took 13 s
COMPLETION = os.path.join(os.path.dirname(__file__), "../../tools/dist/completions/nemuri")
CONF = """pool: cli
state_dir: {state}
redis: {{listen: ""}}
socket: {{group: "{group}"}}
hosts:
- {{name: wh1, wake: [{{exec: ["/bin/true"]}}]}}
- {{name: s1, wake: [{{exec: ["/bin/true"]}}]}}
"""


def nemuri(*words, **more):
    return subprocess.run([NEMURI, *words], capture_output=True, text=True, timeout=LIMIT, **more)


def listed(*group):
    """The commands in the help of the program, or of a group."""
    return re.findall(r"(?m)^  ([a-z]+(?: [a-z-]+)?)  ", nemuri(*group, "--help").stdout)


class Usage(unittest.TestCase):
    def test_help_lists_each_command_once_in_a_section_and_each_has_an_example(self):
        commands = listed()
        self.assertEqual(len(commands), len(set(commands)))
        self.assertLessEqual({"status", "start", "vm list", "pool pause", "power test", "agent"}, set(commands))
        self.assertRegex(nemuri("help").stdout, r"(?s)\nSet up:\n.*\nWatch:\n  status .*\nVMs:\n.*\nHosts:\n")
        self.assertNotIn("\nOther:", nemuri("help").stdout)
        for command in commands:
            done = nemuri(*command.split(), "--help")
            self.assertEqual(done.returncode, 0)
            self.assertRegex(done.stdout, rf"Examples?:\s+nemuri {command}\b")

    def test_a_group_lists_its_commands(self):
        self.assertLessEqual({"list", "start", "migrate"}, set(listed("vm")))
        self.assertLessEqual({"list", "maintenance", "wake"}, set(listed("host")))
        self.assertNotIn("wake", listed("vm"))
        alone = nemuri("vm")
        self.assertEqual((alone.returncode, alone.stderr), (2, nemuri("vm", "help").stdout))

    def test_nouns_lead_to_the_same_command(self):
        for words, command in (("vm start", "start"), ("host maintenance", "maintenance"),
                               ("host explain", "explain"), ("explain vm", "explain")):
            self.assertIn(f"nemuri {command}: cannot connect to /nonexistent",
                          nemuri("--socket", "/nonexistent", *words.split(), "status").stderr)
        self.assertEqual(nemuri("help", "vm", "start").stdout, nemuri("start", "--help").stdout)

    def test_a_typo_gets_a_suggestion(self):
        for words, meant in (("stauts", "nemuri status"), ("help enrgy", "nemuri energy"), ("vm strat a", "nemuri vm start"),
                             ("pool puase", "nemuri pool pause"), ("tset", "nemuri power test"), ("pause", "nemuri pool pause"),
                             ("status --jsno", "--json"), ("migrate --no-wiat", "--no-wait"), ("--verison", "--version")):
            done = nemuri(*words.split())
            self.assertEqual(done.returncode, 2)
            self.assertRegex(done.stderr, f"^nemuri.*; did you mean `{meant}`\\?\n$")

    def test_the_shell_completes_commands_and_options(self):
        def offered(*words):
            script = f'''nemuri() {{ "$NEMURI" "$@"; }}; . {COMPLETION}
                COMP_WORDS=(nemuri "$@") COMP_CWORD=$#; _nemuri nemuri "${{!#}}"; echo "${{COMPREPLY[@]}}"'''
            return subprocess.check_output(["bash", "-c", script, "bash", *words], text=True).split()

        self.assertEqual(offered("po"), ["pool", "power"])
        self.assertEqual(offered("vm", "st"), ["start", "stop"])
        self.assertEqual(offered("pool", "pause", "--w"), ["--wait"])

    def test_settings_as_json(self):
        settings = {one["key"]: one for one in json.loads(nemuri("settings", "--json").stdout)["settings"]}
        self.assertEqual(settings["window"]["default"], "10s")
        self.assertIn("hosts[].wake[].wol.mac", settings)

    def test_replay_refuses_a_journal_of_another_format(self):
        with tempfile.NamedTemporaryFile("w") as journal:
            print('{"journal":{"v":"999","kind":"turn","changes":"[1]"}}', file=journal, flush=True)
            done = nemuri("replay", "--file", journal.name, "--tail")
        self.assertEqual(done.returncode, 1)
        self.assertIn("has the format 999; replay it with the version of nemuri that wrote it", done.stderr)

    def test_version(self):
        for word in ("--version", "version"):
            done = nemuri(word)
            self.assertEqual(done.returncode, 0)
            self.assertRegex(done.stdout, r"^nemuri \d+\.\d+\.\d+\n$")

    def test_bad_usage_is_2(self):
        for words in ([], ["dance"], ["tail", "--since", "soon"], ["tail", "--since=-1h"], ["run", "--no-such-option"],
                      ["doctor", "--limit", "soon"], ["doctor", "--config", "/nonexistent"],
                      ["status", "--config", "/nonexistent"], ["replay", "--file", "/nonexistent"], ["vm", "delete", "a"],
                      ["pool", "pause", "--until", "25:00"], ["pool", "pause", "--for", "0s"],
                      ["maintenance", "h1", "--for", "1h", "--until", "18:00"], ["maintenance", "h1", "--end", "--for", "1h"]):
            self.assertEqual(nemuri(*words).returncode, 2, words)

    def test_the_hook_reads_a_file_disk_and_allows_the_start_without_a_controller(self):
        xml = f"<domain><name>a</name><devices><disk type='file'><source file='{__file__}'/></disk></devices></domain>"
        subprocess.run([NEMURI, "agent", "--host", "h1", "--redis", "127.0.0.1:1", "--check-start"], input=xml, text=True, timeout=60, check=True)

    def test_a_fault_in_the_file_of_an_agent_names_the_file(self):
        with tempfile.NamedTemporaryFile("w", suffix=".ini") as file:
            for text, fault in (("redis=unix:/nonexistent\n", "--host"), ("host=h1\nredsi=x\n", "redsi")):
                file.write(text)
                file.flush()
                done = nemuri("agent", "--config", file.name)
                self.assertEqual(done.returncode, 2)
                self.assertRegex(done.stderr, rf"{file.name}: .*{fault}")

    def test_join_without_a_port_says_what_to_do(self):
        with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
            file.write('redis: {url: "unix:/nonexistent"}\nhosts: [{name: h1, may_sleep: false}]\n')
            file.flush()
            done = nemuri("host", "add", "h1", "--config", file.name)
        self.assertEqual(done.returncode, 2)
        self.assertIn("as redis.listen", done.stderr)

    def test_nobody_listens_is_1_and_says_what_to_do(self):
        for command in ("tail", "status"):
            done = nemuri(command, "--socket", "/nonexistent/nemuri.sock")
            self.assertEqual(done.returncode, 1)
            self.assertIn("is `nemuri run` running?", done.stderr)


class WithController(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="nemuri-cli-test.")
        self.addCleanup(shutil.rmtree, self.folder)
        self.state, self.config = f"{self.folder}/state", f"{self.folder}/conf.yaml"
        self.socket = f"{self.state}/nemuri.sock"
        self.group = grp.getgrgid(os.getgroups()[-1] if os.getgroups() else os.getgid())
        self.write(CONF)

    def write(self, text):
        with open(self.config, "w", encoding="utf-8") as out:
            out.write(text.format(state=self.state, group=self.group.gr_name))

    def start(self, *options, leads=True, wrapper=()):
        with open(f"{self.folder}/log", "ab") as log:
            process = subprocess.Popen([*wrapper, NEMURI, "run", "--config", self.config, *options],
                                       stdout=log, stderr=log)
        self.addCleanup(self.end, process)
        self.until(lambda: nemuri("status", "--json", "--socket", self.socket).returncode == 0)
        if leads:
            self.until(lambda: self.status()["state"] == "leading")
        return process

    def is_blind_for_a_moment(self):
        """Its Redis stands still, and goes on."""
        with open(f"{self.state}/redis/redis.pid", encoding="utf-8") as text:
            redis = int(text.read())
        os.kill(redis, signal.SIGSTOP)
        self.until(lambda: self.status()["state"] == "not_leading")
        with subprocess.Popen([NEMURI, "pool", "resume", "--socket", self.socket]) as waits:
            self.assertIn("nemuri cannot", nemuri("maintenance", "--no-wait", "s1", "--socket", self.socket).stderr)
            os.kill(redis, signal.SIGCONT)
        self.assertEqual(waits.returncode, 0)
        self.until(lambda: self.status()["state"] == "leading")

    def end(self, process):
        if process.poll() is None:
            process.send_signal(signal.SIGTERM)
        return process.wait(LIMIT)

    def until(self, condition):
        end = time.monotonic() + LIMIT
        while not condition():
            self.assertLess(time.monotonic(), end, self.log())
            time.sleep(0.05)

    def log(self):
        with open(f"{self.folder}/log", encoding="utf-8") as text:
            return text.read()

    def status(self):
        return json.loads(nemuri("status", "--json", "--socket", self.socket).stdout)

    def tail(self, *options):
        process = subprocess.Popen([NEMURI, "tail", "--socket", self.socket, "--since", "1m", *options],
                                   stdout=subprocess.PIPE, text=True)
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process


class Controller(WithController):
    def test_settings_with_faults_are_2_and_all_are_named(self):
        self.write(CONF + "window: soon\nno_such_setting: 1\n")
        for check in (["--check"], []):
            done = nemuri("run", "--config", self.config, *check)
            self.assertEqual(done.returncode, 2)
            for fault in ("conf.yaml:8:", "conf.yaml:9:", "no_such_setting"):
                self.assertIn(fault, done.stderr)

    def test_energy_with_its_price_and_as_a_table(self):
        self.write(CONF + 'energy: {{price: "0.30 EUR", co2: 400}}\n')
        os.makedirs(f"{self.state}/energy/vms")
        now = int(time.time())
        day = time.strftime("%Y-%m-%d", time.gmtime(now))
        with open(f"{self.state}/energy/{day}.csv", "w", encoding="utf-8") as out:
            out.write("names of the columns\n"
                      f"{now},wh1,3600000,3600000,0,0,0,0,7200000,7200000,60000,0,0,0\n"
                      f"{now},s1,0,0,36000,0,0,0,3600000,36000,60000,0,0,0\n")
        with open(f"{self.state}/energy/vms/{day}.csv", "w", encoding="utf-8") as out:
            out.write("names of the columns\n" + f"{now},web 1,36000,0,0,0,0,0,0,0,0,0,0,0\n"
                      f"{now},db,108000,0,0,0,0,0,0,0,0,0,0,0\n")
        self.assertRegex(nemuri("energy", "--config", self.config, "--by", "vm").stdout,
                         r"^db +30.0 Wh +75 %.*\n\"web 1\" +10.0 Wh +25 %.*\nThe current hour.*\n.* 100 % is estimated.\n$")
        shown = nemuri("energy", "--config", self.config).stdout
        self.assertRegex(shown, r"all hosts awake +3.00 kWh  0.90 EUR  1.20 kg CO2\n")
        self.assertRegex(shown, r"saved +990.0 Wh  0.30 EUR  0.40 kg CO2  33 %\n")
        self.assertEqual(nemuri("energy", "--config", self.config, "--csv").stdout.splitlines(), [
            "name,covered_s,metered_s,all_awake_j,ideal_j,used_j,vms_j,idle_j,sleep_j,transition_j,migration_j,network_j",
            "s1,60,0,3600000,36000,36000,0,0,36000,0,0,0",
            "wh1,60,0,7200000,7200000,7200000,3600000,3600000,0,0,0,0"])
        link = f"{self.folder}/stdout"
        os.symlink("/dev/stdout", link)
        self.assertRegex(nemuri("report", "--config", self.config, "--out", link).stdout, r"</html>\s*$")
        self.assertTrue(os.path.islink(link))

    def test_energy_and_report_name_a_file_that_a_spreadsheet_has_saved(self):
        os.makedirs(f"{self.state}/energy")
        now = int(time.time())
        with open(f"{self.state}/energy/{time.strftime('%Y-%m-%d', time.gmtime(now))}.csv", "w", encoding="utf-8") as out:
            out.write(f"names of the columns\r\n{now};s1;0;0;36000;0;0;0;3600000;36000;60000;0;0;0\r\n")
        for command in (["energy"], ["report", "--out", f"{self.folder}/report.html"]):
            self.assertIn("damaged lines skipped", nemuri(*command, "--config", self.config).stderr)

    def test_calibrate_as_json(self):
        os.makedirs(f"{self.state}/energy")
        now = int(time.time())
        with open(f"{self.state}/energy/{time.strftime('%Y-%m-%d', time.gmtime(now))}.csv", "w", encoding="utf-8") as out:
            out.write("names of the columns\n")
            for busy_ms in range(6000, 60001, 6000):  # 50 W, and 100 W more under full load
                out.write(f"{now},s1,{busy_ms // 10},3000,0,0,0,0,0,0,60000,60000,{busy_ms},0\n")
        line = json.loads(nemuri("calibrate", "s1", "--json", "--config", self.config).stdout)
        self.assertEqual((round(line["idle_mw"] / 1000), round(line["full_mw"] / 1000)), (50, 150))

    def test_people_are_told_by_their_own_command(self):
        got = f"{self.folder}/alerts"
        alert = f'alert: {{{{command: [sh, -c, "cat >> {got}"], held_after: 0s}}}}\n'
        self.write(CONF + alert)
        self.start()
        self.is_blind_for_a_moment()

        def told():
            with open(got, encoding="utf-8") as lines:
                return [json.loads(line) for line in lines]

        self.until(lambda: os.path.exists(got) and told()[-1:] and told()[-1]["step"] == "cleared")
        raised, cleared = told()[-2:]  # the start may have had such a moment, too
        for line, step in ((raised, "raised"), (cleared, "cleared")):
            self.assertEqual((line["alert"], line["step"], line["times"]), ("held", step, 1))
            self.assertEqual((line["actor"], line["name"], line["pool"]), ("pool", "cli", "cli"))
            self.assertLess(abs(line["since_ms"] - time.time() * 1000), 30_000)
        self.assertIn("nemuri moves no VM", raised["text"])
        self.assertIn("leads the pool", cleared["text"])

    def test_an_alert_that_reaches_nobody_is_said(self):
        self.write(CONF + 'alert: {{command: [sh, -c, "echo no mail >&2; exit 9"], held_after: 0s}}\n')
        self.start()
        self.is_blind_for_a_moment()
        tail = self.tail()
        said = next(line for line in tail.stdout if "alert.command" in line)
        self.assertIn("exit status 9: no mail", said)

    def test_status_and_tail(self):
        process = self.start("--dry-run")
        text = nemuri("status", "--socket", self.socket).stdout
        for word in ("cli", "dry run", "wh1", "s1", "unreachable"):
            self.assertIn(word, text)
        self.assertIn("unreachable", nemuri("explain", "s1", "--socket", self.socket).stdout)
        unknown = nemuri("explain", "nobody", "--socket", self.socket)
        self.assertEqual((unknown.returncode, unknown.stdout), (1, ""))
        self.assertIn("'nobody'", unknown.stderr)
        plain, lines = self.tail(), self.tail("--json")
        self.assertEqual(json.loads(next(lines.stdout))["actor"], "pool")
        self.assertTrue(any("leads the pool" in line for line in plain.stdout))
        of_s1 = self.tail("--host", "s1", "--no-follow")
        self.assertEqual((of_s1.stdout.read(), of_s1.wait(LIMIT)), ("", 0))
        self.assertEqual(self.end(process), 0)

    def test_each_way_to_name_the_pool_serves_each_command(self):
        self.start()
        for option, value in (("config", self.config), ("state-dir", self.state), ("socket", self.socket)):
            variable = {"NEMURI_" + option.upper().replace("-", "_"): value}
            for words in (["status"], ["replay", "--tail"], ["wake", "s1", "--watch", "0s"]):
                for done in (nemuri(*words, f"--{option}", value, env=dict(os.environ, NEMURI_SOCKET="/other")),
                             nemuri(*words, env=dict(os.environ, **variable))):
                    self.assertEqual(done.returncode, 0, done)

    @unittest.skipUnless(os.geteuid() == 0, "needs a second user")
    def test_another_user_cannot_lead_root_to_a_conf_yaml(self):
        self.end(self.start())
        shutil.chown(f"{self.socket}.pool", "nobody")
        done = nemuri("wake", "s1", "--socket", self.socket)
        self.assertEqual(done.returncode, 2)
        self.assertIn("name it with --config", done.stderr)

    def test_an_unknown_host_is_1_everywhere(self):
        self.start()
        for words in ("wake", "sleep", "maintenance", "explain", "power test", "tail --host"):
            done = nemuri(*words.split(), "s2", "--config", self.config)
            self.assertEqual(done.returncode, 1, done)
            self.assertIn("'s2'", done.stderr)

    def test_inhibit_runs_no_command_without_its_inhibitor(self):
        self.start()
        done = nemuri("inhibit", "--config", self.config, "nobody", "--", "echo", "--for", "[a,b]")
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn("nobody", done.stderr)

    def test_pause_resume_and_maintenance_take_an_end_and_say_what_they_did(self):
        self.start()
        in_two_hours = time.strftime("%H:%M", time.localtime(time.time() + 7200))
        for words, said in (("resume", "was not paused"), ("pause --for 1h", "is paused for 1h 0m"),
                            (f"pause --until {in_two_hours}", r"is paused for \dh \d+m"),
                            ("pause", "is paused until you type"), ("pause --for 1m", "does not shorten"),
                            ("resume", "the pause has ended")):
            self.assertRegex(nemuri("pool", *words.split(), "--config", self.config).stdout, said)
        nemuri("maintenance", "wh1", "--for", "1h", "--no-wait", "--config", self.config)
        hosts = json.loads(nemuri("host", "list", "--json", "--config", self.config).stdout)["hosts"]
        self.assertEqual([host["maintenance"] for host in hosts], [True, False])
        self.assertIn("does not shorten", nemuri("maintenance", "wh1", "--for", "59m", "--no-wait", "--config", self.config).stdout)
        self.assertEqual(nemuri("maintenance", "wh1", "--for", "61m", "--no-wait", "--config", self.config).stdout, "")

    def test_a_pause_outlives_its_controller(self):
        process = self.start()
        self.assertEqual(nemuri("pool", "pause", "--for", "1h", "--socket", self.socket).returncode, 0)
        self.until(lambda: self.status()["state"] == "paused")
        self.end(process)
        self.start(leads=False)
        self.until(lambda: self.status()["state"] == "paused")
        self.assertEqual(nemuri("pool", "resume", "--socket", self.socket).returncode, 0)
        self.until(lambda: self.status()["state"] == "leading")

    def test_it_raises_a_low_limit_of_open_files(self):
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        resource.setrlimit(resource.RLIMIT_NOFILE, (512, limits[1]))
        self.assertGreater(resource.prlimit(self.start().pid, resource.RLIMIT_NOFILE)[0], 512)

    def test_the_socket_is_for_owner_and_group(self):
        self.start()
        info = os.stat(self.socket)
        self.assertEqual(stat.S_IMODE(info.st_mode), 0o660)
        self.assertEqual(info.st_gid, self.group.gr_gid)

    def test_a_host_whose_password_cannot_be_read_may_not_sleep(self):
        process = self.start()
        self.write(CONF + '- {{name: s2, wake: [{{ipmi: {{address: 127.0.0.1, user: u, password_file: /no/file}}}}]}}\n'
                   '- {{name: s3, wake: [{{ipmi: {{address: 127.0.0.2, user: u, password_file: credential}}}}]}}\n'
                   'alert: {{command: [/no/program]}}\nopenstack: {{cloud: lab, clouds_file: /no/clouds.yaml}}\n')
        checked = nemuri("run", "--check", "--config", self.config)
        self.assertEqual(checked.returncode, 2)
        self.assertRegex(checked.stderr, "(?s)/no/program.*/no/file")
        self.assertIn("check openstack.clouds_file", checked.stderr)
        process.send_signal(signal.SIGHUP)
        self.until(lambda: "s2 may not sleep" in self.log() and "s3 may not sleep" in self.log())
        self.until(lambda: "never sleeps" in nemuri("status", "--power", "--socket", self.socket).stdout)

    def test_dry_run_succeeds_only_if_no_controller_goes_on_acting(self):
        def dry_run_on():
            return nemuri("pool", "dry-run", "on", "--config", self.config)

        as_json = json.dumps({"state_dir": self.state, "hosts": [{"name": "r4", "may_sleep": False}]}, indent=1)
        for text in (as_json.replace("{", "{{").replace("}", "}}"), "  " + CONF.replace("\n", "\n  ")):
            self.write(text)
            process = self.start(leads=False)
            self.assertFalse(self.status()["dry_run"])
            done = dry_run_on()
            self.assertEqual(done.returncode, 1)
            self.assertIn("still moves VMs and hosts; restart it", done.stderr)
            self.end(process)
            self.assertEqual(dry_run_on().returncode, 0)
            process = self.start(leads=False)
            self.assertTrue(self.status()["dry_run"])
            self.assertEqual(dry_run_on().returncode, 0)
            self.end(process)

    def test_the_check_names_files_that_cannot_be_used_but_the_controller_starts(self):
        for name, text in (("long", "x" * 21), ("notify", "#!/bin/sh\n")):
            with open(os.open(f"{self.folder}/{name}", os.O_CREAT | os.O_WRONLY, 0o600), "w", encoding="utf-8") as out:
                out.write(text)
        cases = {"bmc: {{user: ops, password_file: FOLDER/gone}}": "/gone",
                 "bmc: {{user: ops, password_file: FOLDER/long}}": "at most 20 bytes",
                 "alert: {{command: [FOLDER/notify]}}": "alert.command",
                 "energy: {{full: 70W}}": "above the full power",
                 "energy: {{price: 3 100 KRW}}": "is not a price",
                 "alert: {{command: [FOLDER]}}": "alert.command",
                 "alert: {{command: [nemuri-test-no-such-program]}}": "alert.command"}
        for line, said in cases.items():
            self.write(CONF + line.replace("FOLDER", self.folder))
            checked = nemuri("run", "--check", "--config", self.config)
            self.assertEqual(checked.returncode, 2, line)
            self.assertIn(said, checked.stderr)
        self.write(CONF + "alert: {{command: [cat]}}")
        self.assertEqual(nemuri("run", "--check", "--config", self.config).returncode, 0)
        self.write(CONF + "bmc: {{user: ops, password_file: /no/file}}\nalert: {{command: [/no/program]}}\n"
                   "energy: {{idle: 410W}}")
        self.start()
        self.assertIn("idle power of 410W", self.log())

    def test_the_last_good_settings_may_begin_with_a_byte_order_mark(self):
        self.write("\ufeff" + CONF)
        self.end(self.start())
        self.write(CONF + "window: soon\n")
        self.start()
        self.assertIn("goes on with the last settings", self.log())

    def test_told_to_read_its_settings_again(self):
        process = self.start()
        self.write(CONF + "window: 20s\n")
        process.send_signal(signal.SIGHUP)
        self.until(lambda: "read again" in self.log())
        self.assertIn("window: 10s -> 20s", self.log())
        self.assertTrue(any("window: 10s -> 20s" in line for line in self.tail().stdout))

    def test_a_reload_says_that_a_dry_run_needs_a_restart(self):
        process = self.start()
        self.write(CONF + "dry_run: true\n")
        process.send_signal(signal.SIGHUP)
        self.until(lambda: "read again" in self.log())
        self.assertIn("dry_run: false -> true (takes effect at the next start)", self.log())
        self.assertNotIn("(dry run)", nemuri("status", "--socket", self.socket).stdout)

    def test_the_tail_has_the_lines_from_before_a_restart_and_says_how_far_they_reach(self):
        process = self.start()
        self.write(CONF + "window: 20s\n")
        process.send_signal(signal.SIGHUP)
        self.until(lambda: "read again" in self.log())
        self.end(process)
        self.start()
        with subprocess.Popen([NEMURI, "tail", "--socket", self.socket, "--since", "3d"], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as tail:
            lines = "".join(itertools.takewhile(lambda line: "epoch 2" not in line, tail.stdout))
            tail.kill()
        self.assertRegex(lines, r"(?s)first line is [\d.]+s old\n.*epoch 1.*window: 10s -> 20s")
        older = ("replay", "--config", self.config, "--tail")
        self.assertIn("window: 10s -> 20s", nemuri(*older).stdout)
        nothing = nemuri(*older, "--vm", "nobody")
        self.assertEqual((nothing.returncode, nothing.stdout), (1, ""))

    # Other long lines end with commands to paste.
    def test_the_tail_shows_a_long_line_whole(self):
        process = self.start()
        self.write(CONF + "".join(f"unknown_{'x' * 40}_{n}: 1\n" for n in range(5)))
        process.send_signal(signal.SIGHUP)
        line = next(line for line in self.tail().stdout if "x_0" in line)
        self.assertGreater(line.find("x_4"), 1000, line)

    def test_a_request_may_hold_a_long_definition_but_no_deep_json(self):
        self.start()
        deep = '{"op":"tail","since_ms":' + "[" * 400_000 + "]" * 400_000 + ',"a":1}'
        with socket.socket(socket.AF_UNIX) as client, client.makefile() as answers:
            client.connect(f"{self.socket}.commands")
            client.sendall(f'{json.dumps({"op": "place", "xml": "x" * 200_000})}\n{deep}\n'.encode())
            lines = (json.loads(line) for line in answers)
            first, second = itertools.islice((line for line in lines if line.get("type") != "change"), 2)
        self.assertIn("must be the definition of a VM", first["error"])
        self.assertIn("too many keys or levels", second["error"])

    def test_a_client_of_another_version_gets_one_sentence(self):
        self.start()
        for op in ("status", "tail"):
            with socket.socket(socket.AF_UNIX) as client, client.makefile() as answers:
                client.connect(self.socket)
                client.sendall(json.dumps({"op": op, "version": 99, "new_key": 1}).encode() + b"\n")
                self.assertRegex(next(line for line in answers if '"error"' in line), "version 99 .* restart the controller")

    def printed(self, status, *words):
        """What a command prints if the controller answers with this status."""
        with tempfile.TemporaryDirectory(prefix="nm-") as folder, socket.socket(socket.AF_UNIX) as server:
            server.bind(f"{folder}/s")
            server.listen()
            server.settimeout(60)
            with subprocess.Popen([NEMURI, *words, "--socket", f"{folder}/s"], stdout=subprocess.PIPE, text=True) as command, \
                    server.accept()[0] as client:
                client.sendall(json.dumps(status).encode() + b"\n")
                return command.communicate(timeout=60)[0]

    def test_the_status_of_2000_vms_fits_a_terminal_and_wide_has_the_rest(self):
        self.start()
        status = self.status()
        status["vms"] = [{"id": f"00000000-0000-0000-0000-{n:012}", "name": f"database-replica-{n}", "host": "wh1", "state": "running",
                          "for_ms": 10**9, "vcpus": 1, "max_memory_kib": 1 << 27, "cpu_wait_mcores": 0, "notable": n >= 1970}
                         for n in range(2000)]
        status["vms"][0]["io_bytes_per_s"] = {"net_in": 999, "net_out": 999_600, "disk_read": 9_960, "disk_write": 10**15}
        status["vms"][-1].update(target="s1", waits={"why": "word " * 16 + "`nemuri recover database-replica-1999`"})
        short = self.printed(status, "status")
        self.assertLessEqual(max(map(len, short.splitlines())), 100, short)
        self.assertLessEqual(short.count("\n"), 40)
        self.assertRegex(short, "(?s)VMs: 2000 running.*`nemuri recover database-replica-1999`.*\nand 10 more\n")
        self.assertNotIn("-0.0", short)
        self.assertEqual(self.printed(status, "vm", "list").count("\ndatabase-"), 2000)
        self.assertRegex(self.printed(status, "status", "--wide"), r"replica-0 .* 999/1\.0M +10k/1\.0P\n.*MiB +- +-\n")

    def test_a_new_policy_waits_for_a_restart(self):
        process = self.start()
        self.write("policy: paper2011\n" + CONF.replace("wh1, ", "wh1, role: warehouse, ").replace(" s1, ", " s1, role: server, "))
        process.send_signal(signal.SIGHUP)
        self.until(lambda: "keeps all old settings until you restart it" in self.log())
        self.assertNotIn("role", self.status()["hosts"][0])


if __name__ == "__main__":
    unittest.main()
