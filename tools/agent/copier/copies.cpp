#include "tools/agent/copier/copies.h"

#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <ranges>

#include "drivers/xml/disks_xml.h"
#include "tools/agent/copier/failure.h"
#include "tools/agent/copier/volumes.h"

namespace tools::copier {

namespace {

constexpr std::int64_t kBytesOfSector = 512, kBytesOfKib = 1'024;
constexpr std::int64_t kPctOfTarget = 10, kPctOfSource = 2;
// A logical volume has no folder, so its overlay is in libvirt's own.
constexpr const char* kFolderOfVolumes = "/var/lib/libvirt";

struct Space {
  std::int64_t total = 0, free = 0;  ///< bytes
};

Space space_of(const reactor::Fd& file, const std::string& name) {
  struct statvfs space{};
  check_call(fstatvfs(file.get(), &space) == 0, "cannot read the free space of", name);
  return {static_cast<std::int64_t>(space.f_blocks * space.f_frsize),
          static_cast<std::int64_t>(space.f_bavail * space.f_frsize)};
}

void keep_free(std::int64_t pct, Space space, const std::string& name) {
  if (const std::int64_t lacking = space.total / 100 * pct - space.free; lacking > 0)
    throw NoSpace{
        fmt::format("too little space for {}: {} MiB are lacking, if {} % are to stay free", name,
                    (lacking >> 20) + 1, pct)};
}

// A host that lacks the user or the group keeps root. libvirt usually sets both at each start.
// NOLINTBEGIN(concurrency-mt-unsafe): the copier has one thread here
void give_owner_and_mode(const reactor::Fd& copy, const DiskFile& file) {
  const passwd* user = getpwnam(file.user.c_str());
  const group* its_group = getgrnam(file.group.c_str());
  const uid_t uid = user ? user->pw_uid : 0;
  const gid_t gid = its_group ? its_group->gr_gid : 0;
  check_call(fchown(copy.get(), uid, gid) == 0, "cannot set the owner of", file.path);
  check_call(fchmod(copy.get(), static_cast<mode_t>(file.mode) & ACCESSPERMS) == 0,
             "cannot set the mode of", file.path);
}

DiskFile describe_regular(const Path& path, const struct stat& state) {
  const passwd* user = getpwuid(state.st_uid);
  const group* its_group = getgrgid(state.st_gid);
  return {.path = path,
          .bytes = state.st_size,
          .allocated = {state.st_blocks * kBytesOfSector / kBytesOfKib},
          .mode = state.st_mode & ACCESSPERMS,
          .user = user ? user->pw_name : "",
          .group = its_group ? its_group->gr_name : ""};
}
// NOLINTEND(concurrency-mt-unsafe)

// Only these two paths lead to the volume of the same name on another host.
bool names_its_volume(const Path& path, const LogicalVolume& volume) {
  return path.parent_path() == "/dev/mapper" || path == Path{"/dev"} / volume.group / volume.name;
}

}  // namespace

DiskFile describe(const Path& path) {
  struct stat state{};
  if (stat(path.c_str(), &state) != 0) refuse("{} is missing", path.native());
  if (S_ISREG(state.st_mode)) return describe_regular(path, state);
  const auto facts = S_ISBLK(state.st_mode) ? volume_of_device(state.st_rdev) : std::nullopt;
  if (!facts) refuse("{} is neither a file nor a logical volume of LVM", path.native());
  if (facts->has_snapshots)
    refuse("{} has a snapshot of LVM, which would stay behind", path.native());
  if (!names_its_volume(path, facts->volume))
    refuse("{} exists only on this host; call the disk /dev/{}/{}", path.native(),
           facts->volume.group, facts->volume.name);
  return {.path = path,
          .bytes = facts->bytes,
          .allocated = {facts->allocated_bytes / kBytesOfKib},
          .volume = facts->volume};
}

std::vector<std::string> versions_of(const std::vector<DiskFile>& files) {
  return files | std::views::transform([](const DiskFile& file) { return version_of(file.path); }) |
         std::ranges::to<std::vector>();
}

Path hidden_folder(const actors::VmId& vm, const DiskFile& file) {
  const Path beside = file.volume ? kFolderOfVolumes : Path{file.path}.parent_path();
  return beside / drivers::xml::kCopiesFolder / vm.text();
}

// QEMU's user must reach the overlays. A folder that is missing may be a mount that is missing.
void make_hidden_folder(const actors::VmId& vm, const DiskFile& file) {
  constexpr mode_t kOthersPassThrough = 0711;
  const Path folder = hidden_folder(vm, file), beside = folder.parent_path().parent_path();
  if (!is_directory(beside)) refuse("the folder {} is missing", beside.native());
  make_folder(folder.parent_path(), kOthersPassThrough);
  make_folder(folder, kOthersPassThrough);
}

// `.nemuri` itself stays, because the copier of another VM may be about to use it.
void tidy_hidden_folder(const actors::VmId& vm, const DiskFile& file) {
  rmdir(hidden_folder(vm, file).c_str());
}

Path HiddenCopy::path() const {
  return hidden_folder(vm_, file_) / Path{file_.path}.filename();
}

std::string HiddenCopy::volume_name() const {
  return fmt::format("{}{}_{}", drivers::xml::kCopyPrefix, vm_.text(), file_.volume->name);
}

bool HiddenCopy::exists() const {
  return file_.volume ? find_volume({file_.volume->group, volume_name()}).has_value()
                      : is_taken(path());
}

actors::Kib HiddenCopy::size() const {
  if (!file_.volume) return describe(path()).allocated;
  return {find_volume({file_.volume->group, volume_name()}).value().allocated_bytes / kBytesOfKib};
}

reactor::Fd HiddenCopy::open() const {
  if (file_.volume) return open_volume();
  make_hidden_folder(vm_, file_);
  reactor::Fd out = open_file(path(), O_RDWR | O_CREAT);
  make_durable(path().parent_path());
  const actors::Kib more = file_.allocated - describe(path()).allocated;
  keep_a_tenth_free(out, std::max<std::int64_t>(more.count, 0) * kBytesOfKib, file_.path);
  return out;
}

reactor::Fd HiddenCopy::open_volume() const {
  const LogicalVolume copy{file_.volume->group, volume_name(), file_.volume->thin_pool};
  auto old = find_volume(copy);
  if (old && old->bytes != file_.bytes) {
    remove();
    old.reset();
  }
  if (!copy.thin_pool.empty()) {
    const auto pool = find_volume({copy.group, copy.thin_pool});
    if (!pool) refuse("the thin pool {}/{} is missing", copy.group, copy.thin_pool);
    const std::int64_t more =
        file_.allocated.count * kBytesOfKib - (old ? old->allocated_bytes : 0);
    keep_free(kPctOfTarget,
              {pool->bytes, pool->bytes - pool->allocated_bytes - std::max<std::int64_t>(more, 0)},
              file_.path);
  }
  if (!old) create_volume(copy, file_.bytes);
  return open_file(activate_volume(copy), O_RDWR);
}

// The rename is the one step that counts, so the tag and the owner change before it.
void HiddenCopy::publish() const {
  if (has_real_name(file_)) refuse("another file has the name {}", file_.path);
  if (file_.volume) {
    const LogicalVolume copy{file_.volume->group, volume_name()};
    tag_volume(copy, false);
    return rename_volume(copy, file_.volume->name);
  }
  const reactor::Fd copy = open_file(path(), O_RDONLY);
  give_owner_and_mode(copy, file_);
  rename_file(path(), file_.path);
}

// Nobody can list the hidden folder, but everybody can pass through it. So only root may read the
// copy.
void HiddenCopy::hide() const {
  if (file_.volume) {
    rename_volume(*file_.volume, volume_name());
    return tag_volume({file_.volume->group, volume_name()}, true);
  }
  make_hidden_folder(vm_, file_);
  rename_file(file_.path, path());
  give_owner_and_mode(open_file(path(), O_RDONLY), {});
}

void HiddenCopy::remove() const {
  if (!exists()) return;
  if (file_.volume) return remove_volume({file_.volume->group, volume_name()});
  std::filesystem::remove(path());
  make_durable(path().parent_path());
}

bool has_real_name(const DiskFile& file) {
  return is_taken(file.path) || (file.volume && find_volume(*file.volume));
}

void keep_a_tenth_free(const reactor::Fd& file, std::int64_t more_bytes, const std::string& name) {
  const Space space = space_of(file, name);
  keep_free(kPctOfTarget, {space.total, space.free - more_bytes}, name);
}

void keep_room_beside_overlay(const reactor::Fd& overlay, const std::string& base) {
  keep_free(kPctOfSource, space_of(overlay, base), "the overlay of " + base);
}

}  // namespace tools::copier
