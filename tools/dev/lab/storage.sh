# Shared storage, for `up --storage`. The machine `storage` is made like a host. Instead of libvirtd, it
# runs GlusterFS and the other end of the guests' TCP connections.
# shellcheck shell=bash

readonly SHARED=/srv/shared
readonly VOLUME=vms

has_storage() { [ -d "$(home_of storage)" ]; }

start_storage() {
  local log
  log=$(home_of storage)/log/start.log
  boot_machine storage || return 1
  start_servers </dev/null >"$log" 2>&1 && return 0
  say "GlusterFS does not start: $(tail -n 5 "$log" "${log%/*}"/glusterfs/*.log)"
  return 1
}

# The hosts give up TCP connections after 14 s (hostinit.sh). Their disks must outlast that, as on real hosts.
start_servers() {
  local address
  address=$(address_of storage)
  in_host storage setsid -f /usr/bin/python3 "$LAB_PARTS/peer.py" "$address" &&
    in_host storage glusterd &&
    gluster_volume create "$address:/srv/brick" force &&
    gluster_volume set client.tcp-user-timeout 42 &&
    gluster_volume start
}
gluster_volume() { in_host storage gluster --mode=script volume "$1" "$VOLUME" "${@:2}"; }

# mount_shared HOST [OPTION...]. With cached file sizes, a guest reads zeros after a migration (docs/libvirt.md §6).
mount_shared() { mount_volume "$@" --attribute-timeout=0 '--xlator-option=*-md-cache.pass-through=true'; }

mount_volume() {
  local log
  log=$(home_of "$1")/log/glusterfs.log
  in_host "$1" glusterfs --volfile-server="$(address_of storage)" --volfile-id="$VOLUME" \
    --log-file="$log" "${@:2}" "$SHARED" </dev/null >>"$log" 2>&1 &&
    wait_until 20 shared_answers "$1" && return 0
  say "$1 cannot mount $SHARED: $(tail -n 5 "$log")"
  return 1
}
shared_answers() { is_mounted "$1" && look_in "$1" stat -f "$SHARED" >/dev/null 2>&1; }

# is_mounted HOST [rw]
is_mounted() { grep -q " $SHARED fuse.glusterfs ${2:-}" "/proc/$(init_pid "$1")/mounts"; }
is_healthy() { is_mounted "$1" rw && look_in "$1" grep -q '^attribute_timeout = 0' "$SHARED/.meta/root/private"; }

# Guests that run on the host keep their open disks.
unmount_shared() { ! is_mounted "$1" || look_in "$1" umount -l "$SHARED"; }

signal_gluster_clients() {
  local pid
  for pid in $(host_pids "$1"); do
    [ "$(cat "/proc/$pid/comm" 2>/dev/null)" != glusterfs ] || kill "-$2" "$pid"
  done
}

lab_storage() {
  [[ "$# ${2:-}" =~ ^2\ (unmounted|read-only|caching|hung|mend)$ ]] || bad_usage
  need_host "$1"
  need_awake "$1"
  has_storage || die "this lab has no storage (tools/lab up N --storage)"
  signal_gluster_clients "$1" CONT
  case $2 in
    unmounted) unmount_shared "$1" ;;
    read-only) unmount_shared "$1" && mount_shared "$1" --read-only ;;
    caching) unmount_shared "$1" && mount_volume "$1" ;;
    hung) signal_gluster_clients "$1" STOP ;;
    mend) is_healthy "$1" || { unmount_shared "$1" && mount_shared "$1"; } ;;
  esac
}
