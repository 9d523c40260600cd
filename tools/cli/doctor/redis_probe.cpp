#include "tools/cli/doctor/redis_probe.h"

#include <utility>

#include "drivers/redis/doorbell.h"
#include "drivers/redis/wire.h"

namespace doctor {

using actors::HostId;
using drivers::redis::Value;
using reactor::Duration;
using reactor::Result;

RedisProbe::RedisProbe(reactor::Loop& loop, drivers::redis::Endpoint endpoint,
                       const std::string& pool, std::vector<HostId> hosts)
    : loop_(loop),
      keys_(pool),
      hosts_(std::move(hosts)),
      connection_(loop, std::move(endpoint), {[this] { ask(); }, [](const auto&) {}},
                  std::random_device{}(), drivers::redis::Voice::silent) {}

void RedisProbe::read(Duration limit, std::function<void(AgentsSaid)> done) {
  done_ = std::move(done);
  loop_.after(limit,
              [this] { finish(connection_.up() ? "it does not answer" : connection_.why_down()); });
  if (connection_.up()) ask();
}

void RedisProbe::ask() {
  if (!done_ || waiting_ > 0) return;
  waiting_ = 2 * hosts_.size();
  for (const HostId& host : hosts_) {
    connection_.command(drivers::redis::ask_for_info(keys_.host(host)),
                        [this, host](const auto& reply) { info_received(host, reply); });
    connection_.raw_command({"XREVRANGE", keys_.stats(host), "+", "-", "COUNT", "1"},
                            [this, host](const auto& reply) { heard_sample(host, reply); });
  }
}

void RedisProbe::info_received(const HostId& host, const Result<Value>& reply) {
  const auto info = reply.ok() ? drivers::redis::decode_info(reply.value()) : reply.error();
  if (info.ok() && info.value().host == host) said_.infos.emplace(host, info.value());
  answered();
}

// Compares the host's clock with Redis' clock. An entry's id is the time at which Redis got it, a
// moment after the host took the sample.
void RedisProbe::heard_sample(const HostId& host, const Result<const redisReply*>& reply) {
  drivers::redis::ReadBatch read{host};
  if (reply.ok()) read_stats(*reply.value(), read);
  const auto there = static_cast<std::int64_t>(drivers::redis::as_numbers(read.batch.last).first);
  for (const auto& sample : read.batch.samples)
    said_.clocks.emplace(host, sample.wall - Duration{there});
  answered();
}

// The command has the epoch that the agent knows, so that it neither yields to a controller nor
// replaces one.
void RedisProbe::probe(const actors::ports::HostInfo& host, actors::ports::Probe probe,
                       const Probed& done) {
  using namespace drivers::redis;
  const auto command = encode_command(probe_command(host.boot, host.epoch, std::move(probe)));
  const Words add{"XADD", keys_.commands(host.host), "MAXLEN", std::to_string(kCommandsKept), "*"};
  connection_.command(with_fields(add, command), [this, name = host.host, done](const auto& id) {
    if (!id.ok()) return done(std::nullopt);
    await_reply(name, id.value().text, loop_.now() + actors::ports::kProbeTimeout, done);
  });
  connection_.command(ring_doorbell(keys_, host.host));
}

// Polls, because a blocking read would hold up the probes of all other hosts.
void RedisProbe::await_reply(const HostId& host, const std::string& command, reactor::Instant until,
                             const Probed& done) {
  static constexpr Duration kPoll{20};
  const std::string since = command.substr(0, command.find('-'));
  connection_.command({"XREVRANGE", keys_.replies(host), "+", since, "COUNT", "16"},
                      [=, this](const Result<Value>& entries) {
                        if (!entries.ok() || loop_.now() >= until) return done(std::nullopt);
                        for (const Value& entry : entries.value().items) {
                          if (entry.items.size() != 2) continue;
                          const auto reply = drivers::redis::decode_reply(entry.items[1]);
                          if (reply.ok() && reply.value().command.text == command)
                            return done(reply.value().probe);
                        }
                        loop_.after(kPoll, [=, this] { await_reply(host, command, until, done); });
                      });
}

void RedisProbe::answered() {
  if (--waiting_ == 0) finish({});
}

void RedisProbe::finish(const std::string& why_not) {
  const auto done = std::exchange(done_, nullptr);
  if (!done) return;
  said_.why_not = why_not;
  done(std::move(said_));
}

}  // namespace doctor
