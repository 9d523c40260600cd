"""Plays the controller for the copiers of two lab hosts, one order at a time."""
import json
import socket
import subprocess
import xml.etree.ElementTree as xml

from lab import LAB_TOOL, NEMURI
from local_disks import ROOT, outside


def address_of(host):
    return f"10.77.0.{host[1:]}"


class Order:
    """A copier that runs. Its input stays open until the end, as the agent's connection does."""

    def __init__(self, lab, host, order):
        self.socket, theirs = socket.socketpair()
        with theirs:
            self.process = subprocess.Popen(
                [LAB_TOOL, "in", host, "env", f"NEMURI_ROOT={ROOT}", NEMURI, "agent", "--copier"],
                stdin=theirs, stdout=theirs, env=lab.environment)
        self.socket.settimeout(120)
        self.socket.sendall(json.dumps(order).encode() + b"\n")
        self.lines = self.socket.makefile()

    def next_report(self):
        return json.loads(self.lines.readline())

    def call_off(self):
        self.socket.shutdown(socket.SHUT_WR)

    def end(self):
        """Returns the last report."""
        with self.socket, self.lines:
            last = json.loads(self.lines.readlines()[-1])
        self.process.wait()
        return last


class Copiers:
    def __init__(self, lab):
        self.lab, self.move = lab, 0

    def begin(self, vm, source, target):
        self.vm, self.source, self.target, self.move = vm, source, target, self.move + 1
        self.files = self.must("list")["files"]

    def start(self, step, link=None, **more):
        on_source = step in ("list", "freeze", "send", "release", "retire", "thaw")
        host, peer = (self.source, self.target) if on_source else (self.target, self.source)
        return Order(self.lab, host, {
            "step": step, "vm": self.vm, "move": self.move, "peer": peer, "files": [] if step == "list" else self.files,
            "link": {"peer_name": address_of(peer), "address": address_of(self.target), **(link or {})}, **more})

    def attempt(self, step, **more):
        return self.start(step, **more).end()

    def must(self, *steps, **more):
        for step in steps:
            report = self.attempt(step, **more)
            assert report["outcome"] == "done", f"{step}: {report}"
        return report

    def start_copy(self, **link):
        receiver = self.start("receive")
        first = receiver.next_report()
        assert first["outcome"] == "running", first
        return self.start("send", {"port": first["port"], **link}), receiver

    def copy(self):
        """Returns the bytes that the source has sent."""
        reports = [order.end() for order in self.start_copy()]
        assert [report["outcome"] for report in reports] == ["done", "done"], reports
        return reports[0]["progress"]["sent_bytes"]

    def mirror(self, before):
        """Migrates the VM with its overlays. `before` has its two XMLs from before the freeze."""
        for name, text in before.items():
            outside(self.lab, self.source, f"{ROOT}/{name}.xml").write_text(text)
        disks = ",".join(self.must("release")["mirrored"])
        self.lab("in", self.source, "virsh", "migrate", "--live", "--p2p", "--suspend", "--persistent",
                 "--undefinesource", "--copy-storage-inc", "--copy-storage-synchronous-writes",
                 "--migrate-disks", disks, "--xml", f"{ROOT}/live.xml", "--persistent-xml", f"{ROOT}/defined.xml",
                 xml.fromstring(before["live"]).findtext("name"), self.lab("uri", self.target),
                 "--migrateuri", f"tcp://{address_of(self.target)}")
