#!/usr/bin/python3
"""Real hosts whose storage or network is wrong: the VM stays unharmed, and doctor names the cause."""
import json
import pathlib
import signal
import socket
import unittest

from lab import NEMURI, SHARED, STORAGE_ADDRESS, run, until
from pool import PoolTest

VOLUME = """<disk type='volume' device='disk'><driver name='qemu' type='qcow2'/>
<source pool='images' volume='web.qcow2'/><target dev='vda' bus='virtio'/></disk>"""
NIC = "<interface type='network'><source network='{}'/><model type='virtio'/></interface>"
VNC = "<graphics type='vnc' port='5977' listen='0.0.0.0'/>"
LOCAL = "/var/lib/libvirt"  # each host has its own


class TargetCheck(PoolTest):
    guests, host_options = [], ["--storage"]

    def setUp(self):
        super().setUp()
        hosts = [{"name": name, "may_sleep": False} for name in self.lab.names]
        self.settings = {"hosts": hosts, "admission": {"ticket_timeout": "12s"}}
        self.run_pool(self.settings)

    def file(self, text):
        path = pathlib.Path(self.lab.scratch, "given.xml")
        path.write_text(text, encoding="utf-8")
        return str(path)

    def shell(self, host, line):
        return self.lab("in", host, "sh", "-ec", line)

    def doctor(self, *words):
        return run(NEMURI, "doctor", "--config", self.controller.config, *words, check=False)

    def migrate(self, vm, host):
        return run(NEMURI, "migrate", vm, host, "--socket", self.controller.socket, check=False, limit=120)

    def is_refused(self, vm, why):
        mark = self.tail.mark()
        for done in (self.migrate(vm, "h2"), self.doctor(vm)):
            self.assertEqual(done.returncode, 1, done.stdout)
            self.assertRegex(done.stdout, why)
        self.assertEqual(self.wait(actor="vm", name=vm, to="running", after=mark)["from"], "waiting")

    def moves(self, vm, host):
        done = self.migrate(vm, host)
        self.assertEqual(done.returncode, 0, done.stdout)

    def start_as_terraform_would(self):
        """A volume with a backing file, made after h2 has read the pool, and a network by name."""
        lan = self.file("<network><name>lan</name><forward mode='bridge'/><bridge name='br0'/></network>")
        for host in self.lab.names:
            self.virsh(host, "pool-create-as", "images", "dir", "--target", SHARED)
            self.virsh(host, "net-create", lan)
            self.shell(host, f"truncate -s 1M {LOCAL}/base.img")
        self.shell("h1", f"qemu-img create -q -f qcow2 -F raw -b {LOCAL}/base.img {SHARED}/web.qcow2 1G")
        self.virsh("h1", "pool-refresh", "images")
        self.lab("guest", "h1", "web", "--persistent", "--disk", VOLUME, "--nic", NIC.format("lan"), "--device", VNC)
        self.wait(actor="vm", name="web", to="running")

    def test_a_vm_moves_only_when_its_target_is_right(self):
        self.start_as_terraform_would()
        self.lab("storage", "h2", "unmounted")
        self.shell("h2", f"qemu-img create -q -f qcow2 {SHARED}/web.qcow2 1G")
        self.is_refused("web", "is not on shared storage on h2")
        self.assertIn("not_ready", json.dumps(self.controller.status()))
        self.assertIn("last migration of web", self.doctor().stdout)
        self.lab("storage", "h2", "read-only")
        self.is_refused("web", "is read-only on h2")
        self.lab("storage", "h2", "mend")
        self.lab("storage", "h2", "hung")
        self.is_refused("web", "on h2 has not ended in time")
        self.lab("storage", "h2", "unmounted")
        self.shell("h2", f"glusterfs -s {STORAGE_ADDRESS} --volfile-id=vms -l /dev/null {SHARED} >/dev/null 2>&1")
        self.is_refused("web", "GlusterFS on h2 caches the length")
        self.lab("storage", "h2", "unmounted")
        self.lab("storage", "h2", "mend")
        self.shell("h2", f"echo other 1<>{LOCAL}/base.img")
        self.is_refused("web", "base.img on h2 is not the same")
        definition = f"{self.lab.folder}/hosts/h1/run/web.xml"  # names only the volume
        self.assertIn("base.img on h2 is not the same", self.doctor(definition).stdout)
        self.shell("h2", f"head -c 1M /dev/zero >{LOCAL}/base.img; ip link set br0 type bridge stp_state 1")
        self.is_refused("web", "network lan on h2 runs STP")
        self.shell("h2", "ip link set br0 type bridge stp_state 0; mount -o remount,bind,ro /etc/libvirt")
        self.is_refused("web", "/etc/libvirt is read-only on h2")
        self.shell("h2", "mount -o remount,bind,rw /etc/libvirt")
        self.moves("web", "h2")
        self.assertNotIn("not_ready", json.dumps(self.controller.status()))
        with socket.create_connection(("10.77.0.2", 5977)):
            until(lambda: "console is open" in run(NEMURI, "explain", "web", "--socket", self.controller.socket).stdout,
                  60, "the console counts as open")
        self.lab.verify("web")
        self.shell("h1", f"cd {SHARED}; cp web.qcow2 new; mv new web.qcow2")
        self.assertIn("was deleted or replaced", self.migrate("web", "h1").stdout)
        self.virsh("h2", "destroy", "web")
        self.replay()

    def test_a_vm_on_a_local_network_stays_until_a_rule_allows_it(self):
        for host in self.lab.names:
            self.shell(host, "ip link add inner type bridge; ip link set inner up")
            self.wait(actor="host", name=host, to="awake")
        vm = self.file("<domain type='qemu'><name>own</name><memory unit='MiB'>16</memory><os><type>hvm</type></os>"
                       "<devices><interface type='bridge'><source bridge='inner'/></interface></devices></domain>")
        done = self.doctor(vm)
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertIn("no (network): own -> h2", done.stdout)
        self.virsh("h1", "create", vm)
        alone = self.wait(actor="vm", name="own", to="unmanaged")
        self.assertIn("is not bridged to the LAN", alone["text"])
        self.controller.configure({**self.settings, "rules": [{"vms": ["*"], "allow": ["inner"]}]})
        self.controller.send(signal.SIGHUP)
        self.assertEqual(self.doctor(vm).returncode, 0)
        self.wait(actor="vm", name="own", to="running", after=alone)
        self.moves("own", "h2")


if __name__ == "__main__":
    unittest.main()
