// Reads the facts that the preflight needs from a host's capabilities XML. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/ports/preflight.h"

namespace drivers::xml {

struct Capabilities {
  std::string uuid;
  std::string cpu;  ///< the host's <cpu> element, for libvirt's CPU comparison
  std::vector<actors::ports::GuestKind> guests;
  std::vector<actors::Kib> huge_page_sizes;  ///< sizes that the kernel supports
  std::string cpu_kind;  ///< like HostFacts::cpu_kind, but with libvirt's name of the vendor
  /// Without what is taken. None: the host has one NUMA node, and no huge pages.
  std::optional<actors::ports::MemoryLayout> layout;
};

/// Returns none if the text is not capabilities XML, or is larger than 2 MiB.
std::optional<Capabilities> read_capabilities(std::string_view xml);

}  // namespace drivers::xml
