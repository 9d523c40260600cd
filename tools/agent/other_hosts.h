// Asks the libvirt of other hosts whether they run a VM. libvirt's hook does this while no
// controller answers. Source: design.md §6 "The hook".
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "actors/base/ids.h"
#include "reactor/time.h"

namespace tools::agent {

/// The libvirt URIs of the other hosts in the text of an access list, which has an address on each
/// line. These hosts admit our certificate, because migrations need that.
std::vector<std::string> uris_of_other_hosts(const std::string& addresses);

/// Returns the first URI at which a VM with this UUID or name is active. A host that does not
/// answer within `limit` counts as not having it, and its thread is left behind. Blocks.
std::optional<std::string> find_running(const std::vector<std::string>& uris,
                                        const actors::VmId& vm, const std::string& name,
                                        reactor::Duration limit);

}  // namespace tools::agent
