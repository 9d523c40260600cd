// Delivers events to the repair, and carries out what it asks for. A start goes to VmCommands, and
// a resume to Migrations, so both have their usual checks. The move of a VM that is shut off is a
// repair, too. Source: design.md §7 "A repair".
#pragma once

#include "actors/reconciler/discovery.h"
#include "actors/reconciler/hosts.h"
#include "actors/reconciler/vm_commands.h"

namespace actors {

class Repairs {
 public:
  struct Parts {
    const PoolGuard& guard;
    VmCommands& commands;
    Inspector& inspector;
    Migrations& migrations;
    Hosts& hosts;
    Discovery& discovery;
  };
  Repairs(TurnContext& context, Parts parts)
      : context_(context), pool_(context.pool), parts_(parts) {}

  void take(const input::RepairAsked& event);
  void take(const input::MovePlanned& event);
  void take(const input::Leading& event);
  void take(const input::Searched& event);
  void take(const input::RepairCallDone& event) { tell(event); }
  void take(const input::AgentReply& event);
  /// These two take only VMs that are shut off.
  void take(const input::MoveAsked& event);
  void take(const input::CancelAsked& event);
  /// Call this in each turn.
  void go_on();
  /// Asks for a plan that moves the VMs that are shut off on this host, if it is in maintenance.
  void empty(Host& host);

 private:
  RepairFacts facts() const;
  void tell(const RepairEvent& event);
  void end(const Reason& why);
  void carry_out(RepairOutcome::Ask ask);
  void leave_behind(const VmRepair& vm);
  void take_step(const VmRepair& vm, const RepairStep& step);
  void begin_copy(const VmId& vm, const RepairStep& step);
  void follow_copy();
  void look_again(const VmId& vm, const RepairStep& step);
  void give_way();
  void choose_definition(const VmId& vm, const HostId& host);
  void progressed(const std::vector<VmRepair>& vms);

  TurnContext& context_;
  Pool& pool_;
  Parts parts_;
};

}  // namespace actors
