// Who gets into nemuri's own redis-server, and what they can do there.
#include "drivers/redis/access.h"

#include "drivers/process/child.h"
#include "drivers/redis/certificate.h"
#include "drivers/redis/private_files.h"
#include "tests/redis/server_bench.h"

using namespace redis_tests;

namespace {

/// A small file's first line.
std::string text_of(const std::string& path) {
  return read_small_file(path).value();
}

}  // namespace

TEST_CASE("own server: files: nobody else can read them; no user without a secret") {
  const State state;
  Loop loop;
  Server server{loop, state.settings()};
  REQUIRE(started(loop, server).ok());
  for (const char* file : {"/secrets/controller", "/secrets/agent-h1", "/redis/users.acl"}) {
    struct stat info{};
    REQUIRE(stat((state.path() + file).c_str(), &info) == 0);
    CHECK((info.st_mode & 0777U) == 0600U);
  }
  struct stat folder{};  // Redis saves the definitions of VMs here, with their VNC passwords
  REQUIRE(stat((state.path() + "/redis").c_str(), &folder) == 0);
  CHECK((folder.st_mode & 0777U) == 0700U);
  for (const char* file : {"/secrets/controller", "/secrets/agent-h1"})
    CHECK(text_of(state.path() + "/redis/users.acl").find(text_of(state.path() + file)) ==
          std::string::npos);
  Endpoint nobody = state.controller();
  nobody.user.clear();
  nobody.password_file.clear();
  Connection connection{loop, nobody, {}, 1};
  CHECK(run_until(loop, [&] { return connection.why_down().find("NOAUTH") != std::string::npos; }));
  Connection named{loop, state.endpoint("default", "controller"), {}, 1};
  CHECK(run_until(loop, [&] { return named.why_down().find("WRONGPASS") != std::string::npos; }));
  stopped(loop, server);
}

TEST_CASE("own server: an agent's user: its own hash, orders and streams, and nothing of others") {
  const State state;
  const Keys keys{"p"};
  Loop loop;
  Server server{loop, state.settings()};
  REQUIRE(started(loop, server).ok());
  Connection h1{loop, state.agent("h1"), {}, 1};
  const std::vector<std::vector<std::string>> allowed{
      hset(keys, "h1"),
      {"XREAD", "COUNT", "1", "STREAMS", keys.orders({"h1"}), "0"},
      {"XREVRANGE", keys.orders({"h1"}), "+", "-", "COUNT", "1"},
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
      {"XREAD", "STREAMS", keys.orders({"h2"}), "0"},
      xadd(keys.orders({"h1"}), 10, {{"order", "suspend"}}),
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
  stopped(loop, server);
}

TEST_CASE("own server: hosts change: new ones get in, removed ones are thrown out, others stay") {
  const State state;
  Loop loop;
  Server server{loop, state.settings()};
  REQUIRE(started(loop, server).ok());
  int h1_downs = 0;
  Connection h1{loop, state.agent("h1"), {{}, [&](const std::string&) { ++h1_downs; }}, 1};
  Connection h2{loop, state.agent("h2"), {}, 1};
  REQUIRE(run_until(loop, [&] { return h1.up() && h2.up(); }));
  std::optional<Result<Unit>> set;
  server.set_hosts({{"h1"}, {"h3"}}, [&](Result<Unit> result) { set.emplace(std::move(result)); });
  REQUIRE(run_until(loop, [&] { return set.has_value(); }));
  CHECK(set->ok());
  Connection h3{loop, state.agent("h3"), {}, 1};
  CHECK(ask(loop, h3, hset(Keys{"p"}, "h3")).ok());
  CHECK(run_until(loop, [&] { return !h2.up(); }));
  CHECK(h1.up());
  CHECK(h1_downs == 0);
  set.reset();
  server.set_hosts({{"h*"}}, [&](Result<Unit> result) { set.emplace(std::move(result)); });
  REQUIRE(run_until(loop, [&] { return set.has_value(); }));
  CHECK(set->error().detail.find("\"h*\"") != std::string::npos);
  stopped(loop, server);
}

TEST_CASE(
    "own server: listens for agents: reached by TCP with a secret only; port taken: says so") {
  const State state, other;
  Loop loop;
  const ServerSettings settings = state.listening();
  Server server{loop, settings};
  REQUIRE(started(loop, server).ok());
  Connection h1{loop, by_tcp(state.agent("h1"), settings.listen), {}, 1};
  CHECK(ask(loop, h1, hset(Keys{"p"}, "h1")).ok());

  ServerSettings taken = other.settings();
  taken.listen = settings.listen;
  Server second{loop, taken};
  const auto refused = started(loop, second);
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().detail.find(settings.listen + " (redis.listen): Address already in use") !=
        std::string::npos);
  CHECK(second.pid() == 0);  // and none is left behind
  CHECK(h1.up());
  stopped(loop, server);
}

