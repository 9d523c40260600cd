"""A pool of lab hosts under a real `nemuri run`, for acceptance tests.

PoolTest makes one lab for each class, and resets it before each case. All that was started is ended by its PID,
and the end of the class asserts that nothing of the lab is left on the machine. The policy is the default, and
the window is 4 s. h1 never sleeps. Unless load is its subject, a case moves a VM by `nemuri migrate`.
"""
import atexit
import functools
import json
import os
import pathlib
import signal
import subprocess
import time
import unittest

from lab import BUSY, IDLE, LAB_TOOL, NEMURI, REDIS, Lab, content_of, merged, run, until
from tail import Tail

USES_POSTCOPY = not run("virsh", "--version").stdout.startswith(("11.2.", "11.3."))
needs_postcopy = unittest.skipUnless(
    USES_POSTCOPY, "libvirt 11.2 and 11.3 cannot resume a postcopy, so nemuri avoids it; install libvirt from backports")


class Controller:
    """A `nemuri run` with its tail. `clocked`: by a clock that faults can step."""

    def __init__(self, lab, settings=None, options=(), config="conf.yaml", clocked=False):
        self.lab = lab
        self.config = os.path.join(lab.scratch, config)
        self.configure(settings or {})
        self.state_dir = merged({"state_dir": f"{lab.folder}/nemuri"}, settings or {})["state_dir"]
        self.log_path = os.path.join(lab.scratch, f"{config}.log")
        with open(self.log_path, "a") as log:
            self.process = subprocess.Popen(
                [*([LAB_TOOL, "clocked"] if clocked else []), NEMURI, "run", "--config", self.config,
                 *options], stdout=log, stderr=log, env=lab.environment)
        self.began = time.monotonic()
        self.tail = None

    def configure(self, settings):
        with open(self.config, "w", encoding="utf-8") as out:
            out.write(self.lab.conf(settings))

    @property
    def socket(self):
        return f"{self.state_dir}/nemuri.sock"

    def follow(self, within=60):
        def connect():
            if self.process.poll() is not None:
                raise AssertionError(f"nemuri run ended: exit {self.process.returncode}")
            return Tail.connect(self.socket, min(time.monotonic() - self.began, 60))  # no earlier controller's lines

        self.tail = until(connect, within, "the tail's socket")
        return self.tail

    def log(self):
        return content_of(self.log_path)

    def send(self, number):
        self.process.send_signal(number)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.end()

    def end(self, number=signal.SIGTERM, within=75):
        """Its exit code; one that does not end by the signal is killed, which fails the test."""
        if self.process.poll() is None:
            self.send(number)
        try:
            return self.process.wait(within)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
            raise AssertionError(f"nemuri run did not end within {within} s") from None
        finally:
            if self.tail:
                self.tail.close()

    def command(self, *words):
        return run(NEMURI, *words, "--socket", self.socket).stdout

    def status(self):
        return json.loads(run(NEMURI, "status", "--json", "--socket", self.socket).stdout)


class Redis:
    """The pool's Redis, by redis-cli as the controller."""

    def __init__(self, lab):
        self.secret = f"{lab.folder}/nemuri/secrets/controller"
        self.socket = f"{lab.folder}/nemuri/redis/redis.sock"

    def __call__(self, *words, check=True, text=None):
        password = content_of(self.secret).strip()
        return run(f"{REDIS}-cli", "-s", self.socket, "--user", "nemuri-controller", *words, check=check,
                   env=dict(os.environ, REDISCLI_AUTH=password), input=text,
                   limit=20).stdout.strip()


def replay(lab, *options):
    return run(NEMURI, "replay", "--config", f"{lab.scratch}/conf.yaml", *options).stdout


