#!/usr/bin/python3
"""Vagrant, a Prometheus exporter and clients of storage on the pool's libvirt sockets."""
import concurrent.futures
import os
import re
import socket
import subprocess
import unittest
import urllib.error
import urllib.request

import libvirt

from lab import SHARED, until
from other_tools import ToolsTest, disk, tiny_vm

libvirt.registerErrorHandler(lambda *_: None, None)

VAGRANTFILE = """Vagrant.configure("2") do |config|
  config.vm.define "box"
  config.vm.provider :libvirt do |libvirt|
    libvirt.uri = ENV["LIBVIRT_DEFAULT_URI"]
    libvirt.driver = "qemu"
    libvirt.cpu_mode = "custom"
    libvirt.cpu_model = "qemu64"
    libvirt.memory = 64
    libvirt.default_prefix = ""
    libvirt.mgmt_attach = false
    libvirt.storage_pool_name = "shared"
    libvirt.storage :file, size: "8M", type: "qcow2", cache: "none"
    libvirt.boot "network"
  end
end
"""

# Calls that look like reads. libvirt's read-only socket allows some, and refuses the others.
READS = {
    "XML": lambda pool, vm: vm.XMLDesc(),
    "XML with passwords": lambda pool, vm: vm.XMLDesc(libvirt.VIR_DOMAIN_XML_SECURE),
    "XML for a migration": lambda pool, vm: vm.XMLDesc(libvirt.VIR_DOMAIN_XML_MIGRATABLE),
    "counters": lambda pool, vm: vm.blockStats("vda"),
    "memory of the guest": lambda pool, vm: vm.memoryPeek(0, 16, libvirt.VIR_MEMORY_PHYSICAL),
    "screenshot": lambda pool, vm: vm.screenshot(pool.newStream(), 0),
    "screen": lambda pool, vm: vm.openGraphicsFD(0),
    "period of statistics": lambda pool, vm: vm.setMemoryStatsPeriod(1, libvirt.VIR_DOMAIN_AFFECT_LIVE),
    "capabilities": lambda pool, vm: pool.getCapabilities(),
    "capabilities for domains": lambda pool, vm: pool.getDomainCapabilities(),
    "value of a secret": lambda pool, vm: pool.listAllSecrets()[0].value(),
    "volumes": lambda pool, vm: pool.storagePoolLookupByName("shared").listVolumes(),
    "refresh": lambda pool, vm: pool.storagePoolLookupByName("shared").refresh(),
    "download": lambda pool, vm: pool.storageVolLookupByPath(f"{SHARED}/a.qcow2").download(pool.newStream(), 0, 0),
    "suspend": lambda pool, vm: vm.suspend(),
}


def outcomes(pool):
    """The error code of each call; None if it works."""
    def outcome(call):
        try:
            call(pool, pool.lookupByName("a"))
        except libvirt.libvirtError as error:
            return error.get_error_code()
        return None
    return {name: outcome(call) for name, call in READS.items()}


