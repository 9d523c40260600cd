// Delivers events to the hosts' monitors, and carries out what they ask for. A dead host gets the
// repair of `nemuri recover`, without its question. Source: design.md §15.
#pragma once

#include "actors/reconciler/repairs.h"

namespace actors {

class HostFailures {
 public:
  HostFailures(TurnContext& context, const PoolGuard& guard, Repairs& repairs)
      : context_(context), pool_(context.pool), guard_(guard), repairs_(repairs) {}

  void reconcile(Host& host);
  void take(const input::PowerDone& event);
  void take(const input::Pinged& event);
  void take(const input::PowerOffFailed& event);
  void take(const input::RepairPlanned& event);

 private:
  bool watches(const Host& host) const;
  MonitorFacts facts(const Host& host) const;
  bool do_most_others_answer(const Host& host) const;
  void carry_out(Host& host, HostMonitor::Ask ask);
  void say(Host& host, const Reason& why);

  TurnContext& context_;
  Pool& pool_;
  const PoolGuard& guard_;
  Repairs& repairs_;
};

}  // namespace actors
