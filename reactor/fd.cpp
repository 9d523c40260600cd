#include "reactor/fd.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>

namespace reactor {

namespace {

// A link to another user's file is refused. With such a link, the user nemuri could make root read
// any secret and send it to a false server.
std::string why_not_secret(const std::string& path, const struct stat& info, mode_t forbidden) {
  if (!S_ISREG(info.st_mode)) return "is not a regular file";
  struct stat name{};
  if (lstat(path.c_str(), &name) != 0 || (name.st_uid != 0 && name.st_uid != info.st_uid))
    return "is a link to the file of another user";
  if ((info.st_mode & forbidden) == 0) return {};
  std::array<char, 8> mode{};
  std::snprintf(mode.data(), mode.size(), "%04o", info.st_mode & 07777U);
  return "has mode " + std::string{mode.data()} +
         ", so others may read it or change it; chmod 600 it, and change the password";
}

}  // namespace

// Uses system calls, because a stream would allocate a buffer for each file, and an agent reads 50
// files a second.
Result<std::string> read_file(const std::string& path, std::size_t max_bytes) {
  const auto failed = [] {
    const Errc code = errno == ENOENT ? Errc::unreachable : Errc::refused;
    return Error{code, std::string{"cannot be read: "} + std::strerror(errno)};
  };
  const Fd file{open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (file.get() < 0) return failed();
  std::string text;
  std::array<char, 4'096> part;
  while (text.size() <= max_bytes) {
    const ssize_t size = read(file.get(), part.data(), part.size());
    if (size == 0) return text;
    if (size < 0 && errno != EINTR) return failed();
    if (size > 0) text.append(part.data(), static_cast<std::size_t>(size));
  }
  return Error{Errc::refused, "has more than " + std::to_string(max_bytes) + " bytes"};
}

Result<SecretFile> read_secret_file(const std::string& path, mode_t forbidden,
                                    std::size_t max_bytes) {
  const auto failed = [](const std::string& tried) {
    if (errno == EACCES)
      return Error{Errc::unreachable,
                   "permission denied; type the command as root, or chown the file to the user "
                   "that runs the controller"};
    return Error{Errc::unreachable, "cannot " + tried + " it: " + std::strerror(errno)};
  };
  // O_NONBLOCK, because opening a pipe would otherwise wait for its writer.
  const Fd file{open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY)};
  struct stat info{};
  if (file.get() < 0 || fstat(file.get(), &info) != 0) return failed("open");
  if (const auto why = why_not_secret(path, info, forbidden); !why.empty())
    return Error{Errc::refused, why};
  std::string text(max_bytes, '\0');
  const ssize_t size = read(file.get(), text.data(), text.size());
  if (size < 0) return failed("read");
  return SecretFile{text.substr(0, static_cast<std::size_t>(size)), info.st_uid};
}

}  // namespace reactor
