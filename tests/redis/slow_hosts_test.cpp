#include "drivers/redis/slow_hosts.h"

#include <chrono>

#include "tests/redis/server_bench.h"

using namespace std::chrono_literals;
using namespace redis_tests;

namespace {

constexpr const char* kAgent = "10.0.0.3:50412";

Value number(std::int64_t value) {
  return {.kind = Value::Kind::integer, .integer = value, .text = {}, .items = {}};
}
Value text(std::string value) {
  return {.kind = Value::Kind::text, .integer = 0, .text = std::move(value), .items = {}};
}
Value list(std::vector<Value> items) {
  return {.kind = Value::Kind::array, .integer = 0, .text = {}, .items = std::move(items)};
}

/// An entry of SLOWLOG GET: a command about the orders of h3.
Value entry(std::int64_t id, std::int64_t ms, const char* address, const char* more = "") {
  const std::string key = Keys{"default"}.orders({"h3"}) + more;
  return list({number(id), number(1'700'000'000), number(ms * 1'000),
               list({text("XREAD"), text("STREAMS"), text(key), text(key)}), text(address),
               text("")});
}

}  // namespace

TEST_CASE("slow hosts: busy for more than 3 of 10 seconds, each command counted once") {
  SlowHosts slow{Keys{"default"}};
  const reactor::Instant now{1h};
  const Value log = list({entry(1, 1'600, kAgent), entry(0, 1'000, kAgent)});
  CHECK(slow.take(now, log).empty());
  CHECK(slow.take(now + 1s, log).empty());
  const Value more = list({entry(2, 1'600, kAgent), entry(1, 1'600, kAgent)});
  CHECK(slow.take(now + 2s, more) == std::vector{HostId{"h3"}});
  CHECK(slow.take(now + 12s, more).empty());
}

