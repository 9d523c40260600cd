#include "tools/doctor/redis_look.h"

#include <utility>

#include "drivers/redis/wire.h"

namespace doctor {

using actors::HostId;
using drivers::redis::Value;
using reactor::Duration;
using reactor::Result;

RedisLook::RedisLook(reactor::Loop& loop, drivers::redis::Endpoint endpoint,
                     const std::string& pool, std::vector<HostId> hosts)
    : loop_(loop),
      keys_(pool),
      hosts_(std::move(hosts)),
      connection_(loop, std::move(endpoint), {[this] { ask(); }, [](const auto&) {}},
                  std::random_device{}(), drivers::redis::Voice::silent) {}

void RedisLook::read(Duration limit, std::function<void(AgentsSaid)> done) {
  done_ = std::move(done);
  loop_.after(limit,
              [this] { finish(connection_.up() ? "it does not answer" : connection_.why_down()); });
  if (connection_.up()) ask();
}

void RedisLook::ask() {
  if (!done_ || waiting_ > 0) return;
  waiting_ = 2 * hosts_.size();
  for (const HostId& host : hosts_) {
    connection_.command(drivers::redis::ask_for_hello(keys_.host(host)),
                        [this, host](const auto& reply) { heard_hello(host, reply); });
    connection_.raw_command({"XREVRANGE", keys_.stats(host), "+", "-", "COUNT", "1"},
                            [this, host](const auto& reply) { heard_sample(host, reply); });
  }
}

void RedisLook::heard_hello(const HostId& host, const Result<Value>& reply) {
  const auto hello = reply.ok() ? drivers::redis::decode_hello(reply.value()) : reply.error();
  if (hello.ok() && hello.value().host == host) said_.hellos.emplace(host, hello.value());
  answered();
}

// Compares the host's clock with Redis' clock. An entry's id is the time at which Redis got it, a
// moment after the host took the sample.
void RedisLook::heard_sample(const HostId& host, const Result<const redisReply*>& reply) {
  drivers::redis::ReadBatch read{host};
  if (reply.ok()) read_stats(*reply.value(), read);
  const auto there = static_cast<std::int64_t>(drivers::redis::as_numbers(read.batch.last).first);
  for (const auto& sample : read.batch.samples)
    said_.clocks.emplace(host, sample.wall - Duration{there});
  answered();
}

void RedisLook::answered() {
  if (--waiting_ == 0) finish({});
}

void RedisLook::finish(const std::string& why_not) {
  const auto done = std::exchange(done_, nullptr);
  if (!done) return;
  said_.why_not = why_not;
  done(std::move(said_));
}

}  // namespace doctor
