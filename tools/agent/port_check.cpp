#include "tools/agent/port_check.h"

#include <algorithm>
#include <memory>

namespace tools::agent {

namespace {

using actors::ports::TcpPort;

// Linux repeats a lost first packet after a second. The rest of the probe needs time, too.
constexpr reactor::Duration kPortTimeout{2'500};
constexpr reactor::Duration kLibvirtStaysOpen{600'000};

}  // namespace

bool PortCheck::is_known_open(const TcpPort& port) {
  std::erase_if(answered_,
                [&](const auto& one) { return loop_.now() - one.second >= kLibvirtStaysOpen; });
  return answered_.contains(port);
}

void PortCheck::find_closed(const Ports& ports, std::function<void(Ports closed)> done) {
  struct Search {
    std::size_t waiting = 0;
    Ports closed;
    std::function<void(Ports)> done;
  };
  Ports unknown = ports;
  std::erase_if(unknown, [&](const TcpPort& port) {
    return !reactor::is_address(port.address) || is_known_open(port);
  });
  if (unknown.empty()) return done({});
  const auto search = std::make_shared<Search>(Search{unknown.size(), {}, std::move(done)});
  for (const TcpPort& port : unknown) {
    const drivers::net::Endpoint endpoint{port.address, std::to_string(port.port)};
    reach_.ask(port.address, endpoint, kPortTimeout, [this, port, search](drivers::net::Echo echo) {
      using enum drivers::net::Echo;
      if (echo == timeout || echo == no_host) search->closed.push_back(port);
      if (echo == answer && port.port == actors::ports::kLibvirtPort) answered_[port] = loop_.now();
      if (--search->waiting == 0) search->done(std::move(search->closed));
    });
  }
}

}  // namespace tools::agent
