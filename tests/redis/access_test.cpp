// Who gets into nemuri's own redis-server, and what they can do there.
#include "drivers/redis/access.h"

#include <poll.h>

#include <array>
#include <ranges>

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

/// A raw connection to the server: by TCP, or by its unix socket.
int raw_connection(const Endpoint& endpoint) {
  sockaddr_un path{};
  path.sun_family = AF_UNIX;
  endpoint.unix_path.copy(path.sun_path, sizeof(path.sun_path) - 1);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(static_cast<std::uint16_t>(endpoint.port));
  const bool tcp = endpoint.unix_path.empty();
  const int fd = socket(tcp ? AF_INET : AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const auto* to =
      tcp ? reinterpret_cast<const sockaddr*>(&address) : reinterpret_cast<const sockaddr*>(&path);
  REQUIRE(connect(fd, to, tcp ? sizeof(address) : sizeof(path)) == 0);
  return fd;
}

/// Logs in, and sends a command that never ends.
int begin_command(const Endpoint& as, int arguments) {
  const int fd = raw_connection(as);
  std::string bytes = "AUTH " + as.user + " " + as.password + "\r\n*100000000\r\n";
  for (int i = 0; i < arguments; ++i)
    bytes += "$0\r\n\r\n";
  CHECK(send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL) > 0);
  return fd;
}

/// The server gets its limits a moment after its start. Without them, `maxmemory` is 0.
bool has_limits(Loop& loop, Connection& connection) {
  const auto limit = ask(loop, connection, {"CONFIG", "GET", "maxmemory"});
  return limit.ok() && limit.value().items.at(1).text != "0";
}

bool is_closed(int fd) {
  std::array<char, 64> bytes;
  const ssize_t size = recv(fd, bytes.data(), bytes.size(), MSG_DONTWAIT);
  return size == 0 || (size < 0 && errno == ECONNRESET);
}

}  // namespace

