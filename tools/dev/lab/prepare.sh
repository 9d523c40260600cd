# What a lab needs before it can be: packages, the guests' kernel and initrd, the accelerator. All of
# it is kept in the cache folder, so that it is done once.
# shellcheck shell=bash

# In the order in which they must be loaded: virtio needs virtio_ring, and without it all fail.
readonly GUEST_MODULES="virtio/virtio_ring virtio/virtio virtio/virtio_pci_legacy_dev
  virtio/virtio_pci_modern_dev virtio/virtio_pci virtio/virtio_balloon"
readonly IO_MODULES="block/virtio_blk core/failover net/net_failover net/virtio_net"
# Another list of modules needs another folder.
KERNEL=$CACHE/kernel-$(cksum <<<"$GUEST_MODULES $IO_MODULES" | cut -d' ' -f1)
readonly KERNEL

lab_prepare() {
  need_root
  mkdir -p "$CACHE" || die "cannot make the cache folder $CACHE"
  ( flock 9
    need_packages "${LAB_PACKAGES[@]}" >&2 && prepare_kernel && prepare_initrd && prepare_accelerator && prepare_clock
  ) 9>"$CACHE/lock" || die "the lab could not be prepared"
}

# The kernel is taken out of its package, as installing it would change the machine's own boot.
prepare_kernel() {
  [ -s "$KERNEL/vmlinux" ] && return 0
  say "fetches the guests' kernel"
  rm -rf "$CACHE/fetch" && mkdir -p "$CACHE/fetch"
  fetch_kernel && unpack_kernel
  local result=$?
  rm -rf "$CACHE/fetch"
  return "$result"
}

kernel_package() {
  apt-cache depends linux-image-cloud-amd64 2>/dev/null | awk '/Depends:/ { print $2; exit }'
}

fetch_kernel() (
  cd "$CACHE/fetch" || return 1
  [ -n "$(kernel_package)" ] || apt-get update -qq
  apt-get download -qq -o APT::Sandbox::User=root "$(kernel_package)" || return 1
  dpkg -x ./*.deb .
)

unpack_kernel() {
  local bzimage=("$CACHE"/fetch/boot/vmlinuz-*)
  rm -rf "$KERNEL"
  unpack_modules base "$GUEST_MODULES" && unpack_modules io "$IO_MODULES" || return 1
  decompress_kernel "${bzimage[0]}" lz4 '\x02\x21\x4c\x18' ||
    decompress_kernel "${bzimage[0]}" zstd '\x28\xb5\x2f\xfd' ||
    cp "${bzimage[0]}" "$CACHE/fetch/vmlinux"
  mv "$CACHE/fetch/vmlinux" "$KERNEL/vmlinux"
}

# unpack_modules FOLDER MODULES. Debian 13 compresses its modules, and has some built into the kernel.
unpack_modules() {
  local folder=$KERNEL/modules/$1 module file number=10
  mkdir -p "$folder" || return 1
  for module in $2; do
    grep -rqF --include=modules.builtin "/$module.ko" "$CACHE/fetch" && continue
    file=$(find "$CACHE/fetch" -path "*/$module.ko*")
    [ -n "$file" ] || { say "the guests' kernel has no module $module"; return 1; }
    [[ "$file" != *.xz ]] || xz -d "$file" || return 1
    strip --strip-debug -o "$folder/$((number++))-${module##*/}.ko" "${file%.xz}" || return 1
  done
}

# decompress_kernel BZIMAGE PROGRAM MAGIC. A decompressed kernel boots a second or more sooner under
# emulation. The bytes after the compressed part make the program fail, so only the result counts.
decompress_kernel() {
  local start
  start=$(LC_ALL=C grep -abom1 -P "$3" "$1" | head -n 1 | cut -d: -f1)
  [ -n "$start" ] || return 1
  tail -c "+$((start + 1))" "$1" | "$2" -dc 2>/dev/null >"$CACHE/fetch/vmlinux"
  [ "$(head -c 4 "$CACHE/fetch/vmlinux" | tail -c 3)" = ELF ]
}

# Without KVM, older QEMUs corrupt a guest in a precopy. The hosts see these files over their /usr (hostinit.sh).
use_qemu_10() {
  dpkg --compare-versions "$(dpkg-query -W -f '${Version}' qemu-system-x86)" lt 1:10 || return 0
  ( flock 9 && unpack_backported_qemu ) 9>"$CACHE/lock" && ln -s "$CACHE/qemu-10/usr" "$LAB/qemu-10"
}

unpack_backported_qemu() (
  local package new=$CACHE/qemu-10.new
  local apt=(apt-get -qq -o "Dir::Etc::SourceList=$new/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$new/lists"
    -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= -o APT::Sandbox::User=root)
  [ ! -d "$CACHE/qemu-10" ] || return 0
  say "fetches QEMU from backports"
  rm -rf "$new" && mkdir -p "$new/lists/partial" && cd "$new" || return 1
  echo "deb $(debian_mirror) $(release_name)-backports main" >sources.list
  "${apt[@]}" update && "${apt[@]}" download {qemu-system-{x86,common,data},seabios}"/$(release_name)-backports" || return 1
  for package in ./*.deb; do dpkg -x "$package" . && rm "$package" || return 1; done
  rm -r lists && mv "$new" "$CACHE/qemu-10"
)

# The initrd's name has a hash of all that goes into it.
initrd_path() {
  local hash
  hash=$(cat "$REPO"/tools/dev/workload/* "$KERNEL"/modules/*/*.ko | sha256sum)
  echo "$CACHE/initrd-${hash:0:16}.img"
}

prepare_initrd() {
  local initrd root=$CACHE/root
  initrd=$(initrd_path)
  [ -s "$initrd" ] && return 0
  say "builds the guests' initrd"
  # Those of yesterday; a younger one may be that of a guest about to be migrated.
  find "$CACHE" -maxdepth 1 -name "*.img" -mtime +0 -delete
  rm -rf "$root" && mkdir -p "$root"/{dev,proc} || return 1
  # Static, because a guest has no libraries.
  g++ -std=c++23 -O2 -static -s -I "$REPO" "$REPO"/tools/dev/workload/*.cpp -o "$root/init" && cp -r "$KERNEL/modules" "$root/" || return 1
  (cd "$root" && find . | cpio --quiet -o -H newc) >"$initrd.new" && mv "$initrd.new" "$initrd"
}

# /dev/kvm, KVM_CREATE_VM and domcapabilities all say yes on machines where no guest ever boots (a KVM
# inside a guest, without the processor's help). Only the processor's flag and a booted guest count.
prepare_accelerator() {
  [ -s "$CACHE/accelerator" ] && return 0
  local answer=qemu
  if [ -w /dev/kvm ] && grep -qwE 'svm|vmx' /proc/cpuinfo && guest_boots_by_kvm; then answer=kvm; fi
  echo "$answer" >"$CACHE/accelerator"
}

guest_boots_by_kvm() {
  local console=$CACHE/probe.console pid result
  rm -f "$console"
  qemu-system-x86_64 -accel kvm -m 128 -display none -nodefaults -no-reboot \
    -serial "file:$console" -kernel "$KERNEL/vmlinux" -initrd "$(initrd_path)" \
    -append "console=ttyS0 panic=-1" >/dev/null 2>&1 &
  pid=$!
  wait_until 15 grep -aqs 'workload: ready' "$console"
  result=$?
  kill -KILL "$pid" 2>/dev/null
  wait "$pid" 2>/dev/null
  return "$result"
}

accelerator() { cat "$CACHE/accelerator"; }
