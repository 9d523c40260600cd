#!/usr/bin/python3
"""A new user's first hour in the machine room (tools/room). The tests are one story, and need each other.

srv1 has Debian 13, and is management node, NFS server and host. srv2 is a host with Debian 12, and an older CPU.
Both get the same packages.
"""
import contextlib
import json
import os
import re
import subprocess
import tempfile
import time
import unittest

from story import HOSTS, LONG, ROOM_TOOL, Story, on, quick_start, room, run, sealing_guest, soon, status, together

# The machines are emulated, and about twenty times slower than real ones. The test does not wait ten minutes for a person.
SETTINGS = """
host: {unreachable_after: 20s, on_failure: fence}
libvirt: {call_timeout: 1m}
power: {manual_grace: 30s}
alert: {command: [sh, -c, 'cat >>/var/lib/nemuri/alerts']}
"""


IMAGES = "/var/lib/libvirt/images"


def boot_ids():
    return [on(host, "cat /proc/sys/kernel/random/boot_id") for host in HOSTS]


def stranger_reaches(host, port):
    return room("lan", host, "timeout", "20", "bash", "-c", f"exec 3<>/dev/tcp/10.77.0.{host[-1]}/{port} && echo yes", check=False) == "yes\n"


@contextlib.contextmanager
def captured(host):
    """Yields a file that gets the packets of migrations to this host. tcpdump ends with its input."""
    with tempfile.TemporaryFile() as packets, subprocess.Popen(
            [ROOM_TOOL, "lan", host, "sh", "-c", 'tcpdump -Ui "$PORT" -w - tcp dst portrange 49152-49215 & read _; kill $!'],
            stdin=subprocess.PIPE, stdout=packets):
        yield packets


