#include "actors/pool/migration_facts.h"

#include "actors/migration/operator_commands.h"

namespace actors {

namespace {

/// The source address of the host's migrations. Empty: not known.
std::string address_of(const Host& host) {
  if (!host.actor.info()) return {};
  const ports::HostInfo& info = *host.actor.info();
  return ports::in_uri(info.migration_address.empty() ? info.address : info.migration_address);
}

/// The last URI that led to this host, if there is one. An agent may report another host's address.
std::string checked_uri(const Pool& pool, const Host& host) {
  const std::string& verified = host.actor.connection().verified_uri;
  return verified.empty() ? pool.libvirt_uri(host) : verified;
}

/// Collects the URIs, addresses and ports that an operator needs for virsh and ss commands.
Trouble trouble_of(const Pool& pool, const Migration& migration) {
  const MigrationPlan& plan = migration.plan();
  const Host &source = pool.hosts.at(plan.source), &target = pool.hosts.at(plan.target);
  const auto& info = target.actor.info();
  const auto facts = info && info->facts ? *info->facts : ports::HostFacts{};
  return {plan.vm,
          checked_uri(pool, source),
          checked_uri(pool, target),
          migration.evidence().source.domain_id,
          migration.evidence().target.domain_id,
          address_of(source),
          info ? info->migration_address : "",
          facts.first_port,
          facts.last_port};
}

/// Only the agent knows the boot. After a reboot, it reports a little later than libvirt answers.
Rebooted rebooted_since(const BootId& old, const Host& host, reactor::Instant now) {
  constexpr Duration kAgentFollows{30'000};
  if (!old.text.empty() && host.actor.info() && host.actor.boot() != old) return Rebooted::yes;
  const bool unreachable = host.actor.state() == HostState::unreachable;
  return unreachable && now < host.actor.connection().since + kAgentFollows ? Rebooted::unknown
                                                                            : Rebooted::no;
}

/// Returns a third host that may have the rest of the incomplete copy at `end`. That copy may then
/// belong to another migration. Copies that are marked as left over count too, because the mark can
/// be wrong. A copy in state `paused_migrating` can be on a source or on a target.
std::optional<HostId> completed_by(const Pool& pool, const MigrationPlan& plan, End end) {
  using ports::DomainState;
  const auto sends = [](DomainState state) { return is_part(state) && !runs_in_part(state); };
  const auto receives = [](DomainState state) { return is_part(state) && !has_switched(state); };
  return host_where(pool.inventory.at(plan.vm), end == End::target ? +sends : +receives,
                    {plan.source, plan.target});
}

}  // namespace

ports::MigrateCall call_of(const Pool& pool, const MigrationPlan& plan) {
  const Host& target = pool.hosts.at(plan.target);
  const auto& info = target.actor.info();
  const MigrationSettings& settings = pool.settings.migration;
  return {.vm = plan.vm,
          .source = plan.source,
          .target = plan.target,
          .mode = plan.mode,
          .bandwidth_mib_s = settings.bandwidth_mib_s,
          .postcopy_bandwidth_mib_s = settings.postcopy_bandwidth_mib_s,
          .target_uri = checked_uri(pool, target),
          .migration_address = info ? info->migration_address : std::string{}};
}

Polled event_of(reactor::Instant now, const Pool& pool, const MigrationPlan& plan, End end,
                const ports::DomainStatus& status) {
  const Rebooted rebooted = end == End::source
                                ? rebooted_since(plan.source_boot, pool.hosts.at(plan.source), now)
                                : rebooted_since(plan.target_boot, pool.hosts.at(plan.target), now);
  const bool job = status.job == ports::Job::migration;
  const auto third = completed_by(pool, plan, end);
  return {end, status.state, job, likely_shutoff(status), status.domain_id, rebooted, third};
}

Reason with_commands(const Pool& pool, const Migration& migration, Reason reason) {
  std::string commands = commands_for(reason.code, trouble_of(pool, migration));
  if (commands.empty()) return reason;
  for (const End end : {End::source, End::target})
    if (const auto third = completed_by(pool, migration.plan(), end))
      commands =
          third->text + " has a part of this VM, too; find out which two parts belong together";
  reason.detail += (reason.detail.empty() ? "" : "; ") + commands;
  return reason;
}

std::optional<ActFailed> why_not_destroy(const Pool& pool, const MigrationPlan& plan, End end) {
  ActFailed no{ports::DomainAct::destroy, "nemuri may not destroy its incomplete copy"};
  if (pool.settings.dry_run) return no;
  const auto third = completed_by(pool, plan, end);
  if (!third) return std::nullopt;
  const Host& host = pool.hosts.at(*third);
  if (!host.actor.connected() && host.position) no.unreachable = third;
  return no;
}

}  // namespace actors
