# The system of the room's servers: a Debian with what a KVM host usually has, and without nemuri.
# shellcheck shell=bash

readonly SERVER_PACKAGES=(
  linux-image-amd64 systemd-sysv systemd-timesyncd libpam-systemd dbus udev apparmor polkitd
  ifupdown bridge-utils iproute2 iputils-ping netbase openssh-server procps
  libvirt-daemon-system libvirt-clients qemu-system-x86 qemu-utils virtinst ovmf swtpm swtpm-tools
  dmidecode iptables lvm2 ufw nfs-common nfs-kernel-server
)

# image_for RELEASE PACKAGES: prints a folder with disk.raw, vmlinuz, initrd.img and root's ssh key.
# The servers reach no mirror, so the image already has what nemuri's packages need.
# shellcheck disable=SC2016 # dpkg-deb fills it in
image_for() {
  local needs folder
  needs=$(for package in "$2"/nemuri{,-agent}.deb; do dpkg-deb -W --showformat '${Depends}\n${Recommends}\n' "$package"; done |
    grep . | paste -sd ,)
  folder=$CACHE/room-$1-$({ echo "$needs" "$(initrd_path)"; cat "$PARTS"/{image.sh,first-boot}; } | cksum | cut -d ' ' -f 1)
  if [ ! -d "$folder" ]; then
    echo "tools/room: makes the system image" >&2
    rm -rf --one-file-system "$CACHE/room-$1"-*
    (set -e; make_image "$1" "$needs" "$folder.new"; mv "$folder.new" "$folder") >&2
  fi
  echo "$folder"
}

make_image() { # make_image RELEASE DEPENDENCIES FOLDER
  local folder=$3 root=$3/root
  mkdir -m 700 "$folder"
  ssh-keygen -q -t ed25519 -N '' -C room -f "$folder/key"
  install_debian "$1" "$2" "$root"
  configure_server "$root" "$folder/key.pub"
  cp "$root"/boot/vmlinuz-* "$folder/vmlinuz"
  cp "$root"/boot/initrd.img-* "$folder/initrd.img"
  mkfs.ext4 -q -F -d "$root" "$folder/disk.raw" 12G >/dev/null
  rm -rf --one-file-system "$root"
}

# A small initrd builds and boots much faster.
# shellcheck disable=SC2016 # for the hooks
install_debian() { # install_debian RELEASE DEPENDENCIES ROOT
  local packages=("${SERVER_PACKAGES[@]}")
  [ "$1" = bookworm ] || packages+=(qemu-system-modules-spice)
  apt-config dump Acquire::http Acquire::Check-Valid-Until Acquire::Check-Date >"$3.apt.conf"
  NEEDS=$2 mmdebstrap --quiet --variant=apt --include="${packages[*]}" --aptopt="$3.apt.conf" \
    --dpkgopt=force-unsafe-io --dpkgopt=force-confold --dpkgopt='path-exclude=/usr/share/locale/*' \
    --essential-hook='mkdir -p "$1/etc/initramfs-tools/conf.d"' \
    --essential-hook='printf "MODULES=list\nCOMPRESS=gzip\nCOMPRESSLEVEL=1\nRESUME=none\n" >"$1/etc/initramfs-tools/conf.d/room"' \
    --essential-hook='printf "virtio_pci\nvirtio_blk\next4\ncrc32c_generic\n" >"$1/etc/initramfs-tools/modules"' \
    --customize-hook='chroot "$1" apt-get satisfy -y -qq --no-install-recommends "$NEEDS" >/dev/null' \
    "$1" "$3" "$(debian_mirror)"
  rm "$3/etc/dpkg/dpkg.cfg.d/99mmdebstrap"
}

configure_server() { # configure_server ROOT PUBLIC_KEY
  local root=$1
  install "$PARTS/first-boot" "$root/usr/local/sbin/"
  cat >"$root/etc/systemd/system/first-boot.service" <<'END'
[Unit]
ConditionPathExists=!/etc/network/interfaces.d/br0
DefaultDependencies=no
After=systemd-remount-fs.service
Before=sysinit.target
[Service]
Type=oneshot
ExecStart=/usr/local/sbin/first-boot
[Install]
WantedBy=sysinit.target
END
  systemctl -q --root "$root" enable first-boot.service
  systemctl -q --root "$root" mask e2scrub_reap.service {apt-daily,apt-daily-upgrade,e2scrub_all,dpkg-db-backup}.timer
  echo '/dev/vda / ext4 defaults 0 0' >"$root/etc/fstab"
  printf '[Time]\nNTP=%s\n' "$SUBNET.254" >"$root/etc/systemd/timesyncd.conf"
  # libvirt compiles a VM's profile five times when it starts. This takes a quarter of the time, and enforces the same.
  printf 'Optimize=no-%s\n' expr-simplify expr-normalize minimize >>"$root/etc/apparmor/parser.conf"
  # The default of 90 s would be over before one of these machines has started a VM.
  printf '[nfsd]\nlease-time=150\n' | install -D -m 644 /dev/stdin "$root/etc/nfs.conf.d/room.conf"
  : >"$root/etc/machine-id"
  rm -f "$root"/etc/hostname "$root"/var/lib/dbus/machine-id
  install -D -m 644 "$2" "$root/root/.ssh/authorized_keys"
  install -D -m 644 "$KERNEL/vmlinux" "$root/srv/vms/vmlinux"
  install -D -m 644 "$(initrd_path)" "$root/srv/vms/initrd.img"
  # As a clone of the sources after tools/package.
  mkdir -p "$root/root/nemuri/build/packages"
  install -D /bin/true "$root/root/nemuri/tools/package"
}
