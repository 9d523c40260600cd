// Attacks on the gate, with a host's password and without.
#include <openssl/ssl.h>
#include <poll.h>

#include <array>
#include <filesystem>
#include <future>
#include <list>

#include "drivers/os/private_files.h"
#include "tests/redis/server_bench.h"

using namespace redis_tests;

namespace {

/// A blocking TCP connection that can send any bytes through TLS.
class Caller {
 public:
  explicit Caller(int port, const std::string& from = "127.0.0.1") {
    sockaddr_in own{}, to{};
    uv_ip4_addr(from.c_str(), 0, &own);
    uv_ip4_addr("127.0.0.1", port, &to);
    const timeval limit{20, 0};
    setsockopt(fd_.get(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
    const int on = 1;
    setsockopt(fd_.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    REQUIRE(bind(fd_.get(), reinterpret_cast<sockaddr*>(&own), sizeof(own)) == 0);
    REQUIRE(connect(fd_.get(), reinterpret_cast<sockaddr*>(&to), sizeof(to)) == 0);
    SSL_set_fd(tls(), fd_.get());
    SSL_set_connect_state(tls());
  }
  SSL* tls() { return ssl_.get(); }
  void send(const std::string& bytes) {
    SSL_write(tls(), bytes.data(), static_cast<int>(bytes.size()));
  }
  /// Returns the answer, or "" if the connection has ended.
  std::string ask(const Words& command) {
    send(in_protocol(command));
    std::array<char, 1'000> answer{};
    SSL_read(tls(), answer.data(), answer.size() - 1);
    return answer.data();
  }
  void limit_buffer() {
    const int bytes = 4'096;
    setsockopt(fd_.get(), SOL_SOCKET, SO_RCVBUF, &bytes, sizeof(bytes));
  }
  bool gets_closed() {
    pollfd wanted{.fd = fd_.get(), .events = POLLRDHUP, .revents = 0};
    return poll(&wanted, 1, 20'000) == 1;
  }

 private:
  reactor::Fd fd_{socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  drivers::pki::TlsContext context_{SSL_CTX_new(TLS_client_method()), SSL_CTX_free};
  std::unique_ptr<SSL, void (*)(SSL*)> ssl_{SSL_new(context_.get()), SSL_free};
};

struct ProxyBench : Served {
  const int port = proxy->address().port;

  Words login(const std::string& host) const {
    return {"AUTH", "agent-" + host,
            drivers::os::read_password(Served::host(host).password_file).value()};
  }
  Caller agent(const std::string& host) const {
    Caller caller{port};
    REQUIRE(caller.ask(login(host)) == "+OK\r\n");
    return caller;
  }
};

bool is_served(Caller& caller) {
  return caller.ask({"PING"}) == "+PONG\r\n";
}

}  // namespace

TEST_CASE("proxy: commands are read correctly, however their bytes are split") {
  const Commands sent{{"PING"}, {"HSET", "", "*1\r\n$4\r\n", std::string(40, '\0')}, {"TIME"}};
  std::string bytes;
  for (const Words& command : sent)
    bytes += in_protocol(command);
  for (std::size_t size = 1; size <= bytes.size(); ++size) {
    CommandReader reader;
    Commands read;
    for (std::size_t at = 0; at < bytes.size(); at += size) {
      reader.feed(bytes.substr(at, size));
      for (Words next; !(next = reader.next().value()).empty();)
        read.push_back(next);
    }
    CHECK(read == sent);
  }
}

TEST_CASE_FIXTURE(ProxyBench,
                  "gate: commands that could block Redis or its next start are refused") {
  const std::string stats = keys.stats(kHost), commands = keys.commands(kHost);
  Caller h1 = agent("h1");
  for (const Words& command :
       Commands{{"XADD", stats, "MINID", "~", "0", "*", "a", "b"},
                {"XADD", stats, "MAXLEN", "0", "*", "a", "b"},
                {"XADD", stats, "18446744073709551615-0", "a", "b"},
                {std::string{"HSET\0x", 6}, keys.host(kHost), "a", "b"},
                {"XREAD", "COUNT", "1", "BLOCK", "1", "STREAMS", commands, commands, "0", "0"},
                {"XADD", keys.stats(kOther), "*", "a", "b"},
                {"HELLO", "2", "SETNAME", "h2"},
                {"RESET"},
                login("h1")})
    CHECK_MESSAGE(h1.ask(command).starts_with("-NOPERM"), in_protocol(command));
  CHECK(ask_redis({"DBSIZE"}).integer == 0);
  CHECK(h1.ask({"XADD", stats, "*", "a", "b"}).starts_with("$"));
}

TEST_CASE_FIXTURE(ProxyBench, "gate: an open connection of a newcomer ends with its invitation") {
  const Words apply{"SET", keys.application(), "{}"};
  const std::string token = "0123" + drivers::pki::certificate_in(login("h1")[2]);
  ask_redis({"SET", keys.join(token), "{}"});
  Caller newcomer{port};
  REQUIRE(newcomer.ask({"AUTH", kNewcomer, token}) == "+OK\r\n");
  CHECK_FALSE(newcomer.ask(apply).starts_with("-"));
  ask_redis({"DEL", keys.join(token), keys.application()});
  CHECK(newcomer.ask(apply).starts_with("-WRONGPASS"));
  CHECK(ask_redis({"DBSIZE"}).integer == 0);
}

TEST_CASE_FIXTURE(ProxyBench, "gate: a token from before new secrets only reads") {
  ask_redis({"SET", keys.join("old"), "{}"});
  Caller thief{port};
  REQUIRE(thief.ask({"AUTH", kNewcomer, "old"}) == "+OK\r\n");
  CHECK(thief.ask({"GETDEL", keys.join("old")}).starts_with("-NOPERM"));
  CHECK(thief.ask({"SET", keys.application(), "{}"}).starts_with("-NOPERM"));
  CHECK(thief.ask({"GET", keys.join("old")}).starts_with("$"));
}

TEST_CASE_FIXTURE(ProxyBench, "gate: garbage or a long command ends the connection at once") {
  for (const char* bytes : {"*100000000\r\n", "*1\r\n$200000000\r\n", "*20000\r\n$100000\r\n",
                            "*-1\r\n", "*1\r\n*1\r\n", "PING\r\n", "*00000000000000000"}) {
    Caller h1 = agent("h1");
    h1.send(bytes);
    CHECK_MESSAGE(h1.gets_closed(), bytes);
  }
}

TEST_CASE_FIXTURE(ProxyBench, "gate: the sample of a host with the most VMs passes") {
  const Fields vms(kMaxVms, {std::string(36, 'u'), std::string(60, '1')});
  CHECK(agent("h1").ask(with_fields({"XADD", keys.stats(kHost), "*"}, vms)).starts_with("$"));
}

// Each case sends as much as the gate allows in 9 s. The credit covers 8 s, so it takes 1 s or
// more.
TEST_CASE_FIXTURE(ProxyBench, "gate: a host that sends too much is slowed down") {
  const auto began = std::chrono::steady_clock::now();
  const auto entry = [&](std::size_t bytes) {
    return Words{"XADD", keys.stats(kHost), "*", "a", std::string(bytes, 'x')};
  };
  Caller h1 = agent("h1");
  SUBCASE("many bytes, each time on a new connection") {
    for (int i = 0; i < 5; ++i)
      CHECK(agent("h1").ask(entry(900'000)).starts_with("$"));
  }
  SUBCASE("many commands") {
    for (int i = 0; i < 1'500; ++i)
      REQUIRE(is_served(h1));
  }
  CHECK(std::chrono::steady_clock::now() - began > Duration{900});
}

TEST_CASE_FIXTURE(ProxyBench, "gate: a host's many connections push out only its own idle ones") {
  Caller h2 = agent("h2"), busy = agent("h1");
  std::list<Caller> idle;
  for (int i = 0; i < 20; ++i) {
    idle.push_back(agent("h1"));
    CHECK(is_served(busy));
  }
  CHECK(idle.front().gets_closed());
  CHECK(is_served(h2));
}

TEST_CASE_FIXTURE(ProxyBench, "gate: connections without a password keep no host out") {
  int addresses = 1;
  SUBCASE("from one address") {}
  SUBCASE("from many addresses, if the host has logged in before") {
    addresses = 250;
    agent("h1");
  }
  Caller first{port}, second{port};
  std::vector<Caller> flood;
  for (int i = 0; i < 300; ++i)
    flood.emplace_back(port, "127.0.1." + std::to_string(1 + i % addresses));
  CHECK(flood[addresses == 1 ? 290 : 100].gets_closed());
  CHECK(first.ask(login("h1")) == "+OK\r\n");
  CHECK(second.ask(login("h1")) == "+OK\r\n");
}

TEST_CASE_FIXTURE(ProxyBench,
                  "gate: a host's idle connections from many addresses keep no host out") {
  int each = 1;
  SUBCASE("one from each address") {}
  SUBCASE("two from each address") {
    each = 2;
  }
  std::vector<Caller> idle;
  for (int i = 1; idle.size() < 128; ++i) {
    const std::string from = "127.0.1." + std::to_string(i);
    REQUIRE(Caller{port, from}.ask(login("h2")) == "+OK\r\n");
    for (int n = 0; n < each; ++n)
      idle.emplace_back(port, from);
  }
  Caller first{port}, second{port};
  CHECK(second.ask(login("h1")) == "+OK\r\n");
  CHECK(first.ask(login("h1")) == "+OK\r\n");
}

TEST_CASE_FIXTURE(ProxyBench, "gate: more handshakes than fit into one turn all succeed") {
  std::vector<Caller> callers;
  for (int i = 0; i < 100; ++i)
    callers.emplace_back(port, "127.0.1." + std::to_string(1 + i));
  std::vector<std::future<std::string>> answers;
  for (Caller& caller : callers)
    answers.push_back(std::async(std::launch::async, [&caller] { return caller.ask({"PING"}); }));
  for (auto& answer : answers)
    CHECK(answer.get().starts_with("-NOAUTH"));
}

TEST_CASE_FIXTURE(ProxyBench, "gate: a client without a password can cause only little work") {
  Caller stranger{port};
  SUBCASE("passwords") {
    CHECK(stranger.ask({"AUTH", "agent-h1", "guess"}).starts_with("-WRONGPASS"));
    CHECK(stranger.ask({"AUTH", "agent-h2", login("h1")[2]}).starts_with("-WRONGPASS"));
    const std::string own = drivers::os::read_password(state.controller().password_file).value();
    CHECK(stranger.ask({"AUTH", "nemuri-controller", own}).starts_with("-WRONGPASS"));
    for (int i = 0; i < 20; ++i)
      stranger.ask({"AUTH", "agent-h1", "guess"});
  }
  SUBCASE("an unfinished command") {
    stranger.send("*1\r\n$100000\r\n" + std::string(50'000, 'x'));
  }
  SUBCASE("new TLS keys") {
    CHECK(stranger.ask({"PING"}).starts_with("-NOAUTH"));
    SSL_key_update(stranger.tls(), SSL_KEY_UPDATE_REQUESTED);
    CHECK(stranger.ask({"PING"}).empty());
  }
  SUBCASE("a long TLS hello") {
    const std::vector<unsigned char> protocols(5'000, 1);
    REQUIRE(SSL_set_alpn_protos(stranger.tls(), protocols.data(), 5'000) == 0);
    CHECK(SSL_do_handshake(stranger.tls()) != 1);
  }
  SUBCASE("a long list of signature algorithms") {
    std::vector<int> list;
    for (int i = 0; i < 500; ++i)
      list.insert(list.end(), {NID_sha256, EVP_PKEY_EC});
    REQUIRE(SSL_set1_sigalgs(stranger.tls(), list.data(), std::ssize(list)) == 1);
    CHECK(stranger.ask({"PING"}).empty());
  }
  SUBCASE("a slow TLS group") {
    SSL_set1_groups_list(stranger.tls(), "ffdhe4096");
    CHECK(stranger.ask({"PING"}).empty());
  }
  CHECK(stranger.gets_closed());
}

TEST_CASE_FIXTURE(ProxyBench, "gate: a host that does not read its answers is disconnected") {
  ask_redis({"XADD", keys.commands(kHost), "*", "a", std::string(4'000'000, 'x')});
  Caller h1 = agent("h1");
  h1.limit_buffer();
  // More than the proxy reads at once. Only unread bytes turn its close into a reset that we see.
  for (int i = 0; i < 400; ++i)
    h1.send(in_protocol({"XREVRANGE", keys.commands(kHost), "+", "-", "COUNT", "1"}));
  CHECK(h1.gets_closed());
}

TEST_CASE_FIXTURE(ProxyBench, "gate: a reload replaces a deleted certificate") {
  REQUIRE(std::filesystem::remove(state.path() + kCertificate));
  proxy->configure(state.credentials());
  Connection h1{loop, host("h1"), {}, 1};
  CHECK(run_until(loop, [&] { return h1.up(); }));
}

TEST_CASE_FIXTURE(ProxyBench, "gate: Redis itself has no port, and has a memory limit") {
  for (const char* name : {"port", "tls-port"})
    CHECK(ask_redis({"CONFIG", "GET", name}).items.at(1).text == "0");
  CHECK(ask_redis({"CONFIG", "GET", "maxmemory"}).items.at(1).text != "0");
}
