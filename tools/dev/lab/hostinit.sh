#!/bin/bash
# Process 1 of a lab host, in namespaces of its own: gives the host its file systems, then reaps.
# hostinit.sh HOST HOME ACCELERATOR USAGE_CGROUP MEMORY_CGROUP
set -u
HOST=$1 HOME_DIR=$2 ACCELERATOR=$3 USAGE=$4 MEMORY=$5

# /proc is still that of the root side: it shows our PID there.
read -r ROOT_PID _ </proc/self/stat

has_storage() { [ -d "$HOME_DIR/srv" ]; }
CLOUD=${HOME_DIR%/hosts/*}/cloud QEMU_10=${HOME_DIR%/hosts/*}/qemu-10

# What the host uses, to be read from inside; bound before the cgroups go out of sight. v1 has CPU and
# memory in two folders.
bind_cgroup() {
  local file there
  for file in "$USAGE"/cpu{acct.usage,.stat} "$MEMORY"/memory.{usage_in_bytes,limit_in_bytes,current,max,stat}; do
    [ -e "$file" ] || continue
    there=/run/nemuri/cgroup/${file##*/}
    : >"$there" && mount --bind "$file" "$there" && mount -o remount,bind,ro "$there"
  done
}

bind_folders() {
  mount --bind "$HOME_DIR/run" /run
  mkdir -p /run/nemuri/cgroup /run/nemuri/power /run/libvirt /run/bin /run/lock
  bind_cgroup
  mount --bind "$HOME_DIR/power" /run/nemuri/power
  mount --bind "$HOME_DIR/var" /var/lib/libvirt
  mount --bind "$HOME_DIR/cache" /var/cache/libvirt
  mount --bind "$HOME_DIR/log" /var/log/libvirt
}

# A fresh /sys shows the devices of our network and no cgroups: libvirt does without.
mount_kernel_folders() {
  local folder
  mount -t proc proc /proc
  umount -R -l /sys
  mount -t sysfs sysfs /sys
  # No agent may suspend the real machine, or set its clock.
  for folder in /sys/power /sys/class/rtc; do [ ! -d $folder ] || mount -t tmpfs -o ro none $folder; done
}

# Only what libvirt and QEMU need. /dev/kvm only if guests run by it, else libvirt would offer it.
make_dev() {
  local dev device
  dev=$(mktemp -d /run/dev.XXXX)
  mount -t tmpfs -o mode=755 dev "$dev"
  for device in null zero full random urandom tty userfaultfd; do
    [ -e "/dev/$device" ] && cp -a "/dev/$device" "$dev/"
  done
  [ "$ACCELERATOR" = kvm ] && cp -a /dev/kvm "$dev/"
  mkdir "$dev/shm" "$dev/pts"
  ln -s pts/ptmx "$dev/ptmx"
  ln -s /proc/self/fd "$dev/fd"
  mount -t devpts -o newinstance,ptmxmode=0666,mode=620 devpts "$dev/pts"
  mount -t tmpfs shm "$dev/shm"
  umount -l /dev # libvirt cannot make a mount namespace for QEMU if two /dev are mounted
  mount --move "$dev" /dev
  rmdir "$dev"
}

# A whole private /etc: single files bound over /etc/passwd go when somebody on the machine renames a
# new one into place. The driver looks its built-in user and group up before it reads qemu.conf.
make_etc() {
  local etc file
  etc=$(mktemp -d /run/etc.XXXX)
  mount -t tmpfs -o mode=755 etc "$etc"
  for file in nsswitch.conf ld.so.cache ld.so.conf ld.so.conf.d localtime protocols services \
    machine-id alternatives ssl ca-certificates.conf glusterfs; do
    [ -e "/etc/$file" ] && cp -a "/etc/$file" "$etc/"
  done
  { grep -v ^libvirt-qemu: /etc/passwd; echo libvirt-qemu:x:64055:64055::/:/usr/sbin/nologin; } \
    >"$etc/passwd"
  { grep -vE '^(libvirt-qemu|kvm):' /etc/group; echo kvm:x:64054:; echo libvirt-qemu:x:64055:; } \
    >"$etc/group"
  fill_host_names "$etc"
  mkdir "$etc/libvirt"
  mount --bind "$HOME_DIR/etc" "$etc/libvirt"
  mount --move "$etc" /etc
  rmdir "$etc"
}
fill_host_names() {
  local number
  { echo 127.0.0.1 localhost; for number in {1..50}; do echo "10.77.0.$number h$number"; done; } \
    >"$1/hosts"
  : >"$1/resolv.conf"
  echo "$HOST" >"$1/hostname"
}

