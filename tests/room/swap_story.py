"""How both tests of `memory.reclaim` begin, with KVM, cgroup v2 and AppArmor, on Linux 6.12 (srv1) and 6.1 (srv2)."""
import os
import pathlib
import re

from story import HOSTS, REPO, join_pool, on, soon, together

# The machines are emulated, and about twenty times slower than real ones.
SETTINGS = """
host: {unreachable_after: 2m}
libvirt: {call_timeout: 1m}
power: {manual_grace: 30s}
hold: {manual: 30s}
admission: {memory_reserve: 800MiB}
memory: {reclaim: true, cold_after: 1m, swap_writes_per_day: 1000%}
"""
SERVER_MIB = 3328


def configure(key, value):
    on("srv1", f"sed -i -E 's/\\b{key}: [^,}}]*/{key}: {value}/' /etc/nemuri/conf.yaml; systemctl reload nemuri")


def doctor():
    return on("srv1", "nemuri doctor", check=False)


class SwapIsSetUp:
    """The first steps of a Story. They leave two hosts with swap and without VMs, in a dry run."""

    @classmethod
    def setUpClass(cls):
        os.environ["NEMURI_ROOM_MIB"] = str(SERVER_MIB)
        super().setUpClass()

    def test_1_the_hosts_join(self):
        join_pool(self, SETTINGS)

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
