# Guests: tiny, and their only program is tools/dev/workload. In a lab with storage, they have a disk and a network card.
# shellcheck shell=bash

readonly CONSOLE_LIMIT=180 # s; a guest boots in 5 s, in 15 s on a busy machine

# As uuid5 of "NAME.guests.nemuri" in the DNS namespace, so that anybody can work it out.
uuid_of() {
  local hash
  hash=$(printf '\x6b\xa7\xb8\x10\x9d\xad\x11\xd1\x80\xb4\x00\xc0\x4f\xd4\x30\xc8%s.guests.nemuri' "$1" |
    sha1sum)
  printf '%s-%s-5%s-%x%s-%s\n' "${hash:0:8}" "${hash:8:4}" "${hash:13:3}" \
    $((0x${hash:16:1} & 3 | 8)) "${hash:17:3}" "${hash:20:12}"
}

lab_guest() {
  [ $# -ge 2 ] || bad_usage
  local host=$1 name=$2 memory=128 rate=2 disk=default nic=default devices='' persistent=''
  shift 2
  while [ $# -gt 0 ]; do
    [ "$1" = --persistent ] && { persistent=1; shift; continue; }
    case $1 in
      --memory) memory=${2:-} ;;
      --io-rate) rate=${2:-} ;;
      --disk) disk=${2:-} ;;
      --nic) nic=${2:-} ;;
      --device) devices+=${2:-} ;;
      *) bad_usage ;;
    esac
    shift 2 || bad_usage
  done
  [[ "$memory $rate" =~ ^[1-9][0-9]*\ [1-9][0-9]*$ ]] || bad_usage
  [ "$memory" -ge 96 ] || die "a guest does not boot with less than 96 MiB"
  need_host "$host"
  need_awake "$host"
  need_guest_name "$name"
  local there settings
  there=$(host_of "$name") && die "$name runs on $there already"
  [ "$disk" != default ] || disk=$(new_disk "$host" "$name") || exit 1
  [ "$nic" != default ] || nic=$(bridged_nic "$name")
  settings=$(io_settings "$name" "$rate") || exit 1
  guest_xml "$name" "$memory" "$disk$nic$devices" "$settings" >"$(home_of "$host")/run/$name.xml"
  [ -z "$persistent" ] || virsh_in "$host" define "/run/$name.xml" >/dev/null || exit 1
  if [ "$(accelerator)" = kvm ] || [ -n "$disk$nic$devices" ]; then
    boot_guest "$host" "$name"
  else
    restore_guest "$host" "$name"
  fi
}

boot_guest() { # boot_guest HOST NAME
  rm -f "$(home_of "$1")/log/$2.console"
  in_turn virsh_in "$1" create "/run/$2.xml" >/dev/null && wait_for_guest "$1" "$2"
}

# An emulated boot takes 7 s, and a restore 1 s. So the cache keeps the memory of a guest without devices.
restore_guest() { # restore_guest HOST NAME
  local image
  image=$CACHE/memory-$({ cat "$(home_of "$1")/run/$2.xml"; in_host "$1" stat -c %Z /usr/bin/qemu-system-x86_64; } | sha256sum | cut -c 1-16).img
  [ -e "$image" ] || { boot_guest "$1" "$2" && virsh_in "$1" save "$2" "$image.new" && mv "$image.new" "$image"; } || return 1
  virsh_in "$1" restore "$image"
} >/dev/null

# Runs a command that locks an image, one at a time. The client of GlusterFS can deadlock if two programs do that at once.
in_turn() {
  has_storage || { "$@"; return; }
  (flock 9 && "$@" 9>&-) 9>"$LAB/images.lock"
}

# Makes an empty image, and prints its XML. A host that crashed may still have a lock on the old file.
new_disk() {
  has_storage || return 0
  local image=$SHARED/$2.qcow2
  in_host "$1" rm -f "$image" && in_turn in_host "$1" qemu-img create -q -f qcow2 "$image" 1G || return 1
  echo "<disk type='file' device='disk'><driver name='qemu' type='qcow2' cache='none'/>" \
    "<source file='$image'/><target dev='vda' bus='virtio'/></disk>"
}

bridged_nic() {
  has_storage || return 0
  echo "<interface type='bridge'><mac address='$(printf '52:54:00:ab:01:%02x' "$(guest_number "$1")")'/>" \
    "<source bridge='br0'/><model type='virtio'/><rom enabled='no'/></interface>"
}

