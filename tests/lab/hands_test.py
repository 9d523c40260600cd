#!/usr/bin/python3
"""What people and other tools do to a VM or a host by hand. nemuri must neither undo it nor take it for a loss."""
import signal
import subprocess
import time
import unittest

from lab import NEMURI, fault, run, until
from pool import PoolTest, needs_postcopy

OWN = {"migration": {"on_lost": "restart", "cool_down": "2s"}}  # the setting that started VMs a second time
A_WHILE_S = 6  # several polls of both hosts
HARM = ("virsh", "nemuri recover", "lost", "anew")  # in a message: nemuri takes it for a failure of its own


class ByHand(PoolTest):
    hosts, guest_options = 3, ("--persistent",)

    def types(self, host, *words):
        """A command of virsh that takes its time; it is over at the end of the test."""
        uri = self.lab("uri", host)
        typed = subprocess.Popen(["virsh", "-q", "-c", uri, *words], env=self.lab.environment)
        self.addCleanup(typed.wait, 60)
        return typed

    def stays(self, vm, states, seconds=A_WHILE_S):
        """The VM has these states by libvirt, again and again."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.assertEqual(self.states(vm), states)
            time.sleep(0.5)

    def seen(self, vm="vm0"):
        """Of `nemuri status`, also if it is shut off."""
        status = self.controller.status()
        return next((seen for seen in status["vms"] + status["shut_off"] if seen["name"] == vm), None)

    def no_harm_is_said(self, vm="vm0"):
        for line in self.tail.find(name=vm):
            self.assertFalse([word for word in HARM if word in line["text"]], line)

    def refuses(self, why, *words):
        done = subprocess.run([NEMURI, words[0], "--socket", self.controller.socket, *words[1:]],
                              capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, 1)
        said = done.stdout + done.stderr
        self.assertIn(why, said)
        return said


class Places(ByHand):
    """Where a VM is, and on how many hosts."""

    def test_two_names_for_one_libvirtd(self):
        hosts = [{"name": name, "may_sleep": False,
                  "libvirt_uri": self.lab("uri", "h2" if name == "h3" else name)} for name in self.lab.names]
        self.lab("migrate", "vm0", "h2")
        self.run_pool({"hosts": hosts})
        said = until(lambda: [line for line in self.tail.lines if line.get("name") in ("h2", "h3")
                              and {"h2", "h3"} <= {line["name"], line["reason"].get("about")}], 30,
                     "both names are said")
        self.report(f"{said[0]['name']}: {said[0]['text']}")
        self.stays("vm0", {"h1": "shut off", "h2": "running"} if "h1" in self.states("vm0")
                   else {"h2": "running"})
        self.no_harm_is_said()
        self.assertEqual(self.tail.find(text="destroy"), [])

    def test_a_uri_that_leads_out_of_the_pool(self):
        self.virsh("h2", "define", f"{self.lab.folder}/hosts/h1/run/vm0.xml")
        self.run_pool({"hosts": [
            {"name": "h1", "may_sleep": False, "libvirt_uri": self.lab("uri", "h3")},
            {"name": "h2", "may_sleep": False, "libvirt_uri": self.lab("uri", "h2")}]})
        self.report(self.wait(name="h1", text="different machines")["text"])
        self.wait(name="h2", to="awake")
        self.refuses("may run on h1", "start", "vm0")
        self.stays("vm0", {"h1": "running", "h2": "shut off"})

    def test_a_second_one_is_started_by_somebody(self):
        self.run_awake(OWN)
        mark = self.tail.mark()
        self.second_copy("h2", "create", f"{self.lab.folder}/hosts/h1/run/vm0.xml")
        said = until(lambda: [line for line in self.tail.find(name="vm0", after=mark)
                              if "h1" in line["text"] and "h2" in line["text"]], 30, "both hosts are named")
        self.report(said[0]["text"])
        self.refuses("nemuri recover vm0", "stop", "--now", "vm0")
        self.stays("vm0", {"h1": "running", "h2": "running"})
        self.virsh("h2", "destroy", "vm0")
        until(lambda: self.seen()["state"] != "unmanaged", 30, "nemuri manages vm0 again")

    # The guest ignores the power button, so `stop` waits.
    def test_a_second_one_starts_while_stop_waits(self):
        self.run_awake()
        mark = self.tail.mark()
        stop = subprocess.Popen([NEMURI, "stop", "--socket", self.controller.socket, "vm0"],
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.addCleanup(stop.kill)
        self.wait(actor="vm", name="vm0", after=mark)
        self.second_copy("h2", "create", f"{self.lab.folder}/hosts/h1/run/vm0.xml")
        self.assertIn("only one copy was told to stop", stop.communicate(timeout=60)[0])
        self.assertEqual(stop.returncode, 1)
        self.assertEqual(self.states("vm0"), {"h1": "running", "h2": "running"})

    def test_two_hosts_define_it(self):
        self.run_awake()
        self.virsh("h2", "define", f"{self.lab.folder}/hosts/h1/run/vm0.xml")
        self.virsh("h1", "destroy", "vm0")
        self.wait(actor="vm", name="vm0", to="gone")
        self.refuses("also defined on h2", "start", "vm0")
        self.controller.command("recover", "--yes", "vm0")
        self.assertEqual(self.states("vm0"), {"h1": "shut off"})
        self.controller.command("start", "vm0")
        until(lambda: (self.seen() or {}).get("state") == "running", 60, "nemuri manages vm0 again")

    def test_somebody_is_starting_it_on_a_host_without_its_definition(self):
        self.run_awake(OWN)
        self.virsh("h1", "destroy", "vm0")
        self.wait(actor="vm", name="vm0", to="gone")
        typed = self.types("h2", "create", self.slow_to_start("vm0"))
        until(lambda: self.states("vm0").get("h2") == "paused", 30, "vm0 is starting up on h2")
        self.refuses("h2 has a copy of it that is starting", "start", "vm0")
        self.assertIsNone(typed.poll())
        self.assertEqual(self.states("vm0")["h1"], "shut off")
        self.virsh("h2", "destroy", "vm0", check=False)  # the start fails, so the domain is gone before the answer

    def slow_to_start(self, vm):
        """A file with its definition. QEMU waits until somebody connects to a socket, and nobody does."""
        definition = self.virsh("h1", "dumpxml", vm).replace("</domain>", """
            <commandline xmlns='http://libvirt.org/schemas/domain/qemu/1.0'>
              <arg value='-chardev'/><arg value='socket,id=waits,path=/run/waits,server=on,wait=on'/>
            </commandline></domain>""")
        path = f"{self.lab.scratch}/{vm}.xml"
        with open(path, "w", encoding="utf-8") as file:
            file.write(definition)
        return path

    def test_it_is_named_like_the_uuid_of_another(self):
        self.run_awake()
        word, own = self.virsh("h1", "domuuid", "vm0"), "aaaaaaaa-0000-4000-8000-000000000002"
        path = f"{self.lab.scratch}/namesake.xml"
        with open(path, "w", encoding="utf-8") as out:
            out.write(f"<domain type='qemu'><name>{word}</name><uuid>{own}</uuid><memory>65536</memory>"
                      "<os><type>hvm</type></os></domain>")
        self.virsh("h2", "define", path)
        until(lambda: self.seen(word), 60, "nemuri knows it")
        status = run(NEMURI, "vm", "list", "--socket", self.controller.socket).stdout
        self.assertRegex(status, f"(?m)^{own} +h2")
        self.assertNotIn(word, status)

    # With `--postcopy` it is in its first pass until the person switches it: see docs/lab.md.
    def test_somebody_else_migrates_it(self):
        self.run_awake(OWN)
        typed = self.types("h1", "migrate", "--live", "--p2p", "--persistent", "--undefinesource", "--postcopy",
                           "--bandwidth", "4", "vm0", self.lab("uri", "h3"))
        until(self.is_copied, 20, "vm0 is copied")
        self.migrate()
        refused = self.wait(actor="migration", name="vm0", to="failed", text="another program migrates it")
        self.assertEqual(refused["from"], "preparing")  # so Redis never listed it as nemuri's migration
        self.virsh("h1", "migrate-postcopy", "vm0")
        self.assertEqual(typed.wait(60), 0)
        self.stays("vm0", {"h3": "running"})
        self.no_harm_is_said()
        self.assertEqual(self.seen()["host"], "h3")
        self.controller.command("migrate", "vm0", "h1")


class AfterAFailedCopy(ByHand):
    host_options = ("--qemu-10",)

    # Redis still lists nemuri's migration to h2 when the next controller finds the owner's migration to h3.
    def test_somebody_migrates_it_after_ours_failed_unnoticed(self):
        awake = {"power": {"never_sleep": self.lab.names}}
        self.run_awake({**awake, "migration": {"mode": "precopy", "bandwidth": "1MiB/s"}})
        run(NEMURI, "migrate", "--socket", self.controller.socket, "--no-wait", "vm0", "h2")
        until(self.is_copied, 60, "nemuri's migration copies")
        self.controller.end(signal.SIGKILL)
        self.virsh("h1", "domjobabort", "vm0", check=False)  # libvirt may have aborted it already
        until(lambda: self.states("vm0") == {"h1": "running"} and not self.is_copied(), 30, "it has failed")
        typed = self.types("h1", "migrate", "--live", "--p2p", "--persistent", "--undefinesource", "--postcopy",
                           "--bandwidth", "1", "vm0", self.lab("uri", "h3"))
        until(self.is_copied, 30, "the owner's migration copies")
        self.controller = self.start({**OWN, **awake})
        self.tail = self.controller.follow()
        self.report(self.wait(30, actor="migration", name="vm0", to="ended")["text"])
        self.stays("vm0", {"h1": "running", "h3": "paused"}, 5)  # nemuri does not switch it
        self.virsh("h1", "migrate-postcopy", "vm0")
        self.assertEqual(typed.wait(60), 0)
        until(lambda: (self.seen() or {}).get("host") == "h3", 30, "nemuri finds it on h3")
        self.no_harm_is_said()


class Ends(ByHand):
    """A VM that its owner ended is not started anew, and can be started by him."""

    def leaves(self):
        self.run_pool(OWN)
        self.settled()
        return self.wait(actor="vm", to="waiting", after=self.migrate())

    # Either is first, and libvirt has the other wait for it.
    def test_saved_as_its_move_begins(self):
        self.wait(actor="host", to="awake", after=self.leaves())
        if self.types("h1", "managedsave", "vm0").wait(60) != 0:
            return self.stays("vm0", {"h2": "running"})
        self.stays("vm0", {"h1": "shut off"})
        self.no_harm_is_said()
        self.assertIn("yes", self.virsh("h1", "dominfo", "vm0").split("Managed save:")[1])
        self.assertEqual(self.seen()["host"], "h1")
        self.virsh("h1", "start", "vm0")
        return self.is_back()

    def is_back(self):
        until(lambda: (self.seen() or {}).get("state") in ("running", "waiting", "moving"), 30, "vm0 is back")

    def test_saved_to_a_file(self):
        self.leaves()
        self.virsh("h1", "save", "vm0", "/var/lib/libvirt/vm0.save")
        self.stays("vm0", {"h1": "shut off"})
        self.no_harm_is_said()
        self.refuses("restore FILE", "start", "vm0")
        self.virsh("h1", "restore", "/var/lib/libvirt/vm0.save")
        self.is_back()

    def ends_on_its_target(self, *words):
        """Types the command on the target of a postcopy, while libvirtd of the source is dead."""
        self.run_pool({"migration": {"postcopy_bandwidth": "15MiB/s", "on_lost": "restart"},
                       "power": {"manual_grace": "10m"}, "hold": {"manual": "10m"}})
        self.settled()
        self.migrate_until("resumed")
        self.lab("kill-libvirtd", "h1")
        try:
            self.virsh("h2", *words)
        finally:
            self.lab("start-libvirtd", "h1")
        until(lambda: self.states("vm0").get("h1", "shut off") == "shut off", 90, "the source has no part of it")
        until(lambda: self.seen().get("start") or "; type `" in self.seen().get("why_not", ""), 60,
              "status says how to start it")

    # The new libvirtd does not know how the VM ended.
    @needs_postcopy
    def test_destroyed_on_its_source_unheard(self):
        self.run_awake({"migration": {"postcopy_bandwidth": "5MiB/s", "on_lost": "restart", "status_timeout": "4s"}})
        resumed = self.migrate_until("resumed")
        self.lab("cut", "h1")
        try:
            self.lab("in", "h1", "virsh", "destroy", "vm0")
            self.lab("restart-libvirtd", "h1")
        finally:
            self.lab("heal", "h1")
        self.wait(actor="vm", name="vm0", to="gone", after=resumed)
        self.assertEqual(self.tail.find(actor="migration", to="restarting"), [])
        self.assertEqual(self.states("vm0")["h1"], "shut off")

    def slow_postcopy(self):
        self.run_awake({"migration": {"postcopy_bandwidth": "5MiB/s", "on_lost": "restart"}})
        return self.migrate_until("resumed")

    def loses_its_source(self):
        """Also stops the target's QEMU, so that libvirt needs 10 s to destroy it."""
        resumed = self.slow_postcopy()
        with fault(self.lab, "host-crashed", "h1"):
            self.lab("in", "h2", "sh", "-c", "kill -STOP $(cat /run/libvirt/qemu/vm0.pid)")
            self.wait(actor="host", name="h1", to="unreachable", after=resumed)
        return resumed

    # libvirt needs more than `libvirt.call_timeout` to destroy the remains on the target.
    @needs_postcopy
    def test_nemuri_does_not_take_its_own_destroy_for_the_owners(self):
        resumed = self.loses_its_source()
        self.assertIn("started again", self.wait(actor="migration", to="failed", after=resumed)["text"])

    # libvirt delays the command until nemuri's destroy is over.
    @needs_postcopy
    def test_undefined_while_nemuri_destroys_its_remains(self):
        resumed = self.loses_its_source()
        self.wait(actor="migration", to="restarting", after=resumed)
        time.sleep(3)  # the destroy takes 10 s
        self.virsh("h2", "undefine", "vm0")
        self.wait(actor="migration", to="lost", after=resumed)
        self.stays("vm0", {"h1": "shut off"})

    # Without Redis, nemuri cannot destroy the remains itself.
    @needs_postcopy
    def test_destroyed_while_nemuri_wants_to_restart_it(self):
        resumed = self.slow_postcopy()
        with fault(self.lab, "redis-read-only"):
            self.lab("in", "h2", "sh", "-c", "kill -9 $(cat /run/libvirt/qemu/vm0.pid)")
            self.wait(actor="migration", to="restarting", after=resumed)
            self.virsh("h1", "destroy", "vm0")
        self.assertIn("somebody may have ended", self.wait(actor="migration", to="lost", after=resumed)["text"])
        self.assertEqual(self.states("vm0")["h1"], "shut off")

    @needs_postcopy
    def test_halted_by_a_snapshot_on_its_target(self):
        self.ends_on_its_target("snapshot-create-as", "vm0", "--memspec", "file=/var/lib/libvirt/vm0.mem", "--halt",
                                "--no-metadata")
        self.no_harm_is_said()
        self.assertEqual(set(self.states("vm0").values()), {"shut off"})

    @needs_postcopy
    def test_saved_on_its_target(self):
        self.ends_on_its_target("managedsave", "vm0")
        self.assertEqual(self.seen()["host"], "h2")
        self.refuses("type `virsh start vm0` on h2", "start", "vm0")
        run(NEMURI, "wake", "h2", "--config", self.controller.config, env=self.lab.environment)
        until(lambda: {host["name"]: host["state"] for host in self.controller.status()["hosts"]}["h2"] == "awake",
              60, "h2 is awake")
        self.virsh("h2", "start", "vm0")

    def test_saved_then_started_elsewhere(self):
        self.is_started_without_its_memory("h2")

    def test_saved_then_started_without_its_memory(self):
        self.is_started_without_its_memory("h1")

    # libvirt forgets the image when the VM leaves, but would load it if the VM came back.
    def test_runs_beside_old_saved_memory(self):
        self.addCleanup(self.virsh, "h1", "managedsave-remove", "vm0", check=False)
        self.virsh("h1", "managedsave", "vm0")
        self.virsh("h1", "create", f"{self.lab.folder}/hosts/h1/run/vm0.xml")
        self.lab("stat", "vm0")  # it has booted
        self.run_awake()
        self.assertIn("old saved memory", self.migrate_until("failed")["text"])
        self.virsh("h1", "suspend", "vm0")  # an emulated guest may not survive a second pass
        self.virsh("h1", "migrate", "--live", "--p2p", "--undefinesource", "vm0", self.lab("uri", "h2"), limit=120)
        self.virsh("h2", "destroy", "vm0")
        until(lambda: self.seen() is None, 60, "nemuri knows no definition")
        self.virsh("h1", "define", f"{self.lab.folder}/hosts/h1/run/vm0.xml")
        until(lambda: (self.seen() or {}).get("start"), 60, "status says how to start it")
        start = [NEMURI, "start", "vm0", "--socket", self.controller.socket]
        self.assertIn("which libvirt does not list", run(*start, check=False).stdout)
        self.lab("in", "h1", "rm", "/var/lib/libvirt/qemu/save/vm0.save")  # fails if nemuri has deleted it
        run(*start)
        self.assertIn("booted", self.virsh("h1", "domstate", "--reason", "vm0"))

    # With --undefinesource, a migration removes the definition a moment after the VM has left, without an event.
    # Here a live migration moves the VM, and an offline one removes the definition. So nemuri sees the state between.
    def test_definition_is_removed_just_after_the_vm_has_left(self):
        self.run_awake({"dry_run": True})
        self.virsh("h1", "migrate", "--live", "--p2p", "vm0", self.lab("uri", "h2"), limit=120)
        self.virsh("h2", "destroy", "vm0")
        until(lambda: (self.seen() or {}).get("state") == "shut_off", 10, "nemuri has seen the definition")
        self.virsh("h1", "migrate", "--offline", "--persistent", "--undefinesource", "vm0", self.lab("uri", "h2"))
        self.virsh("h2", "undefine", "vm0")
        until(lambda: self.seen() is None, 30, "nemuri knows no definition")

    def is_started_without_its_memory(self, host):
        self.run_awake()
        self.virsh("h1", "managedsave", "vm0")
        self.virsh(host, "create", f"{self.lab.folder}/hosts/h1/run/vm0.xml")
        until(lambda: (self.seen()["host"], self.seen()["state"]) == (host, "running"), 30, f"status shows it on {host}")
        self.virsh(host, "destroy", "vm0")
        until(lambda: "may be old" in (self.seen() or {}).get("why_not", ""), 60, "status warns of the saved memory")
        self.refuses("saved memory of it that may be old", "start", "vm0")

    # libvirt restores it paused, as if it was in a migration.
    def test_saved_while_paused(self):
        self.run_awake(OWN)
        self.virsh("h1", "suspend", "vm0")
        self.virsh("h1", "managedsave", "vm0")
        until(lambda: self.seen()["state"] == "shut_off", 30, "status shows that it is saved")
        self.virsh("h1", "start", "vm0")
        self.stays("vm0", {"h1": "paused"})
        self.no_harm_is_said()
        self.assertEqual(self.seen()["state"], "unmanaged")
        self.virsh("h1", "resume", "vm0")
        self.is_back()

    def test_destroyed_where_nemuri_had_moved_it(self):
        self.run_pool({**OWN, "power": {"manual_grace": "10m"}, "hold": {"manual": "10m"}})
        self.settled()
        self.controller.command("migrate", "vm0", "h2")
        self.virsh("h2", "destroy", "vm0")
        self.stays("vm0", {"h2": "shut off"})
        self.assertEqual(self.seen()["host"], "h2")
        self.no_harm_is_said()
        self.controller.command("start", "vm0")
        self.assertEqual(self.states("vm0"), {"h2": "running"})


