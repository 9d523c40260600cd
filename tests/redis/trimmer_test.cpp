// What is kept in Redis, and for how long.
#include "tests/redis/store_bench.h"

using namespace redis_tests;

TEST_CASE("streams: the last id is found, also if somebody else reads with a group of his own") {
  StoreBench bench;
  for (int i = 1; i <= 3; ++i)
    bench.say_at(i, i);
  REQUIRE(bench.ask({"XGROUP", "CREATE", kKeys.stats(kHost), "another", "1-0"}).ok());
  const std::string script = with_last_id("return last_id(KEYS[1])");
  CHECK(bench.ask({"EVAL", script, "1", kKeys.stats(kHost)}).value().text == "3-0");
}

TEST_CASE("trimming: what is older than the time goes, and what is over the host's share") {
  StoreBench bench{{"--stream-node-max-entries", "10"}};
  const auto left = [&] { return bench.ask({"XLEN", kKeys.stats(kHost)}).value().integer; };
  for (int i = 0; i < 100; ++i)
    bench.say_at(1'000 + i, i + 1);  // of 1970
  for (int i = 0; i < 100; ++i)
    bench.say(200 + i);
  const auto trimmed = [&](std::int64_t keep_bytes) {
    Trimmer trimmer{bench.loop, bench.held_lease(), kKeys, {Duration{3'600'000}, keep_bytes}, {}};
    trimmer.set_hosts({kHost});
    const auto before = left();
    trimmer.start();
    CHECK(bench.until([&] { return left() < before; }));
    return left();
  };
  const auto in_time = trimmed(1 << 20);
  CHECK(in_time >= 100);
  CHECK(in_time <= 110);
  const auto size = bench.ask({"MEMORY", "USAGE", kKeys.stats(kHost)}).value().integer;
  const auto half = trimmed(size / 2);
  CHECK(half >= 40);
  CHECK(half <= 70);
}

TEST_CASE("trimming: the samples of a host that has joined again do not expire") {
  StoreBench bench;
  bench.say(1);
  REQUIRE(bench.ask({"EXPIRE", kKeys.stats(kHost), "3600"}).value().integer == 1);
  Trimmer trimmer{bench.loop, bench.held_lease(), kKeys, {Duration{3'600'000}, 1 << 20}, {}};
  trimmer.set_hosts({kHost});
  trimmer.start();
  CHECK(bench.until([&] { return bench.ask({"TTL", kKeys.stats(kHost)}).value().integer == -1; }));
}

TEST_CASE("trimming: one check removes all that is too old or too much, however many entries") {
  for (const bool is_old : {true, false}) {
    StoreBench bench{{"--stream-node-max-entries", "1"}};  // `~` would stop after 100 entries
    const auto left = [&] { return bench.ask({"XLEN", kKeys.stats(kHost)}).value().integer; };
    for (int i = 1; i <= 1'000; ++i)
      is_old ? bench.say_at(i, i) : bench.say(i);
    Trimmer trimmer{
        bench.loop, bench.held_lease(), kKeys, {.keep_bytes = is_old ? 1 << 30 : 1'000}, {}};
    trimmer.set_hosts({kHost});
    trimmer.start();
    REQUIRE(bench.until([&] { return left() < 1'000; }));
    CHECK(left() < 10);
  }
}

TEST_CASE("trimming: the journal lasts as long as the samples, and the tail 30 days") {
  StoreBench bench;
  const std::int64_t now_s = std::stoll(bench.ask({"TIME"}).value().items[0].text);
  for (const std::string& key : {kKeys.journal(), kKeys.tail()})
    for (const std::int64_t hours : {31 * 24, 29 * 24, 2, 0})
      REQUIRE(
          bench.ask({"XADD", key, std::to_string((now_s - hours * 3'600) * 1'000), "a", "b"}).ok());
  Trimmer trimmer{bench.loop, bench.held_lease(), kKeys, {}, {}};
  trimmer.start();
  CHECK(bench.until([&] { return bench.ask({"XLEN", kKeys.tail()}).value().integer == 3; }));
  CHECK(bench.ask({"XLEN", kKeys.journal()}).value().integer == 1);
}

TEST_CASE("trimming: the journal: the oldest entries go if all together are too long") {
  StoreBench bench;
  for (int i = 0; i < 40; ++i)
    REQUIRE(bench.ask(xadd(kKeys.journal(), 100'000, {{"x", std::string(100'000, 'x')}})).ok());
  Trimmer trimmer{bench.loop, bench.held_lease(), kKeys, {.journal_bytes = 2 << 20}, {}};
  trimmer.start();
  const auto left = [&] { return bench.ask({"XLEN", kKeys.journal()}).value().integer; };
  CHECK(bench.until([&] { return left() <= 20; }));
  CHECK(left() >= 10);
}

TEST_CASE("trimming: the journal: long entries after many short ones are trimmed at once") {
  StoreBench bench;
  Trimmer trimmer{bench.loop, bench.held_lease(), kKeys, {.journal_bytes = 2 << 20}, {}};
  trimmer.start();
  for (int i = 0; i < 1'000; ++i)
    REQUIRE(bench.ask(xadd(kKeys.journal(), 100'000, {{"x", "x"}})).ok());
  const Fields entry{{"x", std::string(4 << 20, 'x')}};
  REQUIRE(bench.ask(xadd(kKeys.journal(), 100'000, entry)).ok());
  trimmer.note_appended(entry);
  CHECK(bench.until([&] { return bench.ask({"XLEN", kKeys.journal()}).value().integer == 0; }));
}

TEST_CASE(
    "trimming: a host wrote much while no controller looked: no flood, unless the stop was short") {
  for (const bool is_long : {true, false}) {
    StoreBench bench;
    int deleted = 0;
    const drivers::redis::TrimSettings settings{.max_stop = Duration{is_long ? 0 : 600'000}};
    Trimmer trimmer{bench.loop, bench.held_lease(), kKeys, settings,
                    [&](auto, auto) { ++deleted; }};
    trimmer.set_hosts({kHost});
    const auto looks = [&] {
      REQUIRE(bench.ask({"CONFIG", "RESETSTAT"}).ok());
      trimmer.start();
      REQUIRE(bench.until([&] {
        return bench.ask({"INFO", "commandstats"}).value().text.contains("cmdstat_hlen");
      }));
      trimmer.stop();
    };
    looks();
    for (int i = 0; i < 1'000; ++i)
      REQUIRE(bench.ask({"XADD", kKeys.stats(kHost), "*", "x", std::string(10'000, 'x')}).ok());
    looks();
    CHECK(deleted == (is_long ? 0 : 1));
  }
}
