// Who gets into Redis or its proxy, and what they can do there.
#include "drivers/redis/access.h"

#include "drivers/os/child.h"
#include "drivers/os/private_files.h"
#include "drivers/pki/certificate.h"
#include "tests/redis/server_bench.h"

using namespace redis_tests;

namespace {

/// A small file's first line.
std::string text_of(const std::string& path) {
  return drivers::os::read_small_file(path).value();
}

}  // namespace

TEST_CASE("own server: files: nobody else can read them; no user without a secret") {
  const State state;
  Loop loop;
  Server server{loop, state.settings()};
  REQUIRE(started(loop, server).ok());
  state.credentials();
  for (const char* file : {"/secrets/controller", "/secrets/agent-h1", "/redis/users.acl"}) {
    struct stat info{};
    REQUIRE(stat((state.path() + file).c_str(), &info) == 0);
    CHECK((info.st_mode & 0777U) == 0600U);
  }
  struct stat folder{};  // Redis saves the definitions of VMs here, with their VNC passwords
  REQUIRE(stat((state.path() + "/redis").c_str(), &folder) == 0);
  CHECK((folder.st_mode & 0777U) == 0700U);
  for (const char* file : {"/secrets/controller", "/secrets/agent-h1"})
    CHECK(!text_of(state.path() + "/redis/users.acl").contains(text_of(state.path() + file)));
  Endpoint nobody = state.controller();
  nobody.user.clear();
  nobody.password_file.clear();
  Connection connection{loop, nobody, {}, 1};
  CHECK(run_until(loop, [&] { return connection.why_down().contains("NOAUTH"); }));
  Connection named{loop, state.endpoint("default", "controller"), {}, 1};
  CHECK(run_until(loop, [&] { return named.why_down().contains("WRONGPASS"); }));
  stopped(loop, server);
}

