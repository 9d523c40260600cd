#include <optional>
#include <utility>

#include "drivers/redis/keys.h"
#include "drivers/redis/server.h"
#include "drivers/redis/wire.h"
#include "tools/cli/replay/journal_source.h"
#include "tools/cli/replay/redis_copy.h"
#include "tools/cli/socket_client.h"

namespace tools::cli {

using actors::ports::HostSample;
using actors::ports::JournalFields;
using reactor::Errc;
using reactor::Error;
using reactor::Result;

namespace {

constexpr reactor::Duration kRedisTimeout{10'000};  // a page with snapshots can take long
constexpr const char* kPage = "200";
constexpr std::size_t kPageEntries = 200;

class RedisSource final : public JournalSource {
 public:
  RedisSource(drivers::redis::Endpoint endpoint, const std::string& pool,
              std::unique_ptr<RedisCopy> copy)
      : copy_(std::move(copy)), keys_(pool), redis_(std::move(endpoint)) {}

  // Reads the journal in pages, so that no reply of Redis is large.
  Result<std::vector<JournalFields>> entries() override {
    std::vector<JournalFields> out;
    for (std::string from = "-";;) {
      const auto reply =
          redis_.ask({"XRANGE", keys_.journal(), from, "+", "COUNT", kPage}, kRedisTimeout);
      const auto page = reply.ok() ? parse_entries(reply.value()) : reply.error();
      if (!page.ok()) return page.error();
      for (const drivers::redis::Entry& entry : page.value())
        out.push_back(entry.fields);
      if (page.value().size() < kPageEntries) return out;
      from = "(" + page.value().back().id.text;
    }
  }

  // Returns the samples that the controller got, except those that Redis has dropped since. Reads
  // one at a time, because a host may have replaced them by very long entries.
  Result<std::vector<HostSample>> samples(const actors::input::Stats& range) override {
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

 private:
  std::unique_ptr<RedisCopy> copy_;  ///< null: we read the pool's Redis itself
  drivers::redis::Keys keys_;
  drivers::redis::BlockingClient redis_;
};

Result<std::unique_ptr<JournalSource>> open_copy(const drivers::config::Loaded& config) {
  auto copy = RedisCopy::start(config.drivers.state_dir);
  if (!copy.ok()) return copy.error();
  drivers::redis::Endpoint endpoint;
  endpoint.unix_path = copy.value()->socket();
  return std::unique_ptr<JournalSource>{std::make_unique<RedisSource>(
      std::move(endpoint), config.settings.pool, std::move(copy).value())};
}

}  // namespace

Result<std::unique_ptr<JournalSource>> open_redis(const drivers::config::Loaded& config) {
  auto endpoint = drivers::redis::endpoint_of(config.drivers, config.settings.pool);
  if (!endpoint.ok()) return endpoint.error();
  if (config.drivers.redis.url.empty()) {
    const auto own = SocketClient::connect(endpoint.value().unix_path, std::chrono::seconds{2});
    if (!own.ok() && own.error().code == Errc::unreachable) return open_copy(config);
    if (!own.ok())
      return Error{Errc::refused, "cannot read the journal in " + config.drivers.state_dir +
                                      "; try again as root"};
  }
  return std::unique_ptr<JournalSource>{
      std::make_unique<RedisSource>(std::move(endpoint).value(), config.settings.pool, nullptr)};
}

}  // namespace tools::cli
