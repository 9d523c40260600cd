#!/usr/bin/python3
"""watch.py: the CPU of all processes of a host with 50 idle VMs, under nemuri and under collectd. Needs root, and NEMURI.

The VMs are paused, because emulated guests would use far more CPU than is measured here.
"""
import os
import pathlib
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "tests/lab"))
from lab import LAB_TOOL, Lab  # noqa: E402
from pool import Controller  # noqa: E402

VMS, SECONDS = 50, int(os.environ.get("NEMURI_SECONDS", "300"))
DOMAIN = """<domain type='qemu'><name>{name}</name><memory unit='MiB'>128</memory><vcpu>4</vcpu>
<os><type machine='q35'>hvm</type></os><devices>
<disk type='file'><driver type='qcow2' cache='none'/><source file='/srv/shared/{name}.qcow2'/><target dev='vda' bus='virtio'/></disk>
<interface type='bridge'><source bridge='br0'/><model type='virtio'/><rom enabled='no'/></interface>
<memballoon model='virtio'/></devices></domain>"""
COLLECTD = 'Interval 10\nLoadPlugin virt\n<Plugin virt>\nConnection "qemu:///system"\n</Plugin>\n'


def cpu_ms(lab):
    text = lab("in", "h1", "sh", "-c", "cd /run/nemuri/cgroup; cat cpuacct.usage 2>/dev/null || head -n 1 cpu.stat")
    return int(text.split()[-1]) / (1e3 if "usage_usec" in text else 1e6)


def measure(lab, name, seconds):
    time.sleep(20)
    before, began = cpu_ms(lab), time.monotonic()
    time.sleep(seconds)
    print(f"watch: {name:<10}{(cpu_ms(lab) - before) / (time.monotonic() - began):7.1f} ms/s", flush=True)


def main(lab):
    lab.up(1, ["--storage", "--capacity", "2"])
    lab("agent", "h1", "stop")
    for name in (f"vm{n}" for n in range(VMS)):
        pathlib.Path(lab.scratch, "vm.xml").write_text(DOMAIN.format(name=name))
        lab("in", "h1", "qemu-img", "create", "-qf", "qcow2", f"/srv/shared/{name}.qcow2", "1G")
        lab("in", "h1", "virsh", f"define {lab.scratch}/vm.xml; start --paused {name}")
    measure(lab, "nobody", 30)
    pathlib.Path(lab.scratch, "collectd.conf").write_text(COLLECTD)
    with subprocess.Popen([LAB_TOOL, "in", "h1", "timeout", "85", "collectd", "-fC", f"{lab.scratch}/collectd.conf"],
                          env=lab.environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
        measure(lab, "collectd", 60)
    with Controller(lab, {"window": "10s"}) as controller:
        tail = controller.follow()
        lab("agent", "h1", "start")
        tail.wait(120, name="h1", to="awake")
        measure(lab, "nemuri", SECONDS)


if __name__ == "__main__":
    with Lab() as the_lab:
        main(the_lab)
