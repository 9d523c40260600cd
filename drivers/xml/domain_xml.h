// Reads the XML of a domain: what the VM needs from a host, and why it may not be able to leave its
// host. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "actors/ports/definitions.h"

namespace drivers::xml {

struct DomainFacts {
  actors::ports::VmRequirements requirements;
  std::int32_t vcpus = 1;                      ///< the current number, not the maximum
  std::optional<actors::ports::GuestCpu> cpu;  ///< the VM's CPU model; `needs.cpu` is its id
};

/// Most bytes of a domain XML, so that a host cannot fill the controller's memory.
inline constexpr std::size_t kMaxDefinitionBytes = 256 << 10;

/// Says why the XML is no definition of a VM, with the line if that is known. None: it is one.
std::optional<std::string> why_no_domain(std::string_view xml);

/// Returns none if why_no_domain() has a reason. Without a UUID, `requirements.vm` is empty.
/// `host_cpu` is the <cpu> of the host's capabilities, or empty if unknown. It replaces a CPU in
/// mode host-passthrough.
std::optional<DomainFacts> read_domain(std::string_view xml, const std::string& host_cpu = {});

/// None: as for read_domain().
std::optional<actors::ports::DefinitionSummary> summary_of(std::string_view xml);

/// Says which other software manages the VM: "managed by OpenStack". None: no such software.
std::optional<std::string> other_manager(std::string_view xml);

/// Adds this UUID to the XML of a domain that has none.
std::string with_uuid(const std::string& xml, const std::string& uuid);

/// Reads a UUID as libvirt does, which allows capitals, and any hyphens and spaces between the
/// digits.
std::optional<actors::VmId> read_uuid(const std::string& given);

}  // namespace drivers::xml
