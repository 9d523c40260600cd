#include "drivers/redis/long_entries.h"

#define ZLIB_CONST
#include <zlib.h>

#include <array>
#include <set>

namespace drivers::redis {

namespace {

constexpr std::size_t kMaxPlainStateBytes = 1 << 20, kMaxStateBytes = 2UL << 30;
constexpr int kGzipFormat = MAX_WBITS + 16, kMemoryLevel = 8;

/// Passes `in` through `step`, which calls deflate() or inflate(). False: zlib failed.
bool run_zlib(z_stream& stream, std::string_view in, std::string& out, const auto& step) {
  stream.next_in = reinterpret_cast<const Bytef*>(in.data());
  stream.avail_in = static_cast<uInt>(in.size());
  std::array<char, 1 << 16> part{};
  int status = Z_OK;
  while (status == Z_OK && out.size() < kMaxStateBytes) {
    stream.next_out = reinterpret_cast<Bytef*>(part.data());
    stream.avail_out = static_cast<uInt>(part.size());
    status = step();
    out.append(part.data(), part.size() - stream.avail_out);
  }
  return status == Z_STREAM_END;
}

bool is_gzipped(const std::string& text) {
  return text.starts_with("\x1f\x8b");
}

std::string gzipped(const std::string& text) {
  z_stream stream{};
  deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, kGzipFormat, kMemoryLevel, Z_DEFAULT_STRATEGY);
  std::string out;
  const bool done = run_zlib(stream, text, out, [&] { return deflate(&stream, Z_FINISH); });
  deflateEnd(&stream);
  if (!done) return text;
  return out;
}

}  // namespace

Fields fit_entry(const Fields& entry, std::size_t longest) {
  Fields out;
  std::size_t length = 0;
  for (const auto& [name, text] : entry) {
    const bool is_long = name == "state" && text.size() > kMaxPlainStateBytes && !is_gzipped(text);
    out.emplace_back(name, is_long ? gzipped(text) : std::string{text});
    length += name.size() + out.back().second.size();
  }
  if (length <= longest) return out;
  const std::set<std::string> header{"v", "run", "turn", "t_ms", "wall_ms"};
  std::erase_if(out, [&](const auto& field) { return !header.contains(field.first); });
  out.emplace_back("kind", "gap");
  out.emplace_back("lost", "an entry of " + std::to_string(length >> 20U) + " MiB");
  return out;
}

reactor::Result<std::string> expand_state(std::string state) {
  if (!is_gzipped(state)) return state;
  z_stream stream{};
  inflateInit2(&stream, kGzipFormat);
  std::string out;
  const bool done = run_zlib(stream, state, out, [&] { return inflate(&stream, Z_NO_FLUSH); });
  inflateEnd(&stream);
  if (!done) return reactor::Error{reactor::Errc::malformed, "a state in the journal is damaged"};
  return out;
}

}  // namespace drivers::redis
