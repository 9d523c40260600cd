// The IP addresses of this machine.
#pragma once

#include <string>
#include <vector>

namespace drivers::os {

struct OwnAddress {
  std::string interface, address;  ///< such as "br0" and "10.0.0.2"
};
/// Of IPv4 and IPv6, with those of loopback.
std::vector<OwnAddress> own_addresses();

/// The addresses from which this machine can connect to others: sorted, and at most 32.
std::vector<std::string> source_addresses();

}  // namespace drivers::os
