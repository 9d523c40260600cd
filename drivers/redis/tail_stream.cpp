#include "drivers/redis/tail_stream.h"

namespace drivers::redis {

namespace {

constexpr std::size_t kFullEntryBytes = 64 << 10, kMaxUnsentEntries = 128;
constexpr const char* kEntriesAtOnce = "50";

}  // namespace

void TailStream::add(std::string_view line) {
  if (unsent_.empty() || unsent_.back().size() >= kFullEntryBytes) unsent_.emplace_back();
  unsent_.back().append(line).push_back('\n');
  while (unsent_.size() > kMaxUnsentEntries)
    unsent_.pop_front();
}

std::vector<Words> TailStream::take() {
  std::vector<Words> out;
  out.reserve(unsent_.size());
  for (std::string& lines : unsent_)
    out.push_back({"XADD", key_, "*", "lines", std::move(lines)});
  unsent_.clear();
  return out;
}

void TailStream::put_back(const std::vector<Words>& commands) {
  for (auto command = commands.rbegin(); command != commands.rend(); ++command)
    unsent_.push_front(command->back());
}

void TailStream::read_back(Connection& redis, const Reader& reader, const std::string& from) {
  const auto read = [this, &redis, reader](const reactor::Result<Value>& reply) {
    const auto entries = reply.ok() ? parse_entries(reply.value()) : reply.error();
    if (!entries.ok() || entries.value().empty()) return;
    for (const auto& [id, fields] : entries.value()) {
      const reactor::Duration written{as_numbers(id).first};
      if (!fields.empty() && !reader(fields.front().second, written)) return;
    }
    read_back(redis, reader, "(" + entries.value().back().id.text);
  };
  redis.command({"XREVRANGE", key_, from, "-", "COUNT", kEntriesAtOnce}, read);
}

}  // namespace drivers::redis
