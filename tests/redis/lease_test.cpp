#include "tests/redis/store_bench.h"
#include "tests/stopwatch.h"

using namespace redis_tests;

TEST_CASE(
    "lease: a second controller: refused, told the holder, takes over when it is given back") {
  StoreBench bench;
  Reconciler first, second;
  RedisStore one{bench.loop, bench.settings("mgmt1:aa 100"), first};
  REQUIRE(bench.until([&] { return first.sees; }));
  RedisStore two{bench.loop, bench.settings("mgmt2:bb 200"), second};
  REQUIRE(bench.until([&] { return second.was_blind_for("mgmt1:aa 100"); }));
  CHECK(bench.renews());
  CHECK(bench.renews());
  CHECK_FALSE(second.sees);
  CHECK(first.sees);
  CHECK(bench.append({{"a", "b"}}, &two).error().code == Errc::unreachable);
  bool released = false;
  one.stop([&] { released = true; });
  REQUIRE(bench.until([&] { return second.sees; }));
  CHECK(released);
  CHECK_FALSE(first.sees);
  CHECK(second.epochs == std::vector<std::int64_t>{2});
}

TEST_CASE(
    "lease: the same controller restarted: takes over at once, the old process is not leading") {
  StoreBench bench;
  Reconciler before, after;
  RedisStore old{bench.loop, bench.settings("mgmt1:aa 100"), before};
  REQUIRE(bench.until([&] { return before.sees; }));
  const Stopwatch watch;
  const RedisStore fresh{bench.loop, bench.settings("mgmt1:aa 101"), after};
  REQUIRE(bench.until([&] { return after.sees; }));
  CHECK(watch.had() < Duration{1'000});
  CHECK(after.epochs == std::vector<std::int64_t>{2});
  CHECK(bench.append({{"a", "b"}}, &old).error().code == Errc::unreachable);
}

TEST_CASE(
    "lease: its holder dies: it runs out, the next one has a higher epoch than any host saw") {
  StoreBench bench;
  REQUIRE(bench.ask({"SET", kKeys.lease(), "dead 1"}).ok());
  REQUIRE(bench.ask({"SET", kKeys.epoch(), "3"}).ok());
  REQUIRE(bench.ask({"HSET", kKeys.host(kHost), "epoch", "41"}).ok());
  REQUIRE(bench.ask({"HSET", kKeys.host(kOther), "epoch", "99999999999999"}).ok());
  bench.start();
  REQUIRE(bench.until([&] { return bench.reconciler.was_blind_for("dead 1"); }));
  REQUIRE(bench.ask({"PEXPIRE", kKeys.lease(), "100"}).ok());
  bench.lead();
  CHECK(bench.reconciler.epochs == std::vector<std::int64_t>{42});
  CHECK(bench.ask({"GET", kKeys.epoch()}).value().text == "42");
}

TEST_CASE("lease: a host's epoch is a long text: it is not read") {
  StoreBench bench;
  REQUIRE(bench.ask({"HSET", kKeys.host(kHost), "epoch", std::string(100, '0') + "41"}).ok());
  bench.lead();
  CHECK(bench.reconciler.epochs == std::vector<std::int64_t>{1});
}

TEST_CASE("lease: taken away: not leading, naming who has it") {
  StoreBench bench;
  bench.lead();
  REQUIRE(bench.ask({"SET", kKeys.lease(), "thief 9"}).ok());
  CHECK(bench.until([&] { return bench.reconciler.was_blind_for("thief 9"); }));
}

// With a new epoch, the controller has won the lease back and does not know of the interruption.
TEST_CASE("lease: lost without noticing: no write of any kind reaches Redis") {
  for (const std::string& changed : {kKeys.lease(), kKeys.epoch()}) {
    StoreBench bench;
    StoreSettings settings = bench.settings();
    settings.redis.lease = Duration{600'000};
    bench.stream.emplace(bench.loop, settings, bench.reconciler);
    RedisStore& stream = bench.lead();
    Writes writes;
    for (const Table table : {Table::hosts, Table::pool, Table::migrations, Table::definitions,
                              Table::snapshot_sources, Table::snapshots})
      writes.push_back({table, kVm.text(), "saved"});
    REQUIRE(bench.commit(writes).ok());
    REQUIRE(bench.ask({"SET", changed, "9"}).ok());
    REQUIRE(bench.ask(xadd(kKeys.replies(kHost), 10, Fields(20'000, {"a", "a"}))).ok());
    REQUIRE(bench.until([&] { return !bench.reconciler.deletions.empty(); }));  // it tried to
    REQUIRE(bench.reconciler.sees);
    std::size_t refused = 0;
    const auto count = [&](const auto& result) {
      if (!result.ok() && result.error().detail.starts_with("LEASE")) ++refused;
    };
    for (const Write& write : writes) {
      stream.commit({{write.table, write.key, "outdated"}}, count);
      stream.commit({{write.table, write.key}}, count);
    }
    stream.append({{"a", "b"}}, count);
    stream.give(kHost, {}, count);
    for (const Write& write : writes)
      CHECK(bench.read(write.table, kVm) == "saved");
    CHECK(refused == 2 * writes.size() + 2);
    CHECK(bench.ask({"EXISTS", kKeys.journal(), kKeys.commands(kHost)}).value().integer == 0);
    CHECK(bench.ask({"EXISTS", kKeys.replies(kHost)}).value().integer == 1);
    CHECK_FALSE(bench.reconciler.sees);
  }
}

TEST_CASE("lease: lost without noticing: nothing is trimmed") {
  StoreBench bench;
  bench.say_at(1, 1);
  REQUIRE(bench.ask(xadd(kKeys.journal(), 10, {{"a", "b"}})).ok());
  Trimmer trimmer{bench.loop, bench.held_lease(), kKeys, {.journal_bytes = 1}, {}};
  REQUIRE(bench.ask({"SET", kKeys.lease(), "thief 9"}).ok());
  trimmer.set_hosts({kHost});
  trimmer.start();
  REQUIRE(bench.until(
      [&] { return bench.ask({"INFO", "errorstats"}).value().text.contains("LEASE"); }));
  for (const std::string& key : {kKeys.journal(), kKeys.stats(kHost)})
    CHECK(bench.ask({"XLEN", key}).value().integer == 1);
}

TEST_CASE("lease: another controller has led meanwhile: this one never leads again") {
  StoreBench bench;
  StoreSettings settings = bench.settings();
  bool replaced = false;
  settings.replaced = [&] { replaced = true; };
  bench.stream.emplace(bench.loop, settings, bench.reconciler);
  bench.lead();
  REQUIRE(bench
              .ask({"EVAL", "redis.call('SET', KEYS[1], 'c2') redis.call('DEL', KEYS[2])", "2",
                    kKeys.leader(), kKeys.lease()})
              .ok());
  REQUIRE(bench.until([&] { return replaced; }));
  CHECK(bench.reconciler.epochs.size() == 1);
  CHECK_FALSE(bench.append({{"a", "b"}}).ok());
}

TEST_CASE("holder: one process a state folder; the name lasts") {
  const TempFolder folder;
  const std::string state = folder.file("state/deeper");
  std::string name;
  {
    auto holder = Holder::take(state);
    REQUIRE(holder.ok());
    name = holder.value().name();
    CHECK(holder.value().lease_value() == name + " " + std::to_string(getpid()));
    const auto second = Holder::take(state);
    REQUIRE_FALSE(second.ok());
    CHECK(second.error().detail.contains("pid " + std::to_string(getpid())));
  }
  CHECK(Holder::take(state).value().name() == name);
  REQUIRE(
      drivers::os::write_private_file(state + "/controller-name", "of-another-machine:1234").ok());
  CHECK(Holder::take(state).value().name() != "of-another-machine:1234");
  chmod(state.c_str(), 0755);
  CHECK(Holder::take(state).error().detail.contains("chmod 700"));
}
