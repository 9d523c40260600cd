#!/bin/bash
# Runs the commands of the quick start in README.md on three machines with systemd, until a VM has moved and its old host
# sleeps. Then upgrades, removes and purges the packages of `srv1`, while the VM runs.
# Each machine has a past: srv1 has firewalld with its card in the zone `internal`, and srv2 has ufw and a libvirtd with --listen.
# At last, types docs/standby.md for a new pool, and switches its leader off. The machines are containers.
# sleep_stand_in.py imitates their sleep: it stops all processes, and continues them after a Wake-on-LAN packet.
# $NEMURI_PREVIOUS names a folder with the .deb files of the minor version before this one. Then the pool begins with them,
# and srv2 keeps its old agent after the upgrade. Without it, both packages are of this version.
# Prints each check; exit 0 or 1. Needs root.
# shellcheck disable=SC2016 # much is for the shell of the machines
set -u
HERE=$(cd "${BASH_SOURCE[0]%/*}" && pwd) REPO=${BASH_SOURCE[0]%/*}/../..
. "$REPO/tools/packages.sh"
SCRATCH=$(mktemp -d -p "${TMPDIR:-/var/tmp}") # on Debian 13, /tmp is in memory and allows no devices
LOG=$SCRATCH/log SWITCH=${SCRATCH##*.}-switch
MACHINES=(srv1 srv2 srv3)
declare -A INIT=() # the first process of each machine

finish() {
  local name
  kill "${POWER:-}" "${WATCHER:-}"
  for name in "${!INIT[@]}"; do kill -KILL "${INIT[$name]}"; done # all processes of a machine end with its first one
  wait
  for name in "${MACHINES[@]}"; do
    ip netns delete "$(network_of "$name")"
    find /sys/fs/cgroup -depth -type d -path "*/$(network_of "$name")*" -exec rmdir {} +
  done
  ip netns delete "$SWITCH"
  [ -z "${FAULTS:-}" ] || sysctl -q vm.unprivileged_userfaultfd="$FAULTS"
  rm -rf "$SCRATCH"
} 2>/dev/null
trap finish EXIT
trap 'exit 130' INT TERM

fail() {
  echo "FAILED  $*"
  tail -n 40 "$LOG"
  for name in "${!INIT[@]}"; do on "$name" 'hostname; timeout 10 virsh list --all; tail -n 5 /var/log/libvirt/qemu/vm1.log'; done
  [ -z "${INIT[srv1]:-}" ] || on srv1 'nemuri status; timeout 2 nemuri tail --since 10m; journalctl -n 60 --no-pager -u "nemuri*"'
  exit 1
}

# check TEXT COMMAND...: the command must succeed.
check() {
  local text=$1 began=$SECONDS
  shift
  "$@" >"$LOG" 2>&1 || fail "$text: $*"
  echo "ok $((SECONDS - began)) s  $text"
}
soon() {
  local end=$((SECONDS + 120))
  until "$@"; do
    [ $SECONDS -lt $end ] || return 1
    sleep 0.5
  done
}

on() { # on MACHINE COMMANDS: runs them there, as root in a clone of the sources
  nsenter -t "${INIT[$1]}" -a env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    bash -ec "cd /root/nemuri; $2" </dev/null
}
on_all() {
  local name
  for name in "${MACHINES[@]}"; do on "$name" "$1" || return 1; done
}

make_packages() {
  if [ -n "${NEMURI_PREVIOUS:-}" ]; then cp -r "$NEMURI_PREVIOUS" "$SCRATCH/first"; else "$REPO/tools/package" "$SCRATCH/first"; fi &&
    "$REPO/tools/package" "$SCRATCH/second"
}

