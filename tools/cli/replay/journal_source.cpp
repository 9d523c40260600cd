#include "tools/cli/replay/journal_source.h"

#include <fstream>

#include "actors/base/text.h"
#include "drivers/redis/long_entries.h"

namespace tools::cli {

using reactor::Result;

std::string StoredEntry::field(std::string_view name) const {
  for (const auto& [key, text] : fields)
    if (key == name) return text;
  return {};
}

Result<std::optional<StoredEntry>> JournalSource::next() {
  constexpr std::size_t kMaxAhead = 1'000, kMaxBytesAhead = 32 << 20;
  while (!has_read_all_ && ahead_.size() < kMaxAhead && bytes_ahead_ < kMaxBytesAhead) {
    auto more = read();
    if (!more.ok()) return more;
    has_read_all_ = !more.value();
    if (has_read_all_) break;
    StoredEntry entry = *std::move(more).value();
    for (const auto& [name, text] : entry.fields)
      entry.bytes += text.size();
    bytes_ahead_ += entry.bytes;
    std::pair place{entry.field("run"), actors::to_number(entry.field("turn")).value_or(0)};
    ahead_.emplace(std::move(place), std::move(entry));
  }
  if (ahead_.empty()) return std::optional<StoredEntry>{};
  bytes_ahead_ -= ahead_.begin()->second.bytes;
  return std::optional{std::move(ahead_.extract(ahead_.begin()).mapped())};
}

Result<reactor::Unit> save(JournalSource& source, const std::string& path) {
  auto next = source.next();
  if (!next.ok()) return next.error();
  if (!next.value())
    return reactor::Error{reactor::Errc::refused, std::string{"nothing to save: "} + kWhyEmpty};
  std::ofstream out{path};
  for (; out; next = source.next()) {
    if (!next.ok()) return next.error();
    if (!next.value()) break;
    StoredEntry entry = *std::move(next).value();
    for (auto& [name, text] : entry.fields) {
      if (name != "state") continue;
      auto state = drivers::redis::expand_state(std::move(text));
      if (!state.ok()) return state.error();
      text = std::move(state).value();
    }
    const auto lines = sim::lines_of(entry.fields, entry.samples);
    if (!lines.ok()) return lines.error();
    out << lines.value();
  }
  if (!out.flush()) return reactor::Error{reactor::Errc::refused, path + " cannot be written"};
  return reactor::Unit{};
}

}  // namespace tools::cli
