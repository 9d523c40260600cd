// A controller's stream on a real redis-server, what its reconciler hears, and hosts that write.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <optional>

#include "actors/controller/tables.h"
#include "drivers/redis/redis_store.h"
#include "drivers/redis/wire.h"
#include "tests/redis/redis_fixture.h"
#include "tests/vm_id.h"

namespace redis_tests {

using namespace actors::ports;
using namespace drivers::redis;
namespace tables = actors::tables;
using actors::CommandId;
using actors::HostId;
using actors::Kib;
using actors::Mcores;
using actors::StreamId;
using actors::VmId;
using reactor::Errc;
using reactor::Loop;
using reactor::Result;
using reactor::Unit;

inline const Keys kKeys{"p"};
inline const HostId kHost{"h1"}, kOther{"h2"};
inline const VmId kVm = vm_id("11111111-2222-4333-8444-555555555555");

constexpr std::size_t kTooMuch = 9'000'000;  ///< bytes of a host at once; much more is much work

struct Reconciler final : StoreListener {
  std::vector<StatsBatch> batches;
  std::vector<Reply> replies;
  std::vector<std::int64_t> epochs;
  std::vector<std::string> blinds;
  std::vector<std::pair<HostId, std::string>> deletions;
  Leadership last;
  bool sees = false;
  int out_of_turn = 0;  // entries while not leading

  void stats(StatsBatch&& batch) override {
    if (!sees) ++out_of_turn;
    batches.push_back(std::move(batch));
  }
  void reply(Reply reply) override {
    if (!sees) ++out_of_turn;
    replies.push_back(std::move(reply));
  }
  void deleted(HostId host, std::string why) override {
    deletions.emplace_back(std::move(host), std::move(why));
  }
  void leading(Leadership lead) override {
    CHECK_FALSE(sees);
    sees = true;
    epochs.push_back(lead.epoch);
    last = std::move(lead);
  }
  void not_leading(std::string why) override {
    sees = false;
    blinds.push_back(std::move(why));
  }

