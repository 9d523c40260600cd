// A file descriptor that is closed with its owner, and functions that read a whole file.
#pragma once

#include <unistd.h>

#include <string>
#include <utility>

#include "reactor/result.h"

namespace reactor {

class Fd {
 public:
  /// A negative `fd` means that there is no file.
  explicit Fd(int fd = -1) : fd_(fd) {}
  ~Fd() {
    if (fd_ >= 0) close(fd_);
  }
  Fd(Fd&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Fd& operator=(Fd&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }
  int get() const { return fd_; }

 private:
  int fd_;
};

/// Reads a whole file. Errors: unreachable (there is no such file), refused (it cannot be read, or
/// has more than `max_bytes`). The error text does not name the file.
Result<std::string> read_file(const std::string& path, std::size_t max_bytes = 1 << 20);

struct SecretFile {
  std::string text;  ///< the file's content, cut after `max_bytes`
  uid_t owner;
};

/// Reads a password file. It must be a regular file whose mode has none of the bits `forbidden`.
/// Errors: unreachable (it cannot be opened or read), refused. Their text says what to do, and has
/// neither the file's name nor its content.
Result<SecretFile> read_secret_file(const std::string& path, mode_t forbidden,
                                    std::size_t max_bytes);

}  // namespace reactor
