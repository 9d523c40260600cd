// Delivers events to the hosts' monitors, and carries out what they ask for. A dead host gets the
// repair of `nemuri recover`, without its question. Source: design.md §15.
#pragma once

#include "actors/reconciler/inhibitions.h"
#include "actors/reconciler/repairs.h"

namespace actors {

/// True if the host must not be woken for its VMs, because they are about to start elsewhere.
bool awaits_failover(const TurnContext& context, const PoolGuard& guard, const Host& host);

class HostFailures {
 public:
  HostFailures(TurnContext& context, const PoolGuard& guard, Inhibitions& inhibitions,
               Repairs& repairs)
      : context_(context),
        pool_(context.pool),
        guard_(guard),
        inhibitions_(inhibitions),
        repairs_(repairs) {}

  void reconcile(Host& host);
  void take(const input::PowerDone& event);
  void take(const input::WitnessAnswered& event);
  void take(const input::Pinged& event);
  void take(const input::BmcIdentified& event);
  void take(const input::PowerOffFailed& event);
  void take(const input::RepairPlanned& event);

 private:
  MonitorFacts facts(const Host& host) const;
  void carry_out(const Host& host, HostMonitor::Ask ask);
  void wake_another(const Host& silent);
  void cut_power(Host& host);
  void explain_delay(Host& host, const MonitorFacts& facts);
  void say(Host& host, const Reason& why);

  TurnContext& context_;
  Pool& pool_;
  const PoolGuard& guard_;
  Inhibitions& inhibitions_;
  Repairs& repairs_;
};

}  // namespace actors
