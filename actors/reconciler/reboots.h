// Delivers events to the RollingReboot, and keeps the inhibitors and the maintenance that its step
// needs. Source: design.md §14.
#pragma once

#include "actors/reconciler/hosts.h"
#include "actors/reconciler/inhibitions.h"

namespace actors {

/// Hosts with a lower rank reboot first.
std::pair<bool, std::size_t> reboot_rank(const Pool& pool, const HostId& id);

class Reboots {
 public:
  Reboots(TurnContext& context, const PoolGuard& guard, Inhibitions& inhibitions, Hosts& hosts)
      : context_(context),
        pool_(context.pool),
        guard_(guard),
        inhibitions_(inhibitions),
        hosts_(hosts) {}

  void take(const input::RebootAsked& event);
  void take(const input::Leading& event);
  void tick();
  /// Call this at the end of each turn, after the hosts have saved their records.
  void save();

 private:
  RebootFacts facts() const;
  void tell(const auto& event);
  void keep_inhibitors();
  void keep_maintenance();
  void add_probe_vm(Host& host);

  TurnContext& context_;
  Pool& pool_;
  const PoolGuard& guard_;
  Inhibitions& inhibitions_;
  Hosts& hosts_;
  bool unsaved_ = false;  ///< only during a turn
};

}  // namespace actors