# Each driver slows the start of libvirtd, and some need udev. A copy would look like a new libvirt, which probes QEMU again.
keep_drivers() {
  local folder driver
  for folder in /usr/lib/*/libvirt/connection-driver; do
    mkdir -p /run/drivers
    for driver; do
      driver=libvirt_driver_$driver.so
      : >"/run/drivers/$driver" && mount --bind "$folder/$driver" "/run/drivers/$driver"
    done
    mount --rbind /run/drivers "$folder"
  done
}

equip_for_storage() {
  mkdir -p /dev/net /run/gluster
  mknod -m 666 /dev/net/tun c 10 200
  mknod -m 666 /dev/fuse c 10 229
  ln -s /proc/self/mounts /etc/mtab
  mount --bind "$HOME_DIR/srv" /srv
}

# QEMU crashes if it finds the modules of another build.
equip_with_qemu_10() {
  local modules
  mount -t overlay -o "lowerdir=$(readlink "$QEMU_10"):/usr" qemu /usr
  for modules in "$QEMU_10"/lib/*/qemu; do mount --bind "$modules" "/usr${modules#"$QEMU_10"}"; done
}

# Nova asks for root by sudo, but here it is root already.
equip_for_cloud() {
  mount -t overlay -o "lowerdir=$(readlink "$CLOUD/usr"):/usr" cloud /usr
  cp -r "$CLOUD"/etc/* /etc/
  echo "10.77.0.61 cloud" >>/etc/hosts
  mkdir /run/nova
  printf '#!/bin/sh\nexec "$@"\n' >/run/bin/sudo && chmod +x /run/bin/sudo
}

set_up_storage_server() {
  cp -r /var/lib/glusterd/groups "$HOME_DIR/var/"
  mount --bind "$HOME_DIR/var" /var/lib/glusterd
  mount --bind "$HOME_DIR/log" /var/log
  mkdir -p /var/log/glusterfs
  # With the real gsyncd, glusterd needs seconds to set up geo-replication, which the lab does not use.
  printf '#!/bin/sh\necho gsyncd\n' >/run/gsyncd && chmod +x /run/gsyncd
  find /usr/libexec/glusterfs /usr/lib/*/glusterfs -name gsyncd -exec mount --bind /run/gsyncd {} \;
}

# Each host has its own authority for the certificates of its TPMs.
equip_for_tpm() {
  local ca=/var/lib/libvirt/swtpm-localca
  mount -t tmpfs none /var/log/swtpm
  printf '%s\n' "create_certs_tool = /usr/bin/swtpm_localca" "create_certs_tool_config = /etc/swtpm-localca.conf" \
    "create_certs_tool_options = /etc/swtpm-localca.options" >/etc/swtpm_setup.conf
  printf '%s\n' "statedir = $ca" "signingkey = $ca/key.pem" "issuercert = $ca/cert.pem" "certserial = $ca/serial" \
    >/etc/swtpm-localca.conf
  printf '%s\n' "--platform-manufacturer lab" "--platform-version 1" "--platform-model QEMU" >/etc/swtpm-localca.options
}

set_up_hypervisor() {
  equip_for_tpm
  if has_storage; then keep_drivers qemu network storage secret; else keep_drivers qemu; fi
  install -m 755 "${0%/*}/lab-suspend" /run/bin/lab-suspend
  ln -sf lab-suspend /run/bin/poweroff
  mkdir -p /etc/pki /etc/nemuri/pki
  cp -r "${HOME_DIR%/hosts/*}/qemu-pki" /etc/pki/qemu
  echo /etc/pki/qemu/server-cert.pem >/etc/nemuri/pki/installed
  echo 5 >/proc/sys/net/ipv4/tcp_retries2 # of this network namespace: a dead peer shows within 14 s
  echo 16384 >/proc/sys/net/ipv4/tcp_notsent_lowat # a page that a guest needs must not wait long: libvirt.md §2
}

mount --make-rprivate /
hostname "$HOST"
bind_folders
mount_kernel_folders
make_dev
make_etc
! has_storage || equip_for_storage
[ ! -d "$CLOUD" ] || equip_for_cloud
[ ! -e "$QEMU_10" ] || equip_with_qemu_10
case $HOST in
  storage) set_up_storage_server ;;
  h*) set_up_hypervisor ;;
esac
echo "$ROOT_PID" >"$HOME_DIR/init.pid.new" && mv "$HOME_DIR/init.pid.new" "$HOME_DIR/init.pid"

trap 'exit 0' TERM
while :; do
  sleep 1000000 &
  wait $!
done