TEST_CASE_FIXTURE(Served,
                  "access: a host has its own hash, orders and streams, and nothing of others") {
  Connection h1{loop, host("h1"), {}, 1};
  const auto xadd = [](const std::string& key, int, const Fields& fields) {
    return with_fields({"XADD", key, "*"}, fields);
  };
  const std::vector<std::vector<std::string>> allowed{
      hset(keys, "h1"),
      {"XREAD", "COUNT", "1", "BLOCK", "1", "STREAMS", keys.commands({"h1"}), "0"},
      {"XREVRANGE", keys.commands({"h1"}), "+", "-", "COUNT", "1"},
      xadd(keys.stats({"h1"}), 1'000, {{"v", "1"}}),
      xadd(keys.replies({"h1"}), 1'000, {{"host", "h1"}}),
      {"TIME"},
      {"PING"}};
  for (const auto& words : allowed)
    CHECK_MESSAGE(ask(loop, h1, words).ok(), words[0], " ", words.back());
  const std::vector<std::vector<std::string>> refused{
      hset(keys, "h2"),
      {"HMGET", keys.host({"h1"}), "a", "a"},  // a long hash would hold up Redis
      {"HGETALL", keys.host({"h1"})},
      hset(keys, "h1:x"),
      xadd(keys.stats({"h2"}), 1'000, {{"v", "1"}}),
      xadd(keys.stats({"h2"}), 0, {{"a", "b"}}),
      xadd(keys.replies({"h2"}), 1'000, {{"host", "h2"}}),
      {"HSET", keys.stats({"h1"}), "a", "b"},
      {"XREAD", "COUNT", "1", "BLOCK", "1", "STREAMS", keys.commands({"h2"}), "0"},
      {"XREAD", "COUNT", keys.commands({"h1"}), "BLOCK", "1", "STREAMS", keys.journal(), "0"},
      {"GET", keys.certificate({"h2"})},
      {"GETDEL", keys.access_list()},
      xadd(keys.commands({"h1"}), 10, {{"command", "suspend"}}),
      xadd(keys.journal(), 10, {{"a", "b"}}),
      {"XRANGE", keys.stats({"h2"}), "-", "+"},
      {"XTRIM", keys.stats({"h1"}), "MAXLEN", "0"},
      {"DEL", keys.host({"h1"})},
      {"HVALS", keys.moves()},
      {"GET", keys.lease()},
      {"SET", keys.lease(), "me 1"},
      {"EVAL", "return 1", "0"},
      {"CONFIG", "GET", "*"},
      {"ACL", "LIST"},
      {"KEYS", "*"},
      {"SHUTDOWN"}};
  for (const auto& words : refused) {
    const auto answer = ask(loop, h1, words);
    REQUIRE_MESSAGE(!answer.ok(), words[0], " ", words[1]);
    CHECK_MESSAGE(answer.error().detail.starts_with("NOPERM"), answer.error().detail);
  }
}

TEST_CASE_FIXTURE(Served, "access: new hosts get in, removed ones are thrown out, others stay") {
  int h1_downs = 0;
  Connection h1{loop, host("h1"), {{}, [&](const std::string&) { ++h1_downs; }}, 1};
  Connection h2{loop, host("h2"), {}, 1};
  REQUIRE(run_until(loop, [&] { return h1.up() && h2.up(); }));
  proxy->configure(state.credentials({{"h1"}, {"h3"}}));
  Connection h3{loop, host("h3"), {}, 1};
  CHECK(ask(loop, h3, hset(keys, "h3")).ok());
  CHECK(run_until(loop, [&] { return h2.why_down().contains("WRONGPASS"); }));
  CHECK(h1.up());
  CHECK(h1_downs == 0);
}

TEST_CASE_FIXTURE(Served, "access: a proxy takes the first address that it can, and tells all") {
  const HostPort taken = proxy->address(), free{"127.0.0.1", free_port()};
  const auto refused = Proxy::open({{taken}, keys, state.controller()}, state.credentials());
  CHECK(refused.error().detail.contains(to_string(taken) +
                                        " (redis.listen): Address already in use"));
  const auto second = Proxy::open({{taken, free}, keys, state.controller()}, state.credentials());
  CHECK(ask_once(state.agent("h1", *second.value()), {"GET", keys.proxies()}).value().text ==
        to_string(std::vector{taken, free}));
}

TEST_CASE_FIXTURE(Served,
                  "access: a host that waits for a command gets it when the doorbell rings") {
  Connection h1{loop, host("h1"), {}, 1};
  const Words read{"XREAD", "COUNT", "1", "BLOCK", "1000", "STREAMS", keys.commands(kHost), "0"};
  REQUIRE(run_until(loop, [&] { return h1.up(); }));
  std::optional<Result<Value>> got;
  h1.command(read, [&](Result<Value> reply) { got = std::move(reply); }, Duration{1'000});
  run_for(loop, Duration{50});
  ask_redis({"XADD", keys.commands(kHost), "1-1", "a", "b"});
  ask_redis(ring_doorbell(keys, kHost));
  REQUIRE(run_until(loop, [&] { return got.has_value(); }));
  CHECK(got->value().items.size() == 1);  // without the ring, this read would end empty
}

// Somebody between agent and Redis could end the agent's TLS and read along.
TEST_CASE_FIXTURE(
    Served, "access: an agent tells its secret only to the server with the right certificate") {
  Endpoint h1 = host("h1");
  const TempFolder folder;
  REQUIRE(drivers::pki::own_certificate(folder.file("own.pem")).ok());
  h1.servers[0].port = free_port();
  drivers::os::Children children{loop};
  children.run({{"sh", "-c",
                 "exec socat -v openssl-listen:" + std::to_string(h1.servers[0].port) +
                     ",fork,reuseaddr,verify=0,cert=" + folder.file("own.pem") + " openssl:" +
                     to_string(proxy->address()) + ",verify=0 2>" + folder.file("heard")},
                Duration{60'000}},
               [](const auto&) {});
  Connection fooled{loop, h1, {}, 1};
  CHECK(run_until(loop, [&] { return fooled.why_down().contains("certificate"); }));
  CHECK(!text_of(folder.file("heard")).contains("AUTH"));
}

TEST_CASE_FIXTURE(Served,
                  "access: a newcomer reads what was written for it, once, and nothing else") {
  Endpoint newcomer = host("h1");
  newcomer.user = kNewcomer;
  newcomer.password =
      "0123" + drivers::pki::certificate_in(text_of(std::exchange(newcomer.password_file, {})));
  const std::string invitation = keys.join(newcomer.password);
  CHECK(ask_once(newcomer, {"PING"}).error().detail.contains("WRONGPASS"));
  ask_redis({"SET", invitation, "for h1"});
  Connection h1{loop, newcomer, {}, 1};
  CHECK(ask(loop, h1, {"GETDEL", invitation}).value().text == "for h1");
  CHECK(ask(loop, h1, {"GETDEL", invitation}).error().detail.starts_with("WRONGPASS"));
  for (const Words& words : Commands{{"GETDEL", keys.lease()},
                                     {"GET", keys.join("1")},
                                     {"KEYS", "*"},
                                     {"SET", invitation, "sh"}})
    CHECK(ask(loop, h1, words).error().detail.starts_with("NOPERM"));
}

TEST_CASE("access: with another certificate, agents get other passwords; a standby makes none") {
  const State state;
  const auto digests = state.credentials().digests;
  CHECK(state.credentials().digests == digests);
  CHECK(read_credentials(state.path(), {{"h9"}}, Missing::skip).value().digests.empty());
  REQUIRE(std::remove((state.path() + "/secrets/redis.pem").c_str()) == 0);
  CHECK(state.credentials().digests != digests);
}
