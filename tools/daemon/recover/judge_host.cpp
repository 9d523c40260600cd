// Whether a host is dead. If it is not, its VMs would run twice.
#include "tools/daemon/recover/judge.h"

namespace recover {

HostVerdict judge(const HostFacts& host, const Options& options) {
  using actors::ports::Power;
  const auto is = [&](Liveness life, const char* why) {
    return HostVerdict{life, host.name + why};
  };
  if (host.connected && options.host_is_off)
    return is(Liveness::unclear, " is not off: its libvirt answers.");
  if (host.connected) return is(Liveness::answers, " answers.");
  if (host.agent_reports)
    return is(Liveness::unclear, " is on, because its agent reports. Repair its libvirt.");
  if (host.wakes)
    return is(Liveness::unclear,
              " is being woken. Wait for the result; a maintenance prevents the next attempt.");
  if (host.power == Power::on)
    return is(Liveness::unclear, " is on, says its BMC, so its VMs may still run. Switch it off.");
  if (host.sleeps && !options.host_is_off)
    return is(Liveness::sleeps, " sleeps, and needs no recovery.");
  if (host.power == Power::asleep)
    return is(Liveness::unclear,
              " is suspended, says its BMC, so its VMs may continue. Switch it off.");
  if (host.known_dead) return is(Liveness::dead, " already counts as dead.");
  if (host.power == Power::off && host.powers_off)
    return is(Liveness::dead, " is off, says its BMC.");
  if (options.host_is_off)
    return is(Liveness::dead, " does not answer, and you say that it is off.");
  return is(Liveness::unclear,
            " does not answer, but no BMC proves that it is off, so its VMs may still run. Cut its "
            "power, then add --host-is-off.");
}

}  // namespace recover
