#include "tools/agent/copier/system.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "drivers/os/child.h"
#include "tools/agent/copier/failure.h"

namespace tools::copier {

reactor::Fd open_file(const Path& path, int flags) {
  reactor::Fd out{open(path.c_str(), flags | O_CLOEXEC | O_NOFOLLOW, 0600)};
  check_call(out.get() >= 0, "cannot open", path.native());
  return out;
}

bool is_taken(const Path& path) {
  return exists(symlink_status(path));
}

void make_durable(const Path& path) {
  check_call(fsync(open_file(canonical(path), O_RDONLY).get()) == 0, "cannot write", path.native());
}

// The folder's owner could replace a disk, so a folder that somebody else has made will not do.
void make_folder(const Path& path, mode_t mode) {
  check_call(mkdir(path.c_str(), mode) == 0 || errno == EEXIST, "cannot make", path.native());
  struct stat state{};
  if (lstat(path.c_str(), &state) != 0 || !S_ISDIR(state.st_mode) || state.st_uid != geteuid())
    refuse("{} is not a folder of root", path.native());
  check_call(chmod(path.c_str(), mode) == 0, "cannot change", path.native());
  make_durable(path.parent_path());
}

void rename_file(const Path& from, const Path& to) {
  const bool is_renamed =
      renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), RENAME_NOREPLACE) == 0;
  if (!is_renamed && errno == EEXIST) refuse("another file has the name {}", to.native());
  check_call(is_renamed, "cannot rename", from.native());
  make_durable(to.parent_path());
  make_durable(from.parent_path());
}

// Not ctime: libvirt changes the owner and the labels of a file.
std::string version_of(const Path& path) {
  struct stat state{};
  if (stat(path.c_str(), &state) != 0 || !S_ISREG(state.st_mode)) return {};
  return fmt::format("{} {} {}.{}", state.st_ino, state.st_size, state.st_mtim.tv_sec,
                     state.st_mtim.tv_nsec);
}

// The limit is long, because qemu-img may have to merge a large overlay.
std::string output_of(const std::vector<std::string>& words) {
  const auto result = drivers::os::run_and_wait({words, std::chrono::hours{24}});
  if (!result.good()) throw std::runtime_error{drivers::os::describe(words, result)};
  return result.out;
}

}  // namespace tools::copier
