#include "reactor/fd.h"

#include <fcntl.h>

#include <array>
#include <cerrno>
#include <cstring>

namespace reactor {

// Uses system calls, because a stream would allocate a buffer for each file, and an agent reads 50
// files a second.
Result<std::string> read_file(const std::string& path, std::size_t most_bytes) {
  const auto failed = [] {
    const Errc code = errno == ENOENT ? Errc::unreachable : Errc::refused;
    return Error{code, std::string{"cannot be read: "} + std::strerror(errno)};
  };
  const Fd file{open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (file.get() < 0) return failed();
  std::string text;
  std::array<char, 4'096> part;
  while (text.size() <= most_bytes) {
    const ssize_t size = read(file.get(), part.data(), part.size());
    if (size == 0) return text;
    if (size < 0 && errno != EINTR) return failed();
    if (size > 0) text.append(part.data(), static_cast<std::size_t>(size));
  }
  return Error{Errc::refused, "has more than " + std::to_string(most_bytes) + " bytes"};
}

}  // namespace reactor
