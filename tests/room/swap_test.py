#!/usr/bin/python3
"""`memory.reclaim` with KVM, cgroup v2 and AppArmor, on Linux 6.12 (srv1) and 6.1 (srv2). The tests are one story."""
import json
import os
import pathlib
import re
import unittest

from story import HOSTS, REPO, ROOM_TOOL, Story, on, quick_start, room, run, soon, together

# The machines are emulated, and about twenty times slower than real ones.
SETTINGS = """
host: {unreachable_after: 2m}
libvirt: {call_timeout: 1m}
power: {manual_grace: 30s}
hold: {manual: 30s}
admission: {memory_reserve: 800MiB}
memory: {reclaim: true, cold_after: 1m, swap_writes_per_day: 1000%}
"""
SERVER_MIB, BALLAST_MIB = 3328, 1216  # unused huge pages make the servers small, until two large guests need their room
MOVERS = {"vm1": "srv1", "vm2": "srv1", "vm3": "srv2"}  # of 512 MiB each; a host admits two of them without swap
ROUNDS = 5  # on each server, with and without earlyoom


def configure(key, value):
    on("srv1", f"sed -i -E 's/\\b{key}: [^,}}]*/{key}: {value}/' /etc/nemuri/conf.yaml; systemctl reload nemuri")


def use_zswap(host, is_on):
    on(host, f"echo {int(is_on)} >/sys/module/zswap/parameters/enabled")


def doctor():
    return on("srv1", "nemuri doctor", check=False)


def vms():
    return {vm["name"]: vm for vm in json.loads(on("srv1", "nemuri status --json"))["vms"]}


def mib_in_swap(vm):
    return vm.get("balloon_kib", 0) >> 10


def written_mib(host, vm):
    return int(re.search(r"dirtied_mib=(\d+)", room("order", host, vm, "stat"))[1])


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


