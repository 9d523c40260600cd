// What the tests of this driver share: a loop that runs until something is so, a listener that
// keeps what it is told, and a port that never answers.
#pragma once

#include <arpa/inet.h>
#include <doctest/doctest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "actors/ports/hypervisor.h"
#include "drivers/settings.h"
#include "reactor/loop.h"

namespace tests {

using namespace std::chrono_literals;

class World {
 public:
  World() {
    loop.on_tick([this] {  // so that a deadline is looked at
      const auto now = std::chrono::steady_clock::now();
      if (until_ran_) max_gap = std::max(max_gap, now - last_tick_);
      last_tick_ = now;
      until_ran_ = true;
    });
  }

  /// Runs the loop until `is_so`, or until `limit` has passed: then false.
  bool until(const std::function<bool()>& is_so, std::chrono::milliseconds limit = 20s) {
    const auto end = std::chrono::steady_clock::now() + limit;
    until_ran_ = false;
    while (!is_so() && std::chrono::steady_clock::now() < end)
      uv_run(loop.uv(), UV_RUN_ONCE);
    return is_so();
  }

  /// The answer to a call of the port. None: there was none within `limit`.
  template <class T>
  std::optional<reactor::Result<T>> answer(
      const std::function<void(std::function<void(reactor::Result<T>)>)>& call,
      std::chrono::milliseconds limit = 20s) {
    std::optional<reactor::Result<T>> got;
    call([&](reactor::Result<T> result) { got.emplace(std::move(result)); });
    until([&] { return got.has_value(); }, limit);
    return got;
  }

  reactor::Loop loop;
  std::chrono::steady_clock::duration max_gap{};  ///< between two ticks of 100 ms

 private:
  std::chrono::steady_clock::time_point last_tick_;
  bool until_ran_ = false;
};

/// Takes connections and never says a word, as a libvirtd that hangs.
class Mute {
 public:
  Mute() : fd_(socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* raw = reinterpret_cast<sockaddr*>(&address);
    REQUIRE(bind(fd_, raw, size) == 0);
    REQUIRE(listen(fd_, 100) == 0);
    REQUIRE(getsockname(fd_, raw, &size) == 0);
    port_ = ntohs(address.sin_port);
  }
  ~Mute() { close(fd_); }
  Mute(const Mute&) = delete;
  Mute& operator=(const Mute&) = delete;
  std::string uri(const std::string& transport = "tcp") const {
    return "qemu+" + transport + "://127.0.0.1:" + std::to_string(port_) + "/system";
  }
  int fd() const { return fd_; }

 private:
  int fd_;
  int port_ = 0;
};

struct Heard final : actors::ports::HypervisorListener {
  using HostId = actors::HostId;

  void connected(const HostId& host, actors::ports::HostDomains look) override {
    up[host] = std::move(look.domains);
    ++links;
  }
  void disconnected(const HostId& host, std::string why) override {
    up.erase(host);
    lost[host] = std::move(why);
    if (on_disconnected) on_disconnected();
  }
  void domain_event(actors::ports::EventReport one) override { all.push_back(std::move(one)); }
  void stats(actors::ports::MigrationStats one) override { costs.push_back(std::move(one)); }

  bool has(const HostId& host, actors::ports::DomainEvent domain_event) const {
    return std::ranges::any_of(
        all, [&](const auto& one) { return one.host == host && one.domain_event == domain_event; });
  }

  std::map<HostId, std::vector<actors::ports::DomainStatus>> up;
  std::map<HostId, std::string> lost;
  std::vector<actors::ports::EventReport> all;
  std::vector<actors::ports::MigrationStats> costs;
  int links = 0;
  std::function<void()> on_disconnected;
};

}  // namespace tests
