// Reads and changes where the screens of a domain listen. Pure. Source: design.md §12.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace drivers::xml {

/// Where a <graphics> element listens on its host.
struct Screen {
  std::string address;    ///< empty: it has none, as with a Unix socket
  std::int64_t port = 0;  ///< without TLS; 0: it has none
  friend bool operator==(const Screen&, const Screen&) = default;
};

/// Returns one entry for each <graphics> element, in their order.
std::vector<Screen> read_screens(const std::string& xml);

/// Lets each VNC, SPICE or RDP screen listen on a Unix socket instead, or nowhere if its entry in
/// `sockets` is empty. What the host has stays in the element, under names that begin with `host-`.
/// The sockets must be in a folder whose name ends with `.screens`. All other bytes of the XML stay
/// as they are, because scripts search in them.
std::string with_screens_at(std::string xml, const std::vector<std::string>& sockets);

/// Undoes with_screens_at(), in the XML of a domain or of one device. A place to listen that the
/// user has written there meanwhile stays.
std::string with_own_screens(const std::string& xml);

}  // namespace drivers::xml
