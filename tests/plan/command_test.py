"""`nemuri plan` on hosts that have never joined, played by libvirt's test driver."""
import json
import signal
import socket
import subprocess
import time
import unittest

from hosts import NEMURI, WithHosts, storage_pool, vm

KWH = 3.6e6
NAT = "<network><name>default</name><forward/><ip address='192.168.122.1' prefix='24'/></network>"
ON_NAT = "<interface type='network'><source network='default'/></interface>"


def sleepers(answer):
    return sum(host["sleeps"] for host in answer["hosts"])


def gains(answer):
    return [(one["remedies"], one["more_asleep"]) for one in answer["obstacles"]]


class Plan(WithHosts):
    def pool(self, *more, **options):
        """Four hosts of 64 GiB, each with five VMs of 4 GiB. Two hosts can run them all."""
        def one(name):
            return vm(name, **{key: value.format(name) for key, value in options.items()})

        return [self.host(f"srv{n}", *(one(f"vm{n}{m}") for m in range(5)), *more) for n in range(4)]

    def test_it_says_which_hosts_sleep_and_what_that_saves(self):
        answer = self.answer(*self.pool(), "--watts", "150W,300W,10W", "--price", "0.50 CHF", "--co2", "100")
        found = answer["projection"]
        self.assertEqual((found["usually_awake"], sleepers(answer)), (2, 2))
        self.assertEqual(sum(host["vms"] for host in answer["hosts"]), 20)
        self.assertTrue(found["least_saved_j"] < 2 * 140 * 8.76 * KWH < found["most_saved_j"])
        self.assertAlmostEqual(found["all_awake_j"] / KWH, (4 * 150 + 20 * 150 / 32) * 8.76, delta=60)
        self.assertAlmostEqual(answer["most_saved"]["cents"], found["most_saved_j"] / KWH * 50, delta=1)
        self.assertAlmostEqual(answer["most_saved"]["co2_g"], found["most_saved_j"] / KWH * 100, delta=1)
        self.assertIn("weak evidence", answer["summary"][2])

    def test_the_text_begins_with_the_answer_and_names_its_guesses(self):
        text = " ".join(self.plan(*self.pool()).stdout.split())
        self.assertRegex(text,
                         r"^The 20 VMs with 80 GiB and a load of .* cores need 2 of the 4 hosts\. srv\d and srv\d")
        for words in ("kWh", "EUR", "CO2", "That is a guess", "shows no mounts", "survives the loss of any one host"):
            self.assertIn(words, text)

    def test_disks_count_as_local_until_something_shows_that_they_are_shared(self):
        disks = {"disk": "/srv/vms/{}.qcow2"}
        local = self.answer(*self.pool(**disks))
        self.assertEqual((sleepers(local), local["projection"]["most_saved_j"]), (0, 0))
        self.assertEqual(gains(local)[0], (["shared_storage"], 2))
        self.assertIn((["local_disks"], 2), gains(local))
        self.assertEqual(sleepers(self.answer(*self.pool(**disks), "--set", "migration.local_disks=true")), 2)
        self.assertEqual(len(local["fatal_losses"]), 4)
        self.assertEqual(sleepers(self.answer(*self.pool(**disks), "--shared", "/srv/vms/")), 2)
        typo = self.plan("--json", *self.pool(**disks), "--shared", "/srv/vm")
        self.assertEqual((typo.returncode, sleepers(json.loads(typo.stdout))), (1, 0))
        self.assertEqual(sleepers(self.answer(*self.pool(storage_pool("/srv/vms", "netfs"), **disks))), 2)
        everywhere = [f"vm{n}{m}.qcow2" for n in range(4) for m in range(5)]
        self.assertEqual(sleepers(self.answer(*self.pool(storage_pool("/srv/vms", volumes=everywhere), **disks))), 2)
        old_copies = storage_pool("/srv/vms", volumes=everywhere[:2])
        self.assertEqual(sleepers(self.answer(*self.pool(old_copies, **disks))), 0)

    def test_two_obstacles_that_hide_each_other_are_named_together(self):
        hosts = self.pool(NAT, disk="/var/lib/libvirt/images/{}.qcow2", devices=ON_NAT)
        self.assertEqual(gains(self.answer(*hosts))[0][0][:2], ["shared_storage", "bridged_network"])
        allowed = self.answer(*hosts, "--set", "rules=[{vms: ['*'], allow: [default]}]")
        self.assertEqual(gains(allowed)[0], (["shared_storage"], 2))

    def test_labels_and_settings_count(self):
        self.assertEqual(gains(self.answer(*self.pool(labels="manage=no")))[0], (["no_exclusions"], 2))
        answer = self.answer(*self.pool(), "--set", "schedule=[{min_hosts: 3}]")
        self.assertEqual((sleepers(answer), gains(answer)[0]), (1, (["no_minimum"], 1)))

    def test_questions(self):
        hosts = self.pool()
        self.assertTrue(self.answer(*hosts, "--without", "srv0,srv1")["without"]["fits"])
        too_many = ("--without", "srv0,srv1,srv2")
        self.assertEqual(len(self.answer(*hosts, *too_many)["without"]["stranded"]), 5)
        replaced = self.answer(*hosts, *too_many, "--add-host", "cores=64,memory=128GiB")
        self.assertEqual([host["name"] for host in replaced["hosts"]], ["srv3", "added"])
        self.assertEqual([host["vms_now"] for host in replaced["hosts"]], [5, 0])
        self.assertEqual(replaced["unchanged"]["hosts"], 4)
        self.assertIn("no host \"svr1\"", self.plan(*hosts, "--set", "power.never_sleep=[svr1]").stdout)
        fit = self.answer(*hosts, "--fit", "vcpus=1,memory=20GiB")["fit"]
        self.assertEqual((fit["count"], fit["by_memory"]), (8, 8))

    def test_a_host_can_retire_if_the_largest_vms_move_first(self):
        hosts = [self.host("old", *(vm(f"small{n}", 2) for n in range(8)), vm("large", 40)),
                 self.host("wide", vm("stays", 20)), self.host("narrow", gib=20)]
        self.assertTrue(self.answer(*hosts, "--without", "ol*")["without"]["fits"])

    def test_the_energy_with_all_hosts_awake_is_that_of_the_average_load(self):
        lines = [f"{hour}:00,{100 * (8 <= hour < 18)},{'' if hour else 50}" for hour in range(24)]
        loads = self.file("office.csv", "\n".join(["time,day,gone", *lines]))
        answer = self.answer(self.host("srv", vm("day", vcpus=24), vm("gone", vcpus=1)), "--loads", loads,
                             "--unit", "percent", "--watts", "100W,420W")
        self.assertAlmostEqual(answer["projection"]["all_awake_j"] / KWH, (100 + 10 * 10) * 8.76, delta=20)
        self.assertIn("count as idle at these times: gone", answer["warnings"][0])

    def test_loads_from_a_file(self):
        def loads(percent):
            lines = [f"2027-01-04 {hour}:00;vm{n}{m};{percent} %"
                     for hour in range(24) for n in range(4) for m in range(4)]
            return self.file("loads.csv", "\n".join(["time;vm;value", *lines]))

        hosts = self.pool()
        idle = self.answer(*hosts, "--loads", loads("2,5"))
        self.assertEqual((sleepers(idle), idle["projection"]["watched_ms"]), (2, 86400000))
        self.assertIn("has no load for 4 VMs", idle["warnings"][0])
        self.assertEqual(sleepers(self.answer(*hosts, "--loads", loads("95"))), 1)
        cores = "time,vm00,vm01,vm02\n08:00,0.2,1,7\n08:05,1.5,2,3\n"  # vm02 has had more vCPUs
        unclear = self.plan(*hosts, "--loads", self.file("cores.csv", cores))
        self.assertEqual(unclear.returncode, 2)
        self.assertIn("give --unit", unclear.stderr)

    def test_the_scenario_runs_and_saves_as_much_and_names_stay_text(self):
        hosts = [*self.pool(), self.host("odd", vm("a b<!--<script>$(id)"))]
        answer = self.answer(*hosts, "--scenario", f"{self.folder}/scenario", "--report", f"{self.folder}/plan.html",
                             "--set", "rules=[{vms: ['a*'], at_most: 1}]", "--fit", "a b<!--<script>$(id)")
        self.assertNotIn("<script>$", (self.folder / "plan.html").read_text(encoding="utf-8"))
        subprocess.run([NEMURI, "sim", f"{self.folder}/scenario", "--set", "length=3h", "--no-journal", "--out",
                        f"{self.folder}/out"], check=True, capture_output=True)
        runs = json.loads((self.folder / "out/summary.json").read_text(encoding="utf-8"))["runs"]
        saved = next(run["saved_pct"] for run in runs if run["migration"] == "auto")
        found = answer["projection"]
        self.assertTrue(found["least_saved_pct"] <= saved <= found["most_saved_pct"], saved)
        self.assertIn("has a scenario already", self.plan(*hosts, "--scenario", f"{self.folder}/scenario").stderr)

    def test_a_host_that_does_not_answer_is_named_and_ctrl_c_gives_the_answer_so_far(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            hangs = f"qemu+tcp://127.0.0.1:{silent.getsockname()[1]}/system"
            words = [NEMURI, "plan", "--json", "--watch", "1d", *self.pool(), hangs, f"test://{self.folder}/none.xml"]
            with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as plan:
                connection, _ = silent.accept()
                with connection:
                    time.sleep(5)
                    plan.send_signal(signal.SIGINT)
                    answer = json.loads(plan.communicate(timeout=120)[0])
        self.assertEqual((len(answer["hosts"]), sleepers(answer)), (4, 2))
        self.assertIn(hangs, answer["warnings"][0])
        self.assertIn("none.xml is left out", answer["warnings"][1])
        self.assertEqual(self.plan(f"test://{self.folder}/none.xml").returncode, 1)

    def test_a_host_behind_a_firewall_that_drops_packets_is_left_out(self):
        """Linux drops a SYN while the queue of a listening socket is full, and one connection fills ours."""
        with socket.create_server(("127.0.0.1", 0), backlog=0) as full, socket.create_connection(full.getsockname()):
            dropped = f"qemu+tcp://127.0.0.1:{full.getsockname()[1]}/system"
            done = subprocess.run([NEMURI, "plan", "--json", "--watch", "1s", "test:///default", dropped],
                                  capture_output=True, text=True, timeout=100)
        self.assertIn(f"{dropped} is left out, with its VMs: it has not answered in time",
                      json.loads(done.stdout)["warnings"][0])

    def test_a_wrong_option_is_refused_before_the_watch(self):
        for words in (["--watts", "300,100"], ["--fit", "memory=8"], ["--add-host", "cpus=3"], ["--set", "windo=5s"],
                      ["--price", "cheap"], ["srv9"], ["--report", "/nonexistent/plan.html"]):
            with self.subTest(words):
                done = self.plan("test:///default", "--watch", "1d", *words)
                self.assertEqual((done.returncode, done.stdout), (2, ""))

    def test_a_wrong_name_costs_no_watch(self):
        done = self.plan("test:///default", "--without", "srv9")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stdout, "(?s)ignored: --without: there is no host.*default.*1 VM")


if __name__ == "__main__":
    unittest.main()