class AtWork(ByHand):
    """A VM that its owner paused, or is at work on, is left as it is."""
    host_options = ("--qemu-10",)  # so it is copied first

    def begin_slow_precopy(self):
        self.run_awake({"migration": {"mode": "precopy"}})
        self.slow_link("h1", 20)
        self.migrate()
        until(self.is_copied, 60, "it is copied")

    # A pause at the moment of the switch is lost. So the next two tests hold up the migration.
    def test_paused_while_its_source_connects(self):
        rule = ("to", "10.77.0.1", "ipproto", "tcp", "sport", "16509", "blackhole")  # libvirtd's answers to h1
        self.lab("in", "h2", "ip", "rule", "add", *rule)
        self.is_paused_when(lambda: ":16509" in self.lab("in", "h1", "ss", "-Htn", "state", "syn-sent"),
                            go_on=lambda: self.lab("in", "h2", "ip", "rule", "del", *rule))

    def test_paused_while_its_target_prepares(self):
        hook = self.hook_on("h2", '[ "$2" = migrate ] || exit 0\n: >"$0.waits"\nwhile [ -e "$0" ]; do sleep 0.1; done')
        self.is_paused_when(hook.with_suffix(".waits").exists, go_on=hook.unlink)

    def is_paused_when(self, is_held_up, go_on):
        try:
            self.run_awake()
            self.migrate()
            until(is_held_up, 120, "the migration is held up")
            self.virsh("h1", "suspend", "vm0")
        finally:
            go_on()
        self.stays_paused_until_resumed()

    def test_paused_while_it_is_copied(self):
        self.begin_slow_precopy()
        self.virsh("h1", "suspend", "vm0")
        self.stays_paused_until_resumed()

    def test_paused_while_it_is_copied_and_redis_takes_no_writes(self):
        self.begin_slow_precopy()
        with fault(self.lab, "redis-read-only"):
            self.virsh("h1", "suspend", "vm0")
            self.assertEqual(until(self.paused_for_good, 60, "its move is over, and it is paused"), "h1")
        self.virsh("h1", "resume", "vm0")

    def stays_paused_until_resumed(self):
        self.assertEqual(until(self.paused_for_good, 60, "its move is over, and it is paused"), "h1")
        self.stays("vm0", {"h1": "paused"})
        self.wait(actor="migration", name="vm0", to="failed", text="its owner paused it")
        self.virsh("h1", "resume", "vm0")
        time.sleep(1)  # nemuri must not pause it again
        self.assertIsNone(self.paused_for_good())
        self.lab("stat", "vm0")  # it answers

    # As a backup script does. The `resume` waits until the migration is aborted. It works only if nemuri pauses the
    # VM again within the few milliseconds until libvirt ends the job (docs/libvirt.md). So nemuri may lose this race,
    # but not always, and never without an error for the script.
    def test_paused_and_resumed_while_it_is_copied(self):
        self.run_awake({"migration": {"mode": "precopy"}})
        self.slow_link("h1", 100)
        self.assertTrue(any(self.first_resume_works() for _ in range(5)))

    def first_resume_works(self):
        until(lambda: self.seen()["state"] == "running", 30, "vm0 may move")
        self.migrate_until("copying")
        self.virsh("h1", "suspend", "vm0")
        works = self.types("h1", "resume", "vm0").wait(60) == 0
        if not works:
            self.report("the first resume failed")
            until(self.paused_for_good, 60, "it is paused")
            self.virsh("h1", "resume", "vm0")
        self.stays("vm0", {"h1": "running"})
        return works

    # The save waits for the migration. Then libvirt pauses the VM for it, which looks like a pause by its owner.
    def test_saved_while_a_precopy_fails(self):
        self.begin_slow_precopy()
        saves = self.types("h1", "managedsave", "vm0")
        time.sleep(1)  # libvirt does not show that a command waits
        target = next(host for host, state in self.states("vm0").items() if state == "paused")
        self.virsh(target, "destroy", "vm0")
        self.assertEqual(saves.wait(60), 0)
        self.virsh("h1", "start", "vm0")

    def test_paused_while_no_controller_is_there(self):
        self.run_awake()
        self.slow_link("h1", 20)
        self.migrate_until("copying")
        self.controller.end(signal.SIGKILL)
        self.virsh("h1", "suspend", "vm0")
        self.controller = self.start()
        self.tail = self.controller.follow()
        host = until(self.paused_for_good, 60, "its move is over, and it is paused")
        self.report(f"paused on {host}: {self.tail.find(name='vm0')[-1]['text']}")
        self.virsh(host, "resume", "vm0")

    def test_paused_in_a_precopy_of_an_earlier_controller(self):
        self.begin_slow_precopy()
        self.controller.end(signal.SIGKILL)
        self.controller = self.start({"migration": {"mode": "precopy"}})
        self.tail = self.controller.follow()
        until(lambda: (self.seen() or {}).get("state") == "moving", 30, "nemuri follows the migration")
        self.virsh("h1", "suspend", "vm0")
        self.assertEqual(until(self.paused_for_good, 60, "its move is over, and it is paused"), "h1")
        self.virsh("h1", "resume", "vm0")

    def paused_for_good(self):
        """The host on which it is, once its owner's pause is all that holds it."""
        return next((host for host in self.states("vm0")
                     if self.virsh(host, "domstate", "--reason", "vm0", check=False) == "paused (user)"), None)

    def test_paused_on_a_host_that_could_sleep(self):
        self.lab("migrate", "vm0", "h2")
        self.virsh("h2", "suspend", "vm0")
        self.run_pool({"hold": {"default": "4s"}})
        paused = self.wait(actor="vm", name="vm0", to="unmanaged")
        self.stays("vm0", {"h2": "paused"})
        self.assertEqual(self.tail.find(actor="migration"), [])
        self.virsh("h2", "resume", "vm0")
        self.wait(actor="vm", name="vm0", to="running", host="h1", after=paused)


