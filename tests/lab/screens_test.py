#!/usr/bin/python3
"""Real viewers on the pool's libvirt address. Each VM fills its screen with a colour of its own."""
import collections
import contextlib
import os
import pathlib
import re
import signal
import socket
import subprocess
import tempfile
import time
import unittest

from lab import LAB_TOOL, SHARED, until
from other_tools import ToolsTest, tiny_vm

VGA_COLOURS = {"blue": 1, "green": 2, "red": 4}
VIRT_MANAGER = ["dbus-run-session", "/usr/bin/python3", "/usr/bin/virt-manager", "--no-fork"]
# The laptop's ssh. It runs the remote command on h1, which so plays the management node.
SSH = f"""#!/bin/sh
while [ "$1" != management-node ]; do shift; done
shift
exec {LAB_TOOL} in h1 sh -c "$*"
"""


def boot_sector(colour):
    """mov ax,13h; int 10h; mov ax,0a000h; mov es,ax; xor di,di; mov cx,64000; mov al,COLOUR; rep stosb; hlt"""
    code = bytes.fromhex(f"b81300 cd10 b800a0 8ec0 31ff b900fa b0{VGA_COLOURS[colour]:02x} f3aa f4 ebfd")
    return code.ljust(510, b"\0") + b"\x55\xaa"


def colour_in(framebuffer):
    """The pure colour that covers a guest's screen in this file of Xvfb, if there is one."""
    data = framebuffer.read_bytes()[-800 * 600 * 4:] if framebuffer.exists() else b""
    for pixel, count in collections.Counter(memoryview(data).cast("I")).most_common(3):
        lit = [name for name, shift in (("blue", 0), ("green", 8), ("red", 16)) if pixel >> shift & 0xff]
        if len(lit) == 1 and count >= 320 * 200:
            return lit[0]
    return None