class Clients(ToolsTest):
    hosts = 2

    def connect(self, uri, opens=libvirt.open):
        connection = opens(uri)
        self.addCleanup(connection.close)
        return connection

    def start_on(self, host, name):
        self.pool(f"vol-create-as shared {name}.qcow2 8M --format qcow2")
        devices = disk(f"{SHARED}/{name}.qcow2") + "<interface type='bridge'><source bridge='br0'/></interface>"
        self.virsh(host, f"define {self.file('vm.xml', tiny_vm(name, devices))}; start {name}")
        self.wait(actor="vm", name=name, to="running")

    def test_vagrant_makes_a_vm_and_finds_it_after_a_move(self):
        self.begin(awake=("h1", "h2"))
        self.file("Vagrantfile", VAGRANTFILE)
        self.environment["VAGRANT_CHECKPOINT_DISABLE"] = "1"  # it would ask its makers for news
        self.typed("vagrant", "up", "--provider", "libvirt")
        self.wait(actor="vm", name="box", to="running")
        self.move("box", "h2" if self.vm("box")["host"] == "h1" else "h1")
        self.assertRegex(self.typed("vagrant", "status"), r"box +running")
        self.typed("vagrant", "destroy", "--force")
        self.assertEqual(self.states("box"), {})
        self.assertEqual(self.pool("vol-list shared"), "")

    def test_the_read_only_socket_refuses_what_libvirt_refuses(self):
        self.begin(awake=("h1", "h2"))
        self.start_on("h2", "a")
        admin = self.connect(self.uri)
        secret = admin.secretDefineXML("<secret><usage type='ceph'><name>vms</name></usage></secret>")
        self.addCleanup(secret.undefine)
        secret.setValue(b"key")
        self.virsh("h2", "pool-refresh shared")
        expected = outcomes(self.connect(self.lab("uri", "h2"), libvirt.openReadOnly))
        self.assertEqual(set(expected.values()), {None, libvirt.VIR_ERR_OPERATION_DENIED})
        self.assertEqual(outcomes(self.connect(self.nemuri("uri", "--read-only"))), expected)

    def test_a_dead_host_does_not_end_a_scrape(self):
        self.begin(awake=("h1", "h2"))
        self.start_on("h1", "a")
        self.start_on("h2", "b")
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = f"127.0.0.1:{free.getsockname()[1]}"
        self.spawn("prometheus-libvirt-exporter", "--web.listen-address", address,
                   "--libvirt.uri", self.nemuri("uri", "--read-only"), stderr=subprocess.DEVNULL)

        def scrape():
            try:
                with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                        f"http://{address}/metrics", timeout=90) as page:
                    return page.read().decode()
            except urllib.error.URLError:
                return ""

        def bytes_read(vm, page):
            found = re.search(rf'libvirt_domain_block_stats_read_bytes_total{{domain="{vm}".*}} (\d+)', page)
            return int(found[1]) if found else None
        before = until(lambda: bytes_read("b", scrape()), 30, "b has read its boot sector")
        self.lab.let_wakes_fail("h2")
        self.addCleanup(self.lab.let_wakes_fail, "h2", False)
        self.lab("crash", "h2")
        for _ in range(2):  # the first scrape begins before nemuri has noticed
            page = scrape()
            self.assertIn("\nlibvirt_up 1", page)
            self.assertIsNotNone(bytes_read("a", page))
            self.assertGreaterEqual(bytes_read("b", page), before)

    def test_a_host_without_its_mount_does_not_answer_for_the_volumes(self):
        self.begin(awake=("h1", "h2"))
        self.start_on("h2", "db")
        pool = self.connect(self.uri)
        blind = pool.getHostname()  # the host that this connection asks first
        other = {"h1": "h2", "h2": "h1"}[blind]
        self.move("db", other)
        mend = self.break_storage(blind, "unmounted")
        self.lab("restart-libvirtd", blind)
        until(lambda: "mount_lost" in str(self.controller.status()["alerts"]), 120, "nemuri knows of the lost mount")
        self.assertEqual(pool.storageVolLookupByKey(f"{SHARED}/db.qcow2").name(), "db.qcow2")
        shared = pool.storagePoolLookupByName("shared")
        self.assertEqual(shared.listVolumes(), ["db.qcow2"])
        shared.createXML("<volume><name>new.raw</name><capacity>1048576</capacity></volume>")
        self.assertEqual(self.on(blind, f"ls {SHARED}"), "")
        self.assertEqual(self.on(other, f"ls {SHARED}").split(), ["db.qcow2", "new.raw"])

        mend()
        until(lambda: "mount_lost" not in str(self.controller.status()["alerts"]), 60, "the mount is back")
        self.assertEqual(sorted(shared.listVolumes()), ["db.qcow2", "new.raw"])

    def test_parallel_downloads_on_one_connection_all_end(self):
        self.begin()
        contents = {f"seed{n}.iso": os.urandom(200_000).hex() for n in range(4)}
        for name, content in contents.items():
            self.pool(f"vol-create-as shared {name} {len(content)}")
            self.pool(f"vol-upload {name} {self.file(name, content)} shared")
        pool = self.connect(self.uri)

        def download(name):
            stream, parts = pool.newStream(), []
            pool.storageVolLookupByPath(f"{SHARED}/{name}").download(stream, 0, 0)
            stream.recvAll(lambda _, part, __: parts.append(part), None)
            stream.finish()
            return b"".join(parts).decode() == contents[name]
        with concurrent.futures.ThreadPoolExecutor(len(contents)) as threads:
            self.assertTrue(all(threads.map(download, list(contents) * 100, timeout=120)))


if __name__ == "__main__":
    unittest.main()
