#!/usr/bin/python3
"""A pool under a real OpenStack (`tools/lab up --cloud`). The tests are one story, and need each other."""
import contextlib
import json
import os
import signal
import subprocess
import sys
import time
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "lab"))
from lab import IDLE, NEMURI, fault, run, until  # noqa: E402
from pool import Controller, PoolTest  # noqa: E402
from cloud import Admin, Refusal  # noqa: E402

ASLEEP = ("disabled", "nemuri: asleep")
ENABLED = ("enabled", None)
LONG, BURST_TAKES = 420, 300  # s


class Cloud(PoolTest):
    hosts, guests, host_options = 3, [], ("--cloud", "--qemu-10")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.begin()

    @classmethod
    def begin(cls):
        cls.admin, cls.servers = Admin(), {}
        for name, host in (("a", "h1"), ("b", "h2")):
            cls.boot(name, host)
        cls.booted = time.monotonic()
        cls.start_controller()
        cls.addClassCleanup(lambda: cls.controller.end())

    @classmethod
    def settings(cls, awake=0, cloud="lab", **migration):
        return {"hosts": cls.lab.equal_hosts(awake), "window": "10s", "hold": {"default": "10s"},
                "host": {"unreachable_after": "10s"},
                "migration": {"mode": "postcopy", "status_timeout": "15s", "resume_wait": "1s", "half_open_timeout": "5s", **migration},
                "openstack": {"cloud": cloud, "clouds_file": f"{cls.lab.folder}/cloud/clouds.yaml", "postcopy": True}}

    @classmethod
    def start_controller(cls, **settings):
        cls.controller = Controller(cls.lab, cls.settings(**settings))
        cls.tail = cls.controller.follow()

    def restart_controller(self, **settings):
        self.controller.end()
        self.soon(lambda: {self.admin.server(uuid)["status"] for uuid in self.servers.values()} == {"ACTIVE"}, "Nova is idle")
        self.start_controller(**settings)

    @classmethod
    def boot(cls, name, host=None):
        uuid = cls.servers[name] = cls.admin.boot(name, host)
        until(lambda: "host=" in cls.lab("load", uuid, str(IDLE), "2", "16", check=False), LONG, f"{name} has booted")

    def run(self, result=None):
        return unittest.TestCase.run(self, result)

    def setUp(self):
        if self._outcome.result.errors or self._outcome.result.failures:
            self.skipTest("an earlier step has failed")
        self.mark = self.tail.mark()

    def tearDown(self):
        if self.failed():
            print("\n".join(["tail:", *map(str, self.tail.lines[-80:]), "log:", self.controller.log()[-4000:]]))

    def soon(self, condition, what):
        return until(lambda: condition() or time.sleep(2), LONG, what)

    def said(self, after=None, **wanted):
        return self.wait(LONG, after=self.mark if after is None else after, **wanted)

    def service(self, host):
        service = self.admin.service(host)
        return service["status"], service["disabled_reason"]

    def home(self, name):
        return self.admin.server(self.servers[name])["OS-EXT-SRV-ATTR:host"]

    def sleepers(self):
        return [host["name"] for host in self.controller.status()["hosts"] if host["state"] == "asleep"]

    def packed(self):
        self.soon(lambda: len(self.sleepers()) == 2, "two hosts sleep")
        self.assertEqual([self.service(host) for host in self.sleepers()], [ASLEEP] * 2)
        self.assertEqual({self.service(self.home(name)) for name in self.servers}, {ENABLED})

    def doctor(self, **settings):
        config = f"{self.lab.scratch}/doctor.yaml"
        with open(config, "w", encoding="utf-8") as out:
            out.write(self.lab.conf(self.settings(**settings)))
        return run(NEMURI, "doctor", "--config", config, check=False)

    def test_01_servers_are_packed_by_postcopy_and_hosts_sleep(self):
        self.packed()
        self.assertEqual(self.home("a"), self.home("b"))
        self.report(self.postcopy_of_any()["text"])

    def postcopy_of_any(self):
        return self.postcopy_of(self.wait(actor="migration", to="copying")["name"], -1)

    def test_02_doctor_checks_the_login_and_the_rights(self):
        good, bad = self.doctor(), self.doctor(cloud="member")
        self.assertEqual((good.returncode, bad.returncode), (0, 1), good.stdout + bad.stdout)
        self.assertIn("the login works", good.stdout)
        self.assertIn("the credential needs the role admin", bad.stdout)

    def test_03_load_wakes_a_host_and_a_cut_postcopy_heals(self):
        source = self.home("a")
        heal = self.slow_link(source, 24)
        for name in "ab":
            self.lab.load(self.servers[name], 60, 10, 24)
        opened = self.said(actor="host", text="uncordoned")
        resumed = self.said(opened, actor="migration", to="resumed")
        time.sleep(6)  # a break right after the switch may hang QEMU (libvirt.md C6)
        with fault(self.lab, "connection-broken", source):
            again = self.said(resumed, actor="migration", to="recovering")
        heal()
        self.report(self.said(again, actor="migration", to="complete")["text"])
        self.soon(lambda: self.home("a") != self.home("b"), "Nova has completed the migration")
        for name in "ab":
            self.assertEqual(self.lab.verify(self.servers[name])["bad_pages"], 0)

    def test_04_nothing_happens_while_nova_does_not_answer(self):
        self.lab("cloud", "freeze", "nova-api")
        try:
            held = self.said(actor="pool", to="held")
            for name in "ab":
                self.lab.load(self.servers[name], IDLE)
            time.sleep(45)
            self.assertEqual(self.tail.find(held, to="copying") + self.tail.find(held, to="suspending"), [])
        finally:
            self.lab("cloud", "thaw", "nova-api")
        self.said(held, actor="pool", to="leading")
        self.packed()

    def test_05_a_new_server_starts_and_a_host_wakes_to_keep_room_for_a_burst(self):
        """The burst is that of a and b. Their host has room for four servers."""
        time.sleep(max(0, self.booted + BURST_TAKES - time.monotonic()))
        self.controller.command("pool", "pause")  # an emulated boot overloads its host, which would wake another one first
        self.boot("c")
        self.controller.command("pool", "resume")
        reserve = self.said(actor="host", to="waking", text="reserve")
        self.said(reserve, name=reserve["name"], text="uncordoned")

    def test_06_a_server_is_deleted_while_it_migrates(self):
        uuid = self.servers.pop("c")
        with subprocess.Popen([NEMURI, "migrate", uuid, "--socket", self.controller.socket]):
            switched = self.said(actor="migration", vm=uuid, to="resumed")
            self.admin("DELETE", "compute", f"/servers/{uuid}")
        self.soon(lambda: self.is_deleted(uuid), "Nova has deleted it")
        self.report(self.said(switched, actor="vm", name=switched["name"], to="gone")["text"])
        self.packed()
        self.replay()

    def is_deleted(self, uuid):
        """Nova may drop a deletion that meets the end of a migration. Its user then asks again."""
        status = {one["id"]: one["status"] for one in self.admin("GET", "compute", "/servers/detail")["servers"]}.get(uuid)
        if status == "ERROR":
            self.admin("DELETE", "compute", f"/servers/{uuid}")
        return status is None

    def test_07_a_killed_controller_leaves_no_service_disabled_and_a_foreign_reason_stays(self):
        ours, foreign = self.sleepers()
        self.controller.end(signal.SIGKILL)
        for host in (ours, foreign):
            self.lab("wake", host)  # now it is as if the controller had died between the cordon and the sleep
        # Not before the wake: Nova's API waits for a host that has reported in the last minute.
        self.admin("PUT", "compute", f"/os-services/{self.admin.service(foreign)['id']}",
                   {"status": "disabled", "disabled_reason": "new disks"})
        self.start_controller(awake=3)
        self.soon(lambda: self.service(ours) == ENABLED, f"{ours} is enabled")
        time.sleep(20)
        self.assertEqual(self.service(foreign), ("disabled", "new disks"))

    def test_08_a_server_that_finds_no_host_wakes_one_for_its_next_try(self):
        self.restart_controller()
        self.soon(self.sleepers, "a host sleeps")
        host, = self.sleepers()
        with self.assertRaisesRegex(RuntimeError, "No valid host"):
            self.admin.boot("failed", host)
        self.said(-1, name=host, text="uncordoned")
        self.delete("failed")
        self.boot("d", host)

    def test_09_a_copy_can_be_cancelled_and_the_next_one_ends(self):
        uuid = self.servers["d"]
        # Nova calls an aborted migration `failed` if its poll misses the moment in which libvirt shows the abort.
        for cancels, ends_as in ((True, ("cancelled", "failed")), (False, ("completed",))):
            self.restart_controller(awake=3, mode="auto")
            self.said(-1, actor="vm", name=self.admin.server(uuid)["OS-EXT-SRV-ATTR:instance_name"], to="running")
            self.said(-1, actor="host", text="new disks")  # so nemuri has read the cloud
            source, before = self.home("d"), self.records(uuid)
            self.controller.command("migrate", "--no-wait", uuid)
            self.soon(lambda: any(one.get("precopy") for one in self.controller.status()["migrations"]), "the status shows a pass")
            if cancels:
                self.controller.command("migrate", "--cancel", uuid)
            status = self.soon(lambda: self.last_end(uuid, source, before, speed_up=not cancels), "Nova closes its record")
            self.report(f"Nova calls it {status}")
            self.assertIn(status, ends_as)
            self.soon(lambda: self.admin.server(uuid)["status"] == "ACTIVE", "Nova has finished")
            self.assertEqual(self.home("d") == source, cancels)
            self.assertEqual(self.tail.find(text="the cloud has not completed"), [])
        self.delete(self.servers.pop("d"))

    def records(self, uuid):
        return {one["id"]: one["status"] for one in self.admin("GET", "compute", f"/os-migrations?instance_uuid={uuid}")["migrations"]}

    def last_end(self, uuid, source, before, speed_up):
        """How the migration after the records `before` has ended; None: not yet. At the lab's own speed, a precopy never ends."""
        status = next((status for number, status in self.records(uuid).items() if number not in before), None)
        if status == "running" and speed_up:
            self.virsh(source, "migrate-setspeed", uuid, "1000", check=False)
        return status if status in ("completed", "cancelled", "failed", "error") else None

    def delete(self, name_or_uuid):
        uuid, = [one["id"] for one in self.admin("GET", "compute", "/servers")["servers"] if name_or_uuid in (one["name"], one["id"])]
        self.admin("DELETE", "compute", f"/servers/{uuid}")
        self.soon(lambda: self.is_deleted(uuid), "Nova has deleted it")

    def test_10_a_user_migrates_a_server(self):
        name = min(self.servers)
        target = next(host for host in self.lab.names if host != self.home(name) and self.service(host) == ENABLED)
        self.lab("cloud", "call", "POST", f"compute/servers/{self.servers[name]}/action",
                 json.dumps({"os-migrateLive": {"host": target, "block_migration": False}}))
        self.soon(lambda: self.force_complete(name) or self.home(name) == target, "Nova has moved it")
        self.soon(lambda: self.admin.server(self.servers[name])["status"] == "ACTIVE", "Nova has finished")
        homes = {vm["id"]: vm["host"] for vm in self.controller.status()["vms"]}
        self.assertEqual(homes[self.servers[name]], target)
        self.assertEqual(self.tail.find(self.mark, actor="migration"), [])

    def force_complete(self, name):
        path = f"/servers/{self.servers[name]}/migrations"
        for migration in self.admin("GET", "compute", path)["migrations"]:
            with contextlib.suppress(Refusal):  # it does not run yet, or has switched
                self.admin("POST", "compute", f"{path}/{migration['id']}/action", {"force_complete": None})

    def allocations(self):
        providers = self.admin("GET", "placement", "/resource_providers")["resource_providers"]
        return sorted((uuid, one["name"]) for one in providers
                      for uuid in self.admin("GET", "placement", f"/resource_providers/{one['uuid']}/allocations")["allocations"])

    def test_11_nova_placement_and_libvirt_agree(self):
        by_nova = {one["id"]: (one["OS-EXT-SRV-ATTR:host"], one["status"])
                   for one in self.admin("GET", "compute", "/servers/detail")["servers"]}
        self.assertEqual(by_nova, {uuid: (self.home(name), "ACTIVE") for name, uuid in self.servers.items()})
        by_libvirt = [(uuid, host) for host in self.lab.names for uuid in self.virsh(host, "list", "--all", "--uuid").split()]
        expected = sorted((uuid, host) for uuid, (host, _) in by_nova.items())
        self.assertEqual(sorted(by_libvirt), expected)
        self.soon(lambda: self.allocations() == expected, "Placement agrees; Nova frees a migration's source last")
        for uuid in self.servers.values():
            self.assertEqual(self.lab.verify(uuid)["bad_pages"], 0)
        self.report(json.dumps(by_nova))


if __name__ == "__main__":
    unittest.main()
