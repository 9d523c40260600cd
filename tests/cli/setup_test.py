#!/usr/bin/python3
"""nemuri init, host add, the line on a host, renewal and removal: with a real controller, Redis and setup-host.

The hosts are folders, and their system programs only record their calls. tests/package has real ones.
"""
import glob
import itertools
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import unittest

from tls_migration import migrate

NEMURI = os.environ["NEMURI"]
DIST = os.path.join(os.path.dirname(__file__), "../../tools/dist")
PROGRAMS = {
    # Files in the host's folder steer it: `masked` lists units, and libvirtd does not start while the command in `fails` is true.
    "systemctl": """cd $NEMURI_ROOT; echo "$*" >>calls
        case "$*" in
          restart*) [ ! -e broken ] || { echo "no systemd" >&2; exit 1; } ;;
          enable*tls.socket) touch tls ;;
          disable*tls.socket) rm tls ;;
          is-enabled*tls.socket) [ -e tls ] ;;
          is-enabled*virtqemud*) [ -e modular ] ;;
          is-*) exit 1 ;;
          "show -P LoadState"*) if grep -qsx "$4" masked; then echo masked; else echo loaded; fi ;;
          "start nemuri-ports.service") usr/libexec/nemuri/setup-host ports ;;
          stop*d.service) touch stopped ;;
          start*d.service) ! { [ -e fails ] && sh fails; } && rm stopped ;;
        esac""",
    "virt-admin": "exit 1",
    "journalctl": "echo its last error",
    "ss": "cat $NEMURI_ROOT/listeners 2>/dev/null",
    "ufw": "echo Status: inactive",
    "ethtool": 'echo "ethtool $*" >>$NEMURI_ROOT/calls; [ "$1" != eno1 ] || echo "Supports Wake-on: pumbg"',
    "ip": 'case "$*" in *route*) echo "x dev br0 src $ADDRESS uid 0";; *"to $ADDRESS") echo "3: br0 inet $ADDRESS/22 scope global";; esac',
    "ipmitool": 'echo "IP Address Source : DHCP"; echo "IP Address              : 127.0.9.9"',
    "virsh": '[ "$1" != --version ] || echo ${LIBVIRT:-9.0.0}',
    "nft": 'case $1$2 in -c*) cat >/dev/null;; *) cat "$2" >$NEMURI_ROOT/firewall;; esac',
    "uname": "echo $NAME.example.org",
    "sysctl": "",
    "firewall-cmd": "exit 252",
    "selinuxenabled": "exit 1",
}


def run(*words, **more):
    return subprocess.run(words, capture_output=True, text=True, timeout=60, check=False, **more)


def write(path, text, mode=0o644):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as out:
        out.write(text)
    os.chmod(path, mode)


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


class Host:
    def __init__(self, folder, name, address, **more):
        self.root = f"{folder}/{name}-{address}"
        for program, text in {**PROGRAMS, "nemuri-agent": f'exec {NEMURI} agent "$@"'}.items():
            write(f"{self.root}/bin/{program}", f"#!/bin/sh\n{text}\n", 0o755)
        for script in ("setup-host", "open-ports"):
            write(f"{self.root}/usr/libexec/nemuri/{script}", read(f"{DIST}/{script}"), 0o755)
        write(f"{self.root}/usr/libexec/nemuri/qemu-hook", "the hook\n", 0o755)
        write(f"{self.root}/etc/libvirt/qemu.conf", "# qemu\n")
        for file in ("br0/lower_vnet0", "br0/lower_bond0", "bond0/lower_eno1", "eno1/device/power/wakeup"):
            write(f"{self.root}/sys/class/net/{file}", "")
        write(f"{self.root}/sys/class/net/eno1/address", "52:54:00:00:00:02\n")
        self.env = {"PATH": f"{self.root}/bin:{os.environ['PATH']}", "NEMURI_ROOT": self.root, "NAME": name,
                    "ADDRESS": address, **more}

    def type(self, line):
        return run("sh", "-c", line, env=self.env)

    def renew(self):
        return self.type("nemuri-agent --config $NEMURI_ROOT/etc/nemuri/agent.ini --renew")

    def admits(self, address):
        return f" saddr {address} accept" in read(f"{self.root}/firewall")

    def files(self):
        """The texts of all files in /etc, by their paths."""
        return {path: read(path) for path in glob.glob(f"{self.root}/etc/**", recursive=True) if os.path.isfile(path)}

    def give_libvirtd_the_listen_option(self):
        write(f"{self.root}/masked", "libvirtd.socket\nlibvirtd-tls.socket\n")
        write(f"{self.root}/etc/default/libvirtd", 'LIBVIRTD_ARGS="--listen"\n')
        write(f"{self.root}/etc/libvirt/libvirtd.conf", "listen_tls = 0\nlisten_tcp = 1\n")

    def activate_ufw(self, *rules):
        """Returns the file with its rules."""
        write(f"{self.root}/ufw", "".join(f"ufw {rule}\n" for rule in rules))
        write(f"{self.root}/etc/ufw/ufw.conf", "ENABLED=yes\n")
        write(f"{self.root}/bin/ufw", """#!/bin/sh
            case $1 in
              status) echo Status: active ;;
              show) cat $NEMURI_ROOT/ufw ;;
              delete) shift; sed -i "\\|^ufw $*$|d" $NEMURI_ROOT/ufw ;;
              *) echo "ufw $*" | sed 's/ comment .*//' >>$NEMURI_ROOT/ufw ;;
            esac""", 0o755)
        return f"{self.root}/ufw"

    def set_crypto_policy(self, overrides):
        write(f"{self.root}/policy", f"[overrides]\n{overrides}\n")
        self.env["GNUTLS_SYSTEM_PRIORITY_FILE"] = f"{self.root}/policy"

    def tls(self):
        """What its agent would report about TLS."""
        return json.loads(read(f"{self.root}/etc/nemuri/pki/qemu-tls"))

    def has(self, path):
        return os.path.exists(self.root + path)


