# Moves a guest by hand, as nemuri does: the two libvirtds talk to each other.
# shellcheck shell=bash

readonly MIGRATE_LIMIT=600 # s; a precopy of a busy guest may never end by itself

lab_migrate() {
  [ $# = 3 ] || bad_usage
  local name=$1 to=$2 mode=$3 from options
  need_guest_name "$name"
  need_host "$to"
  need_awake "$to"
  options=$(migrate_options "$mode") || bad_usage
  from=$(need_running "$name") || exit 1
  [ "$from" != "$to" ] || die "$name runs on $to already"
  # shellcheck disable=SC2086 # options are words
  run_migrate "$name" "$from" "$to" "$mode" $options
}

migrate_options() {
  case $1 in
    precopy) ;;
    postcopy) echo --postcopy ;;
    postcopy_after_precopy) echo --postcopy --postcopy-after-precopy ;;
    *) return 1 ;;
  esac
}

run_migrate() {
  local name=$1 from=$2 to=$3 mode=$4 pid
  shift 4
  VIRSH_LIMIT=$MIGRATE_LIMIT virsh_in "$from" migrate --live --p2p --persistent --undefinesource "$@" "$name" "$(uri_of "$to")" \
    >/dev/null &
  pid=$!
  [ "$mode" != postcopy ] || switch_at_once "$name" "$from" "$pid"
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
