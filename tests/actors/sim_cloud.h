// A cloud over the simulated hosts. Its books follow the domains, and it migrates by the simulated
// libvirt. Tests set its facts and faults directly.
#pragma once

#include "actors/ports/cloud.h"
#include "drivers/sim/world.h"

namespace drivers::sim {

class SimCloud final : public actors::ports::Cloud {
 public:
  template <class T>
  using Done = actors::ports::Done<T>;

  struct Node {
    /// Without its room and `vms`. `allocated`: even without domains.
    actors::ports::CloudHost facts{.host = {}, .scheduling = actors::ports::Scheduling::open};
    actors::ports::Allocation capacity{64, {16 << 20}, 1'000};
    bool reports = true;  ///< false: its cordon cannot end
  };

  SimCloud(reactor::Scheduler& loop, const World& world, actors::ports::Migrator& libvirt)
      : loop_(loop), world_(world), libvirt_(libvirt) {}

  std::map<HostId, Node> nodes;
  std::map<VmId, actors::ports::CloudVm> vms;  ///< only `pinned`, `group` and `at_most` count
  actors::ports::Allocation largest_vm{1, {2 << 20}, 0};
  std::vector<actors::ports::Creation> creations;
  reactor::Duration time{};  ///< the cloud's clock; only tests advance it
  reactor::Duration answers_after{200}, opens_after{5'000};
  bool is_down = false, refuses_migrations = false, fails_after_migrations = false;

  actors::ports::CloudHost books_of(const HostId& host);
  /// Drops the answers to all calls so far, as if the controller was killed.
  void client_ended() { ++client_; }

  void read(std::vector<HostId> hosts, Done<actors::ports::CloudReading> done) override;
  void cordon(const HostId& host, bool on, Done<reactor::Unit> done) override;
  void migrate(const actors::ports::MigrateCall& call, Done<reactor::Unit> done) override;
  void abort(const HostId& source, const VmId& vm, Done<reactor::Unit> done) override {
    libvirt_.abort(source, vm, std::move(done));
  }
  void switch_over(const HostId& source, const VmId& vm, Done<reactor::Unit> done) override {
    libvirt_.switch_over(source, vm, std::move(done));
  }

 private:
  void later(reactor::Duration delay, reactor::Work work);

  reactor::Scheduler& loop_;
  const World& world_;
  actors::ports::Migrator& libvirt_;
  int client_ = 0;
};

}  // namespace drivers::sim
