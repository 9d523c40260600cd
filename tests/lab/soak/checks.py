"""What must be so when the faults are over."""
import os
import re
import tempfile

from pool import replay

CALM_S = 240


def calm(pool, rounds, operator):
    """What is wrong; nothing should be."""
    pool.lab_does("slow", "h1", "off")
    rounds.kill_at = None
    operator.hands.end()
    rounds.until(rounds.all_undone, 120, f"undone: {rounds.to_undo}")
    wrong = operator.hands.leave()
    operator.lose_missing(rounds)
    for vm in pool.guests:
        wrong += missed(pool, rounds, lambda vm=vm: pool.idle(vm), 120, f"{vm} answers")
    wrong += missed(pool, rounds, lambda: is_at_rest(pool.controller.status()), CALM_S,
                    "the pool is at rest")
    wrong += wrong_guests(pool, operator) + tickets_out(pool) + wrong_replay(pool, operator.faults)
    return wrong + ([f"the journal is kept: {kept_journal(pool)}"] if wrong else [])


def is_at_rest(status):
    return all(vm["state"] == "running" for vm in status["vms"]) and all(
        host["state"] == ("awake" if host["vms"] or host["name"] == "h1" else "asleep") for host in status["hosts"])


def missed(pool, rounds, condition, within, what):
    try:
        rounds.until(condition, within, what)
        return []
    except AssertionError as error:
        tail = "\n".join(map(str, pool.tail.lines[-40:]))
        return [f"{error}: {pool.controller.status()}\n{tail}\n{pool.controller.log()[-2000:]}"]


def wrong_guests(pool, operator):
    return [*(f"{vm} runs on {on}" for vm, on in pool.states().items() if len(on) != 1),
            *(f"{vm}: its kernel crashed" for vm in operator.crashed),
            *damaged_guests(pool), *sorted(operator.bad_blocks),
            *(f"nothing explains this loss: {line}" for line, why in operator.lost if not why)]


def damaged_guests(pool):
    for vm in pool.guests:
        try:
            print(f"{vm}: {pool.lab('verify', vm)}")
        except AssertionError as error:
            yield str(error)


def tickets_out(pool):
    """A drain may begin after the pool has come to rest. Its VM rightly holds a ticket."""
    status = pool.controller.status()
    targets = [vm["target"] for vm in status["vms"] if vm["state"] in ("waiting", "moving")]
    return [f"a ticket is out: {host}" for host in status["hosts"]
            if host["admission"]["tickets_out"] > targets.count(host["name"])]


# A Redis that was killed may have lost the last of what it had taken: a hole each, and no more. One that
# stands still is killed by the next controller.
def wrong_replay(pool, faults):
    try:
        text = replay(pool.lab, "--all")
    except AssertionError as error:  # it does not agree, or can't be made
        return [f"replay: {error}"]
    print(f"replay: {text.strip()}")
    found = re.search(r"in ([0-9]+) gaps", text)
    killed = sum(fault.kind in ("redis-killed", "redis-stopped") for fault in faults)
    good = "identical" in text and (not found or int(found.group(1)) <= killed)
    return [] if good else [f"replay: {text}"]


def kept_journal(pool):
    """The lab goes, and what it did with it: the journal is all there is then."""
    descriptor, path = tempfile.mkstemp(prefix="nemuri-soak-journal.")
    os.close(descriptor)
    replay(pool.lab, "--all", "--save", path)
    return path
