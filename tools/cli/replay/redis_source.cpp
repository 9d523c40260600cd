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
      : copy_(std::move(copy)),
        name_(to_string(endpoint)),
        keys_(pool),
        connection_(loop_, std::move(endpoint), {[this] { loop_.stop(); }, [](const auto&) {}}) {}

  // Reads the journal in pages, so that no reply of Redis is large.
  Result<std::vector<JournalFields>> entries() override {
    if (!connected())
      return Error{Errc::unreachable,
                   "no answer from Redis at " + name_ + ": " + connection_.why_down()};
    std::vector<JournalFields> out;
    for (std::string from = "-";;) {
      std::optional<Result<std::vector<drivers::redis::Entry>>> page;
      connection_.command(
          {"XRANGE", keys_.journal(), from, "+", "COUNT", kPage},
          [&](const Result<drivers::redis::Value>& reply) {
            reply.ok() ? finish(page, parse_entries(reply.value())) : finish(page, reply.error());
          },
          kRedisTimeout);
      loop_.run();
      if (!page->ok()) return page->error();
      for (const drivers::redis::Entry& entry : page->value())
        out.push_back(entry.fields);
      if (page->value().size() < kPageEntries) return out;
      from = "(" + page->value().back().id.text;
    }
  }

  // Returns the samples that the controller got, except those that Redis has dropped since. Reads
  // one at a time, because a host may have replaced them by very long entries.
  Result<std::vector<HostSample>> samples(const actors::input::Stats& range) override {
    drivers::redis::ReadBatch read{range.host};
    const std::string& last = read.batch.last.text;
    for (std::string from = range.first.text; last != range.last.text; from = "(" + last) {
      std::optional<Result<bool>> found;
      connection_.raw_command(
          {"XRANGE", keys_.stats(range.host), from, range.last.text, "COUNT", "1"},
          [&](const Result<const redisReply*>& reply) {
            if (!reply.ok()) return finish(found, reply.error());
            const std::string before = last;
            read_stats(*reply.value(), read);
            finish(found, last != before);
          },
          kRedisTimeout);
      loop_.run();
      if (!found->ok()) return found->error();
      if (!found->value()) break;
    }
    return std::move(read.batch.samples);
  }

 private:
  bool connected() {
    if (connection_.up()) return true;
    loop_.after(kRedisTimeout, [this] {
      if (!connection_.up()) loop_.stop();
    });
    loop_.run();
    return connection_.up();
  }

  template <class T, class Ended>
  void finish(std::optional<Result<T>>& slot, Ended&& ended) {
    slot.emplace(std::forward<Ended>(ended));
    loop_.stop();
  }

  std::unique_ptr<RedisCopy> copy_;  ///< null: we read the pool's Redis itself
  std::string name_;
  drivers::redis::Keys keys_;
  reactor::Loop loop_;
  drivers::redis::Connection connection_;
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
