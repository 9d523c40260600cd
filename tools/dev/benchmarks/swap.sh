#!/bin/bash
# What it costs when a host swaps the memory of its KVM guests. It runs in the machine room, without
# nemuri, on Debian 13 (srv1) and Debian 12 (srv2). docs/swap.md has the results.
#   swap.sh [programs] [migrations] [growth]     default: all. With NEMURI_ROOM, it uses that room.
set -euo pipefail
cd "$(dirname "$0")/../../.."
PROGRAMS=$(tools/dev/room/programs/make)

if [ -z "${NEMURI_ROOM:-}" ]; then
  scratch=$(mktemp -d /var/tmp/nemuri-room.XXXXXX)
  export NEMURI_ROOM=$scratch/room
  trap 'tools/room down; rm -r "$scratch"' EXIT
  tools/package "$scratch" >&2
  NEMURI_ROOM_DISK=$PROGRAMS/disk.raw tools/room up 2 "$scratch" trixie bookworm
fi

# The room has a network of its own, so its libvirts need no login.
prepare() {
  tar -C tools/dev/room -c guests.py swap_trials.py | tools/room in "$1" tar -x
  tools/room in "$1" sh -e <<'END'
sysctl -q vm.unprivileged_userfaultfd=1
systemctl -q is-active libvirtd-tcp.socket && exit
echo 'auth_tcp = "none"' >>/etc/libvirt/libvirtd.conf
systemctl -q stop libvirtd
systemctl start libvirtd-tcp.socket
END
}

trial() { tools/room in "$1" python3 swap_trials.py "${@:2}" </dev/null 2>&1 | sed -u "s/^/$1: /"; } # trial HOST NAME...

on_both() { # on_both FUNCTION ARGUMENT...: calls it for both hosts at the same time
  "$1" srv1 "${@:2}" &
  "$1" srv2 "${@:2}"
  wait $!
}

move() { # move FROM TO MODE
  trial "$1" leave "10.77.0.${2#srv}" "$3"
  trial "$2" arrived
}

bench_programs() {
  tools/room in srv1 'cat >/srv/vms/programs.img' <"$PROGRAMS/initrd.img"
  on_both trial jvm
  on_both trial pgbench
}

# Only a guest that has booted under the older QEMU can move in both directions.
bench_migrations() {
  on_both trial sample
  tools/room in srv1 virsh -q destroy mover
  move srv2 srv1 precopy
  move srv1 srv2 postcopy
  move srv2 srv1 plain
  move srv1 srv2 limit
  tools/room in srv2 virsh -q destroy mover
}

bench_growth() { on_both trial grow; }

on_both prepare
[ $# -gt 0 ] || set -- programs migrations growth
for name; do "bench_$name"; done
