#include "actors/pool/reachability.h"

namespace actors {

using ports::Reachability;

// A host counts as awake for a few seconds after it has fallen silent. While libvirtd restarts, the
// agent still reports the VMs.
Reachability reachability_on(reactor::Instant now, const Pool& pool, const Host& host) {
  const HostActor& actor = host.actor;
  if (actor.state() == HostState::awake || actor.connected() || pool.agent_reports(now, host))
    return Reachability::seen;
  const bool is_off = actor.state() == HostState::switched_off || actor.record().is_dead();
  return is_off ? Reachability::stopped : Reachability::unreachable;
}

bool went_down_with_vms(const Host& host) {
  const HostState state = host.actor.state();
  return (state == HostState::asleep || state == HostState::waking) && !host.use.residents.empty();
}

std::string_view shown_state(reactor::Instant now, const Pool& pool, const Vm& vm) {
  const Reachability reachability = reachability_on(now, pool, pool.hosts.at(vm.actor.host()));
  const bool has_other_host =
      vm.actor.state() == VmState::moving || vm.actor.state() == VmState::stranded;
  return reachability == Reachability::seen || has_other_host ? name_of(vm.actor.state())
                                                              : name_of(reachability);
}

std::string why_out_of_reach(reactor::Instant now, const Pool& pool, const Vm& vm) {
  const std::string_view state = shown_state(now, pool, vm);
  const std::string& host = vm.actor.host().text;
  const std::string advice = "; to start it on another host, type `nemuri recover " + host + "`";
  if (state == name_of(Reachability::stopped))
    return "has stopped, because " + host + " is off" + advice;
  if (state == name_of(Reachability::unreachable))
    return "may still run on " + host + ", which does not answer" + advice;
  return {};
}

}  // namespace actors
