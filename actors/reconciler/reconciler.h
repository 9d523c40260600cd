// Runs a turn: gives the inputs to the actors, asks the policy, and collects all changes and
// effects in one order.
//
// The result of a turn depends only on the state before it, its time and its inputs. So the same
// reconciler runs live, in simulations and in replays. Source: design.md §4, §5, §8.
#pragma once

#include <memory>

#include "actors/pool/alerts.h"
#include "actors/reconciler/cloud_nodes.h"
#include "actors/reconciler/discovery.h"
#include "actors/reconciler/disk_settler.h"
#include "actors/reconciler/host_failures.h"
#include "actors/reconciler/hosts.h"
#include "actors/reconciler/inhibitions.h"
#include "actors/reconciler/moves.h"
#include "actors/reconciler/reboots.h"
#include "actors/reconciler/recorder.h"
#include "actors/reconciler/repairs.h"
#include "actors/reconciler/reservations.h"
#include "actors/reconciler/rule_warnings.h"
#include "actors/reconciler/snapshot_restorer.h"
#include "actors/reconciler/vm_commands.h"

namespace actors {

struct JsonValue;

class Reconciler {
 public:
  /// `settings.policy` must be one that `policies` knows.
  explicit Reconciler(Settings settings, PolicyFactory policies = make_policy);
  ~Reconciler();

  Turn turn(reactor::Instant now, const std::vector<Input>& inputs);

  const Pool& pool() const { return context_.pool; }
  std::int64_t epoch() const { return context_.epoch; }
  const Policy& policy() const { return moves_.policy(); }
  bool leads() const { return !guard_.why_not_leading(); }
  const std::optional<std::string>& why_not_leading() const { return guard_.why_not_leading(); }
  /// The pool's state. It is `not_leading` if Redis is gone or another controller leads.
  PoolState pool_state() const { return guard_.state(); }
  std::optional<Reason> why_held() const { return guard_.why_held(); }
  /// False while a new controller still waits for hosts to show their VMs.
  bool synced() const { return guard_.synced(); }
  const CloudNodes& cloud() const { return cloud_; }
  const Alerts& alerts() const { return alerts_; }

  std::string snapshot() const;  ///< JSON
  /// Restores a reconciler from the result of snapshot(). Errors: malformed.
  static reactor::Result<std::unique_ptr<Reconciler>> restore(std::string_view snapshot);
  static reactor::Result<std::unique_ptr<Reconciler>> restore(const JsonValue& snapshot);

 private:
  Reconciler();

  static void fields(auto& archive, auto& self);

  void route(const auto& input);
  void route(const input::NewSettings& input);
  void route(const input::SettingsChecked& input);
  void route(const input::HostJoined& input);
  void route(const input::AlertDone& input);
  void route(const input::SamplesUnread& input) { guard_.take(input); }
  void route(const input::Ticked&) { ticked_ = true; }
  void reconcile(bool changed);
  void reconcile(Host& host);
  void watch_spare();

  // Each part uses only the parts above it.
  TurnContext context_;
  PoolGuard guard_{context_};
  CloudNodes cloud_{context_, guard_};
  Vms vms_{context_};
  Inhibitions inhibitions_{context_, guard_, vms_};
  VmCommands commands_{context_, vms_};
  Inspector inspector_{context_, vms_};
  Migrations migrations_{context_, vms_, inspector_};
  Hosts hosts_{context_, guard_, vms_, inspector_, migrations_};
  Discovery discovery_{context_, guard_, vms_, inspector_, migrations_};
  Repairs repairs_{context_, {guard_, commands_, inspector_, migrations_, hosts_, discovery_}};
  HostFailures failures_{context_, guard_, inhibitions_, repairs_};
  Reboots reboots_{context_, guard_, inhibitions_, hosts_};
  TargetChecks checks_{context_, vms_};
  Recorder recorder_{context_};
  Reservations reservations_{context_};
  MigrationQueue queue_{context_, vms_, checks_, migrations_};
  Spares spares_{context_};
  Moves moves_{context_, {vms_, migrations_, queue_, spares_}, make_policy};
  RuleWarnings rule_warnings_{context_};
  SnapshotRestorer restorer_{context_};
  DiskSettler settler_{context_, guard_};
  Alerts alerts_;
  reactor::Instant watch_spare_at_{};
  bool alert_failing_ = false;
  bool ticked_ = false;  ///< this turn has a tick among its inputs
};

}  // namespace actors
