// Answers calls from what the core knows, without a host. Gives each running VM an id for the
// whole pool.
#pragma once

#include <map>

#include "actors/ports/broker.h"
#include "drivers/gateway/procedures.h"

namespace drivers::gateway {

using actors::ports::PoolVm;

class Directory {
 public:
  explicit Directory(const actors::ports::Broker& broker) : broker_(broker) {}

  /// Comes from the UUID, so it stays the same in a migration, and under the next controller.
  std::uint32_t id_of(const VmId& vm);
  Domain domain_of(const PoolVm& vm) {
    return {vm.name, vm.id, vm.active ? id_of(vm.id) : Domain::kInactive};
  }
  /// Replaces a host's id.
  Domain translate(Domain domain);
  std::string translate(std::string xml, const VmId& vm);

  /// Keeps a host's reply if it has counters of the VM. They are repeated while that host is away,
  /// because Prometheus would take a lower value for a restart, and then count everything again.
  void note_counters(const Message& call, const Message& reply);
  /// Answers a call for counters with their last values, or else as libvirt does for counters that
  /// it lacks. None: this call has no such answer.
  std::optional<Message> last_counters(const Message& call) const;

  /// `flags` are those of virConnectListAllDomains().
  std::vector<PoolVm> select(std::uint32_t flags) const;
  /// For Route::list.
  Message list(const Message& call);
  /// Answers a read of a VM that migrates, or whose host is away. None: only the host knows this.
  std::optional<Message> read(const Message& call, const PoolVm& vm);
  /// Joins the hosts' statistics. A VM that they lack has only its state, if `with_state`.
  Message join_stats(const std::vector<PoolVm>& vms, const std::map<HostId, Message>& replies,
                     bool with_state);

 private:
  Message look_up(const Message& call);
  std::uint64_t last_cpu_time(const Message& call) const;

  const actors::ports::Broker& broker_;
  std::map<std::uint32_t, VmId> owners_;
  std::map<VmId, std::uint32_t> ids_;
  std::map<std::string, std::string> counters_;  ///< the bodies of replies, by their calls
};

Message no_such_vm(const std::string& name);

}  // namespace drivers::gateway
