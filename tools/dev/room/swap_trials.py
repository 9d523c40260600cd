"""swap_trials.py TRIAL [WORD...]: one trial of `tools/bench swap`. Runs in a server of the machine room."""
import contextlib
import random
import re
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from guests import (FILL_CACHE, HUGE_PAGE, JVM, MADV_COLD, MADV_COLLAPSE, MADV_PAGEOUT, MADV_WILLNEED, MIB, PAGE, Guest,
                    add_swap, numbers_in, shell, stall_us)

PROGRAMS_MIB, MOVER_MIB, USED_MIB, HOT_MIB = 1024, 512, 380, 100


def say(text: str) -> None:
    print(text, flush=True)


def host_counters() -> dict[str, float]:
    vmstat = numbers_in(Path("/proc/vmstat"))
    return {"s": time.monotonic(), "MiB in": vmstat["pswpin"] * PAGE / MIB, "MiB out": vmstat["pswpout"] * PAGE / MIB,
            "host faults": vmstat["pgmajfault"], "host PSI s": stall_us(Path("/proc/pressure/memory")) / 1e6}


def counters(guest: Guest | None) -> dict[str, float]:
    if guest is None:
        return host_counters()
    return {**host_counters(), "VM faults": guest.stat()["pgmajfault"],
            "VM PSI s": stall_us(guest.cgroup / "memory.pressure") / 1e6}


@contextlib.contextmanager
def measured(what: str, guest: Guest | None = None) -> Iterator[None]:
    """Prints the swap traffic, the major faults and the stalls of a step."""
    before = counters(guest)
    yield
    figures = [f"{value - before[name]:.1f}".removesuffix(".0") + f" {name}" for name, value in counters(guest).items()]
    if guest:
        figures += [f"then {guest.swapped_mib()} MiB in swap", f"{guest.stat()['anon_thp'] // MIB} MiB in huge pages"]
    say(f"{what}: {', '.join(figures)}")


