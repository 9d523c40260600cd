// Runs a turn: gives the inputs to the actors, asks the policy, and collects all changes and
// effects in one order.
//
// The result of a turn depends only on the state before it, its time and its inputs. So the same
// director runs live, in simulations and in replays. Source: design.md §4, §5, §8.
#pragma once

#include <memory>

#include "actors/director/kept_moves.h"
#include "actors/director/moves.h"
#include "actors/director/samples.h"
#include "actors/director/snapshot_restorer.h"
#include "actors/director/vm_commands.h"

namespace actors {

class Director {
 public:
  /// `settings.policy` must be one that make_policy() knows.
  explicit Director(Settings settings);
  ~Director();

  Turn turn(reactor::Instant now, const std::vector<Input>& inputs);

  const Pool& pool() const { return stage_.pool; }
  bool blind() const { return guard_.why_blind().has_value(); }
  const std::optional<std::string>& why_blind() const { return guard_.why_blind(); }
  /// The pool's state. It is `blind` if Redis is gone or another controller leads.
  PoolState pool_state() const { return guard_.state(); }
  std::optional<Reason> why_held() const { return guard_.why_held(); }
  const Alerts& alerts() const { return alerts_; }

  std::string snapshot() const;  ///< JSON
  /// Restores a director from the result of snapshot(). Errors: malformed.
  static reactor::Result<std::unique_ptr<Director>> restore(std::string_view snapshot);

 private:
  Director();

  static void fields(auto& archive, auto& self);

  // Gives each input to the part that handles it.
  void take(const input::Stats& event) { samples_.take(event); }
  void take(const input::Deleted& event) { samples_.take(event); }
  void take(const input::Hello& event);
  void take(const input::AgentReply& event) {
    if (event.reply.probe) return checks_.take(event.reply.host, *event.reply.probe);
    event.reply.vm ? migrations_.take(event) : hosts_.take(event);
  }
  void take(const input::OrderDone& event) {
    event.vm ? migrations_.take(event) : hosts_.take(event);
  }
  void take(const input::WakeDone& event) { hosts_.take(event); }
  void take(const input::PowerDone& event) { hosts_.take(event); }
  void take(const input::SnapshotsSaved& event) { restorer_.take(event); }
  void take(const input::SnapshotsRestored& event) { restorer_.take(event); }
  void take(const input::DrillAsked& event) { readiness_.take(event); }
  void take(const input::MaintenanceAsked& event) {
    readiness_.take(event);
    if (!event.on) hosts_.used(event.host, {"its maintenance has just ended"});
  }
  void take(const input::HostWanted& event) {
    hosts_.used(event.host, {.how = "nemuri wake", .wake = true});
  }
  void take(const input::HostReleased& event) { hosts_.release(event.host); }
  void take(const input::PauseAsked& event) { guard_.take(event); }
  void take(const input::MoveAsked& event) { moves_.take(event); }
  void take(const input::CreateAsked& event) { commands_.take(event); }
  void take(const input::StartAsked& event) { commands_.take(event); }
  void take(const input::StopAsked& event) { commands_.take(event); }
  void take(const input::Linked& event) {
    if (!links_.accept(event)) return;
    readiness_.take(event);
    sightings_.take(event);
  }
  void take(const input::Unlinked& event) { sightings_.take(event); }
  void take(const input::News& event) {
    hosts_.take(event);
    sightings_.take(event);
  }
  void take(const input::LookDone& event) {
    commands_.take(event);
    readiness_.take(event);
    sightings_.take(event);
  }
  void take(const input::Surveyed& event) { surveys_.take(event); }
  void take(const input::Counted& event) { migrations_.take(event); }
  void take(const input::Searched& event) { migrations_.take(event); }
  void take(const input::DefinitionDone& event) { migrations_.take(event); }
  void take(const input::MigrateDone& event) { migrations_.take(event); }
  void take(const input::ResumeDone& event) { migrations_.take(event); }
  void take(const input::ActDone& event) {
    migrations_.take(event);
    commands_.take(event);
  }
  void take(const input::Leading& event);
  void take(const input::Blind& event) { guard_.take(event); }
  void take(const input::NewSettings& event);
  void take(const input::AlertDone& event);
  void take(const input::Ticked&) { ticked_ = true; }

  // These add and remove hosts, so that the pool matches conf.yaml.
  void ensure_hosts(const input::HostRecords& records);
  void meet(Host& host, const input::HostRecords& records);
  void warn_of_vms_left();
  void drop_unplanned();
  void forget(Host& host);

  // The steps of a turn, in this order.
  void settle();
  void tick();
  void feed_hosts();
  void tick(Host& host);
  void note_due(Host& host);
  void tell_people();
  void keep_record(Host& host);

  // Each part uses only the parts above it.
  Stage stage_;
  PoolGuard guard_{stage_};
  Vms vms_{stage_};
  VmCommands commands_{stage_, vms_};
  Surveys surveys_{stage_, vms_};
  Links links_{stage_, surveys_};
  Readiness readiness_{stage_, guard_};
  Hosts hosts_{stage_, guard_, readiness_, links_};
  Samples samples_{stage_, vms_, links_, hosts_};
  Migrations migrations_{stage_, vms_, surveys_};
  Sightings sightings_{stage_, guard_, vms_, surveys_, migrations_};
  KeptMoves kept_moves_{stage_, guard_, sightings_};
  TargetChecks checks_{stage_, vms_};
  Moves moves_{stage_, vms_, surveys_, checks_, migrations_, readiness_};
  SnapshotRestorer restorer_{stage_};
  Alerts alerts_;
  bool alert_failing_ = false;
  bool ticked_ = false;  ///< this turn has a tick among its inputs
};

}  // namespace actors
