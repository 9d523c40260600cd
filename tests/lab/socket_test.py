#!/usr/bin/python3
"""Real tools on the pool's libvirt socket. NEMURI_MINUTES=20 lets the last case run that long."""
import concurrent.futures
import itertools
import os
import pathlib
import re
import signal
import socket
import subprocess
import threading
import time
import unittest

import libvirt

from lab import SHARED, content_of, until
from other_tools import VIRT_INSTALL, ToolsTest, disk, tiny_vm

libvirt.registerErrorHandler(lambda *_: None, None)
libvirt.virEventRegisterDefaultImpl()
threading.Thread(target=lambda: list(iter(libvirt.virEventRunDefaultImpl, -1)), daemon=True).start()


class Socket(ToolsTest):
    hosts = 3

    def connect(self):
        connection = libvirt.open(self.uri)
        self.addCleanup(lambda: connection.isAlive() and connection.close())
        return connection

    def test_a_migration_is_invisible_and_a_sleeping_host_stays_asleep(self):
        self.begin()
        pool, events = self.connect(), []
        pool.domainEventRegisterAny(None, libvirt.VIR_DOMAIN_EVENT_ID_LIFECYCLE, lambda _, vm, event, *rest: events.append(event), None)
        vm = pool.defineXML(tiny_vm("a").replace("<os>", "<title>my VM</title><os>"))
        vm.setAutostart(1)
        vm.create()
        until(lambda: libvirt.VIR_DOMAIN_EVENT_STARTED in events, 30, "the event of the start")
        before = list(events)

        def view():
            return ([(one.name(), one.ID()) for one in pool.listAllDomains()], vm.state()[0], vm.autostart(), vm.isPersistent(),
                    vm.XMLDesc().split("\n")[0], [figures["state.state"] for _, figures in pool.getAllDomainStats()])
        at_rest = view()
        with concurrent.futures.ThreadPoolExecutor() as threads:
            moves = threads.submit(lambda: [self.move("a", host) for host in ("h2", "h1", "h3")])
            while not moves.done():
                self.assertEqual(view(), at_rest)
                time.sleep(0.01)
            moves.result()
        self.assertEqual(events, before)
        self.assertIn("nemuri migrate", self.pool("migrate --live a " + self.lab("uri", "h1"), check=False))

        vm.setAutostart(0)
        vm.destroy()
        self.assertEqual(pool.listDefinedDomains(), ["a"])
        self.is_off("h3")
        ends = [libvirt.VIR_DOMAIN_EVENT_SHUTDOWN, libvirt.VIR_DOMAIN_EVENT_STOPPED]  # QEMU may end before it has sent the first
        self.assertIn(events[len(before):], (ends, ends[1:]))
        wakes = self.lab.wakes_of("h3")
        for line, text in (("list --all --title", "shut off +my VM"), ("dominfo a", "65536 KiB"), ("dumpxml a", "<name>a<"),
                           ("vcpucount a", "maximum +config +1"), ("domstats a", "state.state=5"), ("snapshot-list a", "^$"), ("pool-info shared", "running")):
            self.assertRegex(self.pool(line), text)
        self.assertIn("not running", self.pool("shutdown a", check=False))
        self.assertEqual(self.lab.wakes_of("h3"), wakes)
        self.pool("start a --paused")
        self.assertEqual(self.states("a"), {"h3": "paused"})
        self.replay()

    def test_a_change_waits_for_a_migration_and_a_failure_ends_only_its_calls(self):
        self.begin(awake=("h1", "h2"), hold={"manual": "10m"})
        self.pool(f"define {self.file('a.xml', tiny_vm('a'))}; start a")
        self.is_free("a")
        self.slow_link("h1", 1)
        self.wait(actor="migration", name="a", to="copying", after=self.migrate("a"))
        self.pool("desc a --live --config changed")
        self.assertEqual(self.virsh("h2", "desc", "a", "--config"), "changed")

        self.nemuri("inhibit", "h3")
        self.virsh("h3", "define", self.file("c.xml", tiny_vm("c")))
        until(lambda: "c" in self.pool("list --all --name").split(), 30, "nemuri knows c")
        self.nemuri("inhibit", "--end", "h3")
        self.is_off("h3")
        self.lab.let_wakes_fail("h3")
        waits = self.spawn("virsh", "autostart", "c", stderr=subprocess.DEVNULL)
        until(lambda: self.inhibitors("c"), 30, "the call waits for h3")
        self.controller.end(signal.SIGKILL)
        self.assertEqual(waits.wait(30), 1)
        self.lab.let_wakes_fail("h3", False)
        self.run_pool(self.settings)
        self.assertEqual(self.pool("list --name"), "a")

        pool = self.connect()
        self.lab("kill-libvirtd", "h2")
        self.addCleanup(self.lab, "start-libvirtd", "h2")
        self.assertRaisesRegex(libvirt.libvirtError, "h2", pool.lookupByName("a").suspend)
        pool.defineXML(tiny_vm("b")).create()
        self.assertEqual(sorted(vm.name() for vm, _ in pool.getAllDomainStats()), ["a", "b", "c"])
        until(lambda: not self.inhibitors("c"), 60, "the inhibitor of the lost call ends")

    def test_volumes_secrets_and_consoles(self):
        self.begin()
        pool = self.connect()
        secret = pool.secretDefineXML("<secret><usage type='ceph'><name>vms</name></usage></secret>")
        secret.setValue(b"key")
        screen = "<graphics type='vnc' listen='0.0.0.0'/><serial type='pty'/>"
        vm = pool.createXML(tiny_vm("a", screen).replace("</os>", "<bios useserial='yes'/></os>"))
        self.move("a", "h2")
        self.assertEqual(self.virsh("h2", "secret-get-value", "--plain", secret.UUIDString()), "key")

        data = self.file("data", os.urandom(8 << 20).hex())
        self.pool(f"vol-create-as shared data 16M; vol-upload data {data} shared; vol-download data {data}.back shared")
        self.assertTrue(content_of(data) == content_of(data + ".back"))
        vm.attachDevice("<disk type='volume'><source pool='shared' volume='data'/><target dev='vdb' bus='virtio'/></disk>")

        with socket.socket(fileno=vm.openGraphicsFD(0)) as vnc:
            vnc.settimeout(30)
            self.assertEqual(vnc.recv(3), b"RFB")
        console, seen = pool.newStream(libvirt.VIR_STREAM_NONBLOCK), bytearray()
        vm.openConsole(None, console)
        vm.reset()
        until(lambda: seen.extend(b"" if (part := console.recv(4096)) == -2 else part) or b"BIOS" in seen, 60, "the console's text")
        self.wait(actor="vm", name="a", text="its console is open")
        console.abort()

    def test_what_terraform_has_made_on_one_host_is_still_found(self):
        self.begin()
        self.nemuri("inhibit", "h3")
        path = "/var/lib/libvirt/local/init.iso"
        for host in ("h1", "h3"):
            self.virsh(host, f"pool-define-as local dir --target {os.path.dirname(path)}; pool-autostart local; pool-start --build local")
        self.virsh("h3", f"vol-create-as local init.iso 1M; define {self.file('a.xml', tiny_vm('a', disk(path, 'raw')))}")
        uuid = self.virsh("h3", "pool-uuid", "shared")
        until(lambda: "updated" in self.typed("virsh", "desc", "a", "--config", "kept", check=False), 30, "nemuri has read the VM")
        self.nemuri("inhibit", "--end", "h3")
        self.is_off("h3")
        pool, wakes = self.connect(), self.lab.wakes_of("h3")
        self.assertTrue(pool.storagePoolLookupByUUIDString(uuid).isActive())
        self.assertRaises(libvirt.libvirtError, pool.storageVolLookupByKey, path + ".old")
        self.assertEqual(self.lab.wakes_of("h3"), wakes)
        self.assertEqual(pool.storageVolLookupByKey(path).name(), "init.iso")
        self.nemuri("inhibit", "h3")
        self.on("h1", f"touch {path}; virsh pool-refresh local")
        self.pool("undefine a --remove-all-storage")
        self.on("h3", f"test ! -e {path}")
        self.on("h1", f"rm {path}")
        self.assertIn("single host", self.pool("pool-define-as vg logical", check=False))

    def test_vms_that_are_defined_at_once_all_get_room(self):
        self.begin(hold={"manual": "10m"})
        pool = self.connect()
        half = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") >> 21  # MiB of a host
        with concurrent.futures.ThreadPoolExecutor() as threads:
            vms = list(threads.map(lambda name: pool.defineXML(tiny_vm(name).replace(">64<", f">{half}<")), "abc"))
            list(threads.map(libvirt.virDomain.create, vms))
        self.assertEqual(sorted(host for name in "abc" for host in self.states(name)), self.lab.names)

    def test_with_all_tools_while_vms_move_and_hosts_power_off(self):
        self.begin(power={"max_cycles_per_day": 0})
        self.on("h1", f"cd {SHARED}; head -c 8M /dev/urandom >db.want; qemu-img convert -O qcow2 db.want db.qcow2")
        self.pool(f"define {self.file('db.xml', tiny_vm('db', disk(SHARED + '/db.qcow2')))}; start db")
        log = pathlib.Path(self.lab.scratch, "virt-manager.log")
        with log.open("w") as out:
            manager = self.spawn("env", "GSETTINGS_BACKEND=memory", "NO_AT_BRIDGE=1", f"TMPDIR={self.lab.scratch}", "xvfb-run", "-a", "dbus-run-session",
                                 "/usr/bin/python3", "/usr/bin/virt-manager", "--debug", "-c", self.uri, stdout=out, stderr=out)
        until(lambda: "domain=db" in log.read_text(), 120, "virt-manager lists db")
        self.play(self.uri)
        end = time.monotonic() + 60 * float(os.environ.get("NEMURI_MINUTES", "1.5"))

        def repeat(*steps):
            for rounds in itertools.count(1):
                for step in steps:
                    step()
                if time.monotonic() > end:
                    return rounds
        with concurrent.futures.ThreadPoolExecutor() as threads:
            jobs = [threads.submit(repeat, *steps) for steps in (
                [self.stir], [self.use_virsh], [self.use_terraform, self.use_ansible, self.install, self.back_up])]
            rounds = [job.result() for job in jobs]
        self.assertIsNone(manager.poll())
        # It also asks for the VMs that the test has just deleted.
        self.assertEqual(re.findall('Traceback|nemuri: (?!Domain not found.*"(?:tf1|ci1)").*', log.read_text()), [])
        self.assertEqual(sorted(self.pool("list --all --name").split()), ["an1", "db"])
        self.assertEqual(self.tail.find(text="can destroy"), [])
        moves, sleeps = len(self.tail.find(actor="migration", to="complete")), len(self.tail.find(actor="host", to="asleep"))
        self.assertGreater(min(moves, sleeps), 3)
        self.report(f"{rounds[2]} rounds of all tools, {rounds[1]} of virsh, {moves} migrations, {sleeps} poweroffs")
        self.replay()

    def stir(self):
        """A VM that is in use refuses to move."""
        for host in ("h2", "h3", "h1"):
            for vm in ("an1", "db"):
                self.nemuri("migrate", vm, host, check=False)
            time.sleep(5)

    def use_virsh(self):
        word = str(time.monotonic())
        for line in ("dominfo db", "domstats", "domblkinfo db vda", "vol-list shared", f"desc an1 --live --config {word}"):
            self.pool(line)
        time.sleep(8)
        self.assertEqual(self.pool("desc an1 --config"), word)

    def use_ansible(self):
        self.assertIn("changed=0", self.play(self.uri))

    def use_terraform(self):
        self.assertEqual(self.terraform("apply", self.uri), "apply complete")
        self.move("tf1", "h3" if self.vm("tf1")["host"] == "h2" else "h2")
        self.assertEqual(self.terraform("apply", self.uri), "")
        self.assertEqual(self.terraform("destroy", self.uri), "destroy complete")
        self.assertEqual(self.states("tf1"), {})
        os.remove(f"{self.lab.scratch}/replay.state")

    def install(self):
        self.typed("unshare", "-m", "sh", "-c", 'mount -t tmpfs none /var/lib/libvirt; exec "$0" "$@"',  # so it uploads its ISO
                   *VIRT_INSTALL, "--name", "ci1", "--import", "--disk", "pool=shared,size=0.1,cache=none", "--cloud-init", "disable=on")
        self.pool("destroy ci1")
        self.pool("undefine ci1 --storage hda")

    def back_up(self):
        self.nemuri("inhibit", "db")
        self.on(self.vm("db")["host"], f"set -e; cd {SHARED}; rm -rf backup restored; virtnbdbackup -d db -l copy -S /run -f /run/nbd -o backup; "
                "virtnbdrestore -L /run/restore.log -f /run/nbd2 -i backup -o restored; qemu-img compare db.want restored/db.qcow2")
        self.nemuri("inhibit", "--end", "db")


if __name__ == "__main__":
    unittest.main()
