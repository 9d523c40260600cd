"""guest_jobs.py STEP [WORD...]: a step of swap_jobs_test.py with real programs. Runs in a server, and prints JSON."""
import concurrent.futures
import contextlib
import json
import re
import socket
import sys
import threading
import time

from guests import FILL_CACHE, JVM, MADV_COLLAPSE, WAIT_S, Guest, shell

NAME, SIZE_MIB = f"programs-{socket.gethostname()}", 1024
TWIN = f"twin-{socket.gethostname()}"  # the same guest, which nemuri leaves alone
START_MIB = SIZE_MIB * 3 // 10 + 1
TURN_S = 0.25
JOBS = {"jvm": JVM, "one": "take 400", "two": "take 200 & take 200 && wait $!"}


def on_each(step):
    """Both guests do it at the same time, so the other work of their server slows them equally."""
    with concurrent.futures.ThreadPoolExecutor() as threads:
        return dict(zip(("guest", "twin"), threads.map(step, (NAME, TWIN))))


@contextlib.contextmanager
def taking_turns():
    """Lets only one guest run at a time, in turns of equal length.

    Linux would switch between them every few milliseconds. Each guest would then get all its timer interrupts, which
    take most of an emulated core. The rate would be a small remainder, and vary much.
    """
    switches = [Guest(name).cgroup / "vcpu0/cgroup.freeze" for name in (NAME, TWIN)]
    ended = threading.Event()

    def alternate():
        while not ended.wait(TURN_S):
            switches.reverse()
            switches[0].write_text("1")
            switches[1].write_text("0")
        switches[0].write_text("0")

    with concurrent.futures.ThreadPoolExecutor() as threads:
        turns = threads.submit(alternate)
        try:
            yield
        finally:
            ended.set()
            turns.result()


def warm_up(name):
    guest = Guest(name)
    guest.must(FILL_CACHE)
    guest.must("pg_ctlcluster 15 main start >/dev/null 2>&1")
    for _ in range(2):
        guest.must("cat /var/lib/postgresql/15/main/base/5/* >/dev/null")
    guest.advise_all(MADV_COLLAPSE)  # the best case for a guest that is left alone
    guest.must("pgbench -n -S -M prepared -T 20")


def boot():
    on_each(lambda name: Guest.boot(name, SIZE_MIB, programs=True))
    with taking_turns():
        on_each(warm_up)
    shell(f"virsh -q metadata {TWIN} --uri urn:nemuri --key nemuri --set '<labels>reclaim=no</labels>' --live")


def pgbench(seconds):
    """The transactions a second, for each ten seconds."""
    def measure(name):
        guest = Guest(name)
        guest.open_port()
        swapped, faults = guest.swapped_mib(), guest.stat()["pgmajfault"]
        output = guest.must(f"pgbench -n -S -M prepared -P 10 -T {seconds}")
        return {"mib_in_swap": swapped, "rates": [float(rate) for rate in re.findall(r"([\d.]+) tps,", output)],
                "faults": guest.stat()["pgmajfault"] - faults, "mib_left": guest.swapped_mib(),
                "huge_mib": guest.stat()["anon_thp"] >> 20}
    with taking_turns():
        return on_each(measure)


def await_swap():
    """The agent takes the memory by itself."""
    guest, began = Guest(NAME), time.monotonic()
    while guest.swapped_mib() < START_MIB and time.monotonic() < began + 2 * WAIT_S:
        time.sleep(1)
    return round(time.monotonic() - began)


def swap_out_again(guest):
    """nemuri remembers a guest's need for hours. So the test takes the memory itself, while the agent is stopped."""
    shell("systemctl kill -s STOP nemuri-agent")
    try:
        guest.swap_out(START_MIB, step_mib=64)
    finally:
        shell("systemctl kill -s CONT nemuri-agent")


def jobs(guard, rounds):
    """Each job takes 400 MiB beside a Redis of 250 MiB. That fits only into the guest's full size."""
    guest = Guest(NAME)
    guest.must("pg_ctlcluster 15 main stop; redis-cli ping || redis-server --save '' --daemonize yes >/dev/null")
    guest.must("until redis-cli ping; do sleep 1; done")
    guest.must("redis-cli eval \"local v=string.rep('x',1048000) for i=1,250 do redis.call('set',i,v) end\" 0")
    if guard == "earlyoom":
        guest.must("setsid -f earlyoom >/dev/null 2>&1")
    passed, seconds = dict.fromkeys(JOBS, 0), {name: [] for name in JOBS}
    for _ in range(int(rounds)):
        for name, job in JOBS.items():
            swap_out_again(guest)
            began = time.monotonic()
            passed[name] += guest.order(job).startswith("ok")
            seconds[name].append(round(time.monotonic() - began))
    left = guest.must("redis-cli dbsize; grep oom_kill /proc/vmstat; pgrep -c earlyoom || true")
    return {"passed": passed, "seconds": seconds, "left": left}


if __name__ == "__main__":
    print(json.dumps({step.__name__: step for step in (boot, pgbench, await_swap, jobs)}[sys.argv[1]](*sys.argv[2:])))
