// Writes and reads the reconciler's state. In a file of its own, because it takes long to compile.
#include "actors/base/json.h"
#include "actors/reconciler/reconciler.h"

namespace actors {

void Reconciler::fields(auto& archive, auto& self) {
  TurnContext::fields(archive, self.context_);
  Migrations::fields(archive, self.migrations_);
  PoolGuard::fields(archive, self.guard_);
  CloudNodes::fields(archive, self.cloud_);
  Inhibitions::fields(archive, self.inhibitions_);
  TargetChecks::fields(archive, self.checks_);
  MigrationQueue::fields(archive, self.queue_);
  Spares::fields(archive, self.spares_);
  Moves::fields(archive, self.moves_);
  RuleWarnings::fields(archive, self.rule_warnings_);
  Hosts::fields(archive, self.hosts_);
  Inspector::fields(archive, self.inspector_);
  Discovery::fields(archive, self.discovery_);
  DiskSettler::fields(archive, self.settler_);
  archive("alerts", self.alerts_)("alert_failing", self.alert_failing_);
  archive("watch_spare_at", self.watch_spare_at_);
}

std::string Reconciler::snapshot() const {
  constexpr std::size_t kBytesOfVm = 4'096;  // generous: a text that grows is held twice meanwhile
  std::string out;
  out.reserve(pool().vms.size() * kBytesOfVm);
  Writer line{out};
  fields(line, *this);
  line("policy", policy().state()).end();
  return out;
}

reactor::Result<std::unique_ptr<Reconciler>> Reconciler::restore(std::string_view snapshot) {
  return restore(ParsedJson{snapshot}.tree());
}

reactor::Result<std::unique_ptr<Reconciler>> Reconciler::restore(const JsonValue& snapshot) {
  std::unique_ptr<Reconciler> reconciler{new Reconciler};
  Reader in{snapshot};
  fields(in, *reconciler);
  std::string policy;
  in("policy", policy);
  TurnContext& context = reconciler->context_;
  if (!in.complete() || !reconciler->moves_.use_policy() ||
      !reconciler->moves_.policy().restore(policy) || !context.pool.consistent())
    return reactor::Error{reactor::Errc::malformed, "the snapshot does not parse"};
  context.pool.rebuild_index();
  context.queue.rebuild(context.pool);
  reconciler->cloud_.configure();
  reconciler->hosts_.rebuild_index();
  return reconciler;
}

}  // namespace actors