TEST_CASE("own server: files: nobody else can read them; no user without a secret") {
  const State state;
  Loop loop;
  Server server{loop, state.settings()};
  REQUIRE(started(loop, server).ok());
  for (const char* file : {"/secrets/controller", "/secrets/agent-h1", "/redis/users.acl"}) {
    struct stat info {};
    REQUIRE(stat((state.path() + file).c_str(), &info) == 0);
    CHECK((info.st_mode & 0777U) == 0600U);
  }
  struct stat folder {};  // Redis saves the definitions of VMs here, with their VNC passwords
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
  CHECK(refused.error().detail.find("redis.listen " + settings.listen + ": taken") !=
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
  const auto named = ask(loop, h1, {"HELLO", "2", "SETNAME", keys.stats({"h1"})});
  CHECK(named.error().detail.find("unknown command") != std::string::npos);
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

TEST_CASE("own server: a user's very many connections: most are refused, the others closed") {
  const State state;
  Loop loop;
  const ServerSettings settings = state.listening();
  Server server{loop, settings};
  Connection controller{loop, started(loop, server).value(), {}, 1};
  REQUIRE(run_until(loop, [&] { return has_limits(loop, controller); }));
  std::string login;
  Endpoint way = by_tcp(state.agent("h2"), settings.listen);
  SUBCASE("without a password") {}
  SUBCASE("of another host") {
    login = "AUTH agent-h2 " + text_of(state.path() + "/secrets/agent-h2") + "\r\n";
    way = state.agent("h2");
  }
  std::vector<int> fds;
  for (int i = 0; i < 300; ++i) {
    fds.push_back(raw_connection(way));
    send(fds.back(), login.data(), login.size(), MSG_NOSIGNAL);
  }
  // The loop does not run here, so Redis itself refuses the last one, without a TLS handshake.
  pollfd last{.fd = fds.back(), .events = POLLRDHUP, .revents = 0};
  CHECK(poll(&last, 1, 20'000) == 1);
  CHECK(run_until(loop, [&] { return is_closed(fds.front()); }));
  CHECK(controller.up());
  Connection h1{loop, by_tcp(state.agent("h1"), settings.listen), {}, 1};
  CHECK(ask(loop, h1, hset(Keys{"p"}, "h1")).ok());
  for (const int fd : fds)
    close(fd);
  stopped(loop, server);
}

TEST_CASE("own server: an unfinished command with millions of arguments: its user is shut out") {
  const State state;
  Loop loop;
  Server server{loop, state.settings()};
  const Endpoint endpoint = started(loop, server).value();
  Director director;
  const RedisStream stream{loop, {endpoint, Keys{"p"}, "c 1", {}, {{"h1"}, {"h2"}}}, director};
  REQUIRE(run_until(loop, [&] { return director.sees; }));
  Connection controller{loop, endpoint, {}, 1};
  Endpoint attacker = state.agent("h1");
  attacker.password = text_of(std::exchange(attacker.password_file, ""));
  std::vector<HostId> named{kHost};
  const int beside = begin_command(attacker, 1'000'000);  // below the limit of a host
  SUBCASE("a host") {}
  SUBCASE("with a password of `nemuri join`") {
    attacker.user = kNewcomer;
    named.clear();
    REQUIRE(ask(loop, controller, {"ACL", "SETUSER", kNewcomer, ">" + attacker.password}).ok());
  }
  const int fd = begin_command(attacker, 1'000'000);
  CHECK(run_until(loop, [&] { return is_closed(fd); }));
  close(fd);
  close(beside);
  Connection again{loop, attacker, {}, 1}, h2{loop, state.agent("h2"), {}, 1};
  CHECK(run_until(loop, [&] { return again.why_down().find("WRONGPASS") != std::string::npos; }));
  CHECK(run_until(loop, [&] { return h2.up() && director.sees; }));
  CHECK(std::ranges::equal(std::views::keys(director.deletions), named));
  stopped(loop, server);
}

TEST_CASE("own server: a host wrote far too much: it is shut out, and others go on") {
  const State state;
  const Keys keys{"p"};
  Loop loop;
  Server server{loop, state.settings()};
  const Endpoint endpoint = started(loop, server).value();
  Director director;
  const RedisStream stream{loop, {endpoint, keys, "c 1", {}, {{"h1"}, {"h2"}}}, director};
  REQUIRE(run_until(loop, [&] { return director.sees; }));
  Connection controller{loop, endpoint, {}, 1};
  REQUIRE(sizes_are_known(loop, controller));

  Connection h1{loop, state.agent("h1"), {}, 1}, h2{loop, state.agent("h2"), {}, 1};
  REQUIRE(run_until(loop, [&] { return h1.up() && h2.up(); }));
  // As h1 could, until it is shut out.
  const auto noise = xadd(keys.stats(kHost), 1'000, {{"a", std::string(kTooMuch, 'x')}});
  static_cast<void>(ask(loop, controller, noise));
  for (std::int64_t seq = 1; seq <= 5; ++seq) {
    const auto words = xadd(keys.stats(kOther), 100, encode_stats(sample(seq, kOther)));
    // Redis may be full for the moment until h1's noise is deleted, or too busy to answer; agents
    // try again, too.
    bool written = false;
    const auto write = [&] {
      written = written || ask(loop, h2, words).ok();
      return written;
    };
    CHECK(run_until(loop, write));
    const auto heard = [&] {
      return std::ranges::any_of(director.batches, [&](const StatsBatch& batch) {
        return !batch.samples.empty() && batch.samples.back().seq == seq;
      });
    };
    CHECK(run_until(loop, heard));
  }
  CHECK(is_noticed(loop, controller, director, noise));
  REQUIRE(director.deletions.size() == 1);
  CHECK(director.deletions[0].first == kHost);
  CHECK(run_until(loop, [&] { return h1.why_down().find("WRONGPASS") != std::string::npos; }));
  CHECK(run_until(loop, [&] { return h2.up() && director.sees; }));
  stopped(loop, server);
}
