"""A pool whose hosts power off, and the tools that people use on it. tools/ has their inputs."""
import os
import pathlib
import subprocess
import time

from lab import LAB_TOOL, NEMURI, SHARED, merged, run, until
from pool import PoolTest

INPUTS = pathlib.Path(__file__).with_name("tools")
VIRT_INSTALL = "virt-install --memory 128 --osinfo generic --network bridge=br0 --graphics none --noautoconsole".split()


def tiny_vm(name, devices=""):
    """It has no guest, so it starts at once."""
    return (f"<domain type='qemu'><name>{name}</name><memory unit='MiB'>64</memory><os><type>hvm</type></os><features><acpi/></features>"
            f"<devices>{devices}</devices></domain>")


def disk(path, kind="qcow2"):
    return (f"<disk type='file'><driver name='qemu' type='{kind}' cache='none'/><source file='{path}'/>"
            "<target dev='vda' bus='virtio'/></disk>")


class ToolsTest(PoolTest):
    guests, host_options = [], ("--storage", "--no-s3")

    def begin(self, awake=("h1",), **settings):
        """Each host has the storage pool `shared`, with a UUID of its own."""
        self.on("h1", f"rm -rf {SHARED}/*")
        for host in self.lab.names:
            self.on(host, f"mkdir -p /var/lib/libvirt/boot; virsh 'pool-define-as shared dir --target {SHARED}; pool-autostart shared; pool-start shared; pool-refresh shared'")
        hosts = [{**host, "power_command": [LAB_TOOL, "power", host["name"]]} for host in self.lab.equal_hosts(awake=1)]
        self.settings = merged({"hosts": hosts, "power": {"never_sleep": list(awake)}}, settings)
        self.run_awake(self.settings, awake=list(awake))
        self.environment = dict(os.environ, NEMURI_SOCKET=self.controller.socket, HOME=self.lab.scratch, LC_ALL="C.UTF-8",
                                PATH="/usr/bin:" + os.environ["PATH"])
        self.uri = self.environment["LIBVIRT_DEFAULT_URI"] = self.nemuri("uri")

    def typed(self, *words, **options):
        """On the management node."""
        return run(*map(str, words), env=self.environment, cwd=self.lab.scratch, stdin=subprocess.DEVNULL, limit=180, **options).stdout.strip()

    def nemuri(self, *words, **options):
        return self.typed(NEMURI, *words, **options)

    def pool(self, line, **options):
        return self.typed("virsh", "-q", line, **options)

    def on(self, host, line, **options):
        return self.lab("in", host, "sh", "-c", line, **options)

    def spawn(self, *words, **options):
        process = subprocess.Popen(words, env={**self.environment, **self.lab.environment, "HOME": self.lab.scratch}, start_new_session=True, **options)
        self.addCleanup(process.communicate)
        self.addCleanup(lambda: process.poll() is None and os.killpg(process.pid, 9))
        return process

    def file(self, name, text):
        path = pathlib.Path(self.lab.scratch, name)
        path.write_text(text, encoding="utf-8")
        return str(path)

    def vm(self, name):
        return next((vm for vm in self.controller.status()["vms"] if vm["name"] == name), {})

    def inhibitors(self, subject):
        return [one["name"] for one in self.controller.status()["inhibitors"] if one["subject"] == subject and one["name"] != "grace"]

    def is_free(self, name):
        until(lambda: self.vm(name).get("state") == "running" and not self.inhibitors(name), 60, f"{name} may move")

    def move(self, name, host):
        """A host of the lab has one core. It admits no VM while a backup or its own boot uses that."""
        def arrives():
            try:
                return self.vm(name)["host"] == host or self.nemuri("migrate", name, host) is not None
            except AssertionError as refusal:
                self.assertIn("not enough CPU", str(refusal))
                return time.sleep(1)
        self.is_free(name)
        until(arrives, 60, f"{host} has CPU for {name}")

    def is_off(self, host):
        until(lambda: (host, "asleep") in [(one["name"], one["state"]) for one in self.controller.status()["hosts"]], 120, f"{host} is off")

    def play(self, uri, **options):
        """The Ansible play for an1, whose disk QEMU does not lock."""
        self.on("storage", "pgrep qemu-nbd || { truncate -s 64M /srv/an1; qemu-nbd --fork -t -e 8 -f raw /srv/an1; } >/dev/null 2>&1")
        return self.typed("ansible-playbook", INPUTS / "ansible/play.yml", "-e", f'{{"uri": "{uri}"}}', **options)

    def terraform(self, verb, uri, **options):
        return self.typed("/usr/bin/python3", INPUTS / "terraform/replay.py", verb, uri, INPUTS / "terraform/tf1.xml", **options)
