// Creates, starts and stops VMs for an operator. Also starts the VMs that are marked for
// autostart, when their host has booted (autostart.cpp).
//
// A VM that waits to start already counts on its host. So nemuri wakes the host, reserves the VM's
// memory, and moves other VMs away if necessary.
#pragma once

#include "actors/reconciler/vms.h"

namespace actors {

class VmCommands {
 public:
  VmCommands(TurnContext& context, Vms& vms) : context_(context), pool_(context.pool), vms_(vms) {}

  void take(const input::CreateAsked& event);
  void take(const input::StartAsked& event);
  void take(const input::StopAsked& event);
  void take(const input::StatusRead& event);
  void take(const input::AgentReply& event);
  void take(const input::ActDone& event);
  void take(const input::InfoRead& event);
  void take(const input::StartChecked& event);

  // These two tell a start that has asked for another host what has become of that.
  void follow(const VmId& vm, Host& to);
  /// `why_not` is empty if the VM has moved.
  void move_ended(const VmId& vm, std::string why_not);

  /// Takes the next step for the VMs that wait for their start on this host.
  void go_on(Host& host);
  /// Begins the next autostart that is due on this host.
  void autostart(Host& host);

 private:
  void want(const HostId& on, const VmId& vm, const Start& start);
  bool awaits_hosts(Host& host, const VmId& vm, Autostart::Attempts& attempts);
  void end_autostart(Host& host, const VmId& vm);
  void cancel_autostart(Host& host, const VmId& vm);
  void cancel_outdated_autostarts(Host& host);
  void autostart_failed(Host& host, const VmId& vm, std::string why);
  void ask_hosts(const VmId& vm);
  void tell(Host& host, const VmId& vm, const StartEvent& event);
  void refuse(Host& host, const VmId& vm, std::string why);
  void say(const Host& host, const VmId& vm, Reason reason);

  TurnContext& context_;
  Pool& pool_;
  Vms& vms_;
};

}  // namespace actors
