// Connects the reconciler with the ports: collects the inputs of a turn, runs it, writes it to the
// journal, and carries out its effects in the order that docs/design.md §5 gives.
//
// The controller uses only ports, so the same code runs live and on models. It decides
// nothing.
#pragma once

#include <functional>
#include <list>
#include <map>

#include "actors/controller/definition_cache.h"
#include "actors/controller/fact_collector.h"
#include "actors/controller/journal.h"
#include "reactor/scheduler.h"

namespace actors {

struct Ports {
  ports::Hypervisor& hypervisor;
  ports::HostWake& wake;
  ports::AgentCommands& commands;
  ports::Store& store;
  ports::Cloud* cloud = nullptr;              ///< for Settings::manager
  ports::Definitions* definitions = nullptr;  ///< null: nothing can be repaired

  ports::Migrator& migrator() const {
    if (cloud) return *cloud;
    return hypervisor;
  }
};

struct ControllerSetup {
  Settings settings;
  std::string version;
  std::function<Duration()> wall_clock;            ///< since 1970; for people and for saved records
  std::function<void(const api::TailLine&)> tail;  ///< gets each line of the tail; may be empty
  /// Sends an alert (alert_line()) to people; may be empty.
  std::function<void(std::string, ports::Done<reactor::Unit>)> alert{};
  /// false: writes no journal, but keeps the same timing. For simulations.
  bool journaled = true;
  std::function<void(const Change&)> changed{};  ///< cheaper than `tail`; may be empty
  std::function<Duration()> utc_offset{};        ///< of the local time now; empty: 0
  PolicyFactory policies = make_policy;
  /// Tells people that a saved record could not be read; may be empty.
  std::function<void(const std::string&)> damaged{};
  /// Gets the samples before the entry of the journal that refers to them; may be empty.
  std::function<void(const ports::StatsBatch&)> samples{};
};

class Controller final : public ports::HypervisorListener, public ports::StoreListener {
 public:
  Controller(reactor::Scheduler& loop, Ports ports, ControllerSetup setup);

  /// Call this every 100 ms.
  void tick();
  /// Call this at the end of each turn of the loop. False: there was no input, and so no turn.
  bool end_turn();
  /// `records` must contain the saved records of the hosts that are added.
  void settings_changed(Settings settings, std::string difference, const ports::Rows& records);
  void calibrated(const HostId& host, const ports::Watts& watts);
  /// A command of an operator. It gets a turn at once, so that the next command sees its result.
  void command(Input input) { commands({std::move(input)}); }
  /// Handles several commands in one turn.
  void commands(std::vector<Input> inputs);
  /// Succeeds when the store has saved all earlier commands, and this controller still leads.
  void confirm(ports::Done<reactor::Unit> done) { ports_.store.commit({}, std::move(done)); }
  /// Polls the VM on this host, gives the answer a turn, and reads its definition.
  void refresh(const HostId& host, const VmId& vm, const std::function<void()>& done);
  /// Returns and forgets why a client's start of this VM has failed. None: it has not failed.
  std::optional<std::string> take_failed_start(const VmId& vm);
  /// Finds out which hosts suit a VM that the pool does not have. `done` runs once, perhaps inside
  /// this call, and at the latest after twice kProbeTimeout.
  void check_hosts(const ports::DefinitionSummary& new_vm,
                   std::function<void(const Suitability&)> done);
  /// Asks the agents of all awake hosts about these resources; see Surveyor::ask().
  void survey(std::vector<ports::Resource> resources, Surveyor::Done done) {
    surveyor_.ask(std::move(resources), {}, std::move(done));
  }
  /// Keeps the definition for the input::CreateAsked that follows. A client's start needs no `xml`.
  void keep_definition(const ports::DefinitionSummary& vm, std::string xml);
  /// Makes a plan for `nemuri recover`. This and definitions() need Ports::definitions.
  void plan_repair(const RepairQuestion& question, repair::FactCollector::Done done) {
    collector_.look({question}, std::move(done));
  }
  const ports::Definitions& definitions() const { return *ports_.definitions; }
  /// Starts no new migration and no sleep from now on; running migrations continue.
  void wind_down();
  /// Call this before the controller ends, so that the next one misses no load of the last minutes.
  void save_all_histories();

  const Reconciler& reconciler() const { return reconciler_; }
  /// The number of running migrations. Broken ones do not count, because they may wait for a
  /// person. A migration counts until nemuri has tried once to restore the VM's snapshots.
  std::size_t migrations() const;

  /// For each phase name: how many migrations have reached it since the controller started.
  const std::map<std::string, std::int64_t>& reached() const { return reached_; }

  // Listeners.
  void connected(const HostId& host, ports::HostDomains status) override;
  void disconnected(const HostId& host, std::string why) override;
  void domain_event(ports::EventReport domain_event) override;
  void stats(ports::MigrationStats stats) override;
  void stats(ports::StatsBatch&& batch) override;
  void reply(ports::Reply reply) override;
  void deleted(HostId host, std::string why) override;
  void leading(ports::Leadership lead) override;
  void not_leading(std::string why) override;

