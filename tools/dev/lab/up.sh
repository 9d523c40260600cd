# Making a lab, and its fragment of the controller's configuration.
# shellcheck shell=bash

lab_up() {
  local count=${1:-} capacities=1 memory='' storage='' with_cloud='' no_s3='' qemu_10='' local_disks=''
  [[ "$count" =~ ^[1-9][0-9]?$ ]] || bad_usage
  [ "$count" -le "$MOST_HOSTS" ] || die "at most $MOST_HOSTS hosts"
  shift
  while [ $# -gt 0 ]; do
    case "$# $1" in
      [2-9]\ --capacity) capacities=$2 ;;
      [2-9]\ --memory) memory=$2 ;;
      ?\ --storage) storage=1; shift; continue ;;
      ?\ --cloud) storage=1 with_cloud=1; shift; continue ;;
      ?\ --no-s3) no_s3=1; shift; continue ;;
      ?\ --qemu-10) qemu_10=1; shift; continue ;;
      ?\ --local-disks) local_disks=1; shift; continue ;;
      *) bad_usage ;;
    esac
    shift 2
  done
  [[ "$memory" =~ ^([1-9][0-9]*)?$ ]] || bad_usage
  [[ "$capacities" =~ ^[0-9]+(\.[0-9]+)?(,[0-9]+(\.[0-9]+)?)*$ ]] || bad_usage
  need_root
  check_folder
  [[ -z "$storage" || " $LAB $REPO $CACHE $NEMURI" != *" /srv/"* ]] ||
    die "with --storage, each host has its own /srv; move nemuri and the lab's folder out of /srv"
  has_bridge && die_lab_exists
  lab_prepare
  make_bridge || die_lab_exists
  # From here on, whatever ends us also ends what was made.
  trap 'exit 130' INT TERM HUP
  trap 'say "up failed: takes down what was made"; lab_down' EXIT
  end_hosts && remove_folder # of a lab whose bridge alone is gone, as after a reboot
  make_folder "$count" "$capacities" "$memory" || exit 1
  [ -z "$no_s3" ] || : >"$LAB/no-s3"
  [ -z "$local_disks" ] || make_authority || exit 1
  [ -z "$qemu_10" ] || use_qemu_10 || exit 1
  [ -z "$storage" ] || { make_home storage 1 '' && start_storage; } || exit 1
  [ -z "$with_cloud" ] || { make_cloud && start_cloud; } || exit 1
  make_hosts || exit 1
  [ -z "$with_cloud" ] || join_computes || exit 1
  trap - EXIT INT TERM HUP
  rm -f "$LAB/up.pid"
  lab_hosts
}

die_lab_exists() {
  die "a lab is up already, or coming up, in $(bridge_owner); tools/lab down ends it" \
    "(one machine has one lab, as its addresses are given)"
}

# The hosts see /run, /dev and so on of their own, and down removes the folder with all it has.
check_folder() {
  [[ "$LAB" == /* ]] || die "NEMURI_LAB must be an absolute path, not '$LAB'"
  [[ ! "$LAB/" =~ ^/(run|dev|etc|proc|sys|var/run|var/lib/libvirt)/ ]] ||
    die "the lab's folder cannot be $LAB: the hosts have that place of their own"
  [ ! -e "$LAB" ] || [ -e "$LAB/.nemuri-lab" ] || [ -z "$(ls -A "$LAB")" ] ||
    die "$LAB has other files in it"
  [ ! -e "$LAB" ] || check_owner
}

# Root runs the commands that the folder's conf.yaml names.
check_owner() {
  if [ ! -O "$LAB" ] || [ -L "$LAB" ]; then die "$LAB is a link, or belongs to another user; remove it"; fi
}

make_folder() {
  local count=$1 capacities number capacity=1
  IFS=, read -ra capacities <<<"$2"
  mkdir -p "$LAB" && check_owner && mkdir -p "$LAB/hosts" && : >"$LAB/.nemuri-lab" && echo $$ >"$LAB/up.pid" || return 1
  echo "$NEMURI" >"$LAB/agent-binary"
  make_qemu_certificates >/dev/null 2>&1 || { say "openssl cannot make certificates"; return 1; }
  mkdir -p /var/lib/libvirt /var/cache/libvirt /var/log/{libvirt,swtpm} || return 1
  for ((number = 1; number <= count; ++number)); do
    capacity=${capacities[number - 1]:-$capacity}
    make_home "h$number" "$capacity" "$3" || return 1
  done
}

# Of the kind `rsa` that a join makes (tools/agent/migration_tls.h), so that migrations are encrypted.
make_qemu_certificates() (
  mkdir "$LAB/qemu-pki" && cd "$LAB/qemu-pki" || return 1
  issue() {
    openssl req -x509 -key "$1-key.pem" -CA ca-cert.pem -CAkey ca-key.pem -subj /CN=lab -out "$1-cert.pem" -days 365 \
      -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:migration.nemuri.invalid -addext "keyUsage=$2"
  }
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=authority -days 365 -keyout ca-key.pem -out ca-cert.pem &&
    openssl genrsa -out server-key.pem 2048 && cp server-key.pem client-key.pem &&
    openssl genpkey -genparam -algorithm DH -pkeyopt group:ffdhe2048 -out dh-params.pem &&
    issue server keyEncipherment && issue client digitalSignature
)

# make_home HOST CORES MIB
make_home() {
  local home
  home=$(home_of "$1")
  mkdir -p "$home/power" && echo "$2" >"$home/capacity" && echo "$3" >"$home/memory"
}

make_hosts() {
  local host
  start_powerd || return 1
  for host in $(hosts); do boot_host "$host" || return 1; done
  for host in $(hosts); do finish_boot "$host" || return 1; done
  keep_capabilities h1
}

# What libvirt found out about QEMU, for the next lab: probing takes seconds. libvirt itself checks
# whether it still holds. That depends on its drivers, and a lab with storage has more of them.
kept_capabilities() { echo "$CACHE/capabilities$(! has_storage || echo -storage)$([ ! -e "$LAB/qemu-10" ] || echo -qemu-10)"; }
keep_capabilities() {
  virsh_in "$1" capabilities >/dev/null || return 1
  cp -rT "$(home_of "$1")/cache" "$(kept_capabilities)"
}

lab_conf() {
  local host
  [ -n "$(hosts)" ] || die "no lab is up in $LAB"
  printf 'pool: lab\nstate_dir: %s\nredis:\n  listen: %s\n' "$LAB/nemuri" "$(controller_address):7379"
  ! has_cloud || printf 'openstack: {cloud: lab, clouds_file: %s, postcopy: true}\n' "$CLOUD/clouds.yaml"
  printf 'libvirt:\n  uri: qemu+tcp://ADDRESS/system\nhosts:\n'
  for host in $(hosts); do
    printf '  - name: %s\n    wake:\n      - exec: [%s, wake, %s]\n' "$host" "$LAB_TOOL" "$host"
    [ ! -e "$LAB/no-s3" ] || printf '    power_command: [%s, power, %s]\n' "$LAB_TOOL" "$host"
  done
}
