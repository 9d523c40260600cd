# Moves a guest by hand, as nemuri does: the two libvirtds talk to each other.
# shellcheck shell=bash

readonly MIGRATE_LIMIT=600 # s

lab_migrate() {
  [ $# = 2 ] || bad_usage
  local name=$1 to=$2 from pid
  need_guest_name "$name"
  need_host "$to"
  need_awake "$to"
  from=$(need_running "$name") || exit 1
  [ "$from" != "$to" ] || die "$name runs on $to already"
  VIRSH_LIMIT=$MIGRATE_LIMIT virsh_in "$from" migrate --live --p2p --persistent --undefinesource --postcopy "$name" "$(uri_of "$to")" \
    >/dev/null &
  pid=$!
  switch_at_once "$name" "$from" "$pid"
  wait "$pid"
}

# Refused until QEMU's migration runs, hence again and again.
switch_at_once() {
  local name=$1 from=$2 pid=$3
  until VIRSH_LIMIT=5 virsh_in "$from" migrate-postcopy "$name" >/dev/null 2>&1; do
    kill -0 "$pid" 2>/dev/null || return 0
    sleep 0.02
  done
}
