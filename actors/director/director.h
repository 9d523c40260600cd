// Runs a turn: gives the inputs to the actors, asks the policy, and collects all changes and
// effects in one order.
//
// The result of a turn depends only on the state before it, its time and its inputs. So the same
// director runs live, in simulations and in replays. Source: design.md §4, §5, §8.
#pragma once

#include <memory>

#include "actors/director/discovery.h"
#include "actors/director/hosts.h"
#include "actors/director/moves.h"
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

  void route(const auto& input);
  void route(const input::NewSettings& input);
  void route(const input::AlertDone& input);
  void route(const input::Ticked&) { ticked_ = true; }
  void reconcile();
  void reconcile(Host& host);

  // Each part uses only the parts above it.
  Stage stage_;
  PoolGuard guard_{stage_};
  Vms vms_{stage_};
  VmCommands commands_{stage_, vms_};
  Surveys surveys_{stage_, vms_};
  Migrations migrations_{stage_, vms_, surveys_};
  Hosts hosts_{stage_, guard_, vms_, surveys_, migrations_};
  Discovery discovery_{stage_, guard_, vms_, surveys_, migrations_};
  TargetChecks checks_{stage_, vms_};
  Moves moves_{stage_, vms_, checks_, migrations_};
  SnapshotRestorer restorer_{stage_};
  Alerts alerts_;
  bool alert_failing_ = false;
  bool ticked_ = false;  ///< this turn has a tick among its inputs
};

}  // namespace actors