TEST_CASE("slow hosts: each command takes more than 10 seconds: found at the second one") {
  SlowHosts slow{Keys{"default"}};
  const reactor::Instant now{1h};
  CHECK(slow.take(now, list({entry(0, 20'000, kAgent)})).empty());
  const Value log = list({entry(1, 20'000, kAgent)});
  CHECK(slow.take(now + 1min, log) == std::vector{HostId{"h3"}});
  CHECK(slow.take(now + 11min, log).empty());
}

TEST_CASE("slow hosts: commands from before this controller started do not count") {
  SlowHosts slow{Keys{"default"}, 1'700'000'001};
  const reactor::Instant now{1h};
  CHECK(slow.take(now, list({entry(1, 1'600, kAgent), entry(0, 1'600, kAgent)})).empty());
  const Value later = list({entry(3, 1'600, kAgent), entry(2, 1'600, kAgent)});
  CHECK(slow.take(now + 1s, later) == std::vector{HostId{"h3"}});
}

TEST_CASE("slow hosts: Redis restarts, and its log counts from the beginning: found again") {
  SlowHosts slow{Keys{"default"}};
  const reactor::Instant now{1h};
  CHECK(slow.take(now, list({entry(900, 10, kAgent)})).empty());
  const Value log = list({entry(1, 1'600, kAgent), entry(0, 1'600, kAgent)});
  CHECK(slow.take(now + 1s, log) == std::vector{HostId{"h3"}});
}

TEST_CASE("slow hosts: more new entries than were read: the gap is noticed") {
  SlowHosts slow{Keys{"default"}};
  slow.take(reactor::Instant{1h}, list({entry(4, 3, kAgent)}));
  CHECK_FALSE(slow.has_gap(list({entry(6, 3, kAgent), entry(5, 3, kAgent)})));
  CHECK(slow.has_gap(list({entry(7, 3, kAgent), entry(6, 3, kAgent)})));
}

// For example, of a PING that somebody else sends.
TEST_CASE("slow hosts: a word that Redis has cut is no key") {
  SlowHosts slow{Keys{"default"}};
  const char* more = "xxx... (20000000 more bytes)";
  CHECK(slow.take(reactor::Instant{1h},
                  list({entry(1, 9'000, kAgent, more), entry(0, 9'000, kAgent, more)}))
            .empty());
}

TEST_CASE("slow hosts: in a real log, a host is found by its own keys, and can blame no other") {
  const State state;
  const ServerSettings settings = state.listening();
  const Keys keys{settings.pool};
  Loop loop;
  Server server{loop, settings};
  REQUIRE(started(loop, server).ok());
  Connection controller{loop, state.controller(), {}, 1};
  Connection h1{loop, by_tcp(state.agent("h1"), settings.listen), {}, 1};
  REQUIRE(ask(loop, controller, {"CONFIG", "SET", "slowlog-log-slower-than", "0"}).ok());
  const auto blamed_for = [&](const Words& command) {
    REQUIRE(ask(loop, controller, {"SLOWLOG", "RESET"}).ok());
    for (int i = 0; i < 2; ++i)
      static_cast<void>(ask(loop, h1, command));
    Value log = ask(loop, controller, {"SLOWLOG", "GET", "-1"}).value();
    for (Value& one : log.items)
      one.items.at(2).integer = 2'000'000;  // as if each command had taken 2 s
    return SlowHosts{keys}.take(reactor::Instant{1h}, log);
  };
  const auto xread = [](const std::string& key, std::size_t streams, std::size_t ids) {
    Words words{"XREAD", "COUNT", "1", "STREAMS"};
    words.insert(words.end(), streams, key);
    words.insert(words.end(), ids, "0");
    return words;
  };
  const std::string own = keys.orders({"h1"}), other = keys.orders({"h2"});
  for (const Words& command :
       {hset(keys, "h1"), xadd(keys.stats({"h1"}), 10, {{"v", "1"}}),
        Words{"xrange", own, "-", "+"}, xread(own, 1, 1), xread(own, 20, 20)})
    CHECK_MESSAGE(blamed_for(command) == std::vector{HostId{"h1"}}, command[0], command.size());
  for (const Words& command :
       {Words{"PING", other, ""}, Words{"XREAD", "COUNT", other, "x"},
        Words{"XREAD", "COUNT", "STREAMS", "STREAMS", other, "0"}, hset(keys, "h2"),
        xread(other, 1, 0), xread(other, 1, 1), xread(other, 2, 1), xread(other, 20, 19)})
    CHECK_MESSAGE(blamed_for(command).empty(), command[0], command.size());
  stopped(loop, server);
}

TEST_CASE("slow hosts: not for commands of the controller, nor for a single one") {
  SlowHosts slow{Keys{"default"}};
  const char* own = "redis.sock:0";
  CHECK(
      slow.take(reactor::Instant{1h}, list({entry(1, 9'000, own), entry(0, 9'000, own)})).empty());
  CHECK(slow.take(reactor::Instant{1h}, list({entry(2, 60'000, kAgent)})).empty());
}

// Redis logs "?:0" for both. It logs a script after its parts.
TEST_CASE("slow hosts: a host that resets its connection is found; the parts of a script are not") {
  const auto blamed_after = [](std::int64_t script_ms) {
    const Value log =
        list({entry(2, script_ms, "redis.sock:0"), entry(1, 2'000, "?:0"), entry(0, 2'000, "?:0")});
    return SlowHosts{Keys{"default"}}.take(reactor::Instant{1h}, log);
  };
  CHECK(blamed_after(4'001).empty());
  CHECK(blamed_after(5) == std::vector{HostId{"h3"}});
}

TEST_CASE("slow hosts: commands without a key count for no host; their address is a hint") {
  SlowHosts slow{Keys{"default"}};
  const reactor::Instant now{1h};
  const char* cut = "... (9 more bytes)";
  const Value log = list({entry(1, 2'000, kAgent, cut), entry(0, 2'000, kAgent, cut)});
  CHECK(slow.take(now, log).empty());
  CHECK(slow.unknown() == std::set<std::string>{"10.0.0.3"});
}
