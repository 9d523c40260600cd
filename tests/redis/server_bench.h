// A state folder with nemuri's own redis-server, and its users.
#pragma once

#include <fstream>

#include "drivers/redis/proxy/proxy.h"
#include "drivers/redis/server.h"
#include "tests/redis/store_bench.h"

namespace redis_tests {

// A state folder whose redis-server, whoever started it, is gone when the test ends.
class State {
 public:
  ~State() {
    std::ifstream file{folder_.file("state/redis/redis.pid")};
    pid_t pid = 0;
    if (!(file >> pid)) return;
    std::error_code error;
    const std::string cwd = "/proc/" + std::to_string(pid) + "/cwd";
    if (!std::filesystem::equivalent(cwd, path() + "/redis", error) || error) return;
    ::kill(pid, SIGKILL);
    while (std::filesystem::exists(cwd, error) && waitpid(pid, nullptr, WNOHANG) == 0)
      std::this_thread::sleep_for(std::chrono::milliseconds{1});
  }
  std::string path() const { return folder_.file("state"); }
  ServerSettings settings() const {
    ServerSettings settings;
    settings.state_dir = path();
    settings.pool = "p";
    return settings;
  }
  Endpoint endpoint(const std::string& user, const std::string& secret) const {
    Endpoint endpoint;
    endpoint.unix_path = path() + "/redis/redis.sock";
    endpoint.user = user;
    endpoint.password_file = path() + "/secrets/" + secret;
    return endpoint;
  }
  Endpoint controller() const { return endpoint("nemuri-controller", "controller"); }
  Credentials credentials(const std::vector<HostId>& hosts = {{"h1"}, {"h2"}}) const {
    return read_credentials(path(), hosts, Missing::create).value();
  }
  std::unique_ptr<Proxy> proxy(const Endpoint& redis) const {
    return Proxy::open({{{"127.0.0.1", 0}}, Keys{"p"}, redis}, credentials()).value();
  }
  Endpoint agent(const std::string& host, const Proxy& proxy) const {
    return parse_url(to_string(proxy.address()), "agent-" + host, path() + "/secrets/agent-" + host)
        .value();
  }

 private:
  TempFolder folder_;
};

inline Result<Endpoint> started(Loop& loop, Server& server) {
  std::optional<Result<Endpoint>> result;
  server.start([&](Result<Endpoint> endpoint) { result.emplace(std::move(endpoint)); });
  REQUIRE(run_until(loop, [&] { return result.has_value(); }, Duration{30'000}));
  return *result;
}

inline void stopped(Loop& loop, Server& server) {
  bool done = false;
  server.stop([&] { done = true; });
  REQUIRE(run_until(loop, [&] { return done; }, Duration{30'000}));
  CHECK(server.pid() == 0);
}

/// nemuri's own Redis with a proxy.
struct Served {
  const State state;
  const Keys keys{"p"};
  Loop loop;
  Server server{loop, state.settings()};
  const std::unique_ptr<Proxy> proxy = state.proxy(started(loop, server).value());

  ~Served() { stopped(loop, server); }
  Endpoint host(const std::string& name) const { return state.agent(name, *proxy); }
  Value ask_redis(const Words& command) const {
    return ask_once(state.controller(), command).value();
  }
};

inline std::vector<std::string> hset(const Keys& keys, const std::string& host) {
  return {"HSET", keys.host({host}), "epoch", "1"};
}

}  // namespace redis_tests
