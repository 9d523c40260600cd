#include "actors/pool/migration_facts.h"

namespace actors {

namespace {

/// The last URI that led to this host, if there is one. An agent may report another host's address.
std::string checked_uri(const Pool& pool, const Host& host) {
  const std::string& verified = host.actor.connection().verified_uri;
  return verified.empty() ? pool.libvirt_uri(host) : verified;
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

ports::MigrateCall call_of(const Pool& pool, const Migration& migration) {
  const MigrationPlan& plan = migration.plan();
  const DiskCopy* disks = migration.disk_copy();
  const Host& target = pool.hosts.at(plan.target);
  const auto& info = target.actor.info();
  const MigrationSettings& settings = pool.settings.migration;
  return {.vm = plan.vm,
          .source = plan.source,
          .target = plan.target,
          .method = plan.method,
          .bandwidth_mib_s = settings.bandwidth_mib_s,
          .postcopy_bandwidth_mib_s = settings.postcopy_bandwidth_mib_s,
          .target_uri = checked_uri(pool, target),
          .migration_address = info ? info->migration_address : std::string{},
          .tls = settings.tls && can_encrypt(pool.hosts.at(plan.source), target),
          .mirrored = disks ? std::optional{disks->mirrored()} : std::nullopt};
}

ports::AgentCommand closing_command(const Pool& pool, const MigrationPlan& plan,
                                    const MigrationSettings& settings, std::int64_t epoch) {
  const HostActor& target = pool.hosts.at(plan.target).actor;
  return {.kind = ports::CommandKind::end_incoming,
          .boot = target.boot(),
          .epoch = target.epoch_for(epoch),
          .ttl = PostcopyResume::command_ttl(settings),
          .of = {},
          .vm = plan.vm};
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

Reason for_vm(const Pool& pool, const Migration& migration, Reason reason) {
  const VmId& vm = migration.plan().vm;
  return for_vm(std::move(reason), pool.name_of_vm(vm), vm);
}

bool only_watches(const Pool& pool, const VmId& vm) {
  return pool.settings.dry_run || pool.is_in_repair(vm);
}

std::optional<ActFailed> why_not_destroy(const Pool& pool, const MigrationPlan& plan, End end) {
  ActFailed no{ports::DomainAct::destroy, "nemuri may not destroy its incomplete copy"};
  if (only_watches(pool, plan.vm)) return no;
  const auto third = completed_by(pool, plan, end);
  if (!third) return std::nullopt;
  const Host& host = pool.hosts.at(*third);
  if (!host.actor.connected() && host.position) no.unreachable = third;
  return no;
}

}  // namespace actors