class Room(Story):
    def alerts(self):
        lines = re.findall("{.*}", on("srv1", "cat /var/lib/nemuri/alerts 2>/dev/null || true"))  # a power cut leaves zeros
        return [(alert["alert"], alert["name"], alert["step"]) for alert in map(json.loads, lines)]

    def runs_well_on(self, host):
        """vm1 has KVM, autostart, and an undamaged memory, disk and TCP connection."""
        figures = soon(lambda: re.search("ok .*bad_pages.*", room("order", host, "vm1", "verify", check=False)), "vm1 answers")[0]
        self.assertNotRegex(figures, r"(bad_pages|bad_blocks|disk_errors|broken_connections)=[1-9]|tcp=down")
        self.assertRegex(on(host, "virsh 'dominfo vm1; dumpxml vm1'"), r"(?s)Autostart: +enable.*<domain type='kvm'")

    def test_1_the_packages_are_installed_beside_a_running_vm(self):
        agent = "apt install ./build/packages/nemuri-agent.deb"
        together(lambda: on("srv1", quick_start("apt install") + agent), lambda: room("guest", "srv2", "vm1") + on("srv2", agent))
        self.assertNotIn(":6379", on("srv1", "ss -ltn"))
        together(*(lambda host=host: on(host, "ufw allow 22,2049/tcp; ufw --force enable") for host in HOSTS))  # only SSH and NFS

    def test_2_the_hosts_join(self):
        init, add = quick_start("nemuri init").splitlines()
        on("srv1", f"echo secret >bmc; {init} --bmc-user admin --bmc-password-file bmc")
        on("srv1", "systemctl set-property nemuri CPUWeight=5000")  # or its Redis misses answers while libvirt works
        on("srv1", "cd /etc/nemuri; cat >>conf.yaml; sed -i '/^redis:/a\\  lease: 30s' conf.yaml; systemctl restart nemuri", input=SETTINGS)
        for host in HOSTS:  # emulation alone keeps their one core busy
            on(host, "mkdir -p /etc/nemuri; echo 'capacity-cores = 4' >/etc/nemuri/agent.ini")
        lines = on("srv1", add.removesuffix(" srv3"))
        joins = together(*(lambda host=host: on(host, "sh", input=re.search(f".*# on {host}$", lines, re.M)[0]) for host in HOSTS))
        print(*joins)
        self.assertNotIn("no way to wake", joins[1])
        rules = on("srv1", "ufw status")
        self.assertEqual(set(re.findall(r"(\S+)/tcp .*# nemuri", rules)), {"7379", "16514", "49152:49215"})
        self.assertNotRegex(rules, "49152:49215.*Anywhere")
        for host in HOSTS:
            self.said(actor="host", name=host, to="awake")
        self.runs_well_on("srv2")

    def test_2_the_pools_ports_are_closed_but_not_those_of_a_service(self):
        listen = "systemd-run --slice={} systemd-socket-activate --accept -l 10.77.0.2:{} true"
        on("srv2", f"{listen.format('system', 49214)}; {listen.format('machine', 49215)}")
        soon(lambda: on("srv2", "ss -Hltn sport ge 49214 and sport le 49215").count("\n") == 2, "both listen")
        self.assertFalse(stranger_reaches("srv2", 49214))  # as before the join
        on("srv2", "ufw allow 49214:49215/tcp")
        self.assertEqual([stranger_reaches("srv2", port) for port in (16514, 49215, 49214)], [False, False, True])
        on("srv2", "ufw delete allow 49214:49215/tcp")

    def test_3_doctor_finds_that_the_vm_can_move_but_not_return(self):
        report = on("srv1", quick_start("nemuri doctor"))
        print(report)
        self.assertRegex(report, r"(?m)^vm1 +srv2 +(warning|precopy)")
        self.assertRegex(report, r"warning \(way_back\): vm1 -> srv1")
        self.assertRegex(report, "QEMU is older than 10.* on: srv2")
        self.assertIn("1 of 2 hosts could sleep instead of 0", report)
        type(self).common_cpu = "; ".join(re.findall("(?m)^ +(virt-xml .*)", report))

    def test_3_then_host_model_moves_both_ways_and_host_passthrough_stays(self):
        on("srv1", quick_start("dry-run off"))
        self.forget_controller()
        room("guest", "srv2", "vm4", "--cpu", "host-model")
        self.said(actor="vm", name="vm4", to="running")
        for host in HOSTS:
            on("srv1", f"nemuri migrate vm4 {host}")
            self.assertEqual(on(host, "virsh domstate vm4").strip(), "running")
        on("srv2", "virsh 'destroy vm4; undefine vm4'")
        self.assertRegex(on("srv1", "nemuri explain vm1"), "srv1 .*could never return")
        self.runs_well_on("srv2")

    def test_3_then_huge_pages_are_booked_and_nfs3_is_named(self):
        on("srv2", "sysctl vm.nr_hugepages=100")
        room("guest", "srv2", "vm5", "--cpu", "host-model", "--memorybacking", "hugepages=on", "--numatune", "0,mode=restrictive")
        soon(lambda: re.search("huge pages of 2 MiB: 192 MiB of 200 MiB booked", on("srv1", "nemuri explain srv2")), "they are booked")
        on("srv1", "mkdir /mnt/old; mount -o vers=3 srv1:/srv/vms /mnt/old")
        soon(lambda: "/mnt/old is mounted by NFSv3" in on("srv1", "nemuri doctor vm5", check=False), "the doctor names the mount")
        self.assertIn("not enough room in the huge pages", on("srv1", "umount /mnt/old; nemuri migrate vm5 srv1 2>&1", check=False))
        on("srv1", "sysctl vm.nr_hugepages=100")
        soon(lambda: "0 KiB of 200 MiB booked" in on("srv1", "nemuri explain srv1"), "srv1 reports its huge pages")
        on("srv1", "nemuri migrate vm5 srv1")
        self.assertRegex(on("srv1", "cat /proc/meminfo"), r"HugePages_Free: +4\n")
        on("srv1", "virsh 'destroy vm5; undefine vm5'")
        for host in HOSTS:
            on(host, "sysctl vm.nr_hugepages=0")

    def test_4_the_planner_empties_srv2_with_doctors_cpu_while_apparmor_enforces(self):
        with captured("srv1") as packets:
            on("srv1", self.common_cpu.replace(" VM ", " vm1 "))
            on("srv1", "nemuri stop --now vm1; nemuri start vm1; nemuri inhibit --end vm1")
            begun = self.said(actor="vm", name="vm1", text="leaves srv2, so that the host can sleep")
            self.assertEqual(self.said(begun, actor="migration", name="vm1", to="complete")["from"], "copying")
            seen = os.pread(packets.fileno(), 1 << 30, 0)
        self.assertGreater(len(seen), 20e6)
        self.assertTrue(b"migration.nemuri.invalid" in seen)  # only TLS 1.2 shows a certificate
        self.assertIsNone(re.search(b"Linux version|SeaBIOS|no_timer_check", seen))
        self.runs_well_on("srv1")
        self.assertRegex(on("srv1", "cat /proc/$(cat /run/libvirt/qemu/vm1.pid)/attr/current"), r"^libvirt-\S+ \(enforce\)")

    def test_5_srv2_passes_its_tests_and_powers_off(self):
        passed = self.said(-1, name="srv2", text="wake test passed")
        tested = self.said(passed, name="srv2", text="its clock cannot switch it on")  # true of QEMU
        self.said(tested, name="srv2", to="awake")
        on("srv1", "nemuri sleep srv2")
        self.assertEqual([room("power", host) for host in HOSTS], ["on\n", "off\n"])

    # With libvirt 11, even a request for the definition of such a VM hangs.
    def test_6_a_migration_wakes_it_beside_a_stuck_vm(self):
        room("guest", "srv1", "vm6")
        self.said(actor="vm", name="vm6", text="found on srv1")
        on("srv1", "kill -STOP $(cat /run/libvirt/qemu/vm6.pid); systemd-run -q virsh domstats vm6 --balloon")
        soon(lambda: "occupied" in on("srv1", "virsh domcontrol vm6"), "a call hangs")
        self.assertIn("waits until srv2 is awake", on("srv1", "nemuri migrate vm1 srv2"))
        self.assertIn("vm6 on srv1 is not checked", on("srv1", "nemuri doctor", check=False))
        self.assertFalse(self.tail.find(self.mark, actor="host", name="srv1", to="unreachable"))
        on("srv1", "kill -CONT $(cat /run/libvirt/qemu/vm6.pid); virsh 'destroy vm6; undefine vm6'")
        self.runs_well_on("srv2")

    def test_6_all_hosts_reboot_but_the_nfs_server(self):
        on("srv1", "nemuri inhibit srv2 --what sleep")
        boot = on("srv2", "cat /proc/sys/kernel/random/boot_id")
        report = on("srv1", "nemuri reboot --all -- sh -c 'echo upgrading $NEMURI_HOST'")
        self.assertRegex(report, "(?s)skipped: srv1 serves storage.*upgrading srv2.*srv2 has rebooted")
        room("wait", "srv2")
        self.assertNotEqual(on("srv2", "cat /proc/sys/kernel/random/boot_id"), boot)
        self.runs_well_on("srv1")

    # Only a guest that has booted under QEMU 7.2 can go to srv2. So this comes before vm1 boots on srv1.
    def test_6_an_overload_moves_it(self):
        set_cores = "sed -i 's/^capacity-cores = .*/capacity-cores = {}/' /etc/nemuri/agent.ini; systemctl restart nemuri-agent"
        room("order", "srv1", "vm1", "load", "100", "1")
        on("srv1", set_cores.format(0.3))
        begun = self.said(actor="vm", name="vm1", text="srv1 is overloaded")
        self.said(begun, actor="migration", name="vm1", to="complete")
        self.runs_well_on("srv2")
        on("srv1", set_cores.format(4) + "; nemuri inhibit --end srv2")

    def sealed_boots(self, count):
        """Waits for this boot of `win`. Each boot so far has found the first secret, and the newest UEFI variables."""
        def reports():
            found = sealing_guest.reports_in(on("srv1", f"cat -v {IMAGES}/win.log"))
            return found if len(found) >= count else None
        found = soon(reports, f"boot {count} of win", 2 * LONG)
        self.assertEqual(len(found[0][0]), 16)
        self.assertEqual(found, [(found[0][0], boot + 1) for boot in range(count)])

    # This guest runs without KVM, because UEFI in KVM crashes the room's emulator (docs/lab.md). So a boot takes minutes.
    def test_6_then_a_secret_in_a_tpm_outlives_a_move_and_a_new_definition(self):
        with tempfile.TemporaryDirectory() as folder:
            sealing_guest.make_system(folder)
            run("sh", "-c", f'tar -C "$1" -c . | "$0" in srv1 tar -C {IMAGES} -x --no-overwrite-dir', ROOM_TOOL, folder, limit=600)
        on("srv1", "nemuri inhibit srv2 --what sleep; cat >win.xml; nemuri create win.xml --on srv1",
           input=sealing_guest.definition("win", IMAGES))
        self.sealed_boots(1)
        on("srv1", "nemuri stop --now win; nemuri recover win --on srv2 --yes")
        self.assertEqual(on("srv1", "find /var/lib/libvirt/swtpm -name '*.permall'"), "")
        on("srv1", 'export LIBVIRT_DEFAULT_URI=$(nemuri uri); virsh dumpxml win >win.xml; '
                   'virsh undefine win --keep-nvram --keep-tpm; virsh define win.xml; virsh start win')
        self.sealed_boots(2)
        self.assertEqual(on("srv2", "virsh domstate win").strip(), "running")
        variables = on("srv2", "sha256sum </var/lib/libvirt/qemu/nvram/win_VARS.fd")
        copy = r"""grep -hoP '"content":"\K\w+' -r /var/lib/nemuri/definitions | sed -n 1p | basenc -d --base16 | zcat | sha256sum"""
        soon(lambda: on("srv1", copy) == variables, "nemuri has copied the variables of this boot")

    def test_7_the_vm_of_a_dead_host_waits_for_its_nfs_lock_and_starts(self):
        soon(lambda: "does not cover srv" not in status(), "nemuri trusts the BMCs")
        self.assertIn("win has UEFI variables or a TPM", " ".join(status().split()))
        room("cut", "srv2")
        begun = self.said(name="srv2", text="nemuri starts 1 VM elsewhere")
        self.said(begun, name="vm1", text="for the lock of a disk")
        self.said(begun, text="`nemuri recover` is done")
        soon(lambda: ("faulty", "srv2", "raised") in self.alerts(), "an alert")
        self.assertRegex(" ".join(on("srv1", "nemuri recover --yes srv2").split()), "TPM state is .* old")
        self.sealed_boots(3)
        on("srv1", "nemuri stop --now win; nemuri inhibit --end srv2")
        room("on", "srv2")
        self.runs_well_on("srv1")
        self.said(name="srv2", to="awake")
        on("srv1", "nemuri pool pause; nemuri recover --yes srv2; nemuri maintenance --end srv2")
        self.assertNotIn("vm1", on("srv2", "virsh list --all; sync"))  # or the cut brings the old definition back

    def test_8_the_vm_starts_after_a_power_cut_of_all(self):
        for host in HOSTS:
            room("cut", host)
        self.forget_controller()
        for host in HOSTS:
            room("on", host)
        room("wait", "srv1")
        soon(lambda: re.search("^pool default: ", status()), "the controller runs")
        self.said(actor="vm", name="vm1", to="running")
        self.runs_well_on("srv1")
        self.said(name="srv2", to="awake")
        self.assertFalse({"down", "damaged"} & {alert for alert, _, _ in self.alerts()})
        self.assertIn("pool default: paused", status())
        self.assertEqual(on("srv2", "systemctl is-active nemuri-firewall"), "active\n")

    def test_9_postcopy_works_where_only_qemu_has_userfaultfd(self):
        self.assertEqual(on("srv1", "sysctl -n vm.unprivileged_userfaultfd"), "0\n")
        room("guest", "srv2", "vm2")
        on("srv2", "virsh migrate --live --p2p --postcopy --timeout 1 --timeout-postcopy --migrateuri tcp://10.77.0.1 "
                   "vm2 qemu+tls://10.77.0.1/system")
        self.assertEqual(on("srv1", "virsh domstate vm2").strip(), "running")

    def test_9_the_switch_fails_for_three_minutes_and_no_host_loses_its_power(self):
        on("srv1", "virsh destroy vm2; nemuri inhibit srv2 --what sleep; nemuri pool resume")
        room("guest", "srv2", "vm3")
        self.said(actor="vm", name="vm3", to="running")
        soon(lambda: "does not cover" not in status(), "nemuri would fence each host")
        boots = boot_ids()
        room("switch", "off")
        time.sleep(180)
        room("switch", "on")
        kept = self.said(name="srv2", text="too few other hosts or witnesses answer")
        self.said(kept, actor="host", name="srv2", to="awake")
        self.assertEqual(boot_ids(), boots)
        self.assertEqual(on("srv2", "virsh domstate vm3").strip(), "running")
        self.assertNotIn("vm3", on("srv1", "virsh list --all"))

    def test_9_then_a_host_that_hangs_is_fenced(self):
        room("hang", "srv2")
        fenced = self.said(name="srv2", text="nemuri cuts its power")
        self.said(fenced, text="`nemuri recover` is done")
        self.assertEqual([room("power", host) for host in HOSTS], ["on\n", "off\n"])
        self.assertEqual(on("srv1", "virsh domstate vm3").strip(), "running")


if __name__ == "__main__":
    unittest.main()