class Setup(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="nm-")
        self.addCleanup(shutil.rmtree, self.folder)
        self.config, self.state = f"{self.folder}/conf.yaml", f"{self.folder}/state"
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        write(self.config, f'state_dir: {self.state}\nweb: {{listen: ""}}\ndry_run: true\nredis: {{listen: "127.0.0.1:{port}"}}\n')
        write(f"{self.folder}/bmc", "secret\n")
        self.succeeds(self.nemuri("init", "--bmc-user", "admin", "--bmc-password-file", f"{self.folder}/bmc"))
        self.start()
        self.addCleanup(self.stop)
        self.host = Host(self.folder, "srv2", "127.0.1.2")

    def start(self):
        self.controller = subprocess.Popen([NEMURI, "run", "--config", self.config], stderr=subprocess.DEVNULL)
        self.until(lambda: self.hosts() is not None)

    def stop(self):
        self.controller.terminate()
        self.controller.wait(60)

    def nemuri(self, *words):
        return run(NEMURI, *words, "--config", self.config)

    def succeeds(self, done):
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def fails(self, done, text):
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(text, done.stderr)

    def hosts(self):
        done = run(NEMURI, "status", "--json", "--socket", f"{self.state}/nemuri.sock")
        return [host["name"] for host in json.loads(done.stdout)["hosts"]] if done.returncode == 0 else None

    def until(self, condition):
        end = time.monotonic() + 60
        while not condition():
            self.assertLess(time.monotonic(), end)
            time.sleep(0.05)

    def line(self, *words):
        return self.succeeds(self.nemuri("host", "add", *words))

    def test_an_upgrade_renews_the_hook_of_a_host_that_has_joined(self):
        hook, upgrade = "/etc/libvirt/hooks/qemu.d/nemuri", "$NEMURI_ROOT/usr/libexec/nemuri/setup-host upgrade"
        self.succeeds(self.host.type(upgrade))
        self.assertFalse(self.host.has(hook))
        self.succeeds(self.host.type(self.line("srv2")))
        write(f"{self.host.root}/usr/libexec/nemuri/qemu-hook", "the new hook\n", 0o755)
        self.succeeds(self.host.type(upgrade))
        self.assertEqual(read(self.host.root + hook), "the new hook\n")

    def test_a_host_with_modular_daemons_firewalld_networkmanager_and_selinux(self):
        root, call = self.host.root, 'echo "${0##*/} $*" >>$NEMURI_ROOT/calls; '
        for program, text in {
                "selinuxenabled": "", "setsebool": "", "restorecon": "",
                "getsebool": 'echo "$1 --> off"', "nmcli": "echo lan",
                "firewall-cmd": 'case "$*" in *zone-of*br0) echo internal;; *query*) exit 1; esac'}.items():
            write(f"{root}/bin/{program}", f"#!/bin/sh\n{call}{text}\n", 0o755)
        write(f"{root}/modular", "")
        write(f"{root}/proc/mounts", "nas:/vms /vms nfs4 rw 0 0\n")
        write(f"{root}/sys/class/net/br0/bridge/stp_state", "1\n")
        self.assertIn('nmcli connection modify "lan" bridge.stp no', self.succeeds(self.host.type(self.line("srv2"))))
        self.succeeds(self.host.type("nemuri-agent --leave"))
        rule = "rule family=ipv4 source address=127.0.1.2 port port=49152-49215 protocol=tcp accept"
        for expected in ("enable -q virtproxyd-tls.socket", "HUP --kill-who=main virtqemud.service", "setsebool -P virt_use_nfs on",
                         "--permanent --zone internal --add-port 16514/tcp", "--permanent --zone=internal --remove-port=16514/tcp",
                         f"--add-rich-rule {rule}", f"--permanent --zone=internal --remove-rich-rule={rule}"):
            self.assertIn(expected, read(f"{root}/calls"))

    def test_ufw_gets_the_missing_rules_and_loses_only_those(self):
        rules = self.host.activate_ufw("allow 16514/tcp")
        self.assertIn("ufw now allows 49152:49215/tcp for the pool's machines", self.succeeds(self.host.type(self.line("srv2"))))
        self.assertIn("ufw allow from 127.0.1.2 to any port 49152:49215 proto tcp\n", read(rules))
        self.assertNotIn("49152:49215/tcp", read(rules))
        self.succeeds(self.host.type("nemuri-agent --leave"))
        self.assertEqual(read(rules), "ufw allow 16514/tcp\n")

    def test_ufw_follows_the_pool_also_if_it_is_enabled_later(self):
        self.succeeds(self.host.type(self.line("srv2")))
        rules = self.host.activate_ufw()
        self.until(lambda: self.host.renew() and "from 127.0.1.2 to" in read(rules))
        settings = read(self.config)
        for allowed, is_open in (("192.0.2.0/24", True), ("", False)):
            write(self.config, settings + f"firewall: {{allow: [{allowed}]}}\n")
            self.controller.send_signal(signal.SIGHUP)
            self.until(lambda: self.host.renew() and ("from 192.0.2.0/24 to" in read(rules)) == is_open)
        self.assertIn("from 127.0.1.2 to", read(rules))

    def test_the_bmc_is_found_on_any_channel(self):
        write(f"{self.host.root}/bin/ipmitool", """#!/bin/sh
            case $3 in 1) echo "IP Address    : 0.0.0.0";; 2) echo "IP Address    : 169.254.0.17";;
                       3) echo "IP Address    : 127.0.9.3";; *) exit 1; esac""", 0o755)
        self.succeeds(self.host.type(self.line("srv2")))
        self.assertEqual(json.loads(read(f"{self.state}/hosts/srv2.json"))["bmc"], "127.0.9.3")

    def test_a_libvirtd_with_the_listen_option_keeps_it(self):
        self.host.give_libvirtd_the_listen_option()
        before = self.host.files()
        self.succeeds(self.host.type(self.line("srv2")))
        self.assertEqual(re.findall(r"(?m)^listen_\w+ = \d", read(f"{self.host.root}/etc/libvirt/libvirtd.conf")),
                         ["listen_tcp = 1", "listen_tls = 1"])
        self.succeeds(self.host.type("nemuri-agent --leave"))
        self.assertEqual(self.host.files(), before)
        self.assertNotRegex(read(f"{self.host.root}/calls"), r"(?m)^(start|enable|disable) .*socket")
        self.assertFalse(self.host.has("/stopped"))

    def test_a_join_that_cannot_finish_changes_nothing(self):
        line = self.line("srv2")
        conf = "etc/libvirt/libvirtd.conf"
        for number, (listens, file, text, said) in enumerate((
                (False, "masked", "libvirtd-tls.socket", "systemctl unmask libvirtd-tls.socket"),
                (False, "masked", "libvirtd.socket", "libvirtd can open no port"),
                (False, "listeners", "LISTEN *:16514", "another program listens"),
                (False, conf, 'tls_allowed_dn_list = ["CN=a"]', "remove tls_allowed_dn_list"),
                (False, conf, "tls_no_verify_certificate = 1", "remove tls_no_verify_certificate"),
                (False, "etc/libvirt/qemu.conf", "default_tls_x509_verify = 0", "set migrate_tls_x509_verify = 1"),
                (False, "etc/libvirt/qemu.conf", 'group = "nemuri-missing"', "group does not exist"),
                (False, "bin/virsh", "#!/bin/sh\nexit 1", "libvirt does not answer"),
                (False, "bin/nft", "#!/bin/sh\nexit 1", "nftables does not take"),
                (True, "masked", "", "cannot start again"),
                (True, conf, 'tls_port = "1234"', "remove tls_port"),
                (True, conf, 'listen_addr = "127.0.0.1"', "would not listen on 127.0.1.2"))):
            with self.subTest(said):
                host = Host(f"{self.folder}/{number}", "srv2", "127.0.1.2")
                if listens:
                    host.give_libvirtd_the_listen_option()
                write(f"{host.root}/{file}", text + "\n", 0o755)
                before = host.files()
                self.fails(host.type(line), said)
                self.assertEqual(host.files(), before)
                self.assertNotRegex(read(f"{host.root}/calls"), r"(?m)^(?!show|is-).")
        self.assertEqual(self.hosts(), [])
        self.succeeds(self.host.type(line))

    def test_libvirtd_does_not_restart_while_a_vm_arrives(self):
        write(f"{self.host.root}/bin/sleep", "#!/bin/sh\n", 0o755)
        write(f"{self.host.root}/bin/virsh", """#!/bin/sh
            case $1 in list) echo vm1;; domjobinfo) [ ! -e $NEMURI_ROOT/arrives ] && echo "Job type:    None";; esac""", 0o755)
        write(f"{self.host.root}/arrives", "")
        line = self.line("srv2")
        self.fails(self.host.type(line), "a VM here migrates")
        self.assertNotIn("stop", read(f"{self.host.root}/calls"))
        os.remove(f"{self.host.root}/arrives")
        self.succeeds(self.host.type(line))

    def test_a_libvirtd_that_does_not_start_with_tls_runs_again_without(self):
        older = Host(self.folder, "srv3", "127.0.1.3")
        older.give_libvirtd_the_listen_option()
        for name, host, has_tls in (("srv2", self.host, "[ -e tls ]"), ("srv3", older, "grep -q '^listen_tls = 1' etc/libvirt/libvirtd.conf")):
            line = self.line(name)
            write(f"{host.root}/fails", has_tls)
            self.fails(host.type(line), "runs with its old settings again, because it did not start with nemuri's: its last error")
            self.assertFalse(host.has("/stopped"))
            os.remove(f"{host.root}/fails")
            self.succeeds(host.type(line))
            self.succeeds(host.type(f"cd $NEMURI_ROOT; {has_tls}"))

    def migrate(self, source, target):
        """How real QEMUs with the files of these hosts agree on a key; see tls_migration.py."""
        def side(host):
            priority = re.search(r'(?m)^migrate_tls_priority = "(.*)"', read(f"{host.root}/etc/libvirt/qemu.conf"))
            return f"{host.root}/etc/pki/qemu", priority and priority[1], host.env
        return migrate(side(source), side(target))

    def test_an_rsa_key_avoids_tls_13_and_is_replaced_each_hour(self):
        one, other = self.joined("srv2", "127.0.1.2"), self.joined("srv3", "127.0.1.3")
        self.assertEqual((self.migrate(one, other), other.tls()), ("TLS 1.2, RSA", {"kind": "rsa", "allows_rsa": True}))
        key = f"{other.root}/etc/pki/qemu/server-key.pem"
        old = read(key)
        self.succeeds(other.renew())
        self.assertEqual(read(key), old)
        os.utime(f"{other.root}/etc/nemuri/pki/qemu-stamp", (time.time() - 3600,) * 2)
        write(f"{other.root}/calls", "")
        self.succeeds(other.renew())
        self.assertNotIn(old, other.files().values())
        self.assertNotIn("start", read(f"{other.root}/calls"))
        self.assertEqual(self.migrate(one, other), "TLS 1.2, RSA")

    def test_a_host_that_forbids_rsa_key_exchange_gets_a_key_that_signs(self):
        one, strict = self.joined("srv2", "127.0.1.2"), self.joined("srv3", "127.0.1.3")
        strict.set_crypto_policy("tls-disabled-kx = RSA")
        self.assertEqual(self.migrate(one, strict), "failed")
        self.succeeds(strict.renew())
        self.assertEqual((self.migrate(one, strict), strict.tls()), ("TLS 1.3", {"kind": "tls13", "allows_rsa": False}))

    def test_a_new_libvirt_gives_forward_secrecy_with_tls_12(self):
        strict, settings = Host(self.folder, "srv3", "127.0.1.3"), "/etc/libvirt/qemu.conf"
        for host in (self.host, strict):
            host.set_crypto_policy("tls-disabled-kx = RSA")
        write(f"{self.host.root}/usr/share/augeas/lenses/libvirtd_qemu.aug", 'str_entry "migrate_tls_priority"')
        for name, host in (("srv2", self.host), ("srv3", strict), ("srv2", self.host)):
            self.succeeds(host.type(self.line(name)))
            self.succeeds(host.renew())  # as each agent does when it starts
        self.assertEqual((self.host.tls()["kind"], strict.tls()["kind"]), ("tls12", "tls13"))
        self.assertEqual({self.migrate(self.host, strict), self.migrate(strict, self.host)}, {"TLS 1.2, ECDHE"})
        self.succeeds(self.host.type("nemuri-agent --leave"))
        self.assertEqual(read(self.host.root + settings), "# qemu\n")

    def test_a_policy_that_breaks_qemus_tls_is_reported(self):
        host = self.joined("srv2", "127.0.1.2")
        host.set_crypto_policy("insecure-sig-for-cert = ECDSA-SHA256")
        self.assertIn("QEMU cannot encrypt migrations here", self.succeeds(host.renew()))
        self.assertIn("insecure algorithm", host.tls()["fault"])
        self.assertEqual(self.migrate(host, host), "failed")

    def test_a_host_of_the_previous_release_migrates_before_and_after_its_upgrade(self):
        old, new = self.joined("srv2", "127.0.1.2"), self.joined("srv3", "127.0.1.3")
        # That release keeps its first key, and uses the two certificates that the controller signs for it.
        pki = f"{old.root}/etc/nemuri/pki"
        first_key = self.succeeds(run("openssl", "genrsa", "3072"))
        write(f"{pki}/qemu-key.pem", first_key)
        self.succeeds(old.type(self.line("srv2")))
        signed = {file["name"]: file["text"] for file in json.loads(self.as_controller("GET", "certificate:srv2"))}
        for file in ("qemu-issuer.pem", "qemu-stamp"):
            os.remove(f"{pki}/{file}")
        write(f"{pki}/qemu-key.pem", first_key)
        for file in ("qemu-server.pem", "qemu-client.pem"):
            write(f"{pki}/{file}", signed[file])
        self.succeeds(old.type("$NEMURI_ROOT/usr/libexec/nemuri/setup-host access"))
        self.assertEqual({self.migrate(old, new), self.migrate(new, old)}, {"TLS 1.2, RSA"})
        self.succeeds(old.renew())
        self.assertNotIn(first_key, old.files().values())
        self.assertEqual({self.migrate(old, new), self.migrate(new, old)}, {"TLS 1.2, RSA"})

    def test_a_host_joins_with_one_line_and_leaves(self):
        cancelled = self.line("srv2")
        self.succeeds(self.nemuri("host", "remove", "srv2"))
        self.fails(self.host.type(cancelled), "was used before")
        older, line = self.line("srv2"), self.line("srv2")
        self.fails(self.host.type(older), "was replaced")
        self.fails(self.host.type(line.replace(line.split()[1], line.split()[1][:-3])), "type the whole line")
        stranger = Host(self.folder, "srv3", "127.0.1.3")
        self.fails(stranger.type(line), "this line is for srv2, but this machine is srv3")
        self.assertFalse(stranger.has("/etc/nemuri"))
        self.assertRegex(self.succeeds(self.host.type(line)), "srv2 has joined the pool, .*It sleeps by poweroff")
        self.fails(self.host.type(line), "was used before")
        self.until(lambda: self.hosts() == ["srv2"])

        member = json.loads(read(f"{self.state}/hosts/srv2.json"))
        self.assertEqual([member[key] for key in ("mac", "broadcast", "bmc")],
                         ["52:54:00:00:00:02", "127.0.3.255", "127.0.9.9"])
        self.assertIn("ethtool -s eno1 wol g", read(f"{self.host.root}/calls"))
        self.assertIn("wake-device = eno1", read(f"{self.host.root}/etc/nemuri/agent.ini"))
        self.succeeds(run("openssl", "verify", "-CAfile", f"{self.state}/pki/cacert.pem", "-verify_ip", "127.0.1.2",
                          "-purpose", "sslserver", f"{self.host.root}/etc/pki/libvirt/servercert.pem"))

        settings = read(self.config)
        write(self.config, settings + "rules: [{vms: [db], hosts: [srv2]}]\n")
        self.fails(self.nemuri("host", "remove", "srv2"), "rules")
        write(self.config, settings)
        self.succeeds(self.host.type(self.succeeds(self.nemuri("host", "remove", "srv2"))))
        self.until(lambda: self.hosts() == [])
        self.assertEqual([files for _, _, files in os.walk(f"{self.host.root}/etc") if files], [["qemu.conf"]])

    def test_an_interrupted_join_is_repeated_but_not_by_another_machine(self):
        line = self.line("srv2")
        write(f"{self.host.root}/broken", "")
        self.fails(self.host.type(line), "type the line again")
        self.fails(Host(self.folder, "srv2", "127.0.1.9").type(line), "another machine has used this line")
        os.remove(f"{self.host.root}/broken")
        self.succeeds(self.host.type(line))
        self.fails(Host(self.folder, "clone", "127.0.1.2").type(self.line("clone")), "srv2 has the address")

    def test_each_join_is_in_the_tail_and_a_replaced_key_is_an_alert(self):
        def alerts():
            return [alert["alert"] for alert in json.loads(self.succeeds(self.nemuri("status", "--json")))["alerts"]]

        def join(host):
            return re.search(r"the key \w+", self.succeeds(host.type(self.line("srv2"))))[0]

        first, again = join(self.host), join(self.host)
        self.assertEqual((first, alerts()), (again, []))
        real = Host(self.folder, "srv2", "127.0.1.9")
        second = join(real)
        self.assertEqual(read(f"{real.root}/etc/nemuri/pki/names"), f"srv2 {second.split()[-1]}\n")  # others are disconnected
        self.until(lambda: "key_replaced" in alerts())
        with subprocess.Popen(["timeout", "60", NEMURI, "tail", "--since", "10m", "--config", self.config],
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as tail:
            joins = list(itertools.islice((line for line in tail.stdout if "has joined" in line), 3))
            tail.terminate()
        for line in joins[:2]:
            self.assertIn(f"srv2 has joined, with the address 127.0.1.2 and {first}", line)
        self.assertIn(f"another machine has joined as srv2, with the address 127.0.1.9 and {second}", joins[2])

    def as_newcomer(self, line, command, key, *more):
        """Sends a command as somebody who has seen this line. `key` may contain {token}."""
        address, pool, token = line.split()[1].split("/")
        return self.succeeds(run("redis-cli", "--tls", "--insecure", "-p", address.split(":")[1], "--user", "nemuri-newcomer", command,
                                 f"nemuri:{{{pool}}}:" + key.format(token=token), *more, env={**os.environ, "REDISCLI_AUTH": token}))

    def as_controller(self, command, key):
        return self.succeeds(run("redis-cli", "-s", f"{self.state}/redis/redis.sock", "--user", "nemuri-controller", command,
                                 f"nemuri:{{default}}:{key}", env={**os.environ, "REDISCLI_AUTH": read(f"{self.state}/secrets/controller").strip()}))

    def test_a_second_holder_of_the_line_cannot_read_the_welcome(self):
        line = self.line("srv2")
        write(f"{self.host.root}/broken", "")
        self.fails(self.host.type(line), "type the line again")
        seen = self.as_newcomer(line, "GET", "join:{token}")
        self.assertIn("welcome", json.loads(seen))
        self.assertNotIn(read(f"{self.state}/secrets/agent-srv2").strip(), seen)
        self.assertNotIn("PRIVATE KEY", seen)

    def test_nobody_joins_with_the_key_of_another(self):
        line = self.line("srv2")
        key = self.succeeds(run("openssl", "x509", "-noout", "-pubkey", "-in", f"{self.state}/pki/clientcert.pem"))
        member = {"address": "127.0.1.9", "migration_address": "127.0.1.9", "mac": "", "broadcast": "", "bmc": "",
                  "public_key": key, "has_s3": False, "qemu_key": ""}
        application = {"token": line.split()[1].split("/")[2], "member": member, "signature": "3006020101020101"}
        self.assertEqual(self.as_newcomer(line, "SET", "application", json.dumps(application)), "OK\n")
        self.until(lambda: self.as_controller("EXISTS", "application") == "0\n")
        self.succeeds(self.host.type(line))

    def test_other_certificates_stay_and_so_do_their_clients(self):
        write(f"{self.host.root}/etc/pki/libvirt/servercert.pem", "theirs")
        self.assertIn("its own certificates", self.succeeds(self.host.type(self.line("srv2"))))
        self.assertNotIn("16514", read(f"{self.host.root}/firewall"))
        self.assertTrue(self.host.has("/etc/pki/qemu/server-key.pem"))
        self.succeeds(self.host.type("nemuri-agent --leave"))
        self.assertEqual(read(f"{self.host.root}/etc/pki/libvirt/servercert.pem"), "theirs")

    def test_all_users_get_userfaultfd_only_with_an_old_libvirt(self):
        for version, opens in (("9.0.0", True), ("11.3.0", False)):
            write(f"{self.host.root}/dev/userfaultfd", "")
            self.host.env["LIBVIRT"] = version
            self.succeeds(self.host.type(self.line("srv2")))
            self.assertEqual(self.host.has("/etc/sysctl.d/50-nemuri-postcopy.conf"), opens)

    def test_an_expired_certificate_is_renewed_or_else_switched_off(self):
        self.succeeds(self.host.type(self.line("srv2")))
        own = f"{self.host.root}/etc/nemuri"

        def expire():
            self.succeeds(run("openssl", "x509", "-in", f"{own}/pki/cert.pem", "-key", f"{own}/pki/key.pem", "-days", "0",
                              "-out", f"{own}/pki/cert.pem"))
            time.sleep(1.1)

        calls = read(f"{self.host.root}/calls")
        self.assertEqual(self.succeeds(self.host.renew()), "")
        self.assertNotIn("start", read(f"{self.host.root}/calls").removeprefix(calls))
        expire()
        self.succeeds(self.host.renew())
        self.succeeds(run("openssl", "x509", "-checkend", "30000000", "-in", f"{self.host.root}/etc/pki/libvirt/clientcert.pem"))
        expire()
        self.succeeds(self.nemuri("host", "remove", "srv2"))
        self.fails(self.host.renew(), "have expired, and cannot be renewed")
        self.assertIn("disable -q libvirtd-tls.socket", read(f"{self.host.root}/calls"))

    def joined(self, name, address):
        host = Host(self.folder, name, address)
        self.succeeds(host.type(self.line(name)))
        return host

    def judges(self, judge, host):
        """What the libvirt and the QEMU of `judge`, and then the controller, say about the certificates of `host`."""
        pki, shown = f"{judge.root}/etc/pki", f"{host.root}/etc/pki"
        return [run("openssl", "verify", "-crl_check", "-CAfile", authority, "-CRLfile", revoked, certificate).returncode == 0
                for authority, revoked, certificate in (
                    (f"{pki}/CA/cacert.pem", f"{pki}/CA/cacrl.pem", f"{shown}/libvirt/clientcert.pem"),
                    (f"{pki}/qemu/ca-cert.pem", f"{pki}/qemu/ca-crl.pem", f"{host.root}/etc/nemuri/pki/qemu-issuer.pem"),
                    (f"{self.state}/pki/cacert.pem", f"{self.state}/pki/cacrl.pem", f"{shown}/libvirt/servercert.pem"))]

    def test_a_removed_host_is_locked_out(self):
        removed, other = self.joined("srv2", "127.0.1.2"), self.joined("srv3", "127.0.1.3")
        self.assertEqual(json.loads(read(f"{self.state}/hosts/srv3.json"))["bmc"], "")  # srv2 has this address
        self.assertEqual(self.judges(other, removed), [True] * 3)
        self.succeeds(self.nemuri("host", "remove", "srv2"))
        self.until(lambda: other.renew() and not other.admits("127.0.1.2"))
        for judge in (other, self.joined("srv4", "127.0.1.4")):
            self.assertEqual(self.judges(judge, removed), [False] * 3)
            self.assertEqual(self.judges(judge, other), [True] * 3)
        self.assertEqual(self.migrate(removed, other), "failed")  # only the target's QEMU checks revocations
        self.fails(removed.type(self.line("srv2")), "it was removed")

    def test_a_host_of_conf_yaml_is_removed_as_advised_and_returns_without_its_state(self):
        def status():
            return json.loads(self.succeeds(self.nemuri("status", "--json")))

        def add():
            write(self.config, settings + "hosts: [{name: h1, may_sleep: false}]\n")
            self.controller.send_signal(signal.SIGHUP)
            self.until(lambda: self.hosts() == ["h1"])

        self.stop()
        settings = read(self.config).replace("dry_run: true", "startup_timeout: 0s")
        write(self.config, settings)
        self.start()
        add()
        self.succeeds(self.nemuri("inhibit", "h1", "--for", "1h", "--no-wait"))
        self.succeeds(self.nemuri("maintenance", "h1", "--no-wait"))
        self.fails(self.nemuri("host", "remove", "h1"), "first delete the entry of h1")
        write(self.config, settings)
        self.succeeds(self.nemuri("host", "remove", "h1"))
        self.assertEqual(self.hosts(), [])
        self.fails(self.nemuri("host", "remove", "h1"), "there is no host 'h1'")
        add()
        self.assertEqual((status()["inhibitors"], bool(status()["hosts"][0].get("maintenance"))), ([], False))

    def test_force_locks_out_a_host_that_must_stay_in_the_pool(self):
        hostile, other = self.joined("srv2", "127.0.1.2"), self.joined("srv3", "127.0.1.3")
        write(self.config, read(self.config) + "rules: [{vms: [db], hosts: [srv2]}]\n")
        self.fails(self.nemuri("host", "remove", "srv2"), "rules")
        self.assertIn("srv2 is locked out", self.nemuri("host", "remove", "srv2", "--force").stderr)
        self.until(lambda: other.renew() and not other.admits("127.0.1.2"))
        self.assertEqual((self.judges(other, hostile), self.hosts()), ([False] * 3, ["srv2", "srv3"]))
        self.fails(hostile.renew(), "does not know this machine")
        self.assertIn("are locked out: srv2\n", self.nemuri("doctor", "--limit", "1s").stdout)

    def test_the_firewall_follows_the_pool_and_its_setting(self):
        first = self.joined("srv2", "127.0.1.2")
        self.assertTrue(self.joined("srv3", "127.0.1.3").admits("127.0.1.2"))
        settings = read(self.config)
        write(self.config, settings + "firewall: {allow: [backup]}\n")
        self.fails(self.nemuri("run", "--check"), "is not an IP address")
        write(self.config, settings + 'firewall: {allow: [192.0.2.0/24, "2001:db8::1"]}\n')
        self.controller.send_signal(signal.SIGHUP)
        self.until(lambda: first.renew() and all(map(first.admits, ("127.0.1.3", "192.0.2.0/24", "2001:db8::1"))))
        self.assertNotIn("127.0.1.3", read(f"{first.root}/etc/nemuri/pki/firewall.nft"))  # a boot does not open the ports

    def test_without_controller_renewal_and_revocation_fail_aloud(self):
        host = self.joined("srv2", "127.0.1.2")
        self.stop()
        self.fails(host.renew(), "cannot update the firewall")
        self.fails(self.nemuri("host", "remove", "--force", "srv2"), "the controller does not run")

    def test_all_secrets_are_replaced_even_twice_while_a_host_sleeps(self):
        def secrets():
            return {read(path) for folder in ("secrets", "pki") for path in glob.glob(f"{self.state}/{folder}/*")
                    if not path.endswith("+retired")}

        awake, asleep = self.joined("srv2", "127.0.1.2"), self.joined("srv3", "127.0.1.3")
        ini = f"{awake.root}/etc/nemuri/agent.ini"
        write(ini, re.sub("(?m)^redis = .*", r"\g<0>,127.0.0.1:1,127.0.0.1:2", read(ini)))  # standbys that have stopped
        thief = Host(self.folder, "srv3", "127.0.1.9")
        line = self.line("srv4")
        self.fails(self.nemuri("pool", "rotate-secrets"), "first stop the controller")
        for _ in range(2):
            old, qemu_key = secrets(), read(f"{awake.root}/etc/pki/qemu/server-key.pem")
            self.stop()
            self.succeeds(self.nemuri("pool", "rotate-secrets"))
            self.start()
            self.assertIn("new secrets", self.succeeds(awake.renew()))
            self.assertEqual(old & secrets(), set())
            self.assertNotIn(qemu_key, awake.files().values())
        self.assertEqual(self.judges(awake, asleep), [False] * 3)
        self.assertRegex(self.nemuri("doctor", "--limit", "1s").stdout, "still trust the old secrets:.* srv3")
        self.fails(Host(self.folder, "srv4", "127.0.1.4").type(line), "older than the pool's secrets")
        shutil.copytree(f"{asleep.root}/etc", f"{thief.root}/etc", dirs_exist_ok=True)
        shutil.copy(f"{awake.root}/etc/nemuri/pki/key.pem", f"{thief.root}/etc/nemuri/pki")  # it has the password, but not the key
        self.fails(thief.renew(), "does not know this machine")
        self.assertIn("new secrets", self.succeeds(asleep.renew()))
        self.assertEqual(self.judges(awake, asleep) + self.judges(asleep, awake), [True] * 6)
        self.assertEqual(self.migrate(awake, asleep), "TLS 1.2, RSA")
        self.assertEqual(self.succeeds(asleep.renew()), "")

    def test_init_and_dry_run_keep_what_exists(self):
        authority = read(f"{self.state}/pki/cacert.pem")
        self.succeeds(self.nemuri("init"))
        self.assertEqual(read(f"{self.state}/pki/cacert.pem"), authority)
        before = read(self.config)
        self.fails(self.nemuri("pool", "dry-run", "off"), "is still in a dry run; restart it")
        self.assertEqual(read(self.config), before.replace("dry_run: true", "dry_run: false"))
        write(self.config, "typo: 1\n" + before)
        self.fails(self.nemuri("pool", "dry-run", "off"), "nothing was done")
        self.assertEqual(read(self.config), "typo: 1\n" + before)

    @unittest.skipUnless(os.geteuid() == 0, "needs root, to become another user")
    def test_a_user_without_rights_is_told_so(self):
        os.chmod(self.folder, 0o755)
        program = shutil.copy(NEMURI, self.folder)
        for words in (["doctor"], ["energy"], ["init"], ["pool", "dry-run", "off"], ["wake", "--all"], ["status"]):
            done = run(program, *words, "--config", self.config, user="nobody")
            self.assertNotEqual(done.returncode, 0, words)
            self.assertRegex(done.stderr, "Permission denied.* root", words)


if __name__ == "__main__":
    unittest.main()
