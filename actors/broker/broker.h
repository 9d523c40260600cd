// The core's side of the pool's libvirt socket. A claim is an inhibitor, and perhaps a start. So
// all that it changes passes through the journal, like any command. Source: design.md §12.
#pragma once

#include "actors/controller/controller.h"
#include "actors/ports/broker.h"

namespace actors {

class Broker final : public ports::Broker {
 public:
  /// The controller needs Ports::definitions.
  Broker(const reactor::Scheduler& loop, Controller& controller)
      : loop_(loop), controller_(controller) {}

  /// Renews the inhibitors.
  void tick();
  /// True while a client changes something.
  bool has_calls() const;

  // These are in directory.cpp.
  bool is_ready() const override { return controller_.reconciler().synced(); }
  std::vector<ports::PoolVm> vms() const override;
  std::optional<ports::PoolVm> find(const VmId& vm) const override;
  const ports::Definitions& definitions() const override { return controller_.definitions(); }
  std::vector<HostId> hosts() const override;
  std::vector<HostId> all_hosts() const override;
  reactor::Result<std::string> uri_of(const HostId& host) const override;
  bool is_shared(const std::string& path) const override;
  std::vector<std::string> missing_mounts(const HostId& host) const override;
  std::optional<std::string> object_name(const std::string& uuid) const override;
  std::vector<HostId> hosts_with_object(const std::string& name,
                                        bool is_storage_pool) const override;
  std::vector<HostId> hosts_with_volume(const std::string& end_of_path) const override;
  Later<std::vector<HostId>> hosts_with_twin(const HostId& host, const std::string& path,
                                             const std::vector<HostId>& users) override;
  Ticket refresh(const HostId& host, const VmId& vm) override;
  bool is_done(Ticket refresh) const override { return !refreshes_.contains(refresh); }

  Ticket claim(ports::Claim claim) override;
  std::optional<reactor::Result<ports::Grant>> poll(Ticket claim) override;
  void release(Ticket claim, std::optional<reactor::Error> error) override;

 private:
  struct Open {
    enum class Phase {
      queued,
      checking,  ///< the hosts are asked whether they suit a new VM
      waiting,
      confirming,
      granted
    };
    ports::Claim claim;
    Inhibitor inhibitor;
    Phase phase = Phase::queued;
    std::optional<Suitability> suitability{};
    std::optional<HostId> host{};
    bool starts = false;  ///< the pool has a Start for this call
    std::optional<reactor::Instant> stuck_since{};
    std::optional<reactor::Error> error{};
  };
  /// False: the claim waits. Errors: busy (it waits a little longer), and those of poll().
  using Step = reactor::Result<bool>;

  const Pool& pool() const { return controller_.reconciler().pool(); }
  Step advance(Ticket ticket, Open& open);
  Step begin(Ticket ticket, Open& open);
  Step begin_with_vm(Open& open);
  Step begin_with_new_vm(Ticket ticket, Open& open);
  reactor::Result<HostId> host_without_room(const Suitability& hosts) const;
  reactor::Result<HostId> host_with_files(const ports::Claim& claim) const;
  bool is_taken(const Open& open) const;
  std::optional<VmId> vm_like(const ports::VmRequirements& definition) const;
  Step vm_rests(const Open& open);
  Step end_migration(const VmId& vm);
  Step find_host(Open& open) const;
  void renew(Open& open);
  std::vector<HostId> hosts_with(const std::function<bool(const ports::HostFacts&)>& has) const;
  std::vector<Input> graces_after(const Open& open, bool changed) const;

  const reactor::Scheduler& loop_;
  Controller& controller_;
  Ticket tickets_ = 0;
  std::map<Ticket, Open> claims_;
  std::set<Ticket> refreshes_;
};

}  // namespace actors