 private:
  void report_unread_samples();
  void set_clock();
  void save_histories();
  void save_history(const VmId& vm);
  /// Returns the pause that the loss of these rows calls for, if any.
  std::optional<Inhibitor> set_unreadable_aside(const ports::Tables& loaded);
  void save(const ports::Writes& writes);
  void put(Input input);
  void keep(JournalEntry entry);
  void keep_state(EntryKind kind);
  void write(ports::JournalFields fields, std::vector<Effect> deferred);
  void keep_for_later(ports::JournalFields fields);
  void write_backlog();
  void commit(
      const reactor::Result<ports::Writes>& writes,
      ports::Done<reactor::Unit> done = [](const auto&) {});

  // These are in effects.cpp.
  void carry(const Effect& effect);
  void carry_out(const effect::ReadInfo& effect);
  void carry_out(const effect::ReadStatus& effect);
  void carry_out(const effect::ReadProgress& effect);
  void carry_out(const effect::Search& effect);
  void search(const VmId& vm, std::list<input::Searched>::iterator result, std::size_t next);
  void carry_out(const effect::Inspection& effect);
  void carry_out(const effect::ReadPower& effect);
  void carry_out(const effect::Ping& effect);
  void carry_out(const effect::PingWitness& effect);
  void carry_out(const effect::IdentifyBmc& effect);
  void carry_out(const effect::PlanRepair& effect);
  void carry_out(const effect::PlanMove& effect);
  void carry_out(const effect::ReadCloud& effect);
  void carry_out(const effect::Act& effect);
  void carry_out(const effect::SaveDefinition& effect);
  void carry_out(const effect::DropDefinition& effect);
  void carry_out(const effect::RestoreSnapshots& effect);
  void carry_out(const effect::RestartVm& effect);
  void carry_out(const effect::SendCommand& effect);
  void carry_out(const effect::SendAlert& effect);
  void carry_out(const effect::Create& effect);
  void carry_out(const effect::CheckRepair& effect);
  void carry_out(const effect::RepairCall& effect);
  void carry_out(const effect::SaveRepair& effect);
  ports::Done<reactor::Unit> reporter(const Effect& effect);
  void report(const Effect& effect, const std::optional<input::Failure>& failure);

  // These are in host_checks.cpp.
  void carry_out(const effect::CheckStart& effect);
  void check_target(const VmId& vm, const RepairStep& step, const ports::Done<reactor::Unit>& done);

  // These are in state_transfer.cpp. Each does the current step of the repair.
  void copy_files(const VmId& vm, const RepairStep& step, const ports::Done<reactor::Unit>& done);
  void restore_files(const ports::KeptDefinition& kept, const HostId& host,
                     const ports::Done<reactor::Unit>& done);
  void move_snapshots(const VmId& vm, const RepairStep& step,
                      const ports::Done<reactor::Unit>& done);
  void wipe_files(const VmId& vm, const HostId& host, const ports::Done<reactor::Unit>& done);

  // These are in snapshot_transfer.cpp.
  bool prepares(const MigrationId& id) const;
  void save_snapshots(const effect::SaveDefinition& effect, const ports::VmSnapshots& snapshots,
                      const ports::Done<reactor::Unit>& done);
  void read_snapshots(const VmId& vm, const ports::Done<ports::VmSnapshots>& done);

  Duration since_1970() const { return setup_.wall_clock() - loop_.now().time_since_epoch(); }

  reactor::Scheduler& loop_;
  Ports ports_;
  ControllerSetup setup_;
  Reconciler reconciler_;
  Journal journal_;
  std::optional<repair::DefinitionCache> cache_;
  Surveyor surveyor_{loop_, ports_.commands, reconciler_};
  repair::FactCollector collector_;
  std::vector<Input> inbox_;
  std::map<VmId, ports::Description> new_vms_;  ///< those that are to be created
  std::map<VmId, std::string> failed_starts_;   ///< as in Turn, until the Broker takes them
  /// The running Hypervisor::look_up() calls. The value is true if the call must be repeated.
  std::map<std::pair<HostId, VmId>, bool> status_reads_;
  std::list<input::Searched> searches_;
  std::set<VmId> to_drop_;       ///< saved migrations whose deletion is not confirmed
  std::int64_t saved_slot_ = 0;  ///< History::slot when histories were last saved
  ports::Tables saved_;  ///< a copy of the short tables; nobody else writes them while we lead
  std::map<std::string, std::int64_t> reached_;
  std::list<ports::JournalFields> unconfirmed_;  ///< journal entries on their way to the store
  bool leading_ = false, has_led_ = false;
  bool winding_down_ = false;
  bool lost_entries_ = false;                  ///< the backlog grew too long, and was dropped
  std::vector<ports::JournalFields> backlog_;  ///< journal entries that wait to be written
  std::size_t backlog_length_ = 0;             ///< in bytes; at most kMaxBacklogBytes
  reactor::Instant next_state_{}, next_clock_{};
  reactor::Instant unread_at_ = loop_.now();  ///< of the last input::SamplesUnread
};

}  // namespace actors
