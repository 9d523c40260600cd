"""Hosts for libvirt's test driver, and `nemuri plan` on them. Each of their VMs uses one core."""
import json
import os
import pathlib
import subprocess
import tempfile
import unittest
from xml.sax.saxutils import escape

NEMURI = os.environ["NEMURI"]


def vm(name, gib=4, vcpus=4, disk=None, devices="", labels=""):
    if disk:
        devices += f"<disk type='file' device='disk'><source file='{disk}'/><target dev='vda'/></disk>"
    metadata = f"<metadata><labels xmlns='urn:nemuri'>{labels}</labels></metadata>" if labels else ""
    return (f"<domain type='test'><name>{escape(name)}</name>{metadata}<memory unit='KiB'>{round(gib * 2**20)}</memory>"
            f"<vcpu>{vcpus}</vcpu><os><type>hvm</type></os><devices>{devices}</devices></domain>")


def storage_pool(path, kind="dir", volumes=()):
    source = "<source><host name='nas'/><dir path='/export'/></source>" if kind == "netfs" else ""
    listed = "".join(f"<volume><name>{name}</name><capacity>1</capacity></volume>" for name in volumes)
    return (f"<pool type='{kind}'><name>{os.path.basename(path)}</name>{source}"
            f"<target><path>{path}</path></target>{listed}</pool>")


class WithHosts(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="nm-")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def host(self, name, *content, cores=32, gib=64):
        """Returns its URI."""
        path = self.folder / f"{name}.xml"
        path.write_text(f"<node><cpu><nodes>1</nodes><sockets>1</sockets><cores>{cores}</cores><threads>1</threads>"
                        f"<active>{cores}</active></cpu><memory>{gib * 2**20}</memory>{''.join(content)}</node>",
                        encoding="utf-8")
        return f"test://{path}"

    def file(self, name, text):
        (self.folder / name).write_text(text, encoding="utf-8")
        return str(self.folder / name)

    def plan(self, *words):
        watch = [] if {"--watch", "--loads"} & set(words) else ["--watch", "1s"]
        return subprocess.run([NEMURI, "plan", *watch, *words], capture_output=True, text=True, timeout=300)

    def answer(self, *words):
        done = self.plan("--json", *words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)
