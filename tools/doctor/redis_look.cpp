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

// The order has the epoch that the agent knows, so that it neither yields to a controller nor
// replaces one.
void RedisLook::probe(const actors::ports::HostHello& host, actors::ports::Probe probe,
                      const Probed& done) {
  using namespace drivers::redis;
  const auto order = encode_order(probe_order(host.boot, host.epoch, std::move(probe)));
  const Words add{"XADD", keys_.orders(host.host), "MAXLEN", std::to_string(kOrdersKept), "*"};
  connection_.command(with_fields(add, order), [this, name = host.host, done](const auto& id) {
    if (!id.ok()) return done(std::nullopt);
    await_reply(name, id.value().text, loop_.now() + actors::ports::kProbeTimeout, done);
  });
}

// Polls, because a blocking read would hold up the probes of all other hosts.
void RedisLook::await_reply(const HostId& host, const std::string& order, reactor::Instant until,
                            const Probed& done) {
  static constexpr Duration kPoll{20};
  const std::string since = order.substr(0, order.find('-'));
  connection_.command({"XREVRANGE", keys_.replies(host), "+", since, "COUNT", "16"},
                      [=, this](const Result<Value>& entries) {
                        if (!entries.ok() || loop_.now() >= until) return done(std::nullopt);
                        for (const Value& entry : entries.value().items) {
                          if (entry.items.size() != 2) continue;
                          const auto reply = drivers::redis::decode_reply(entry.items[1]);
                          if (reply.ok() && reply.value().order.text == order)
                            return done(reply.value().probe);
                        }
                        loop_.after(kPoll, [=, this] { await_reply(host, order, until, done); });
                      });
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
