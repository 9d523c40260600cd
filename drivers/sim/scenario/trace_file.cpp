// Reads the file of a trace, which may be packed with gzip.
#include <zlib.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>

#include "drivers/sim/scenario/trace.h"

namespace drivers::sim {

namespace {

using reactor::Errc;
using reactor::Error;

constexpr std::size_t kMaxBytes = std::size_t{256} << 20;
constexpr std::size_t kPiece = std::size_t{1} << 16;

struct Close {
  void operator()(gzFile file) const { gzclose(file); }
};
using File = std::unique_ptr<gzFile_s, Close>;

Error malformed(const std::string& path, const std::string& what) {
  return {Errc::malformed, path + ": " + what};
}

// gzread() also reads a file that is not packed. It does not fail for a file that is cut off.
reactor::Result<std::string> unpack(const std::string& path, gzFile file) {
  std::string out;
  std::array<char, kPiece> piece{};
  for (;;) {
    const int got = gzread(file, piece.data(), piece.size());
    if (got < 0) return malformed(path, "is a damaged gzip file");
    out.append(piece.data(), static_cast<std::size_t>(got));
    if (out.size() > kMaxBytes) return malformed(path, "is larger than 256 MiB unpacked");
    if (static_cast<std::size_t>(got) < piece.size()) break;
  }
  int code = Z_OK;
  gzerror(file, &code);
  if (code != Z_OK) return malformed(path, "is a gzip file that is cut off");
  return out;
}

}  // namespace

reactor::Result<Trace> load_trace(const std::string& path, TraceFormat format) {
  if (std::error_code unknown; std::filesystem::is_directory(path, unknown))
    return malformed(path, "is a folder");
  const File file{gzopen(path.c_str(), "rb")};
  if (!file) return Error{Errc::unreachable, path + ": cannot be opened: " + std::strerror(errno)};
  const auto text = unpack(path, file.get());
  if (!text.ok()) return text.error();
  if (text.value().empty()) return malformed(path, "is empty");
  return read_trace(text.value(), format, path);
}

}  // namespace drivers::sim
