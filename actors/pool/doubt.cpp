#include "actors/pool/doubt.h"

#include <algorithm>

#include "actors/ports/text.h"

namespace actors {

// A VM is `stranded` while its migration is broken. There are few such VMs, so this check costs
// almost nothing.
std::optional<Reason> why_in_doubt(const Pool& pool, const HostId& host) {
  const auto& stranded = pool.in_state(VmState::stranded);
  const auto found = std::ranges::find_if(stranded, [&](const VmId& id) {
    const VmActor& vm = pool.vms.at(id).actor;
    return vm.host() == host || vm.target() == host;
  });
  if (found == stranded.end()) return std::nullopt;
  return Reason{.code = ReasonCode::end_in_doubt,
                .about = host.text,
                .detail = as_name(pool.name_of_vm(*found))};
}

std::optional<Reason> why_none_leaves(const Pool& pool, const HostId& host) {
  const auto found = pool.hosts.find(host);
  if (found != pool.hosts.end() && found->second.actor.state() == HostState::awake)
    return std::nullopt;
  return Reason{.code = ReasonCode::source_away, .about = host.text};
}

std::optional<Reason> why_may_be_on(const Host& host) {
  if (host.actor.state() != HostState::asleep || !host.record.may_be_on()) return std::nullopt;
  return Reason{.code = ReasonCode::may_be_on,
                .about = host.plan.name.text,
                .detail = host.record.in_maintenance() ? "is in maintenance, and " : ""};
}

}  // namespace actors
