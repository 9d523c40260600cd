# The machines of a pool with a standby: two controllers, and three with Redis and Sentinel.
# Each has its own network, name and folders. They are set up by the commands of docs/standby.md.
# shellcheck shell=bash

readonly NODES="c1 c2 r1 r2 r3" MINORITY=labbr2

node_home() { echo "$LAB/nodes/$1"; }
node_pid() { cat "$(node_home "$1")/init.pid"; }
need_node() { [[ " $NODES " == *" $1 "* && -d $(node_home "$1") ]] || die "there is no node $1; tools/lab standby makes $NODES"; }
controller_address() { if [ -d "$LAB/nodes" ]; then address_of c1; else echo "$SUBNET.254"; fi; }
in_node() { nsenter -t "$(node_pid "$1")" -n -m -u -- env "PATH=$LAB/nodes/bin:$PATH" "${@:2}"; }

# A controller wakes hosts by this program, which must act on the root side.
leave_node() {
  [[ " $NODES " == *" $HOSTNAME "* && -d $(node_home "$HOSTNAME") ]] || return 0
  exec nsenter -t "$(cat "$LAB/powerd.pid")" -n -m -u -- env HOSTNAME=root "$LAB_TOOL" "$@"
}

# All processes in the node's network, but its first one.
node_processes() {
  local pid
  pid=$(node_pid "$1")
  process_is "$pid" nemuri-lab-node || return 0
  find /proc/[0-9]*/ns/net -maxdepth 0 -lname "$(readlink "/proc/$pid/ns/net" | tr '[]' '??')" 2>/dev/null | cut -d / -f 3 | grep -vx "$pid"
}
signal_node() { node_processes "$1" | xargs -r kill "-$2" 2>/dev/null; }
node_is_idle() { [ -z "$(node_processes "$1")" ]; }

make_node() {
  local node=$1 home pid
  home=$(node_home "$node")
  mkdir -p "$home" && mkdir -m 700 "$home/nemuri" || return 1
  setsid unshare --net --mount --uts bash -c 'exec -a nemuri-lab-node sleep infinity' </dev/null >/dev/null 2>&1 &
  pid=$!
  disown
  echo "$pid" >"$home/init.pid"
  wait_until 5 grep -qx sleep "/proc/$pid/comm" && in_node "$node" hostname "$node" || return 1
  [ "$node" != c2 ] || in_node c2 mount --bind "$home/nemuri" "$LAB/nemuri" || return 1
  ip link add "$(veth_of "$node")" master "$BRIDGE" up type veth peer name up0 netns "$pid" &&
    in_node "$node" sh -c "ip link set lo up && ip link set up0 up && ip addr add $(address_of "$node")/24 dev up0"
}

# The nodes have no systemd.
make_programs() {
  local bin=$LAB/nodes/bin
  mkdir -p "$bin" && ln -s "$NEMURI" "$bin/nemuri" && ln -s /bin/true "$bin/systemctl"
}

start_in_node() {
  in_node "$1" setsid -f "${@:2}" </dev/null >>"$(node_home "$1")/log" 2>&1
}

start_unit() { # start_unit NODE UNIT
  local words
  read -ra words < <(sed -n 's/^ExecStart=//; T; s/ --supervised systemd//p' "$(node_home "$1")/etc/systemd/system/$2.service")
  start_in_node "$1" "${words[@]}"
}

start_node() {
  ip link set "$(veth_of "$1")" up
  node_is_idle "$1" || return 0
  case $1 in
    c?) start_in_node "$1" nemuri run --config "$LAB/nemuri/conf.yaml" ;;
    r?) start_unit "$1" nemuri-redis && start_unit "$1" nemuri-sentinel ;;
  esac
}
end_node() { signal_node "$1" "$2"; wait_until 90 node_is_idle "$1" || die "$1: its processes do not end"; }

nemuri_in() { in_node "$1" nemuri --config "$LAB/nemuri/conf.yaml" "${@:2}"; }
has_standby() { nemuri_in c1 status 2>/dev/null | grep -q '^standby .*, ready'; }
leads() { nemuri_in "$1" status 2>/dev/null | grep -q '^pool lab: leading'; }

set_up_redis() {
  local node addresses=("$(address_of r1)" "$(address_of r2)" "$(address_of r3)") sentinels
  for node in r1 r2 r3; do
    nemuri_in c1 redis script "${addresses[@]}" | in_node "$node" env "NEMURI_ROOT=$(node_home "$node")" sh >/dev/null &&
      start_node "$node" || return 1
  done
  sentinels=$(printf '%s:7382,' "${addresses[@]}")
  nemuri_in c1 redis use "sentinel://${sentinels%,}/nemuri"
}

# The agents are told only of c1.
lab_standby() {
  local node host
  [ $# = 0 ] || bad_usage
  [ -n "$(hosts)" ] || die "no lab is up in $LAB"
  [ ! -d "$LAB/nodes" ] || die "the lab has its nodes already"
  command -v redis-check-rdb >/dev/null || die "this needs Debian's package redis-tools"
  make_programs && install -d -m 700 "$LAB/nemuri" && ip link add "$MINORITY" up type bridge || exit 1
  for node in $NODES; do make_node "$node" || die "cannot make $node"; done
  [ -e "$LAB/nemuri/conf.yaml" ] || lab_conf >"$LAB/nemuri/conf.yaml"
  { set_up_redis && start_node c1 && wait_until 60 leads c1; } || die "c1 does not lead; see $(node_home c1)/log"
  end_node c1 TERM
  nemuri_in c1 standby add "$(address_of c2)" 2>/dev/null | in_node c2 sh >/dev/null || die "cannot prepare c2"
  start_node c1 && wait_until 60 leads c1 && start_node c2 || exit 1
  for host in $(hosts); do end_daemon agent "$host" TERM && start_agent "$host" || exit 1; done
  wait_until 60 has_standby || die "c2 is not ready; see $(node_home c2)/log"
  echo "Try: tools/lab node c1 in nemuri status --config $LAB/nemuri/conf.yaml"
}

lab_node() {
  [ $# -ge 2 ] || bad_usage
  need_node "$1"
  case $2 in
    in) in_node "$1" "${@:3}" ;;
    start) start_node "$1" ;;
    stop) end_node "$1" TERM ;;
    kill) end_node "$1" KILL ;;
    crash) ip link set "$(veth_of "$1")" down && end_node "$1" KILL ;;
    freeze) signal_node "$1" STOP ;;
    thaw) signal_node "$1" CONT ;;
    *) bad_usage ;;
  esac
}

lab_partition() {
  local node
  for node in c1 "$@"; do need_node "$node"; done
  for node in $NODES; do
    if [[ " $* " == *" $node "* ]]; then
      ip link set "$(veth_of "$node")" master "$MINORITY"
    else
      ip link set "$(veth_of "$node")" master "$BRIDGE"
    fi
  done
}

end_nodes() {
  local node pid
  for node in $NODES; do
    pid=$(node_pid "$node" 2>/dev/null)
    ! process_is "$pid" nemuri-lab-node || { end_node "$node" KILL; kill -KILL "$pid"; }
    remove_link "$node"
  done
  ip link del "$MINORITY" 2>/dev/null
}
