// OpenStack behind the port of a cloud: Keystone for the login, Nova, Placement, and Neutron if the
// cloud has it. Source: docs/openstack.md; tried with Nova 26 (Zed).
#pragma once

#include <memory>

#include "actors/ports/cloud.h"
#include "drivers/settings.h"
#include "reactor/scheduler.h"

namespace drivers::openstack {

/// Logs in at its first call. Its destructor interrupts all calls, and their `done` never runs.
std::unique_ptr<actors::ports::Cloud> make_cloud(reactor::Scheduler& loop,
                                                 const OpenStackSettings& settings);

struct PoolHost {
  actors::HostId name;
  std::optional<bool> permits_postcopy;  ///< as in HostFacts::manager_postcopy
};
/// Paragraphs for `nemuri doctor`. With a fault, nemuri cannot work with some host.
struct Findings {
  std::vector<std::string> faults, notes;
};
/// Checks the login, the rights, the hosts' names and postcopy. Blocks, and changes nothing.
Findings examine(const OpenStackSettings& settings, const std::vector<PoolHost>& hosts);

}  // namespace drivers::openstack