  std::size_t samples() const {
    std::size_t count = 0;
    for (const StatsBatch& batch : batches)
      count += batch.samples.size();
    return count;
  }
  std::int64_t malformed() const {
    std::int64_t count = 0;
    for (const StatsBatch& batch : batches)
      count += batch.malformed;
    return count;
  }
  bool was_blind_for(const std::string& why) const {
    return std::ranges::any_of(blinds, [&](const std::string& said) { return said.contains(why); });
  }
};

inline HostSample sample(std::int64_t seq, const HostId& host = kHost) {
  HostSample sample;
  sample.host = host;
  sample.boot.text = "b1";
  sample.seq = seq;
  sample.t = Duration{seq * 1'000};
  sample.dt = Duration{1'000};
  sample.vms.push_back({kVm, {Mcores{500}, Kib{1'024}}, 1});
  return sample;
}

/// "XADD key MAXLEN ~ most * field text..."
inline std::vector<std::string> xadd(const std::string& key, std::int64_t max,
                                     const Fields& fields) {
  std::vector<std::string> words{"XADD", key, "MAXLEN", "~", std::to_string(max), "*"};
  for (const auto& [name, text] : fields) {
    words.push_back(name);
    words.push_back(text);
  }
  return words;
}

struct StoreBench {
  RedisServer server;
  Loop loop;
  Reconciler reconciler;
  std::optional<RedisStore> stream;
  Connection connection{loop, server.unix_endpoint(), {}, 1};  ///< hosts', and nobody's
  Lease lease{loop, connection, {kKeys, "test 1"}, [] {}};

  explicit StoreBench(std::vector<std::string> redis = {}) : server(false, std::move(redis)) {}

  StoreSettings settings(const std::string& holder = "c1 1") const {
    StoreSettings settings{server.unix_endpoint(), kKeys, holder, {}, {kOther, kHost}};
    settings.redis.lease = Duration{4'500};  // outlasts a machine that stands still for 3 s
    return settings;
  }
  void start() { stream.emplace(loop, settings(), reconciler); }
  bool until(const std::function<bool()>& met) { return run_until(loop, met); }
  RedisStore& lead() {
    if (!stream) start();
    REQUIRE(until([&] { return reconciler.sees; }));
    return *stream;
  }
  bool has_samples(std::size_t count) {
    return until([&] { return reconciler.samples() == count; });
  }

  Result<Value> ask(std::vector<std::string> words) {
    return redis_tests::ask(loop, connection, std::move(words));
  }
  void say(std::int64_t seq, const HostId& host = kHost) {
    REQUIRE(ask(xadd(kKeys.stats(host), 1'000, encode_stats(sample(seq, host)))).ok());
  }
  /// With an id of that time.
  void say_at(std::int64_t time_ms, std::int64_t seq) {
    std::vector<std::string> words = xadd(kKeys.stats(kHost), 1'000, encode_stats(sample(seq)));
    words[5] = std::to_string(time_ms) + "-0";
    REQUIRE(ask(words).ok());
  }
  /// The lease is prolonged from now on, too.
  bool renews() {
    const auto left = [&] { return ask({"PTTL", kKeys.lease()}).value().integer; };
    std::int64_t min = left();
    return until([&] {
      const auto now = left();
      min = std::min(min, now);
      return now > min;
    });
  }

  /// What `call` gives to its `done`, once.
  template <class T, class Call>
  Result<T> answer(Call call) {
    std::optional<Result<T>> result;
    int calls = 0;
    call([&](Result<T> got) {
      ++calls;
      result.emplace(std::move(got));
    });
    REQUIRE(until([&] { return result.has_value(); }));
    CHECK(calls == 1);
    return *result;
  }
  Result<StreamId> append(const JournalFields& entry, RedisStore* to = nullptr) {
    return answer<StreamId>([&](auto done) { (to ? to : &*stream)->append(entry, done); });
  }
  Result<Unit> commit(const Result<Writes>& writes) {
    if (!writes.ok()) return writes.error();
    return answer<Unit>([&](auto done) { stream->commit(writes.value(), done); });
  }
  Result<Unit> keep(const SavedMigration& move) {
    return commit(tables::save_migration(move, "<domain/>"));
  }
  std::optional<std::string> read(Table table, const VmId& vm) {
    return answer<std::optional<std::string>>(
               [&](auto done) { stream->read(table, vm.text(), done); })
        .value();
  }
  /// The table as a restarted controller gets it.
  Rows loaded(Table table) {
    reconciler.sees = false;
    start();
    lead();
    return reconciler.last.tables[table];
  }
  /// For a trimmer without a stream.
  Lease& held_lease() {
    REQUIRE(until([&] { return connection.up(); }));
    lease.connected();
    REQUIRE(until([&] { return lease.held(); }));
    return lease;
  }
  Result<CommandId> identify() {
    const AgentCommand command{CommandKind::identify, {"b1"}, 1, Duration{5'000}, {}};
    return answer<CommandId>([&](auto done) { stream->give(kHost, command, done); });
  }
};

/// The stream's look at what hosts wrote has seen all of two hosts: three sizes each, and once
/// more.
inline bool sizes_are_known(Loop& loop, Connection& connection) {
  constexpr std::string_view kCalls = "cmdstat_memory|usage:calls=";
  return run_until(loop, [&] {
    const auto stats = ask(loop, connection, {"INFO", "commandstats"});
    const std::size_t at = stats.ok() ? stats.value().text.find(kCalls) : std::string::npos;
    return at != std::string::npos && std::stoi(stats.value().text.substr(at + kCalls.size())) >= 9;
  });
}

/// A host does not stop to write `too_much`: the controller deletes it and says so, though Redis
/// may be too busy to answer it the first time.
inline bool is_noticed(Loop& loop, Connection& connection, const Reconciler& reconciler,
                       const std::vector<std::string>& too_much) {
  const auto noticed = [&] { return !reconciler.deletions.empty(); };
  for (int i = 0; i < 10 && !noticed(); ++i) {
    static_cast<void>(ask(loop, connection, too_much));
    run_until(loop, noticed, Duration{3'000});
  }
  return noticed();
}

}  // namespace redis_tests
