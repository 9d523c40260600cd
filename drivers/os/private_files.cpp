#include "drivers/os/private_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

namespace drivers::os {

namespace {

using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

constexpr std::size_t kMaxPasswordBytes = 512;

Error failed(const std::string& path, std::string_view tried) {
  return {Errc::refused, path + ": cannot " + std::string{tried} + ": " + std::strerror(errno)};
}

bool write_all(int fd, std::string_view text) {
  while (!text.empty()) {
    const ssize_t written = write(fd, text.data(), text.size());
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return false;
    text.remove_prefix(static_cast<std::size_t>(written));
  }
  return true;
}

Error bad_password_file(Errc code, const std::string& path, std::string_view why) {
  return {code, "password file " + path + ": " + std::string{why}};
}

}  // namespace

Result<Unit> make_private_folder(const std::string& path, unsigned allowed) {
  const auto parent = std::filesystem::path{path}.parent_path();
  std::error_code error;
  if (!parent.empty()) std::filesystem::create_directories(parent, error);
  if (mkdir(path.c_str(), 0700) != 0 && errno != EEXIST) return failed(path, "make the folder");
  struct stat info{};
  if (stat(path.c_str(), &info) != 0) return failed(path, "look at the folder");
  if (!S_ISDIR(info.st_mode)) return Error{Errc::refused, path + ": not a folder"};
  if (info.st_uid != geteuid())
    return Error{Errc::refused, path + ": belongs to user " + std::to_string(info.st_uid) +
                                    "; chown -R it to the user that runs the controller"};
  if ((info.st_mode & 077U & ~allowed) != 0)
    return Error{Errc::refused, path + ": others may enter it: chmod 700 it"};
  return Unit{};
}

Result<Unit> write_private_file(const std::string& path, std::string_view text) {
  const std::string fresh = path + ".new";
  unlink(fresh.c_str());
  const int fd = open(fresh.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0) return failed(fresh, "make the file");
  const bool written = write_all(fd, text) && fsync(fd) == 0;
  if (close(fd) != 0 || !written) {
    const auto error = failed(fresh, "write");
    unlink(fresh.c_str());  // the disk may be full
    return error;
  }
  if (rename(fresh.c_str(), path.c_str()) != 0) return failed(path, "replace the file");
  const auto folder = std::filesystem::absolute(path).parent_path();
  fsync(reactor::Fd{open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)}.get());
  return Unit{};
}

Result<std::string> read_small_file(const std::string& path) {
  const auto text = reactor::read_file(path);
  if (text.ok()) return text.value().substr(0, text.value().find_last_not_of('\n') + 1);
  if (text.error().code == Errc::unreachable) return std::string{};
  return Error{Errc::refused, path + ": " + text.error().detail};
}

Result<std::string> read_password(const std::string& path) {
  const auto file = reactor::read_secret_file(path, 077, kMaxPasswordBytes + 1);
  if (!file.ok()) return bad_password_file(file.error().code, path, file.error().detail);
  const std::string line = file.value().text.substr(0, file.value().text.find_first_of("\r\n"));
  if (line.empty()) return bad_password_file(Errc::malformed, path, "its first line is empty");
  if (line.size() > kMaxPasswordBytes)
    return bad_password_file(Errc::malformed, path, "its first line is over 512 bytes");
  return line;
}

}  // namespace drivers::os
