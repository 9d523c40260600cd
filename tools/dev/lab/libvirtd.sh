# The libvirtd of a host.
# shellcheck shell=bash

libvirtd_pid() { pid_by_file "$1" libvirtd.pid libvirtd; }

# From inside the host: no link and no keepalive in between. Never hangs for long.
virsh_in() {
  local host=$1
  shift
  in_host "$host" timeout "${VIRSH_LIMIT:-20}" virsh -q -c qemu:///system "$@"
}
libvirtd_answers() { VIRSH_LIMIT=5 virsh_in "$1" version >/dev/null 2>&1; }

start_libvirtd() {
  local log
  log=$(home_of "$1")/log/libvirtd.out
  sed "s|/var/lib/nemuri-copier|$HOST_ROOT&|" "$REPO/tools/dist/qemu-hook" |
    install -D /dev/stdin "$(home_of "$1")/etc/hooks/qemu.d/nemuri"
  in_host "$1" env PATH=/run/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    libvirtd --listen -d -p /run/libvirtd.pid >>"$log" 2>&1 </dev/null && return 0
  tail -n 5 "$log" >&2
  return 1
}

lab_kill_libvirtd() {
  need_awake "$1"
  end_daemon libvirtd "$1" KILL
}

lab_start_libvirtd() {
  need_awake "$1"
  is_gone libvirtd "$1" || return 0
  start_libvirtd "$1" || exit 1
  wait_until 30 libvirtd_answers "$1" || die "$1: libvirtd does not answer"
}

lab_restart_libvirtd() {
  need_awake "$1"
  end_daemon libvirtd "$1" TERM
  lab_start_libvirtd "$1"
}
