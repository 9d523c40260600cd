#!/usr/bin/python3
"""The meters of docs/energy.md under a running controller: Debian's upsd and node exporter, a
pseudo-terminal, and Python's web server in place of a smart plug."""
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "web"))
from running_pool import NEMURI, until  # noqa: E402

PDU = "ups.status: OL\noutlet.3.realpower: 101\n"
HOSTS = "hosts:\n" + "".join(f"  - {{name: srv{n}, may_sleep: false}}\n" for n in (1, 2, 3))
PLUG = "rpc/Switch.GetStatus"


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as free:
        return free.getsockname()[1]


class Meters(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="nm-")
        self.addCleanup(shutil.rmtree, self.folder)

    def write(self, name, text):
        path = os.path.join(self.folder, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w") as file:
            file.write(text)
        return path

    def start(self, *command, **environment):
        with open(f"{self.folder}/log", "a") as log:
            process = subprocess.Popen(command, env={**os.environ, **environment}, stdout=log, stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        return process

    def log(self):
        with open(f"{self.folder}/log") as log:
            return log.read()

    def nut(self):
        port = free_port()
        self.write("pdu.dev", PDU)
        self.write("ups.conf", f"[pdu]\n driver = dummy-ups\n port = {self.folder}/pdu.dev\n mode = dummy-once\n")
        self.write("upsd.conf", f"LISTEN 127.0.0.1 {port}\nSTATEPATH {self.folder}\n")
        self.write("upsd.users", "")
        self.write("nut.conf", "MODE=netserver\n")
        places = {name: self.folder for name in ("NUT_CONFPATH", "NUT_STATEPATH", "NUT_ALTPIDPATH")}
        self.start("/lib/nut/dummy-ups", "-a", "pdu", "-F", "-u", "root", **places)
        self.start("/lib/nut/upsd", "-F", "-u", "root", **places)
        return f"127.0.0.1:{port}"

    def plug(self):
        self.write(PLUG, '{"id": 0, "apower": 58.5}')
        self.plug_server = self.start(sys.executable, "-u", "-m", "http.server", "-b", "127.0.0.1", "-d", self.folder, "0")
        return until(lambda: re.search(r"http://(127\S+)/\)", self.log()), "the plug listens").group(1)

    def exporter(self):
        address = f"127.0.0.1:{free_port()}"
        self.write("pdu.prom", 'pdu_watts{outlet="2"} 7.2\npdu_watts{outlet="3"} 9\n')
        self.start("prometheus-node-exporter", f"--web.listen-address={address}", "--collector.disable-defaults",
                   "--collector.textfile", f"--collector.textfile.directory={self.folder}")
        return address

    def serial_line(self):
        self.line, other_end = os.openpty()
        for end in self.line, other_end:
            self.addCleanup(os.close, end)
        return os.ttyname(other_end)

    def nemuri(self, *words):
        return subprocess.run([NEMURI, *words], capture_output=True, text=True, timeout=30,
                              env=dict(os.environ, NEMURI_SOCKET=f"{self.folder}/state/nemuri.sock"))

    def shows(self, name, text):
        return re.search(f"^{name} .*{text}", self.nemuri("status", "--meters").stdout, re.M)

    def expect(self, name, text):
        try:
            until(lambda: self.shows(name, text), f"{name} shows {text}")
        except AssertionError as late:
            self.fail(f"{late}\n{self.nemuri('status', '--meters')}\n{self.log()}")

    def test_the_examples_are_read_and_bad_readings_are_shown(self):
        with open(os.path.join(HERE, "../../docs/energy.md")) as page:
            meters = re.search(r"```yaml\n(meters:.*?)```", page.read(), re.S).group(1)
        for example, ours in {"10.0.2.1": self.plug(), "10.0.2.2:9100": self.exporter(), "localhost": self.nut(),
                              "/dev/ttyUSB0": self.serial_line()}.items():
            self.assertIn(example, meters)
            meters = meters.replace(example, ours)
        conf = self.write("conf.yaml", f"state_dir: {self.folder}/state\nweb: {{listen: ''}}\n"
                                       f"energy: {{meter_every: 1s}}\n{meters}{HOSTS}")
        controller = self.start(NEMURI, "run", "--config", conf)
        for host, watts in ("srv1", 58.5), ("srv2", 7.2), ("srv3", 101.0):
            self.expect(host, f" {watts} W")
        until(lambda: os.write(self.line, b"125\r\n") and self.shows("lan", " 12.5 W"), "the serial line is read")
        self.expect("lan", "none: ")
        self.write(PLUG, '{"apower": -3}')
        self.expect("srv1", "negative power is impossible")
        self.plug_server.terminate()
        self.expect("srv1", "GetStatus: .*connect")  # without the query, which may be secret
        controller.terminate()
        self.assertEqual(controller.wait(30), 0)
        booked = json.loads(self.nemuri("energy", "--config", conf, "--json").stdout)["hosts"]
        self.assertAlmostEqual(booked["srv3"]["used_j"], 101 * booked["srv3"]["metered_s"], delta=101)
        self.assertGreater(booked["lan"]["causes_j"]["network"], 0)

    def test_faults_of_the_settings_are_named(self):
        conf = self.write("conf.yaml", HOSTS + """  - {name: srv4, may_sleep: false, suspend: {verify: watts}}
meters: [{host: srv9, command: [x]}, {host: srv1}, {host: srv1, command: [x]}, {host: srv1, command: [x]},
         {switch: a, url: "ftp://a/"}]""")
        said = self.nemuri("run", "--check", "--config", conf).stderr
        for fault in "'watts' needs", "'srv9' is no host", "either `url` or", "would count twice", "expected http":
            self.assertIn(fault, said)


if __name__ == "__main__":
    unittest.main()