class LeftOver(ByHand):
    """What a broken migration has left on a host is no part of a later one: the VM would get old memory."""

    def postcopy(self, source, target):
        """A migration by hand that has switched, and still copies."""
        typed = self.types(source, "migrate", "--live", "--p2p", "--persistent", "--undefinesource", "--postcopy",
                           "vm0", self.lab("uri", target))
        until(lambda: self.virsh(source, "migrate-postcopy", "vm0", check=False) == "" and
              "post-copy" in self.virsh(source, "domstate", "--reason", "vm0", check=False), 30, "it has switched")
        return typed

    # The source has a part of its memory: without it, the VM would stop on its new host, half there.
    def test_stop_while_somebody_migrates_it(self):
        self.run_awake()
        self.slow_link("h2", 50)
        moves = self.postcopy("h1", "h2")
        until(lambda: self.seen().get("target") == "h2", 10, "nemuri sees the migration")
        self.refuses("the VM migrates", "stop", "--now", "vm0")
        self.assertEqual(moves.wait(120), 0)
        self.assertEqual(self.states("vm0"), {"h2": "running"})

    def test_a_half_of_an_old_migration(self):
        awake = {"power": {"never_sleep": self.lab.names}}
        self.run_pool(awake)
        self.wait(actor="vm", name="vm0", to="running")
        self.slow_link("h2", 50)
        broken = self.postcopy("h1", "h2")
        self.virsh("h1", "domjobabort", "--postcopy", "vm0")
        # The abort races with the VM's start on h2. There, QEMU may end by itself, or libvirt may wait for ever.
        self.virsh("h2", "destroy", "vm0", check=False)
        self.assertNotEqual(broken.wait(60), 0)
        mark = self.tail.mark()
        self.second_copy("h3", "create", f"{self.lab.folder}/hosts/h1/run/vm0.xml")
        self.wait(actor="vm", name="vm0", to="running", after=mark)
        self.controller.end()
        later = self.postcopy("h3", "h2")
        self.controller = self.start(awake)  # it finds three parts of the VM
        self.tail = self.controller.follow()
        self.assertEqual(later.wait(120), 0)
        self.stays("vm0", {"h1": "paused", "h2": "running"}, 5)
        self.lab("verify", "vm0")

    @needs_postcopy
    def test_a_third_host_ran_it_and_the_controller_restarts(self):
        settings = {"power": {"never_sleep": self.lab.names}, "migration": {"status_timeout": "3s"}}
        self.run_awake(settings)
        self.slow_link("h1", 24)
        mark = self.tail.mark()
        run(NEMURI, "migrate", "--socket", self.controller.socket, "--no-wait", "vm0", "h2")
        self.wait(actor="migration", to="resumed", after=mark)
        self.second_copy("h3", "create", "--paused", f"{self.lab.folder}/hosts/h1/run/vm0.xml")
        self.virsh("h3", "destroy", "vm0")
        self.virsh("h1", "domjobabort", "--postcopy", "vm0")
        self.wait(actor="migration", text="h3 has run this VM", after=mark)
        self.controller.end(signal.SIGKILL)
        self.tail = self.start(settings).follow()
        self.wait(actor="migration", text="h3 has run this VM")
        self.assertEqual(self.tail.find(to="recovering"), [])


if __name__ == "__main__":
    unittest.main()
