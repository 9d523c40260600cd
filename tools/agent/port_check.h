// Finds the ports of other hosts that a firewall closes, so that no migration waits minutes for
// them. Only the source can tell, because firewalls have rules for each sender.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "actors/ports/probe.h"
#include "drivers/net/reach.h"

namespace tools::agent {

class PortCheck {
 public:
  using Ports = std::vector<actors::ports::TcpPort>;

  explicit PortCheck(reactor::Loop& loop) : loop_(loop), reach_(loop) {}

  /// Tries all ports at once, and gives `done` those that are closed. A refused connection counts
  /// as open, because nothing listens on a migration's port before it begins. `done` runs once,
  /// within three seconds, and may do so from inside the call. It skips host names, because a slow
  /// lookup would look like a closed port.
  void find_closed(const Ports& ports, std::function<void(Ports closed)> done);

 private:
  bool is_known_open(const actors::ports::TcpPort& port);

  reactor::Loop& loop_;
  /// When libvirt's ports have last answered. libvirtd logs an error for each of our connections.
  std::map<actors::ports::TcpPort, reactor::Instant> answered_;
  drivers::net::Reach reach_;
};

}  // namespace tools::agent
