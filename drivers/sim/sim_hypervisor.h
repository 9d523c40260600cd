// Implements the port Hypervisor on simulated hosts: connections to their libvirt, checks of VMs,
// migrations and events.
//
// When a host goes down, its connection ends after the time of the real keepalives (three times
// 2 s). It comes back shortly after the host.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "drivers/sim/faults.h"
#include "drivers/sim/migrator.h"

namespace drivers::sim {

/// The XML of a simulated VM.
std::string definition_of(const VmId& vm);
actors::ports::VmRequirements requirements_of(const VmId& vm, const VmModel& model);
actors::ports::DefinitionSummary summary_of(const VmId& vm, const VmModel& model);

class SimHypervisor final : public actors::ports::Hypervisor, private WorldListener {
 public:
  SimHypervisor(reactor::Scheduler& loop, World& world, sim::Migrator& migrator,
                const Faults& faults);

  /// Call this before the loop runs.
  void tell(actors::ports::HypervisorListener& listener) { listener_ = &listener; }
  /// Call this when a fault begins or ends. Opens or drops the connections to the hosts.
  void check_links();
  /// The controller's process has ended. Nobody waits for answers any more.
  void client_ended();
  /// The host's libvirtd was restarted, so its connections are reset.
  void reset(std::size_t host);
  /// The host reports a newer QEMU from its next connection on.
  void upgrade_qemu(std::size_t host) { upgraded_.insert(host); }
  /// True if events of this host reach the controller now.
  bool is_heard(std::size_t host) const { return connected_.contains(host) && answers(host); }
  /// True if the host's address answers a ping now.
  bool is_pingable(std::size_t host) const;
  /// True if the gateway answers now. It is on the hosts' switch, so a fault that cuts most hosts
  /// off from the controller cuts it off, too.
  bool gateway_answers() const;

  void open(const HostId& host, const std::string& uri) override;
  void close(const HostId& host) override;
  void ping(const HostId& host, const std::string& uri, actors::ports::Done<bool> done) override;
  void ping(const actors::ports::Witness& witness, actors::ports::Done<bool> done) override;
  void look_up(const HostId& host, const VmId& vm,
               actors::ports::Done<actors::ports::DomainStatus> done) override;
  void read_progress(const HostId& source, const VmId& vm,
                     actors::ports::Done<actors::ports::MigrationProgress> done) override;
  void describe(const HostId& host, const VmId& vm,
                actors::ports::Done<actors::ports::Description> done) override;
  void remove_snapshots(const HostId& host, const VmId& vm, const actors::ports::VmSnapshots& saved,
                        actors::ports::Done<reactor::Unit> done) override;
  void restore_snapshots(const HostId& host, const VmId& vm,
                         const actors::ports::VmSnapshots& saved,
                         actors::ports::Done<reactor::Unit> done) override;
  void read_files(const HostId& host, const std::vector<std::string>& paths,
                  actors::ports::Done<actors::ports::StateFiles> done) override;
  void write_files(const HostId& host, const actors::ports::StateFiles& files,
                   std::optional<reactor::Duration> as_of,
                   actors::ports::Done<reactor::Unit> done) override;
  void inspect(const actors::ports::InspectCall& call,
               actors::ports::Done<actors::ports::Inspection> done) override;
  void migrate(const actors::ports::MigrateCall& call,
               actors::ports::Done<reactor::Unit> done) override;
  void resume_postcopy(const actors::ports::MigrateCall& call,
                       actors::ports::Done<reactor::Unit> done) override;
  void act(const actors::ports::ActCall& call, actors::ports::Done<reactor::Unit> done) override;
  void start(const HostId& host, const std::string& xml, actors::ports::Definition how,
             actors::ports::Done<reactor::Unit> done) override;

 private:
  void happened(std::size_t host, std::size_t vm, actors::ports::DomainEvent domain_event) override;
  void power_changed(std::size_t host) override;
  using Event = std::function<void()>;
  void send(std::size_t host, Event event);
  void arrive(std::size_t host, Event event);
  bool daemon_runs(std::size_t host) const;
  bool answers(std::size_t host) const;
  void connect(std::size_t host);
  void lose(std::size_t host);
  void unlink(std::size_t host, const std::string& why);
  void call_ends(int call, std::size_t source, const reactor::Result<reactor::Unit>& result);
  void call_ended(int call, const reactor::Result<reactor::Unit>& result);
  using Begin = std::function<void(const actors::ports::Done<reactor::Unit>& done)>;
  void begin_call(const HostId& at, actors::ports::Done<reactor::Unit> done, const Begin& begin);
  void migrate_now(const actors::ports::MigrateCall& call,
                   const actors::ports::Done<reactor::Unit>& done);
  void resume_now(const actors::ports::MigrateCall& call,
                  const actors::ports::Done<reactor::Unit>& done);
  template <class T, class How>
  void ask(const HostId& host, Duration takes, actors::ports::Done<T> done, How how);
  reactor::Result<reactor::Unit> do_act(std::size_t host, std::size_t vm,
                                        const actors::ports::ActCall& call);
  reactor::Result<reactor::Unit> suspend(std::size_t host, std::size_t vm);
  reactor::Result<reactor::Unit> unpause(std::size_t host, std::size_t vm);
  reactor::Result<reactor::Unit> start(std::size_t host, std::size_t vm);
  reactor::Result<reactor::Unit> stop(std::size_t host, std::size_t vm,
                                      actors::ports::DomainAct act);
  void end_guest(std::size_t host, std::size_t vm, actors::ports::ShutoffReason how);
  reactor::Result<reactor::Unit> destroy(std::size_t host, std::size_t vm,
                                         actors::ports::DomainAct act);
  reactor::Result<reactor::Unit> undefine(std::size_t host, std::size_t vm);

  /// The index of the host, if there is a connection to it.
  std::optional<std::size_t> connected(const HostId& host) const;

  reactor::Scheduler& loop_;
  World& world_;
  sim::Migrator& migrator_;
  const Faults& faults_;
  actors::ports::HypervisorListener* listener_ = nullptr;
  std::set<std::size_t> wanted_, connected_, upgraded_;
  /// Events delayed while the network is down. TCP delivers them if it returns in time.
  std::map<std::size_t, std::vector<Event>> delayed_;
  struct Call {
    std::size_t source;
    actors::ports::Done<reactor::Unit> done;
  };
  std::map<int, Call> calls_;  ///< migration calls that have not returned yet
  int last_call_ = 0;
};

}  // namespace drivers::sim
