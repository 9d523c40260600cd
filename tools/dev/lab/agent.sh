# The nemuri agent of a host. Nobody restarts it.
# shellcheck shell=bash

readonly AGENT_STATE=/var/lib/libvirt/nemuri-agent # in a folder of the host's own

agent_pid() { pid_by_file "$1" nemuri/agent.pid "$(agent_comm)"; }
agent_comm() { local name=${NEMURI##*/}; echo "${name:0:15}"; }

lab_agent() {
  [ $# = 2 ] || [ "$# ${2:-}" = "3 start" ] || bad_usage
  need_host "$1"
  need_awake "$1"
  case $2 in
    start) start_agent "$1" "${3:-}" ;;
    stop) end_daemon agent "$1" TERM ;;
    kill) end_daemon agent "$1" KILL ;;
    pid) agent_pid "$1" || die "$1: no agent runs" ;;
    *) bad_usage ;;
  esac
}

# Without the lock, two starts at the same time could leave an agent that no pid file names.
start_agent() {
  ( flock -w 30 7 || die "$1: the lock of its agent is held for too long"
    start_agent_once "$@" ) 7>"$(home_of "$1")/agent.lock"
}

start_agent_once() {
  local host=$1 log
  [ -x "$NEMURI" ] || die "there is no $NEMURI (build it, or set NEMURI)"
  agent_pid "$host" >/dev/null && return 0
  start_copier "$host" || return 1
  log=$(home_of "$host")/log/agent.log
  rm -f "$(home_of "$host")/run/nemuri/agent.pid"
  agent_in_host "$host" "${2:-$host}" </dev/null >>"$log" 2>&1 7>&- 8>&- &
  disown
  wait_until 10 agent_has_begun "$host" || { say "$host: see $log"; return 1; }
}
agent_has_begun() { agent_pid "$1" >/dev/null; }

agent_in_host() {
  local host=$1 name=$2 home address suspend=(--suspend-command /run/bin/lab-suspend)
  [ ! -e "$LAB/no-s3" ] || suspend=()
  home=$(home_of "$host")
  address=$(address_of "$host")
  # All hosts share the kernel's own boot_id; /run is new at each boot of a host.
  [ -s "$home/run/nemuri/boot_id" ] ||
    cat /proc/sys/kernel/random/uuid >"$home/run/nemuri/boot_id" || return 1
  local agent=("$NEMURI" agent
    --host "$name" --pool lab --redis "$(controller_address):7379" --redis-user "agent-$name"
    --redis-password-file "$LAB/nemuri/secrets/agent-$name" --libvirt qemu:///system
    --address "$address" --migration-address "$address" --capacity-cores "$(cat "$home/capacity")"
    --boot-id-file /run/nemuri/boot_id --cgroup /run/nemuri/cgroup --state-dir "$AGENT_STATE" "${suspend[@]}")
  # For libvirt's hook, which names an agent.ini. Only its last argument counts here.
  # shellcheck disable=SC2016
  printf '#!/bin/bash\nexec %s"${!#}"\n' "$(printf '%q ' "${agent[@]}")" | install -m 755 /dev/stdin "$home/run/bin/nemuri-agent"
  # shellcheck disable=SC2016 # $$, $0 and $@ are for the shell inside
  in_host "$host" env "PATH=/run/bin:$PATH" "NEMURI_ROOT=$HOST_ROOT" setsid sh -c 'echo $$ >/run/nemuri/agent.pid; exec "$0" "$@"' "${agent[@]}"
}