class Swap(Story):
    @classmethod
    def setUpClass(cls):
        cls.programs = run(f"{REPO}/tools/dev/room/programs/make", limit=None).stdout.splitlines()[-1]
        os.environ["NEMURI_ROOM_DISK"] = f"{cls.programs}/disk.raw"
        os.environ["NEMURI_ROOM_MIB"] = str(SERVER_MIB)
        super().setUpClass()

    def test_1_the_hosts_join(self):
        agent = "apt install ./build/packages/nemuri-agent.deb"
        together(lambda: on("srv1", quick_start(1) + agent), lambda: on("srv2", agent))
        on("srv1", "echo secret >bmc; nemuri init --bmc-user admin --bmc-password-file bmc")
        on("srv1", "systemctl set-property nemuri CPUWeight=5000")  # or its Redis misses answers while libvirt works
        on("srv1", "cd /etc/nemuri; cat >>conf.yaml; sed -i '/^redis:/a\\  lease: 30s' conf.yaml", input=SETTINGS)
        on("srv1", "systemctl restart nemuri")
        for host in HOSTS:  # emulation alone keeps their one core busy
            on(host, "mkdir -p /etc/nemuri; echo 'capacity-cores = 8' >/etc/nemuri/agent.ini")
        lines = on("srv1", "nemuri host add srv1 srv2")
        joins = {host: re.search(f".*# on {host}$", lines, re.M)[0] for host in HOSTS}
        together(*(lambda host=host: on(host, "sh", input=joins[host]) for host in HOSTS))
        for host in HOSTS:
            self.said(actor="host", name=host, to="awake")

    def test_2_the_commands_of_doctor_set_the_swap_up(self):
        report = doctor()
        self.assertIn("`memory.reclaim` has no swap on: srv1 srv2", report)
        commands = "\n".join(re.findall(r"(?m)^ +((?:fallocate|echo '/var|printf 'w).*)", report))
        page = pathlib.Path(REPO, "docs/memory.md").read_text(encoding="utf-8")
        not_rotating = re.search(r"```sh\n([^`]*rotational[^`]*)```", page)[1].replace("sdb", "vda")
        together(*(lambda host=host: on(host, commands) for host in HOSTS))
        soon(lambda: re.search("no swap on: srv1 srv2\n.*vda is a rotating disk", doctor()), "QEMU's disks are refused")
        for host in HOSTS:
            on(host, not_rotating)
            self.assertEqual(on(host, "cat /sys/module/zswap/parameters/enabled"), "Y\n")
        soon(lambda: "is not encrypted on: srv1 srv2" in doctor(), "the swap is accepted")

    def test_3_guests_fill_their_memory(self):
        def boot(host):
            on(host, f"echo 1 >/proc/sys/vm/drop_caches; sysctl vm.nr_hugepages={BALLAST_MIB // 2}")
            for vm in (name for name, home in MOVERS.items() if home == host):
                room("guest", host, vm, "--memory", "512", "--cpu", "host-model")
                soon(lambda: "ok" in room("order", host, vm, "load", "20", "20", "380", check=False), f"{vm} answers")
                soon(lambda: written_mib(host, vm) > 380, f"{vm} is full")
                room("order", host, vm, "load", "0", "0")

        configure("reclaim", "false")  # or nemuri would remember this need for two hours
        together(*(lambda host=host: boot(host) for host in HOSTS))
        configure("reclaim", "true")

    def test_3_then_they_share_a_host_and_the_other_one_sleeps(self):
        use_zswap("srv1", False)  # it would keep all pages of these guests in RAM, because they compress so well
        on("srv1", quick_start(4))
        self.forget_controller()
        drain = self.said(name="srv2", text="is emptied step by step")
        moved = self.said(drain, actor="vm", name="vm3", text="migrated to srv1")
        self.said(moved, actor="host", name="srv2", to="asleep")
        swapped = [mib_in_swap(vm) for vm in vms().values()]
        print("in swap:", swapped, on("srv1", "nemuri explain vm1"))
        self.assertGreater(sum(swapped), 200)
        self.assertLess(max(swapped), 256 + 32)  # a request to Linux is not exact

    def test_4_all_guests_grow_so_it_wakes(self):
        for vm in MOVERS:
            room("order", "srv1", vm, "load", "5", "10", "380")
        leaves = self.said(actor="migration", name="vm3", to="copying")
        # The hosts' QEMUs differ, so this is a precopy. The emulated core encrypts only about 2 MiB/s, which is less
        # than the guest writes.
        for vm in MOVERS:
            room("order", "srv1", vm, "load", "0", "0")
        self.said(leaves, actor="vm", name="vm3", text="migrated to srv2")
        soon(lambda: all(mib_in_swap(vm) < 8 for vm in vms().values()), "all have their memory back")
        self.assertRegex(on("srv1", "nemuri energy"), r"Written to swap.*\nsrv1 ")
        on("srv1", "nemuri inhibit srv2 --what sleep")
        for vm, host in MOVERS.items():
            soon(lambda: "bad_pages" in room("order", host, vm, "verify", check=False), f"{vm} answers")
            self.assertIn("bad_pages=0", room("order", host, vm, "verify"))
            on(host, f"virsh 'destroy {vm}; undefine {vm}'")

    def test_5_a_database_begins_with_a_third_in_swap(self):
        configure("reclaim", "false")
        use_zswap("srv1", True)
        configure("memory_reserve", "1360MiB")  # so two guests of 1 GiB fit only with swap
        configure("cold_after", "5m")
        together(*(lambda host=host: on(host, "sysctl vm.nr_hugepages=0") for host in HOSTS))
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

    def test_6_no_fast_job_is_killed_or_refused(self):
        for guard in ("kernel", "earlyoom"):
            for host, result in on_both("jobs", guard, str(ROUNDS)).items():
                with self.subTest(host, guard=guard):
                    self.assertEqual(result["passed"], dict.fromkeys(("jvm", "one", "two"), ROUNDS))
                    self.assertEqual(result["left"], f"250 oom_kill 0 {int(guard == 'earlyoom')}")

    # This check of step 5 comes last, because a failure skips all later steps.
    def test_7_the_database_had_regained_its_rate_within_two_minutes(self):
        for host in HOSTS:
            with self.subTest(host):
                share_before = share_of_twin(self.before[host], 0, 110)
                self.assertGreaterEqual(share_of_twin(self.after[host], 110, 170), share_before * 0.95)


if __name__ == "__main__":
    unittest.main()