def jvm() -> None:
    guest = Guest.boot("programs", PROGRAMS_MIB, programs=True)
    say("AppArmor: " + Path(f"/proc/{guest.pid}/attr/current").read_text().strip())
    guest.must("redis-server --save '' --daemonize yes >/dev/null; until redis-cli ping; do sleep 1; done")
    guest.must("redis-cli eval \"local v=string.rep('x',1048000) for i=1,250 do redis.call('set',i,v) end\" 0")
    guest.must(FILL_CACHE)
    with measured("JVM, nothing in swap", guest):
        guest.must(JVM)
    guest.must(FILL_CACHE)
    with measured("30 % go to swap", guest):
        guest.swap_out(PROGRAMS_MIB * 30 // 100)
    with measured("JVM", guest):
        guest.must(JVM)
    say(guest.must("redis-cli dbsize; grep -h 'oom_kill\\|MemTotal' /proc/vmstat /proc/meminfo; redis-cli shutdown"))


def pgbench() -> None:
    """Goes on with the guest of jvm()."""
    guest = Guest("programs")

    def rate(what: str) -> None:
        with measured(what, guest):
            say(guest.must("pgbench -n -S -M prepared -T 20 | grep tps"))

    guest.must("echo 1 >/proc/sys/vm/drop_caches; pg_ctlcluster 15 main start >/dev/null 2>&1")
    guest.must("cat /var/lib/postgresql/15/main/base/5/* >/dev/null")
    guest.advise_all(MADV_COLLAPSE)
    rate("pgbench warms up")
    rate("pgbench, nothing in swap")
    guest.swap_out(PROGRAMS_MIB * 30 // 100)
    rate("pgbench, 30 % in swap")
    for name, advice in ("MADV_WILLNEED", MADV_WILLNEED), ("MADV_COLLAPSE", MADV_COLLAPSE):
        with measured(name, guest):
            guest.advise_all(advice)
        rate(f"pgbench after {name}")
    guest.destroy()


def written_mib(guest: Guest) -> int:
    return int(re.findall(r"dirtied_mib=(\d+)", guest.must("stat"))[0])


def fill(guest: Guest, mib: int) -> None:
    """Lets the lab's workload write so much memory once."""
    end = written_mib(guest) + mib
    guest.must(f"load 90 200 {mib}")
    while written_mib(guest) < end:
        time.sleep(2)
    guest.must("load 0 0")


def sample() -> None:
    """Do sampled pages show what a guest uses, and does Linux swap the rest? Leaves the guest running."""
    guest = Guest.boot("mover", MOVER_MIB)
    fill(guest, USED_MIB)
    guest.must(f"load 30 10 {HOT_MIB}")
    stratum = len(guest.ram) // 64
    pages = [address + random.randrange(0, stratum, PAGE) for address in guest.ram[::stratum]]
    with measured("64 pages go to swap", guest):
        for page in pages:
            guest.advise(MADV_COLD, page // HUGE_PAGE * HUGE_PAGE, HUGE_PAGE)
            guest.advise(MADV_PAGEOUT, page, PAGE)
    for _ in range(4):
        say(f"it writes {HOT_MIB} MiB; the sample says {sum(map(guest.is_mapped, pages)) * stratum // MIB} MiB")
        time.sleep(10)
    with measured("half of it goes to swap, slowly", guest):
        guest.swap_out(MOVER_MIB // 2, step_mib=8, pause_s=1)
    with measured("it goes on for 20 s", guest):
        time.sleep(20)


def leave(target: str, mode: str) -> None:
    guest = Guest("mover")
    guest.must(f"load 30 2 {HOT_MIB}")
    if mode == "limit":  # libvirt sets memory.high by this, also on the target
        shell(f"virsh -q memtune mover --live --soft-limit {MOVER_MIB * 5 // 8}MiB")
    elif mode != "plain":
        guest.swap_out(MOVER_MIB * 45 // 100, step_mib=8, pause_s=0.5)
    options = "--postcopy --timeout 1 --timeout-postcopy" if mode == "postcopy" else "--auto-converge"
    with measured(f"{mode}, with {guest.swapped_mib()} MiB in swap on the source"):
        shell(f"virsh -q migrate --live --p2p {options} --migrateuri tcp://{target} mover qemu+tcp://{target}/system")


def arrived() -> None:
    guest = Guest("mover")
    limit = (guest.cgroup / "memory.high").read_text().strip()
    peak_mib = int((guest.cgroup / "memory.peak").read_text()) // MIB
    say(f"on the target: memory.high {limit}, at most {peak_mib} MiB in RAM, {guest.swapped_mib()} MiB in swap, "
        f"{guest.stat()['pgmajfault']} faults so far")
    guest.must(f"load 30 10 {HOT_MIB}")
    with measured("its first 15 s there", guest):
        time.sleep(15)
    say(re.findall(r"bad_pages=\d+", guest.must("verify"))[0])


def grow() -> None:
    """Three guests write more memory than their host has. memory.low protects the first one."""
    size_mib, used_mib = 768, 580
    guests = [Guest.boot(f"grower{n}", size_mib) for n in range(3)]
    for cgroup in guests[0].cgroup, *guests[0].cgroup.parents[:2]:
        (cgroup / "memory.low").write_text(str(size_mib * MIB))
    with measured("all guests grow at once"):
        for guest in guests:
            guest.must(f"load 30 200 {used_mib}")
        while min(map(written_mib, guests)) < used_mib * 1.2:
            time.sleep(5)
    for guest in guests:
        guest.must("load 0 0")
    say(f"in swap: {[guest.swapped_mib() for guest in guests]} MiB; "
        f"killed: {numbers_in(Path('/proc/vmstat'))['oom_kill']}")
    for guest in guests:
        say(re.findall(r"bad_pages=\d+", guest.must("verify"))[0])
        guest.destroy()


TRIALS: list[Callable[..., None]] = [jvm, pgbench, sample, leave, arrived, grow]

if __name__ == "__main__":
    add_swap(2048)
    next(trial for trial in TRIALS if trial.__name__ == sys.argv[1])(*sys.argv[2:])