// Somebody between agent and Redis could end the agent's TLS and read along.
TEST_CASE("own server: an agent tells its secret only to the server with the right certificate") {
  const State state;
  Loop loop;
  const ServerSettings settings = state.listening();
  Server server{loop, settings};
  REQUIRE(started(loop, server).ok());
  Endpoint h1 = by_tcp(state.agent("h1"), settings.listen);
  Connection good{loop, h1, {}, 1};
  CHECK(ask(loop, good, hset(Keys{"p"}, "h1")).ok());

  const TempFolder folder;
  REQUIRE(own_certificate(folder.file("own.pem")).ok());
  h1.port = free_port();
  drivers::process::Children children{loop};
  children.run({{"sh", "-c",
                 "exec socat -v openssl-listen:" + std::to_string(h1.port) +
                     ",fork,reuseaddr,verify=0,cert=" + folder.file("own.pem") +
                     " openssl:" + settings.listen + ",verify=0 2>" + folder.file("heard")},
                Duration{60'000}},
               [](const auto&) {});
  Connection fooled{loop, h1, {}, 1};
  CHECK(
      run_until(loop, [&] { return fooled.why_down().find("certificate") != std::string::npos; }));
  CHECK(text_of(folder.file("heard")).find("AUTH") == std::string::npos);
  stopped(loop, server);
}

TEST_CASE("own server: a newcomer reads what was written for it, once, and nothing else") {
  const State state;
  const Keys keys{"p"};
  Loop loop;
  const ServerSettings settings = state.listening();
  Server server{loop, settings};
  REQUIRE(started(loop, server).ok());
  const std::string secret = text_of(state.path() + "/secrets/agent-h1");
  Endpoint newcomer = by_tcp(state.agent("h1"), settings.listen);
  newcomer.user = kNewcomer;
  newcomer.password_file.clear();
  newcomer.password = "0123" + certificate_in(secret);
  Connection refused_one{loop, newcomer, {}, 1};
  CHECK(run_until(loop,
                  [&] { return refused_one.why_down().find("WRONGPASS") != std::string::npos; }));
  Connection controller{loop, state.controller(), {}, 1};
  CHECK(
      ask(loop, controller, {"ACL", "SETUSER", kNewcomer, password_rule(newcomer.password)}).ok());
  std::optional<Result<Unit>> set;  // that does not forget the password
  server.set_hosts({{"h1"}}, [&](Result<Unit> result) { set.emplace(std::move(result)); });
  REQUIRE(run_until(loop, [&] { return set.has_value(); }));
  CHECK(ask(loop, controller, {"SET", keys.join("0123"), "for h1", "EX", "10"}).ok());
  Connection h1{loop, newcomer, {}, 1};
  CHECK(ask(loop, h1, {"GETDEL", keys.join("0123")}).value().text == "for h1");
  CHECK(ask(loop, h1, {"GETDEL", keys.join("0123")}).value().text.empty());
  for (const std::vector<std::string>& words : std::vector<std::vector<std::string>>{
           {"GETDEL", keys.lease()}, {"KEYS", "*"}, {"SET", keys.join("1"), "sh"}}) {
    const auto refused = ask(loop, h1, words);
    REQUIRE_FALSE(refused.ok());
    CHECK(refused.error().detail.starts_with("NOPERM"));
  }
  stopped(loop, server);
}

TEST_CASE("own server: with another certificate, agents get other passwords") {
  const State state;
  REQUIRE(make_private_folder(state.path() + "/secrets").ok());
  const auto password = [&] { return text_of(state.path() + "/secrets/agent-h1"); };
  REQUIRE(users_file(state.settings()).ok());
  const std::string first = password();
  REQUIRE(users_file(state.settings()).ok());
  CHECK(password() == first);
  REQUIRE(std::remove((state.path() + "/secrets/redis.pem").c_str()) == 0);
  REQUIRE(users_file(state.settings()).ok());
  CHECK(password() != first);
}