# The last part of a guest's addresses. A name keeps its number as long as the lab is up.
guest_number() {
  grep -qsxF "$1" "$LAB/guests" || echo "$1" >>"$LAB/guests"
  echo $((100 + $(grep -nxFm1 "$1" "$LAB/guests" | cut -d: -f1)))
}

# io_settings NAME RATE: words for the kernel's command line, which tools/dev/workload reads.
io_settings() {
  has_storage || return 0
  local number
  number=$(guest_number "$1")
  [ "$number" -le 250 ] || die "a lab has addresses for only 150 guests"
  echo " ipv6.disable=1 ADDRESS=$SUBNET.$number PEER=$(address_of storage) IO_RATE=$2"
}

guest_is_ready() { grep -aqs 'workload: ready' "$1"; }

wait_for_guest() {
  local console
  console=$(home_of "$1")/log/$2.console
  wait_until "$CONSOLE_LIMIT" guest_is_ready "$console" && return 0
  tail -n 5 "$console" >&2
  die "$2 is not ready after $CONSOLE_LIMIT s"
}

# The small cache of translations is enough for a guest this small, and saves 100 MB and more each.
emulation_features() {
  [ "$(accelerator)" = kvm ] || echo "<tcg><tb-cache unit='MiB'>16</tb-cache></tcg>"
}

# Without no_timer_check, a kernel that is emulated on a busy machine may miss timer ticks and panic.
guest_xml() {
  local name=$1 memory=$2 devices=$3 settings=$4 uuid
  uuid=$(uuid_of "$name")
  [[ $devices = *'<memballoon'* ]] || devices+="<memballoon model='virtio'><stats period='2'/></memballoon>"
  cat <<XML
<domain type='$(accelerator)'>
  <name>$name</name>
  <uuid>$uuid</uuid>
  <memory unit='MiB'>$memory</memory>
  <vcpu>1</vcpu>
  <os>
    <type arch='x86_64' machine='pc'>hvm</type>
    <kernel>$KERNEL/vmlinux</kernel>
    <initrd>$(initrd_path)</initrd>
    <cmdline>console=ttyS0 quiet panic=-1 no_timer_check tsc=reliable SEED=$((0x${uuid:0:8}))$settings</cmdline>
  </os>
  <features><acpi/>$(emulation_features)</features>
  <on_poweroff>destroy</on_poweroff>
  <on_reboot>destroy</on_reboot>
  <on_crash>destroy</on_crash>
  <devices>
    <emulator>/usr/bin/qemu-system-x86_64</emulator>
    <controller type='usb' model='none'/>
    $devices
    <serial type='file'>
      <source path='/var/log/libvirt/$name.console'/><target port='0'/>
    </serial>
    <serial type='unix'>
      <source mode='bind' path='/run/$name.ctl'/><target port='1'/>
    </serial>
  </devices>
</domain>
XML
}

# Where a guest runs; a copy which is only paused (a migration's source) does not count.
host_of() {
  local host
  for host in $(hosts); do
    [ "$(state_of "$host")" = awake ] || continue
    [ "$(look_in "$host" timeout 5 virsh -q -c qemu:///system domstate "$1" 2>/dev/null)" = running ] &&
      echo "$host" && return 0
  done
  return 1
}
need_running() { host_of "$1" || die "$1 runs on no host which is awake"; }

lab_where() {
  need_guest_name "$1"
  need_running "$1"
}

# order VM LINE: one order to the guest; prints "HOST REPLY".
order() {
  local name=$1 host port reply
  need_guest_name "$name"
  host=$(need_running "$name") || exit 1
  port=$(home_of "$host")/run/$name.ctl
  ! has_cloud || port=$(order_port_of "$host" "$name")
  reply=$(/usr/bin/python3 "$LAB_PARTS/order.py" "$port" "$2") ||
    die "$name on $host: $reply"
  echo "host=$host $reply"
}

lab_load() {
  [ $# = 3 ] || [ $# = 4 ] || bad_usage
  order "$1" "load ${*:2}"
}

lab_read() {
  [ $# = 3 ] || bad_usage
  order "$1" "read ${*:2}"
}

lab_stat() {
  order "$1" stat
}

lab_verify() {
  local reply
  reply=$(order "$1" verify) || exit 1
  echo "$reply"
  [[ ! "$reply" =~ (bad_pages|bad_blocks|disk_errors|broken_connections)=[1-9]|tcp=down ]]
}

lab_cache() {
  order "$1" cache
}

lab_off() {
  order "$1" off
}