class PoolTest(unittest.TestCase):
    hosts, guests = 2, ["vm0"]
    host_options, guest_options = (), ()  # of `tools/lab up` (such as --storage) and `tools/lab guest`
    spoilt = False  # by a test that failed: one of its guests may hang

    @classmethod
    def setUpClass(cls):
        assert os.access(NEMURI, os.X_OK), f"there is no {NEMURI}: build it, or set NEMURI"
        cls.lab = Lab()
        cls.addClassCleanup(lambda: cls.lab.down())
        atexit.register(cls.doClassCleanups)  # unittest does not clean up after Ctrl-C
        signal.signal(signal.SIGTERM, signal.default_int_handler)  # so SIGTERM cleans up, too
        cls.lab.up(cls.hosts, cls.host_options)

    def run(self, result=None):
        if self.spoilt:
            old, type(self).lab, type(self).spoilt = self.lab, Lab(), False
            old.down()
            self.lab.up(self.hosts, self.host_options)
        return super().run(result)

    def setUp(self):
        self.lab.reset(self.guests, self.guest_options)

    def start(self, settings=None, **more):
        """A controller that is ended after the test, and what it said is shown if the test fails."""
        controller = Controller(self.lab, settings, **more)
        self.addCleanup(self.finish, controller)
        return controller

    def run_pool(self, settings=None, **more):
        """A controller that leads."""
        if len(self.guests) > 1:
            self.lab.calm_down()
        self.controller = self.start(settings, **more)
        self.tail = self.controller.follow()
        return self.wait(actor="pool", to="leading")

    def settled(self, within=120):
        """Waits until all guests are at rest on h1, and all other hosts sleep."""
        until(lambda: is_settled(self.controller.status()), within, "the pool is at rest")
        # The tail comes behind the status.
        for vm in self.guests:
            self.wait(actor="vm", name=vm, to="running")
        for host in self.lab.names[1:]:
            until(lambda: [line["to"] for line in self.tail.find(actor="host", name=host)][-1:] == ["asleep"], within,
                  f"the tail shows that {host} sleeps")

    def run_awake(self, settings=None, awake=None):
        """A controller that is ready for commands. The hosts `awake` never sleep; by default, that is all."""
        self.run_pool(merged({"power": {"never_sleep": awake or self.lab.names}}, settings or {}))
        for host in awake or self.lab.names:
            self.wait(actor="host", name=host, to="awake")
        for vm in self.guests:
            self.wait(actor="vm", name=vm, to="running")

    def migrate(self, vm="vm0", host="h2"):
        """Begins `nemuri migrate`. Returns a mark of the tail from before."""
        mark = self.tail.mark()
        self.controller.command("migrate", "--no-wait", vm, host)
        return mark

    def migrate_until(self, phase, host="h2"):
        """Migrates vm0. Returns the line in which its migration reaches this phase."""
        return self.wait(actor="migration", name="vm0", to=phase, after=self.migrate("vm0", host))

    def overload(self):
        """Makes vm0 and vm1 busy, so that one has to leave. Returns a mark of the tail from before."""
        mark = self.tail.mark()
        for vm in ("vm0", "vm1"):
            self.lab.load(vm, BUSY)
        return mark

    def relieved(self, after):
        """The line in which a VM has arrived on another host. Then the load ends."""
        arrived = self.wait(actor="vm", to="running", text="migrated to", after=after)
        for vm in self.guests:
            self.lab.load(vm, IDLE)
        return arrived

    def finish(self, controller):
        if self.failed():
            type(self).spoilt = True
            lines = controller.tail.lines if controller.tail else []
            print("\n".join(["tail:", *map(str, lines[-60:]), "log:", controller.log()[-4000:]]))
        if controller.process.poll() is None:
            controller.end()

    def failed(self):
        outcome = self._outcome
        result = outcome.result
        return any(test is self for test, _ in result.errors + result.failures)

    def wait(self, within=120, **wanted):
        return self.tail.wait(within, **wanted)

    def slow_link(self, host, mbit):
        """For the rest of the test; returns what ends it sooner."""
        self.lab("slow", host, str(mbit))
        heal = functools.partial(self.lab, "slow", host, "off")
        self.addCleanup(heal)
        return heal

    def break_storage(self, host, how):
        """`how`: unmounted, read-only, caching or hung. For the rest of the test; returns what ends it sooner."""
        def mend():
            self.lab("wake", host)
            self.lab("storage", host, "mend")

        self.lab("storage", host, how)
        self.addCleanup(mend)
        return mend

    def hook_on(self, host, script):
        """Makes the host's libvirtd run this shell script at each step of a VM's life. Returns its file."""
        hook = pathlib.Path(self.lab.folder, "hosts", host, "etc/hooks/qemu")
        hook.parent.mkdir(exist_ok=True)
        hook.write_text(f"#!/bin/sh\n{script}\n", encoding="utf-8")
        hook.chmod(0o755)
        self.addCleanup(hook.unlink, missing_ok=True)
        self.lab("restart-libvirtd", host)
        return hook

    def begin_fault(self, *words):
        """`tools/lab fault` with these words; it waits by itself for the moment that they name."""
        waits = subprocess.Popen([LAB_TOOL, "fault", *words], env=self.lab.environment)
        self.addCleanup(waits.wait, 60)
        return waits

    def is_killed(self, controller):
        """By a fault, within a minute."""
        self.assertEqual(controller.process.wait(60), -signal.SIGKILL)
        controller.end()

    def virsh(self, host, *words, check=True, limit=60):
        """What a person types on the management node."""
        return run("virsh", "-q", "-c", self.lab("uri", host), *words, check=check, limit=limit).stdout.strip()

    def second_copy(self, host, *words):
        """Types this start while libvirt's hook is off."""
        self.lab("in", host, "chmod", "-x", "/etc/libvirt/hooks/qemu.d/nemuri")
        try:
            self.virsh(host, *words)
        finally:
            self.lab("in", host, "chmod", "+x", "/etc/libvirt/hooks/qemu.d/nemuri")

    def is_copied(self):
        return "Data processed" in self.virsh("h1", "domjobinfo", "vm0", check=False)

    def states(self, vm):
        """{host: state} by libvirt, on all hosts that are awake and have the domain."""
        seen = {host: self.state_on(host, vm) for host in self.lab.names if self.lab.state_of(host) == "awake"}
        return {host: state for host, state in seen.items() if not state.startswith("error")}

    def state_on(self, host, vm):
        try:
            return self.virsh(host, "domstate", vm, check=False, limit=10)
        except AssertionError:
            return "error: the host fell asleep"

    def postcopy_of(self, vm, after):
        """The last line of a migration that begins behind `after` and switches before it is complete.

        Which of `switched` and `resumed` are said is left open: the ends' news come by a connection
        each, so the target's may be first, and QEMU has none of `resumed` if next to nothing is left
        to copy. A test that needs the middle makes one by a slow link.
        """
        copying = self.wait(actor="migration", name=vm, to="copying", after=after)
        done = self.wait(actor="migration", name=vm, to="complete", after=copying)
        self.assertIn(done["from"], ("switched", "resumed"), done)
        return done

    def replay(self, *options):
        text = replay(self.lab, *options)
        self.assertIn("identical", text)
        self.assertNotIn("skipped", text)  # nothing of the journal was lost on its way
        self.report(f"replay {' '.join(options)}: {text.strip()}")

    def report(self, text):
        print(f"  {self.id().split('.')[-1]}: {text}", flush=True)


def is_settled(status):
    states = {host["name"]: host["state"] for host in status["hosts"]}
    others = [state for name, state in states.items() if name != "h1"]
    return states["h1"] == "awake" and set(others) == {"asleep"} and all(
        vm["state"] == "running" and vm["host"] == "h1" for vm in status["vms"])
