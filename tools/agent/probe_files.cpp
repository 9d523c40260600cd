#include <endian.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <fnmatch.h>
#include <openssl/evp.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <memory>

#include "drivers/os/addresses.h"
#include "reactor/fd.h"
#include "reactor/resolver.h"
#include "tools/agent/files.h"
#include "tools/agent/mounts.h"
#include "tools/agent/probes.h"

namespace tools::agent {

namespace {

constexpr std::int64_t kLargestCopy = 64LL << 30;  // bytes; its checksum takes minutes

Probed from_errno(int error) {
  switch (error) {
    case 0: return {};
    case ENOENT:
    case ENOTDIR: return found(Condition::missing);
    case EACCES:
    case EPERM: return found(Condition::denied);
    case EROFS: return found(Condition::read_only);
    default: return found(Condition::unavailable, std::generic_category().message(error));
  }
}

// An image belongs to QEMU's user. The agent may not override its rights, and NFS may squash root.
// setfsuid() changes only this thread.
reactor::Fd open_as_owner(const std::string& path, int flags) {
  const reactor::Fd place{open(path.c_str(), O_PATH | O_CLOEXEC)};
  struct stat state{};
  if (place.get() < 0 || fstat(place.get(), &state) != 0) return reactor::Fd{};
  errno = EINVAL;
  if (!S_ISREG(state.st_mode)) return reactor::Fd{};  // it was replaced just now
  const std::string same = "/proc/self/fd/" + std::to_string(place.get());
  const auto agent = static_cast<uid_t>(setfsuid(state.st_uid));
  reactor::Fd file{open(same.c_str(), flags | O_CLOEXEC | O_NONBLOCK)};
  setfsuid(agent);
  return file;
}

struct Opened {
  int error = 0;              ///< an errno
  std::string fingerprint{};  ///< equal for all clients of one storage; empty: not known
  bool locked = false;        ///< a process writes it
};

// A client may answer stat() and open() from its cache, but only the server knows locks and free
// space. A read-only GlusterFS volume refuses the question about locks.
//
// QEMU locks the images that it writes. Only clients of the same server see that lock, so it tells
// the image from its replica. A file that nobody writes is as good as its replica.
Opened try_to_use(const std::string& path, bool writable) {
  const reactor::Fd file = open_as_owner(path, writable ? O_RDWR : O_RDONLY);
  struct statvfs space{};
  struct stat state{};
  if (file.get() < 0 || fstatvfs(file.get(), &space) != 0 || fstat(file.get(), &state) != 0)
    return {errno};
  struct flock lock{};
  lock.l_type = F_WRLCK;
  if (writable && fcntl(file.get(), F_OFD_GETLK, &lock) != 0)
    return {errno == EINVAL || errno == ENOSYS ? 0 : errno};
  if (writable && lock.l_type != F_UNLCK)
    return {0, fmt::format("inode {} locked", state.st_ino), true};
  return {0, fmt::format("inode {} size {} mtime {}.{}", state.st_ino, state.st_size,
                         state.st_mtim.tv_sec, state.st_mtim.tv_nsec)};
}

// Returns the addresses by which other hosts may reach the server of this mount, if this host is
// that server. The most likely address comes first. A host often mounts itself by a loopback
// address, because Debian resolves a host's own name to 127.0.1.1. On a host that exports nothing,
// a loopback address leads to a tunnel or a gateway, which all hosts may have.
std::vector<std::string> addresses_as_server(const AgentSettings& settings, const Mount& mount) {
  if (!mount.type.starts_with("nfs") || !has_exports(settings)) return {};
  std::vector<std::string> out = drivers::os::source_addresses();
  const std::string mounted = mount.option("addr");
  const bool is_loopback = mounted.starts_with("127.") || mounted == "::1";
  if (!is_loopback && std::ranges::count(out, mounted) == 0) return {};
  const std::string& likely = is_loopback ? settings.address : mounted;
  if (reactor::is_address(likely)) {
    std::erase(out, likely);
    out.insert(out.begin(), likely);
  }
  return out;
}

// A replica of an NFS server has the same inode numbers, so its address and path count instead. The
// other file systems have many servers, and give each client the same inode numbers. The name from
// fstab is an alias, because one name may lead each host to another address of the server. It may
// also lead to a replica, so hosts that can ask for the lock must agree about it, too.
void identify(const AgentSettings& settings, actors::ports::ResourceStatus& file,
              const Mount& mount, const std::string& path, ino_t inode, const Opened& use) {
  const std::string address = mount.option("addr");
  file.identity = fmt::format("{} inode {}", mount.type, inode);
  if (address.empty()) return;
  const std::size_t begin =
      std::min(mount.source.find('/', mount.source.starts_with("//") ? 2 : 0), mount.source.size());
  const std::filesystem::path there =
      mount.source.substr(begin) + '/' + path.substr(mount.point.size());
  file.identity = address + ':' + there.lexically_normal().string();
  if (const auto own = addresses_as_server(settings, mount); !own.empty()) {
    file.served_as.emplace();
    for (const std::string& one : own)
      file.served_as->push_back(one + ':' + there.lexically_normal().string());
    file.identity = file.served_as->front();
  }
  if (inode == 0) return;
  const bool asked = !use.fingerprint.empty();
  const std::string name = fmt::format("{}{} inode {}", mount.source.substr(0, begin),
                                       there.lexically_normal().string(), inode);
  if (!asked) file.aliases.emplace();
  if (!use.locked) file.aliases->push_back(name);
  if (use.locked || !asked) file.aliases->push_back(name + " locked");
}

// The target's QEMU reads the length of an image once, when it takes over. The kernel and
// GlusterFS' md-cache may each answer with an older length (libvirt.md §6).
bool caches_length(const AgentSettings& settings, const Mount& mount) {
  if (mount.type != "fuse.glusterfs") return false;
  const std::string meta = reach(settings, mount.point) + "/.meta";
  const std::string state = read_file(meta + "/root/private").value_or("");
  const std::string layers = meta + "/graphs/active/";
  const auto caches = [&](const std::string& layer) {
    return layer.ends_with("-md-cache") &&
           first_word(layers + layer + "/options/pass-through") != "true";
  };
  return !state.contains("attribute_timeout = 0.000000") ||
         std::ranges::any_of(names_in(layers), caches);
}

// statvfs() always asks the server.
bool folder_answers(const AgentSettings& settings, const std::filesystem::path& file) {
  struct statvfs space{};
  return statvfs(reach(settings, file.parent_path()).c_str(), &space) == 0;
}

// `error` is that of stat(). A client remembers for a while to which file a name leads, so a file
// that another host has just replaced is stale. So is every file of a mount that has broken.
Probed use_shared(const AgentSettings& settings, const Resource& file, const Mount& mount,
                  ino_t inode, int error) {
  if (file.writable && mount.is_read_only()) error = EROFS;
  const Opened use =
      error != 0 ? Opened{error} : try_to_use(reach(settings, file.id), file.writable);
  Probed out = from_errno(use.error);
  out.is_gone = use.error == ESTALE && folder_answers(settings, file.id);
  if (!use.fingerprint.empty()) out.status.aliases.emplace({use.fingerprint});
  identify(settings, out.status, mount, file.id, inode, use);
  out.status.backend = mount.point;
  const bool works =
      out.status.condition == Condition::ok || out.status.condition == Condition::denied;
  if (works && file.grows && caches_length(settings, mount))
    out.status.condition = Condition::stale_length;
  return out;
}

// QEMU loads these without a word in the VM's definition. Distributions use different folders.
std::vector<std::string> builtin_roms(const AgentSettings& settings) {
  std::vector<std::string> out;
  for (const std::string folder :
       {"/usr/share/qemu/", "/usr/share/qemu-kvm/", "/usr/share/seabios/", "/usr/share/seavgabios/",
        "/usr/share/ipxe/qemu/", "/usr/lib/ipxe/qemu/"})
    for (const std::string& name : names_in(reach(settings, resolve(settings, folder))))
      if (fnmatch("@(bios*.bin|vgabios*.bin|efi-*.rom|pxe-*.rom)", name.c_str(), FNM_EXTMATCH) == 0)
        out.push_back(folder + name);
  return out;
}

// Empty: the image names none. Source: QEMU's docs/interop/qcow2, "Header".
std::string backing_name_in(const reactor::Fd& image) {
  constexpr std::uint32_t kMagic = 0x514649fb, kMaxName = 1023;
  struct {
    std::uint32_t magic, version;
    std::uint64_t name_offset;
    std::uint32_t name_size, cluster_bits;
  } header{};
  if (read(image.get(), &header, sizeof header) != sizeof header ||
      be32toh(header.magic) != kMagic || header.name_offset == 0)
    return {};
  std::string name(std::min(be32toh(header.name_size), kMaxName), '\0');
  const auto offset = static_cast<off_t>(be64toh(header.name_offset));
  return pread(image.get(), name.data(), name.size(), offset) == std::ssize(name) ? name : "";
}

}  // namespace

Probed probe_path(const AgentSettings& settings, const Resource& path) {
  struct statvfs space{};
  if (statvfs(reach(settings, resolve(settings, path.id)).c_str(), &space) != 0)
    return from_errno(errno);
  if (!path.writable) return {};
  if ((space.f_flag & ST_RDONLY) != 0) return found(Condition::read_only);
  const bool full =
      (space.f_blocks > 0 && space.f_bavail == 0) || (space.f_files > 0 && space.f_ffree == 0);
  return from_errno(full ? ENOSPC : 0);
}

// Opens only regular files: opening a device or a FIFO can have effects.
Probed probe_file(const AgentSettings& settings, const Resource& file) {
  Resource resolved = file;
  const std::string& path = resolved.id = resolve(settings, file.id);
  const std::string reached = reach(settings, path);
  struct stat state{};
  const int error = stat(reached.c_str(), &state) == 0 ? 0 : errno;
  if (error == 0 && S_ISBLK(state.st_mode))
    return probe_block_device(settings, state.st_rdev, file.writable);
  if (error == 0 && !S_ISREG(state.st_mode)) return found(Condition::local_device);
  const RegularFile regular{path, state.st_ino, state.st_size};
  if (const Mount mount = mount_of(settings, path); is_shared(settings, mount, path)) {
    Probed out = use_shared(settings, resolved, mount, state.st_ino, error);
    if (error == 0) out.file = regular;
    return out;
  }
  if (error != 0) return from_errno(error);
  if (file.writable || state.st_size > kLargestCopy) {
    Probed out =
        found(is_exported(settings, path) ? Condition::exported_file : Condition::local_file);
    out.local = {{state.st_blocks / 2}, std::filesystem::path{file.id}.parent_path()};
    return out;
  }
  // Not ctime: libvirt changes a file's owner at each start of a VM.
  const std::string version =
      fmt::format("{} {} {} {}.{}", state.st_dev, state.st_ino, state.st_size, state.st_mtim.tv_sec,
                  state.st_mtim.tv_nsec);
  return {.file = regular, .version = version};
}

// A migration carries the content of all ROMs, so only their sizes must agree. A package keeps the
// time of its build as mtime, so the birth time tells when a file was installed.
Probed probe_firmware(const AgentSettings& settings, const Resource& firmware) {
  Probed out = probe_path(settings, firmware);
  std::vector<std::string> files;
  if (firmware.kind == actors::ports::ResourceKind::emulator) files = builtin_roms(settings);
  files.push_back(firmware.id);
  std::uint64_t sizes = 0;
  for (const std::string& file : files) {
    struct statx state{};
    const std::string path = reach(settings, resolve(settings, file));
    if (statx(AT_FDCWD, path.c_str(), 0, STATX_BASIC_STATS | STATX_BTIME, &state) != 0) continue;
    sizes = sizes * 1'000'003 + state.stx_size;
    const auto born = (state.stx_mask & STATX_BTIME) != 0 ? state.stx_btime : state.stx_ctime;
    const std::chrono::seconds installed{std::max(born.tv_sec, state.stx_mtime.tv_sec)};
    out.installed = std::max<reactor::Duration>(out.installed, installed);
  }
  out.status.identity = fmt::format("sizes {:x}", sizes);
  return out;
}

Probed digest_of(const AgentSettings& settings, const RegularFile& copy) {
  const reactor::Fd file = open_as_owner(reach(settings, copy.path), O_RDONLY);
  const auto unreadable = [] {
    return found(Condition::unavailable, std::generic_category().message(errno));
  };
  if (file.get() < 0) return unreadable();
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> sum{EVP_MD_CTX_new(), EVP_MD_CTX_free};
  if (EVP_DigestInit(sum.get(), EVP_sha256()) != 1)
    return found(Condition::unavailable, "no SHA-256");
  std::vector<unsigned char> block(1 << 20);
  for (std::int64_t left = copy.bytes; left > 0;) {
    const ssize_t length = read(file.get(), block.data(), block.size());
    if (length < 0) return unreadable();
    if (length == 0) break;
    left -= length;
    EVP_DigestUpdate(sum.get(), block.data(), static_cast<std::size_t>(length));
  }
  EVP_DigestFinal(sum.get(), block.data(), nullptr);
  block.resize(16);
  return {{.identity = fmt::format("{:02x}", fmt::join(block, ""))}};
}

std::vector<std::string> backing_files_of(const AgentSettings& settings, std::string image) {
  constexpr std::size_t kMaxDepth = 32;  // a damaged chain may be a circle
  std::vector<std::string> out;
  while (out.size() < kMaxDepth) {
    const std::string name =
        backing_name_in(open_as_owner(reach(settings, resolve(settings, image)), O_RDONLY));
    const bool has_protocol = name.find(':') < name.find('/');
    if (name.empty() || has_protocol) break;
    image = std::filesystem::path{image}.parent_path() / name;
    out.push_back(image);
  }
  return out;
}

}  // namespace tools::agent
