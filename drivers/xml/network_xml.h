// Reads the XML of a network of libvirt. Pure.
#pragma once

#include "drivers/xml/node_text.h"

namespace drivers::xml {

/// The bridge or network card of the host by which the network reaches a LAN. Empty: libvirt builds
/// a bridge of its own on each host, as for NAT.
inline std::string uplink_of_network(std::string_view xml) {
  return first_text_at(
      xml,
      "network[forward/@mode='bridge']/bridge/@name | "
      "network/forward[@mode and contains('bridge private vepa passthrough', @mode)]/*/@dev");
}

}  // namespace drivers::xml
