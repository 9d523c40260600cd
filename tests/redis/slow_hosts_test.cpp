#include "drivers/redis/slow_hosts.h"

#include <doctest/doctest.h>

#include <chrono>

using namespace std::chrono_literals;
using actors::HostId;
using drivers::redis::Keys;
using drivers::redis::SlowHosts;
using drivers::redis::Value;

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
Value entry(std::int64_t ms, const char* address, const char* more = "") {
  const std::string key = Keys{"default"}.orders({"h3"}) + more;
  return list({number(0), number(1'700'000'000), number(ms * 1'000),
               list({text("XREAD"), text("STREAMS"), text(key), text(key)}), text(address),
               text("")});
}

}  // namespace

TEST_CASE("slow hosts: busy for more than 3 of 10 seconds") {
  SlowHosts slow{Keys{"default"}};
  const reactor::Instant now{1h};
  CHECK(slow.take(now, list({entry(1'600, kAgent), entry(1'000, kAgent)})).empty());
  CHECK(slow.take(now + 2s, list({entry(1'600, kAgent)})) == std::vector{HostId{"h3"}});
  CHECK(slow.take(now + 12s, {}).empty());
}

TEST_CASE("slow hosts: each command takes more than 10 seconds: found at the second one") {
  SlowHosts slow{Keys{"default"}};
  const reactor::Instant now{1h};
  CHECK(slow.take(now, list({entry(20'000, kAgent)})).empty());
  const Value log = list({entry(20'000, kAgent)});
  CHECK(slow.take(now + 1min, log) == std::vector{HostId{"h3"}});
  CHECK(slow.take(now + 11min, {}).empty());
}

// For example, of a PING that somebody else sends.
TEST_CASE("slow hosts: a word that Redis has cut is no key") {
  SlowHosts slow{Keys{"default"}};
  const char* more = "xxx... (20000000 more bytes)";
  CHECK(slow.take(reactor::Instant{1h},
                  list({entry(9'000, kAgent, more), entry(9'000, kAgent, more)}))
            .empty());
}

TEST_CASE("slow hosts: not for commands of the controller, nor for a single one") {
  SlowHosts slow{Keys{"default"}};
  const char* own = "redis.sock:0";
  CHECK(slow.take(reactor::Instant{1h}, list({entry(9'000, own), entry(9'000, own)})).empty());
  CHECK(slow.take(reactor::Instant{1h}, list({entry(60'000, kAgent)})).empty());
}

TEST_CASE("slow hosts: commands without a key count for the only host at their address") {
  SlowHosts slow{Keys{"default"}};
  const reactor::Instant now{1h};
  const char* cut = "... (9 more bytes)";
  const Value log = list({entry(2'000, kAgent, cut), entry(2'000, kAgent, cut)});
  CHECK(slow.take(now, log).empty());
  CHECK(slow.unknown() == std::set<std::string>{"10.0.0.3"});
  const std::string agents =
      "id=7 addr=10.0.0.2:4100 laddr=10.0.0.3:7379 user=agent-h2\n"
      "id=8 addr=10.0.0.3:4100 laddr=10.0.0.1:7379 user=agent-h3\n";
  slow.locate(agents + "id=9 addr=10.0.0.3:4101 laddr=10.0.0.1:7379 user=agent-h4\n");
  CHECK(slow.take(now, {}).empty());
  slow.locate(agents);
  CHECK(slow.take(now, {}) == std::vector{HostId{"h3"}});
  CHECK(slow.unknown().empty());
}
