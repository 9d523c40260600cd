// The mark of a VM that nemuri has paused: its host ran out of memory, or the VM has migrated with
// local disks, and waits until its target has accepted them.
//
// libvirt does not say who has paused a VM. So the agent writes the name of its host into the
// metadata of the running domain. The mark migrates with the VM, survives restarts of libvirt and
// of nemuri, and is no part of the VM's permanent definition. Source: design.md §13.
#pragma once

#include <libvirt/libvirt.h>

#include <optional>
#include <string>

#include "actors/base/ids.h"
#include "actors/base/text.h"
#include "drivers/libvirt_objects.h"

namespace drivers::pause_mark {

/// Does not contain the word "nemuri", because such metadata counts as labels.
inline constexpr const char* kNamespace = "urn:x-paused-for-memory";
inline constexpr std::string_view kBegin = "<paused>", kEnd = "</paused>";

inline constexpr const char* kPrefix = "memory";

/// Returns the host on which the VM was paused. None: the domain has no mark.
inline std::optional<actors::HostId> read(virDomainPtr domain) {
  const auto xml = take_text(virDomainGetMetadata(domain, VIR_DOMAIN_METADATA_ELEMENT, kNamespace,
                                                  VIR_DOMAIN_AFFECT_LIVE));
  if (!xml || !xml->starts_with(kBegin)) return std::nullopt;
  const std::size_t end = xml->find(kEnd);
  if (end == std::string::npos) return std::nullopt;
  return actors::HostId{actors::clean_name(xml->substr(kBegin.size(), end - kBegin.size()))};
}

// These two return 0 or -1, as libvirt does.
inline int write(virDomainPtr domain, const actors::HostId& host) {
  const std::string xml = std::string{kBegin} + host.text + std::string{kEnd};
  return virDomainSetMetadata(domain, VIR_DOMAIN_METADATA_ELEMENT, xml.c_str(), kPrefix, kNamespace,
                              VIR_DOMAIN_AFFECT_LIVE);
}
inline int remove(virDomainPtr domain) {
  return virDomainSetMetadata(domain, VIR_DOMAIN_METADATA_ELEMENT, nullptr, nullptr, kNamespace,
                              VIR_DOMAIN_AFFECT_LIVE);
}

inline bool runs(virDomainPtr domain) {
  int state = 0;
  return virDomainGetState(domain, &state, nullptr, 0) == 0 && state == VIR_DOMAIN_RUNNING;
}

/// Lets the VM run if it does not, and then removes the mark.
inline int resume_and_remove(virDomainPtr domain) {
  if (!runs(domain) && virDomainResume(domain) != 0) return -1;
  return remove(domain);
}

}  // namespace drivers::pause_mark