# Enterprise Linux 9 has the oldest libraries. rpmbuild has listed all that the programs ask for.
fit_other_systems() {
  [ "$(release_name)" = bookworm ] || return 0
  rpm --dbpath "$SCRATCH/rpm" -qp --requires "$SCRATCH"/second/*.rpm >"$SCRATCH/needs" && grep -q '^libvirt.so.0' "$SCRATCH/needs" &&
    ! grep -E 'GLIBC_2\.(3[5-9]|[4-9][0-9])|CURL_' "$SCRATCH/needs" &&
    ! grep '^lib.*\.so' "$SCRATCH/needs" | grep -Ev '^lib(c|m|z|ssl|crypto|curl|gnutls|uv|systemd|microhttpd|virt|virt-qemu)\.so'
}

# These libraries have no versions in their symbols, but Debian knows the first release of each symbol.
need_no_newer_functions() {
  local needs library
  [ "$(release_name)" = bookworm ] || return 0
  needs=$(dpkg-deb --field "$SCRATCH/second/nemuri.deb" Depends | tr ',' '\n')
  for library in libuv1=1.42 libmicrohttpd12=0.9.72 libvirt0=8.5.0; do # Enterprise Linux 9
    dpkg --compare-versions "$(sed -n "s/^ *${library%=*} (>= \(.*\))/\1/p" <<<"$needs")" le-nl "${library#*=}" || { echo "$needs"; return 1; }
  done
}

are_hardened() {
  local program sign
  for program in nemuri nemuri-agent; do
    dpkg --fsys-tarfile "$SCRATCH/second/$program.deb" | tar -xO "./usr/bin/$program" >"$SCRATCH/program"
    for sign in 'Flags:.*NOW.*PIE' GNU_RELRO __stack_chk_fail '_chk@'; do
      readelf -W --dynamic --segments --dyn-syms "$SCRATCH/program" | grep -m 1 "$sign" || return 1
    done
  done
}

quick_start() { # quick_start WORDS: the commands of its block that has these words
  awk -v words="$1" '/^## / { here = /^## Quick start/ }
    here && /^```$/ && index(block, words) { printf "%s", block; exit }
    { block = /^```/ ? "" : block $0 "\n" }' "$REPO/README.md"
}
type_block() { on srv1 "$(quick_start "$1")"; }
few_commands() {
  [ "$(for words in 'nemuri init' 'nemuri doctor' 'dry-run off'; do quick_start "$words"; done | grep -c '^[a-z]')" -le 5 ]
}
add_hosts() { type_block 'nemuri init' >"$SCRATCH/lines" && [ "$(grep -c -- --join "$SCRATCH/lines")" = 3 ]; }
line_of() { grep "# on $1\$" "$SCRATCH/lines"; }
refuses() { ! on "$1" "$2" 2>"$SCRATCH/said" && grep "$3" "$SCRATCH/said"; }

# The machines reach only each other. So apt gets all packages before they start. The card of a container has no Wake-on-LAN,
# so `ethtool` pretends.
make_disk() {
  local mirror disk=$SCRATCH/srv1
  mirror=$(debian_mirror) || return 1
  debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,udev,iproute2,iputils-ping,openssl "$(release_name)" "$disk" "$mirror" ||
    return 1
  echo 'APT::Install-Recommends "false";' >"$disk/etc/apt/apt.conf.d/small"
  mkdir -p "$disk"/root/nemuri/{tools,build}
  cp -r "$SCRATCH/first" "$disk/root/nemuri/build/packages"
  cp -r "$SCRATCH/second" "$disk/root/"
  chroot "$disk" apt-get install -y libvirt-daemon-system libvirt-daemon-driver-qemu libvirt-clients qemu-system-x86 ufw firewalld &&
    systemctl -q --root "$disk" disable firewalld &&
    chroot "$disk" apt-get install -y --download-only /root/nemuri/build/packages/{nemuri,nemuri-agent}.deb || return 1
  install -m 755 "$HERE/suspend" "$disk/usr/local/bin/suspend"
  printf '#!/bin/sh\n' >"$disk/root/nemuri/tools/package"
  cat >"$disk/usr/local/bin/ethtool" <<'END'
#!/bin/sh
echo "Supports Wake-on: g"
ip -br link show eth0 | awk '{ print "Permanent address: " $3 }'
END
  rm -f "$disk/etc/hostname"
  chmod +x "$disk/root/nemuri/tools/package" "$disk/usr/local/bin/ethtool"
}

make_machines() {
  # The agent's package allows postcopy by this, but a container may not set it.
  FAULTS=$(sysctl -n vm.unprivileged_userfaultfd) && sysctl -q vm.unprivileged_userfaultfd=1 || return 1
  make_disk && cp -a "$SCRATCH/srv1" "$SCRATCH/srv2" && cp -a "$SCRATCH/srv1" "$SCRATCH/srv3" || return 1
  ip netns add "$SWITCH"
  ip -n "$SWITCH" link add name bridge type bridge
  ip -n "$SWITCH" address add 10.0.0.254/24 dev bridge
  ip -n "$SWITCH" link set bridge up
}

network_of() { echo "${SCRATCH##*.}-$1"; }

boot() { # boot MACHINE
  local name=$1 network
  network=$(network_of "$name")
  ip netns add "$network"
  ip -n "$network" link add eth0 address "52:54:00:00:00:0${name#srv}" type veth peer name "$name" netns "$SWITCH"
  ip -n "$network" address add "10.0.0.${name#srv}/24" dev eth0
  ip -n "$network" link set lo up
  ip -n "$network" link set eth0 up
  ip -n "$SWITCH" link set "$name" master bridge up
  power_on "$name"
}
power_on() { # power_on MACHINE
  local name=$1 network folder usage
  network=$(network_of "$name")
  find /sys/fs/cgroup -depth -type d -path "*/$network*" -exec rmdir {} +
  for folder in /sys/fs/cgroup/{systemd,unified,cpuacct,}; do [ ! -e "$folder/cgroup.procs" ] || mkdir "$folder/$network"; done
  usage=/sys/fs/cgroup/cpuacct/$network # of a machine with cgroup v1
  [ -d "$usage" ] || usage=/sys/fs/cgroup/$network
  (
    for folder in /sys/fs/cgroup/*"/$network" "/sys/fs/cgroup/$network"; do
      [ ! -d "$folder" ] || echo "$BASHPID" >"$folder/cgroup.procs"
    done
    exec systemd-nspawn -D "$SCRATCH/$name" --machine "$name" --boot --register=no --keep-unit --capability=CAP_NET_ADMIN \
      --network-namespace-path="/run/netns/$network" --system-call-filter="userfaultfd @memlock" --bind-ro="$usage:/var/cgroup"
  ) >"$SCRATCH/console.$name" 2>&1 &
  # The first child of systemd-nspawn only prepares the container, and ends.
  soon pgrep -x systemd -P $! && INIT[$name]=$(pgrep -x systemd -P $!) &&
    soon on "$name" 'systemctl is-system-running | grep -qE "running|degraded"'
}
boot_all() {
  local name
  for name in "${MACHINES[@]}"; do boot "$name" || return 1; done
}

# Containers on one machine have the same host UUID and boot id, so each gets its own. libvirt cannot make cgroups there.
be_different() {
  on_all 'cat /proc/sys/kernel/random/uuid >/run/machine
    echo "host_uuid = \"$(cat /run/machine)\"" >>/etc/libvirt/libvirtd.conf
    echo "cgroup_controllers = []" >>/etc/libvirt/qemu.conf
    systemctl restart libvirtd'
}

give_them_a_past() {
  on srv1 'systemctl enable --now firewalld; firewall-cmd --permanent --zone internal --add-interface eth0; firewall-cmd --reload' &&
    on srv2 'ufw --force enable
      systemctl stop libvirtd{,-ro,-admin}.socket libvirtd
      systemctl mask libvirtd{,-ro,-admin,-tls,-tcp}.socket
      printf "listen_tls = 0\nlisten_tcp = 1\n" >>/etc/libvirt/libvirtd.conf
      echo LIBVIRTD_ARGS=--listen >>/etc/default/libvirtd
      cp /etc/libvirt/libvirtd.conf /root/
      systemctl start libvirtd'
}
zone_has() { [ "$(on srv1 'firewall-cmd --zone internal --list-ports; firewall-cmd --permanent --zone internal --list-ports
  firewall-cmd --zone internal --list-rich-rules; firewall-cmd --permanent --zone internal --list-rich-rules' | xargs)" = "$(echo "$1 $1" | xargs)" ]; }
join_names_closed_port() {
  on srv1 'firewall-cmd --zone internal --remove-port 7379/tcp' && refuses srv2 "$(line_of srv2)" ':7379.*a firewall closes' &&
    on srv1 'firewall-cmd --reload'
}
join_changes_nothing() {
  on srv3 'systemctl mask libvirtd-tls.socket; systemctl start libvirtd; systemctl show -P InvocationID libvirtd >/root/run' &&
    refuses srv3 "$(line_of srv3)" 'type: systemctl unmask libvirtd-tls.socket' &&
    on srv3 'test -z "$(nft list tables | grep nemuri)"; test ! -e /etc/pki/libvirt/servercert.pem
      systemctl show -P InvocationID libvirtd | cmp - /root/run; systemctl unmask libvirtd-tls.socket'
}
# libvirtd needs the hidden folder only when it has the port for TLS.
libvirtd_survives() { # libvirtd_survives MACHINE
  on "$1" 'mkdir -p /etc/pki/CA /etc/systemd/system/libvirtd.service.d
    printf "[Service]\nInaccessiblePaths=/etc/pki/CA\n" >/etc/systemd/system/libvirtd.service.d/test.conf; systemctl daemon-reload' &&
    refuses "$1" "$(line_of "$1")" 'runs with its old settings again' &&
    on "$1" 'systemctl is-active libvirtd; virsh list; rm /etc/systemd/system/libvirtd.service.d/test.conf; systemctl daemon-reload'
}

# Its kernel is a Multiboot header, and code that fills 40 MiB with the word MARK.
start_vm() {
  python3 -c 'import struct, sys
header = struct.pack("<8I", 0x1BADB002, 1 << 16, -(0x1BADB002 + (1 << 16)) % 2**32, 1 << 20, 1 << 20, 0, 0, (1 << 20) + 32)
sys.stdout.buffer.write((header + struct.pack("<BIBIB4s", 0xBF, 2 << 20, 0xB9, 10 << 20, 0xB8, b"MARK") + bytes.fromhex("fcf3abf4ebfd")).ljust(8192))' |
    tee "$SCRATCH"/srv{1,2,3}/srv/kernel >/dev/null
  cat >"$SCRATCH/srv2/root/vm.xml" <<'XML'
<domain type="qemu">
  <name>vm1</name><memory unit="MiB">64</memory>
  <os><type arch="x86_64">hvm</type><kernel>/srv/kernel</kernel></os>
</domain>
XML
  on srv2 'virsh create /root/vm.xml'
}
vm_pid() { on srv1 'cat /run/libvirt/qemu/vm1.pid'; }
vm_still_runs() { [ "$(vm_pid)" = "$VM" ] && on srv1 "virsh domstate vm1 | grep running; grep qemu /proc/$VM/comm"; }

# The units are enabled, and in this state.
units_are() { [ "$(on srv1 'systemctl is-enabled nemuri nemuri-agent; systemctl is-active nemuri nemuri-agent || true' | xargs)" = "enabled enabled $1 $1" ]; }
shows() { on srv1 'nemuri status --wide' | grep -E "$1"; }
version() { on srv1 "dpkg-query -W -f '\${Version}' nemuri"; }

adapt_agents() {
  on_all 'echo "boot-id-file = /run/machine
cgroup = /var/cgroup
suspend-command = /usr/local/bin/suspend" >>/etc/nemuri/agent.ini' &&
    # They have no clock that could wake them, and see the terminals of this machine.
    on srv1 'printf "power:\n  max_sleep: 0s\n  manual_grace: 0s\nhold:\n  manual: 0s\nmigration:\n  postcopy_bandwidth: 4MiB/s\n" >>/etc/nemuri/conf.yaml'
}
password_of_root() {
  on srv1 'echo secret | install -m 600 /dev/stdin /tmp/secret
    { cat /etc/nemuri/conf.yaml; echo "hosts: [{name: srv2, wake: [{ipmi: {address: bmc, user: u, password_file: /tmp/secret}}]}]"; } >/tmp/conf.yaml
    nemuri run --check --config /tmp/conf.yaml 2>&1 | grep "/tmp/secret: permission denied"
    chown nemuri /tmp/secret
    nemuri run --check --config /tmp/conf.yaml'
}
# Somebody who knows the pool's authority, but has a certificate of another one, or none.
stranger_is_refused() {
  on srv2 'virsh -c qemu+tls://10.0.0.3/system list
    mkdir -p /tmp/pki; cd /tmp/pki; cp /etc/pki/CA/cacert.pem .
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=srv2 -keyout clientkey.pem -out clientcert.pem
    if virsh -c "qemu+tls://10.0.0.3/system?pkipath=/tmp/pki&no_sanity=1" list || virsh -c qemu+tcp://10.0.0.3/system list; then exit 1; fi
    greeting() { timeout 3 openssl s_client -quiet -connect 10.0.0.3:16514 "$@" </dev/null | od -An -tx1; }
    test "$(greeting -cert /etc/pki/libvirt/clientcert.pem -key /etc/pki/libvirt/private/clientkey.pem)" = " 01"
    test -z "$(greeting)"'
}
certificate_expires() {
  on srv2 'virsh dumpxml vm1' >"$SCRATCH/srv1/root/again.xml" &&
    on srv2 'cd /etc/nemuri/pki; openssl x509 -in cert.pem -key key.pem -days 0 -out cert.pem; sleep 1
    cp cert.pem /etc/pki/libvirt/servercert.pem; systemctl restart libvirtd || true'
}
stand_in_for_sleep() {
  ip netns exec "$SWITCH" "$HERE/sleep_stand_in.py" "srv2=${INIT[srv2]}" "srv3=${INIT[srv3]}" &
  POWER=$!
}
# Writes the packets of migrations to srv1 into a file.
watch_migrations() {
  ip netns exec "$SWITCH" python3 -c 'import socket, sys
port = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
port.bind(("srv1", 0))
while packet := port.recv(70000):
    if packet[12:14] == b"\x08\x00" and packet[23] == 6 and 49152 <= int.from_bytes(packet[36:38], "big") <= 49215:
        sys.stdout.buffer.write(packet)' >"$SCRATCH/packets" &
  WATCHER=$!
}
# Only TLS 1.2 shows the certificates, and it is safe from QEMU's crash.
was_encrypted() {
  [ "$(stat -c %s "$SCRATCH/packets")" -gt 20000000 ] && grep -qa migration.nemuri.invalid "$SCRATCH/packets" &&
    grep -qa 'qemu-nemuri default' "$SCRATCH/packets" && ! grep -qaE 'QEVM|MARKMARK' "$SCRATCH/packets"
}
# srv2 is awake and empty, and the VM runs on srv1. nftables.service has flushed the rules of ufw.
closed_port_is_named() {
  on srv2 'ufw --force enable; ufw prepend deny 49152:49215/tcp' &&
    soon refuses srv1 'timeout 20 nemuri migrate vm1 srv2 >&2' 'port 49152-49215 of srv2 is closed for srv1' &&
    on srv1 'nemuri doctor vm1 || true' | grep 'open TCP 49152-49215 in the firewall of srv2' && on srv2 'ufw delete deny 49152:49215/tcp'
}
set_policy() { on srv2 "mkdir -p /etc/gnutls; printf '[overrides]\n$1\n' >/etc/gnutls/config"; }
tls_is() { on "$1" 'cat /etc/nemuri/pki/qemu-tls' | grep "\"kind\":\"$2\""; }
there_and_back() { soon on srv1 'nemuri migrate vm1 srv2' && soon on srv1 'nemuri migrate vm1 srv1' && has_marks; }
has_marks() { on srv1 'virsh dump vm1 /tmp/memory --memory-only; grep -qa MARKMARK /tmp/memory; rm /tmp/memory'; }
told() { on srv1 'timeout 2 nemuri tail --since 10m || true' | grep -E "$1"; }
cut_postcopy() {
  on srv2 'virsh --version' | grep -E '^11\.[23]\.' && return # nemuri uses no postcopy there
  soon on srv1 'virsh domstate vm1 --reason | grep "running (post-copy)"' && sleep 2 &&
    ip netns exec "$(network_of srv2)" ss -K 'dport >= 49152 and dport <= 49215' && soon told 'recovering'
}

# The switch has the address 10.0.0.254, and is in no pool.
stranger_reaches() { ip netns exec "$SWITCH" timeout 5 bash -c "exec 3<>/dev/tcp/$1/$2"; }
# QEMU listens on one address, and GlusterFS on all. The pool reaches both.
stranger_reaches_only() { # stranger_reaches_only LIST-OF-PORTS
  ip netns exec "$(network_of srv2)" python3 -c 'import socket, subprocess, sys
with socket.create_server(("10.0.0.2", 49200)), socket.create_server(("", 49201)):
    reached = [[port for port in (49200, 49201) if subprocess.run(
        ["ip", "netns", "exec", network, "timeout", "3", "bash", "-c", f"exec 3<>/dev/tcp/10.0.0.2/{port}"]).returncode == 0]
        for network in sys.argv[2:]]
assert reached == [eval(sys.argv[1]), [49200, 49201]], reached' "$1" "$SWITCH" "$(network_of srv3)"
}
only_qemus_ports_are_closed() {
  on srv2 'ufw allow 49200:49201/tcp' && soon stranger_reaches_only '[49201]' && on srv2 'ufw delete allow 49200:49201/tcp'
}
allow_stranger() {
  on srv1 'echo "firewall: {allow: [10.0.0.254]}" >>/etc/nemuri/conf.yaml; systemctl reload nemuri' && soon stranger_reaches 10.0.0.2 16514 &&
    on srv1 'sed -i /^firewall/d /etc/nemuri/conf.yaml; systemctl reload nemuri' && soon eval '! stranger_reaches 10.0.0.2 16514'
}
admits() { ip netns exec "$(network_of "$1")" nft list chain inet nemuri hosts | grep -F "$2"; }
has_client() { on srv1 'virt-admin -q client-list libvirtd | while read -r id _; do virt-admin client-info libvirtd $id; done' 2>&1 | grep "CN=$1"; }
has_new_secrets() { cmp "$SCRATCH/$1/etc/pki/CA/cacert.pem" "$SCRATCH/srv1/var/lib/nemuri/pki/cacert.pem" && shows "^$1 +(awake|maintenance) "; }

# srv3 becomes a server without S3. It has a VM that is marked for autostart, and that its owner has stopped.
make_server() {
  on srv1 'nemuri pool pause; nemuri wake srv3' && soon shows '^srv3 .* awake ' &&
    sed s/vm1/vm2/ "$SCRATCH/srv2/root/vm.xml" >"$SCRATCH/srv3/root/vm.xml" &&
    on srv3 'virsh define /root/vm.xml; virsh autostart vm2' &&
    on srv1 'echo "hosts: [{name: srv3, sleep_mode: poweroff}]" >>/etc/nemuri/conf.yaml
      systemctl reload nemuri; nemuri pool resume'
}
is_off() { ! pgrep -f -- "--machine $1 --boot" && ! kill -0 "${INIT[$1]}"; }
boot_server() { power_on srv3 && on srv3 'cat /proc/sys/kernel/random/uuid >/run/machine; systemctl restart nemuri-agent'; }

new_pool() {
  local name
  for name in srv2 srv3; do on $name 'apt-get install -y /root/second/nemuri-agent.deb; nemuri-agent --leave' || return 1; done
  on srv2 'apt-get install -y /root/second/nemuri.deb' &&
    on srv1 'for package in nemuri nemuri-agent; do tar -C /usr/local -xf /root/second/$package.tar.gz; done
      ln -s /usr/bin/redis-check-rdb /usr/local/bin/redis-server; userdel nemuri' || return 1
  add_hosts && adapt_agents || return 1
  for name in "${MACHINES[@]}"; do on "$name" "$(line_of "$name")" || return 1; done
}
# The machines have no SSH.
type_standby_page() (
  # shellcheck disable=SC2317 # the page calls them
  nemuri() { on srv1 "nemuri $*"; }
  # shellcheck disable=SC2317
  ssh() { nsenter -t "${INIT[srv${1##*.}]}" -a env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "${@:2}"; }
  set -o pipefail
  eval "$(awk '/^```/ { inside = !inside; next } inside { print $0 " || exit 1" }' "$REPO/docs/standby.md")"
)
rotate_with_redis() {
  local name
  soon shows '^pool default: leading' && on srv1 'cp /var/lib/nemuri/secrets/sentinel /root/old; nemuri pool rotate-secrets' || return 1
  for name in "${MACHINES[@]}"; do
    on srv1 'nemuri redis script 10.0.0.1 10.0.0.2 10.0.0.3' >"$SCRATCH/$name/root/script" && on "$name" 'sh /root/script' || return 1
  done
  for name in "${MACHINES[@]}"; do soon has_new_secrets "$name" || return 1; done
  on srv1 'for port in 7381 7382; do redis-cli --tls --insecure -p $port --user nemuri-controller --pass "$(cat /root/old)" ping 2>&1 | grep WRONGPASS; done'
}
standby_shows() { on srv2 'nemuri status --wide' | grep -E "$1"; }

check "two versions of the packages" make_packages
check "lintian finds no error" lintian --allow-root --fail-on error "$SCRATCH"/second/*.deb
check "the programs are hardened" are_hardened
check "they need only libraries that all systems have" fit_other_systems
check "they need no function that Enterprise Linux 9 lacks" need_no_newer_functions
check "three machines with systemd" make_machines
check "they boot" boot_all
check "quick start: at most five commands" few_commands
check "the packages are installed" eval "on srv1 'apt-get install -y ./build/packages/nemuri.deb' && on_all 'apt-get install -y ./build/packages/nemuri-agent.deb'"
check "both services wait for their settings" units_are inactive
check "and say so" on srv1 'grep "type: nemuri init" /var/log/apt/term.log'
check "each machine has an identity of its own" be_different
check "and a past" give_them_a_past
check "a VM starts on srv2" start_vm
check "quick start: init and host add" add_hosts
check "it does not run as root" on srv1 'test "$(stat -c %U "/proc/$(systemctl show -P MainPID nemuri)")" = nemuri'
check "srv3 has the newer agent" on srv3 'apt-get install -y /root/second/nemuri-agent.deb'
check "the agents know that they are in containers" adapt_agents
check "a line on the wrong host is refused" refuses srv3 "$(line_of srv2)" "this machine is srv3"
check "init has opened its port in the zone of the card" zone_has 7379/tcp
check "a join names a closed port" join_names_closed_port
check "a join that cannot finish changes nothing" join_changes_nothing
for host in srv2 srv3; do check "libvirtd of $host runs after a restart that fails" libvirtd_survives "$host"; done
for host in "${MACHINES[@]}"; do check "quick start: $host joins" on "$host" "$(line_of "$host")"; done
check "a line works once" refuses srv2 "$(line_of srv2)" "used before"
check "the VM has survived the join" on srv2 'virsh domstate vm1 | grep running'
check "so has libvirtd's old port" on srv2 'ss -Hltn | grep :16509'
check "ufw has the ports of srv2" on srv2 'ufw status | grep 16514/tcp; ufw status | grep 49152:49215/tcp'
check "libvirt refuses a client without the pool's certificate" soon stranger_is_refused
check "a stranger does not reach libvirt" eval '! stranger_reaches 10.0.0.2 16514'
check "nor a service that ufw has kept from it" soon stranger_reaches_only '[]'
check "where ufw admits it, it reaches other services, but not QEMU" only_qemus_ports_are_closed
check "firewalld admits the hosts that have joined later" soon on srv1 'firewall-cmd --zone internal --list-rich-rules | grep 10.0.0.3.*49152-49215'
check "firewall.allow admits it" allow_stranger
check "the table survives a start of nftables.service" eval "on srv2 'systemctl start nftables' && soon admits srv2 10.0.0.3"
check "run --check names a password that it cannot read" password_of_root
check "a second join keeps these settings" on srv1 'nemuri host add srv1 | sh; grep suspend-command /etc/nemuri/agent.ini'
check "each unit has a sandbox" on srv1 'for unit in nemuri nemuri-{agent,renew,autostart}; do systemd-analyze security --threshold=40 $unit.service; done'
check "a certificate expires" certificate_expires
check "so its libvirt does not answer" soon shows "^srv2 .* unreachable "
check "the hook still knows its VM" refuses srv1 'virsh create /root/again.xml' 'already runs on srv2'
check "the timer's service renews it" on srv2 'systemctl is-enabled nemuri-renew.timer; systemctl start nemuri-renew'
for host in "${MACHINES[@]}"; do check "the controller shows $host" soon shows "^$host .* awake "; done
check "srv1's agent has found the controller" soon on srv1 'nemuri status --power | grep "^srv1 .*nemuri controller"'
check "the controller shows the VM" soon shows '^vm1 +srv2 '
check "the pool's socket reaches it" on srv1 'virsh -c "$(nemuri uri)" vcpuinfo vm1'
check "the hook refuses a second copy" refuses srv1 'virsh -c "$(nemuri uri)" dumpxml vm1 >/root/again.xml; virsh create /root/again.xml' 'already runs on srv2'
check "no other user can hold the hook's lock" on srv1 '[ "$(stat -c %a /run/nemuri-hook.lock)" = 600 ]'
check "quick start: doctor and energy" soon type_block 'nemuri doctor'
stand_in_for_sleep
watch_migrations
check "quick start: let nemuri act" type_block 'dry-run off'
check "its postcopy is cut, and resumes" cut_postcopy
check "the VM moves to srv1" soon shows '^vm1 +srv1 +running'
check "its memory was encrypted" was_encrypted
for host in srv2 srv3; do check "$host sleeps" soon shows "^$host .* asleep "; done
check "a sleeping host admits no other host" eval '! admits srv2 10.0.0.3'
check "all secrets are replaced" on srv1 'nemuri pool rotate-secrets'
check "srv1 has them" soon has_new_secrets srv1
check "srv2 still sleeps" shows "^srv2 .* asleep "
check "a migration wakes it, and uses them" eval "soon on srv1 'nemuri migrate vm1 srv2' && has_new_secrets srv2"
check "the VM returns with its memory" eval "on srv1 'nemuri migrate vm1 srv1' && has_marks"
check "srv2 stays awake" on srv1 'nemuri inhibit srv2 --what sleep'
check "a closed port is named within seconds" closed_port_is_named
check "srv2's policy breaks TLS" set_policy 'insecure-sig-for-cert = ECDSA-SHA256'
check "a migration says why" soon refuses srv1 'nemuri migrate vm1 srv2 >&2' 'TLS does not work for QEMU on srv2.*insecure algorithm'
check "so does the tail" told 'srv2 .*TLS does not work for its QEMU.*insecure algorithm'
check "srv2's policy forbids RSA key exchange" set_policy 'tls-disabled-kx = RSA'
for host in srv2 srv1; do check "$host gets a key that signs" soon tls_is "$host" tls13; done
check "the VM moves there and back" there_and_back
check "doctor tells the price" eval "on srv1 'nemuri doctor || true' | grep 'RSA key exchange is forbidden on: srv2'"
check "the old policy returns" eval "set_policy '' && soon tls_is srv1 rsa && on srv1 'nemuri inhibit --end srv2'"
check "the old password of srv2 is gone" eval "! ls $SCRATCH/srv1/var/lib/nemuri/secrets/agent-srv2+*"
check "srv2 sleeps again" soon shows "^srv2 .* asleep "
VM=$(vm_pid)
OLD=$(version)
check "upgrade" on srv1 'apt-get install -y /root/second/*.deb'
check "to the second version" [ "$(version)" != "$OLD" ]
check "both services run" units_are active
check "the controller shows the VM" soon shows '^vm1 +srv1 '
check "and that srv2 sleeps" soon shows "^srv2 .* asleep "
check "the new controller moves a VM to an old agent, and back" eval "soon on srv1 'nemuri migrate vm1 srv2' && on srv1 'nemuri migrate vm1 srv1'"
check "the old agent obeys it" soon shows "^srv2 .* asleep "
VM=$(vm_pid)
check "srv3 has no S3 from now on" make_server
check "its agent powers it off" soon is_off srv3
check "the pool pauses" on srv1 'nemuri pool pause'
check "srv3 boots" boot_server
check "the controller shows srv3" soon shows '^srv3 .* awake '
check "this boot starts no VM" on srv3 'virsh domstate vm2 | grep "shut off" && test -z "$(ls /var/lib/nemuri-agent/autostart)"'
kill -KILL "${INIT[srv3]}"
check "srv3 loses power" soon is_off srv3
check "it boots, and libvirt starts no VM" eval 'power_on srv3 && on srv3 "virsh domstate vm2 | grep \"shut off\""'
check "its agent starts" on srv3 'cat /proc/sys/kernel/random/uuid >/run/machine; systemctl restart nemuri-agent'
check "nemuri starts the VM" soon shows '^vm2 +srv3 +(unknown|running) '
check "a host with a VM is not removed" refuses srv1 'nemuri host remove srv3' "has VMs"
check "srv3 has a connection to srv1" eval "on srv3 'systemd-run virsh -c qemu+tls://10.0.0.1/system event --all --loop' && soon has_client srv3"
check "--force locks it out" on srv1 'nemuri host remove --force srv3'
check "its connection is closed" soon eval '! has_client srv3'
check "the controller does not talk with it" soon eval "! on srv3 'ss -Htn state established sport = 16514 | grep .'"
check "srv1 refuses its certificate" eval "on srv1 'nft delete table inet nemuri' && ! on srv3 'virsh -c qemu+tls://10.0.0.1/system list'"
check "but not its own" on srv1 'virsh -c qemu+tls://10.0.0.1/system list'
check "its samples have ended" soon shows '^srv3 .* unreachable '
check "srv3 is removed" eval "on srv1 'sed -i /^hosts:/d /etc/nemuri/conf.yaml; nemuri recover --yes --host-is-off srv3' && soon on srv1 'nemuri host remove srv3'"
check "srv3 leaves" on srv3 'virsh destroy vm2; virsh undefine vm2; nemuri-agent --leave; virsh list; test -z "$(ss -ltn | grep :16514; nft list tables | grep nemuri)"'
check "srv2 sleeps after the recovery" eval "on srv1 'virsh -c \$(nemuri uri) destroy vm2; nemuri pool resume' && soon shows '^srv2 .* asleep '"
check "no removal while a fault in conf.yaml keeps hosts asleep" on srv1 'echo "typo: 1" >>/etc/nemuri/conf.yaml
  dpkg -r nemuri 2>&1 | grep "cannot wake"; sed -i /^typo/d /etc/nemuri/conf.yaml'
check "the controller still runs" soon shows "^srv2 .* asleep "
check "the VM has not moved" vm_still_runs
check "remove" on srv1 'apt-get remove -y nemuri nemuri-agent'
check "srv2 was woken" on srv1 "ping -c 1 -w 20 10.0.0.2"
check "libvirt's port is closed, and its certificates are gone" on srv1 '! ss -ltn | grep :16514 && ! ls /etc/pki/libvirt/*.pem'
check "the data stays" on srv1 'ls /var/lib/nemuri/secrets/agent-srv1 /etc/nemuri/conf.yaml'
check "no process stays" on srv1 '! grep -s nemuri /proc/[0-9]*/comm && ! ls -l /proc/[0-9]*/cwd | grep /var/lib/nemuri'
check "purge" on srv1 'apt-get purge -y nemuri nemuri-agent'
check "no file stays" on srv1 '! ls -d /var/lib/nemuri /etc/nemuri'
check "no port stays open" zone_has ''
check "the VM still runs" vm_still_runs
check "srv2 leaves, and has its old settings" on srv2 'nemuri-agent --leave; cmp /etc/libvirt/libvirtd.conf /root/libvirtd.conf
  virsh list; test -z "$(ufw status | grep ALLOW)"'
check "a new pool, with the tarballs on srv1" new_pool
check "it has a host in maintenance" soon on srv1 'nemuri maintenance srv3 --no-wait'
check "docs/standby.md" type_standby_page
check "the standby is ready" soon shows '^standby srv2 .*, ready'
check "no open Redis or Sentinel runs" on_all '! ss -ltn | grep -E ":2?6379"'
check "Redis has its own user" on_all 'user=$(stat -c %u "/proc/$(systemctl show -P MainPID nemuri-redis)")
  test "$user" = "$(systemctl show -P UID nemuri-redis)"; test -z "$(cut -d : -f 3 /etc/passwd | grep -x "$user")"'
check "both servers start again with their data" on srv3 'systemctl restart nemuri-redis nemuri-sentinel'
check "the standby is ready again" soon shows '^standby srv2 .*, ready'
check "srv3 never sleeps, because of its Redis" soon on srv1 'nemuri status --power | grep "^srv3 .*redis-sentinel"'
check "no secret is replaced beside a standby" refuses srv1 'nemuri pool rotate-secrets' 'first stop nemuri on the standby'
check "the standby is removed" eval "on srv2 'systemctl disable --now nemuri' && soon on srv1 'nemuri standby remove 10.0.0.2 | grep rotate-secrets'"
check "all secrets are replaced, with those of Redis" rotate_with_redis
check "the standby returns" eval "on srv1 'nemuri standby add 10.0.0.2' | nsenter -t ${INIT[srv2]} -a env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin sh"
check "and is ready" soon shows '^standby srv2 .*, ready'
check "a second pool has its own unit" on srv1 'nemuri init --config /etc/nemuri/lab.yaml; systemctl is-active nemuri@lab nemuri
  nemuri status --config /etc/nemuri/lab.yaml | grep "^pool lab"'
kill -KILL "${INIT[srv1]}"
check "srv1 loses power, and the standby leads" soon standby_shows '^pool default: leading'
check "it reaches srv3, and knows of the maintenance" soon standby_shows '^srv3 +maintenance '