class Screens(ToolsTest):
    hosts = 2

    def begin(self):
        super().begin(awake=("h1", "h2"))
        programs = tempfile.mkdtemp(dir=self.lab.scratch)
        pathlib.Path(programs, "ssh").write_text(SSH, encoding="utf-8")
        pathlib.Path(programs, "ssh").chmod(0o755)
        self.path = f"PATH={programs}:{self.environment['PATH']}"
        self.from_laptop = self.nemuri("uri", "--ssh", "admin@management-node")

    def start_on(self, host, colour, graphics):
        """The VM has the name of its colour."""
        sector = pathlib.Path(self.lab.scratch, f"{colour}.boot")
        sector.write_bytes(boot_sector(colour))
        self.on(host, f"cp {sector} {SHARED}/{colour}.raw; truncate -s 1M {SHARED}/{colour}.raw")
        disk = (f"<disk type='file'><driver type='raw' cache='none'/><source file='{SHARED}/{colour}.raw'/>"
                "<target dev='hda'/></disk>")
        self.virsh(host, f"define {self.file('vm.xml', tiny_vm(colour, disk + graphics))}; start {colour}")
        self.wait(actor="vm", name=colour, to="running")

    @contextlib.contextmanager
    def window(self, *command):
        """Runs a viewer on a display of its own. Gives its framebuffer and its log."""
        folder = pathlib.Path(tempfile.mkdtemp(dir=self.lab.scratch))
        with (folder / "log").open("w") as log:
            viewer = self.spawn("env", "GSETTINGS_BACKEND=memory", "NO_AT_BRIDGE=1", f"TMPDIR={folder}", self.path,
                                "xvfb-run", "-a", "-s", f"-screen 0 800x600x24 -fbdir {folder}", *command,
                                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        try:
            yield folder / "Xvfb_screen0", folder / "log"
        except AssertionError:
            print((folder / "log").read_text(encoding="utf-8")[-2000:])
            raise
        finally:
            os.killpg(viewer.pid, signal.SIGTERM)  # so Xvfb removes its socket
            viewer.wait(30)

    def seen_by(self, *command):
        with self.window(*command) as (framebuffer, _):
            return until(lambda: colour_in(framebuffer) or time.sleep(0.5), 60, "the window shows a guest")

    def test_each_viewer_shows_the_vm_that_it_names(self):
        self.begin()
        self.start_on("h1", "red", "<graphics type='vnc' listen='0.0.0.0'/>")
        self.start_on("h2", "green", "<graphics type='vnc' listen='0.0.0.0'/>")
        self.start_on("h2", "blue", "<graphics type='spice' autoport='yes' listen='0.0.0.0'/>")
        self.assertEqual(self.virsh("h1", "vncdisplay red"), self.virsh("h2", "vncdisplay green"))
        for uri in (self.uri, self.from_laptop):
            with self.subTest(uri):
                for vm in ("green", "blue"):
                    self.assertEqual(self.seen_by("virt-viewer", "-c", uri, vm), vm)
                self.assertEqual(self.seen_by(*VIRT_MANAGER, "-c", uri, "--show-domain-console", "green"), "green")

    def test_an_address_that_a_client_has_kept_follows_its_vm(self):
        self.begin()
        self.start_on("h2", "green", "<graphics type='vnc' listen='0.0.0.0'/>")
        address = self.pool("domdisplay green")
        self.move("green", "h1")
        self.start_on("h2", "red", "<graphics type='vnc' listen='0.0.0.0'/>")  # it gets the old port
        path = address.removeprefix("vnc+unix://")
        self.assertEqual(os.stat(path).st_mode & 0o777, 0o600)
        with socket.socket(socket.AF_UNIX) as client:
            client.settimeout(30)
            client.connect(path)
            for count, answer in ((12, b"RFB 003.008\n"), (2, b"\1"), (4, b"\1")):  # version, no password, shared
                client.recv(count, socket.MSG_WAITALL)
                client.sendall(answer)
            self.assertEqual(client.recv(36, socket.MSG_WAITALL)[24:], b"QEMU (green)")
        self.pool("destroy green")
        until(lambda: not os.path.exists(path), 30, "the socket is removed")

    def test_a_screen_on_loopback_is_an_error_and_never_that_of_another_vm(self):
        self.begin()
        self.start_on("h1", "red", "<graphics type='vnc'/>")
        self.start_on("h2", "green", "<graphics type='vnc'/>")
        self.assertIn("No graphical display", self.pool("domdisplay green", check=False))
        with self.window("virt-viewer", "--debug", "-c", self.from_laptop, "green") as (framebuffer, log):
            until(lambda: "callback fd=-1" in log.read_text(encoding="utf-8"), 60, "virt-viewer gets no connection")
            time.sleep(2)  # it would now try a port
            self.assertNotIn("connection to display", log.read_text(encoding="utf-8"))
            self.assertIsNone(colour_in(framebuffer))
        with self.window("virt-viewer", "--debug", "--attach", "-c", self.uri, "green") as (_, log):
            advice = "virt-viewer -c qemu+ssh://root@h2/system green"
            until(lambda: advice in log.read_text(encoding="utf-8"), 60, "nemuri says what to type")

    def test_what_the_pool_shows_never_returns_to_a_host(self):
        self.begin()
        self.start_on("h2", "green", "<graphics type='vnc' port='5977' listen='0.0.0.0' passwd='old'/>")

        def on_host(*options):
            return re.search("<graphics.*</graphics>", self.virsh("h2", "dumpxml", "green", *options), re.S)[0]
        before = on_host("--inactive")
        shown = self.pool("dumpxml green --security-info")
        self.assertIn(".screens/", shown)
        self.pool(f"define --validate {self.file('shown.xml', shown)}")
        self.assertEqual(on_host("--inactive"), before)
        self.typed("virt-xml", "green", "--edit", "--graphics", "passwd=new", "--update")
        self.assertRegex(on_host("--security-info"), "port='5977'.* listen='0.0.0.0'.* passwd='new'")

        self.pool("destroy green; undefine green")
        self.nemuri("create", "--on", "h2", "shown.xml")
        self.assertEqual(on_host("--inactive"), before)


if __name__ == "__main__":
    unittest.main()
