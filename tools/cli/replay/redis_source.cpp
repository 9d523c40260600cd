#include <deque>
#include <optional>
#include <sstream>
#include <utility>

#include "actors/base/text.h"
#include "drivers/redis/keys.h"
#include "drivers/redis/server.h"
#include "drivers/redis/wire.h"
#include "tools/cli/replay/journal_source.h"
#include "tools/cli/replay/redis_copy.h"
#include "tools/cli/socket_client.h"

namespace tools::cli {

using actors::ports::HostSample;
using drivers::redis::Entry;
using reactor::Errc;
using reactor::Error;
using reactor::Result;

namespace {

constexpr reactor::Duration kRedisTimeout{10'000};  // a page with snapshots can take long
constexpr int kPageEntries = 200;

std::string id_at(reactor::Duration wall) {
  return std::to_string(std::max(wall, {}).count());
}

class RedisSource final : public JournalSource {
 public:
  RedisSource(drivers::redis::Endpoint endpoint, const std::string& pool,
              std::unique_ptr<RedisCopy> copy)
      : copy_(std::move(copy)), keys_(pool), redis_(std::move(endpoint)) {}

  // A snapshot may have been written after some later turns. So this goes back to its own turn.
  Result<std::optional<Beginning>> seek(reactor::Duration since) override {
    std::optional<StoredEntry::Place> state;
    std::optional<Beginning> out;
    for (std::string from = id_at(since);;) {
      auto entries = page("XREVRANGE", keys_.journal(), from);
      if (!entries.ok()) return entries.error();
      if (entries.value().empty()) return out;
      for (auto& [id, fields] : std::move(entries).value()) {
        const StoredEntry entry{std::move(fields), {}};
        const bool is_turn = entry.field("kind") == "turn";
        if (state && entry.place() < *state) return out;
        if (!is_turn && !state) {
          state = entry.place();
          out.emplace(entry);
        }
        from_ = id.text;
        from = "(" + id.text;
      }
    }
  }

  Result<std::optional<StoredEntry>> last() override {
    auto entries = page("XREVRANGE", keys_.journal(), "+", 1);
    if (!entries.ok()) return entries.error();
    if (entries.value().empty()) return std::optional<StoredEntry>{};
    return std::optional{StoredEntry{entries.value()[0].fields, {}}};
  }

  Result<bool> read_tail(reactor::Duration since, const Line& line) override {
    for (std::string from = id_at(since);;) {
      const auto entries = page("XRANGE", keys_.tail(), from);
      if (!entries.ok()) return entries.error();
      if (entries.value().empty()) return true;
      for (const Entry& entry : entries.value()) {
        std::istringstream lines{entry.fields.empty() ? "" : entry.fields[0].second};
        for (std::string text; std::getline(lines, text);)
          line(text);
      }
      from = "(" + entries.value().back().id.text;
    }
  }

 private:
  /// `command`: XRANGE or XREVRANGE. Pages keep the replies of Redis small.
  Result<std::vector<Entry>> page(const std::string& command, const std::string& key,
                                  const std::string& from, int count = kPageEntries) {
    const auto reply = redis_.ask(
        {command, key, from, command == "XRANGE" ? "+" : "-", "COUNT", std::to_string(count)},
        kRedisTimeout);
    return reply.ok() ? parse_entries(reply.value()) : reply.error();
  }

  // A page that is not full is the last one, even if the controller goes on writing.
  Result<std::optional<StoredEntry>> read() override {
    if (page_.empty() && !from_.empty()) {
      auto entries = page("XRANGE", keys_.journal(), from_);
      if (!entries.ok()) return entries.error();
      std::ranges::move(std::move(entries).value(), std::back_inserter(page_));
      from_ = std::ssize(page_) < kPageEntries ? "" : "(" + page_.back().id.text;
    }
    if (page_.empty()) return std::optional<StoredEntry>{};
    StoredEntry out{std::move(page_.front().fields),
                    [this](const auto& range) { return samples(range); }};
    page_.pop_front();
    return std::optional{std::move(out)};
  }

  // Returns the samples that the controller got, except those that Redis has dropped since. Reads
  // one at a time, because a host may have replaced them by very long entries.
  Result<std::vector<HostSample>> samples(const actors::input::Stats& range) {
    drivers::redis::ReadBatch read{range.host};
    const std::string& last = read.batch.last.text;
    for (std::string from = range.first.text; last != range.last.text; from = "(" + last) {
      const std::string before = last;
      const auto error =
          redis_.ask({"XRANGE", keys_.stats(range.host), from, range.last.text, "COUNT", "1"},
                     kRedisTimeout, [&](const redisReply& reply) { read_stats(reply, read); });
      if (error) return *error;
      if (last == before) break;
    }
    return std::move(read.batch.samples);
  }

  std::unique_ptr<RedisCopy> copy_;  ///< null: we read the pool's Redis itself
  drivers::redis::Keys keys_;
  drivers::redis::BlockingClient redis_;
  std::string from_ = "-";  ///< of the journal's next page; empty: there is none
  std::deque<Entry> page_;
};

Result<std::unique_ptr<RedisSource>> open_copy(const drivers::config::Loaded& config) {
  auto copy = RedisCopy::start(config.drivers.state_dir);
  if (!copy.ok()) return copy.error();
  drivers::redis::Endpoint endpoint;
  endpoint.unix_path = copy.value()->socket();
  return std::make_unique<RedisSource>(std::move(endpoint), config.settings.pool,
                                       std::move(copy).value());
}

Result<std::unique_ptr<RedisSource>> open_pool(const drivers::config::Loaded& config) {
  auto endpoint = drivers::redis::endpoint_of(config.drivers, config.settings.pool);
  if (!endpoint.ok()) return endpoint.error();
  if (config.drivers.redis.url.empty()) {
    const auto own = SocketClient::connect(endpoint.value().unix_path, std::chrono::seconds{2});
    if (!own.ok() && own.error().code == Errc::unreachable) return open_copy(config);
    if (!own.ok())
      return Error{Errc::refused, "cannot read the journal in " + config.drivers.state_dir +
                                      "; try again as root"};
  }
  return std::make_unique<RedisSource>(std::move(endpoint).value(), config.settings.pool, nullptr);
}

}  // namespace

Result<std::unique_ptr<JournalSource>> open_redis(const drivers::config::Loaded& config) {
  auto source = open_pool(config);
  if (!source.ok()) return source.error();
  return std::unique_ptr<JournalSource>{std::move(source).value()};
}

}  // namespace tools::cli
