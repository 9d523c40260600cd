"""KVM guests on one server of the machine room, and what Linux knows of their memory. Runs in that server."""
import ctypes
import os
import re
import select
import struct
import subprocess
import time
import tty
from pathlib import Path

MIB, PAGE, HUGE_PAGE = 1 << 20, 4 << 10, 2 << 20
MADV_WILLNEED, MADV_COLD, MADV_PAGEOUT, MADV_COLLAPSE = 3, 20, 21, 25
SYS_PROCESS_MADVISE = 440
IMAGES = "/var/lib/libvirt/images"
WAIT_S = 900
# Commands for the guest with real programs.
JVM = "java -Xms400m -Xmx400m -XX:+AlwaysPreTouch -XX:+UseSerialGC -version >/dev/null 2>&1"
FILL_CACHE = "dd if=/cold of=/dev/null bs=1M status=none"

# QEMU 10 would pulse an HPET's unused interrupt 250 times a second, which takes half of the guest's emulated core.
DOMAIN = """<domain type='kvm'><name>{name}</name><memory unit='MiB'>{mib}</memory><features><acpi/></features>
<os><type machine='pc-i440fx-7.2'>hvm</type><kernel>{images}/vmlinux</kernel><initrd>{initrd}</initrd>
<cmdline>console=ttyS0 quiet no_timer_check mitigations=off</cmdline></os>
<clock offset='utc'><timer name='hpet' present='no'/></clock>
<devices><serial type='pty'><log file='{console}' append='off'/></serial><serial type='pty'/>{disk}
<controller type='usb' model='none'/><memballoon model='virtio'/></devices></domain>"""
PROGRAMS_DISK = """<disk type='file'><driver name='qemu' type='qcow2' cache='none'/><source file='{overlay}'/>
<backingStore type='block'><format type='raw'/><source dev='/dev/vdb'/><backingStore/></backingStore>
<target dev='vda' bus='virtio'/></disk>"""


def shell(line: str, text: str = "") -> str:
    return subprocess.run(line, shell=True, check=True, input=text, stdout=subprocess.PIPE, text=True).stdout


def numbers_in(file: Path) -> dict[str, int]:
    return {name: int(value) for name, value in map(str.split, file.read_text().splitlines())}


def stall_us(file: Path) -> int:
    """The time in which some task has waited for memory, from a file of Linux's pressure stall information."""
    return int(file.read_text().splitlines()[0].rpartition("=")[2])


def new_programs_disk(name: str) -> str:
    """Returns the XML of a disk that begins as /dev/vdb. Several guests can have one."""
    overlay = f"/var/lib/libvirt/boot/{name}.qcow2"
    shell(f"qemu-img create -q -f qcow2 -F raw -b /dev/vdb {overlay}")
    return PROGRAMS_DISK.format(overlay=overlay)


def add_swap(mib: int) -> None:
    if "/swapfile" not in Path("/proc/swaps").read_text():
        shell(f"fallocate -l {mib}M /swapfile; chmod 600 /swapfile; mkswap -q /swapfile; swapon /swapfile")


class Guest:
    """A running domain. It is either the lab's workload, or the guest with real programs."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.pid = int(Path(f"/run/libvirt/qemu/{name}.pid").read_text())
        emulator = Path(f"/proc/{self.pid}/cgroup").read_text().strip().removeprefix("0::")
        self.cgroup = Path("/sys/fs/cgroup" + emulator).parent
        ranges = re.findall(r"(?m)^(\w+)-(\w+) rw-p", Path(f"/proc/{self.pid}/maps").read_text())
        self.ram = max((range(int(begin, 16), int(end, 16)) for begin, end in ranges), key=len)
        self.port: int | None = None

    @classmethod
    def boot(cls, name: str, mib: int, programs: bool = False) -> "Guest":
        console = Path(f"/var/log/libvirt/qemu/{name}.console")
        initrd = f"{IMAGES}/programs.img" if programs else f"{IMAGES}/initrd.img"
        disk = new_programs_disk(name) if programs else ""
        shell("virsh -q create /dev/stdin", DOMAIN.format(
            name=name, mib=mib, images=IMAGES, initrd=initrd, console=console, disk=disk))
        end = time.monotonic() + WAIT_S
        while b": ready" not in console.read_bytes():
            if time.monotonic() > end:
                raise TimeoutError(f"{name} has not booted; see {console}")
            time.sleep(2)
        return cls(name)

    def destroy(self) -> None:
        shell(f"virsh -q destroy {self.name}")

    def open_port(self) -> int:
        if self.port is None:
            xml = shell(f"virsh dumpxml {self.name}")
            self.port = os.open(re.findall(r"<source path='(/dev/pts/\d+)'", xml)[1], os.O_RDWR | os.O_NOCTTY)
            tty.setraw(self.port)
            time.sleep(2)  # QEMU looks for a reader once a second
        return self.port

    def order(self, line: str) -> str:
        """Returns the guest's answer, which begins with "ok" or "err"."""
        port, answer = self.open_port(), b""
        os.write(port, line.encode() + b"\n")
        while not answer.endswith(b"\n"):
            if not select.select([port], [], [], WAIT_S)[0]:
                raise TimeoutError(f"{self.name} does not answer to: {line}")
            answer += os.read(port, 4096)
        return answer.decode(errors="replace").strip()

    def must(self, line: str) -> str:
        answer = self.order(line)
        if not answer.startswith("ok"):
            raise RuntimeError(f"{self.name}: {line}: {answer}")
        return answer.removeprefix("ok").strip()

    def stat(self) -> dict[str, int]:
        return numbers_in(self.cgroup / "memory.stat")

    def swapped_mib(self) -> int:
        """What is only in swap. A page that was read back keeps its place there for a while."""
        return (int((self.cgroup / "memory.swap.current").read_text()) - self.stat()["swapcached"]) // MIB

    def swap_out(self, mib: int, step_mib: int = 16, pause_s: float = 0) -> None:
        """Lets Linux choose pages, until so much of the guest is in swap."""
        while self.swapped_mib() < mib:
            try:
                (self.cgroup / "memory.reclaim").write_text(str(step_mib * MIB))
            except BlockingIOError:
                time.sleep(1)  # Linux has found less than that
            time.sleep(pause_s)

    def advise(self, advice: int, address: int, size: int) -> bool:
        process = os.pidfd_open(self.pid)
        words = (SYS_PROCESS_MADVISE, process, 1, advice, 0)
        number, descriptor, count, kind, flags = map(ctypes.c_long, words)
        done = ctypes.CDLL(None).syscall(number, descriptor, struct.pack("QQ", address, size), count, kind, flags)
        os.close(process)
        return bool(done >= 0)

    def advise_all(self, advice: int) -> None:
        for address in self.ram[::HUGE_PAGE]:
            self.advise(advice, address, HUGE_PAGE)

    def is_mapped(self, address: int) -> bool:
        with open(f"/proc/{self.pid}/pagemap", "rb", buffering=0) as pages:
            return bool(struct.unpack("Q", os.pread(pages.fileno(), 8, address // PAGE * 8))[0] >> 63)
