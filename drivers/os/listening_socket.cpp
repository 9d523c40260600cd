#include "drivers/os/listening_socket.h"

#include <grp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <optional>

#include "reactor/fd.h"

namespace drivers::os {

namespace {

using reactor::Errc;
using reactor::Error;

Error socket_refused(const std::string& path, const std::string& what) {
  return {Errc::refused, "socket " + path + ": " + what};
}

Error socket_call_failed(const std::string& path, const char* call) {
  return socket_refused(path, std::string{call} + ": " + std::strerror(errno));
}

int new_socket() {
  return socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
}

template <class Call>
int with_address(Call call, int fd, const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::memcpy(address.sun_path, path.data(), path.size());
  return call(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address);
}

// Connects to find out if a process listens there. A full backlog (EAGAIN) also means yes.
bool is_alive(const std::string& path) {
  const reactor::Fd socket{new_socket()};
  return socket.get() >= 0 && (with_address(connect, socket.get(), path) == 0 || errno == EAGAIN);
}

std::optional<Error> clear_the_way(const std::string& path) {
  struct stat there{};
  if (lstat(path.c_str(), &there) != 0) {
    if (errno == ENOENT) return {};
    return socket_call_failed(path, "stat");
  }
  if (!S_ISSOCK(there.st_mode))
    return socket_refused(path, "a file that is not a socket is there; remove it");
  if (is_alive(path))
    return socket_refused(path,
                          "another process listens there; stop that controller, or give this one "
                          "another socket.path");
  if (unlink(path.c_str()) != 0)
    return socket_call_failed(path, "unlink of the one a dead process left");
  return {};
}

std::optional<Error> give_to(const std::string& path, const std::string& group) {
  std::array<char, 16UL * 1024> room{};
  struct group entry{};
  struct group* found = nullptr;
  getgrnam_r(group.c_str(), &entry, room.data(), room.size(), &found);
  if (found == nullptr)
    return socket_refused(path,
                          "there is no group '" + group + "' (socket.group, socket.admin_group)");
  if (lchown(path.c_str(), static_cast<uid_t>(-1), found->gr_gid) != 0)
    return socket_refused(
        path, "the controller's user must be in its group: usermod -aG " + group + " nemuri");
  return {};
}

// Creates the socket file with mode 0600 (Linux takes the mode from the descriptor). Then sets its
// group, and only then mode 0660. So no other user can connect between these steps.
std::optional<Error> bind_at(int fd, const std::string& path, const std::string& group) {
  if (fchmod(fd, 0600) != 0 || with_address(bind, fd, path) != 0)
    return socket_call_failed(path, "bind");
  if (group.empty()) return {};
  if (auto error = give_to(path, group)) return error;
  if (chmod(path.c_str(), 0660) != 0) return socket_call_failed(path, "chmod");
  return {};
}

}  // namespace

reactor::Result<BoundSocket> bind_socket(const std::string& path, const std::string& group) {
  if (path.empty() || path.size() >= sizeof(sockaddr_un::sun_path))
    return socket_refused(path, "a path has 1 to 107 bytes");
  if (auto error = clear_the_way(path)) return *error;
  const int fd = new_socket();
  if (fd < 0) return socket_call_failed(path, "socket");
  if (auto error = bind_at(fd, path, group)) {
    close(fd);
    return *error;
  }
  struct stat made{};
  stat(path.c_str(), &made);
  return BoundSocket{fd, made.st_dev, made.st_ino};
}

reactor::Result<reactor::Unit> make_socket_folder(const std::string& path,
                                                  const std::string& group) {
  std::error_code left;
  std::filesystem::remove_all(path, left);
  if (left) return socket_refused(path, left.message());
  if (mkdir(path.c_str(), 0700) != 0) return socket_call_failed(path, "mkdir");
  if (group.empty()) return reactor::Unit{};
  if (auto error = give_to(path, group)) return *error;
  if (chmod(path.c_str(), 0710) != 0) return socket_call_failed(path, "chmod");
  return reactor::Unit{};
}

void remove_socket(const BoundSocket& socket, const std::string& path) {
  struct stat there{};
  if (lstat(path.c_str(), &there) != 0) return;
  if (there.st_dev == socket.device && there.st_ino == socket.inode) unlink(path.c_str());
}

}  // namespace drivers::os
