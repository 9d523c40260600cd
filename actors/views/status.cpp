#include "actors/views/status.h"

#include <nlohmann/json.hpp>

#include "actors/base/json.h"
#include "actors/base/text.h"
#include "actors/pool/blockers.h"
#include "actors/pool/migration_facts.h"
#include "actors/views/power_status.h"

namespace actors {

using reactor::Instant;

namespace {

std::int64_t age(Instant now, Instant then) {
  return (now - then).count();
}

void add_load(Json& out, const std::optional<Mcores>& average) {
  if (average) out["cpu_mcores"] = average->count;
}

// The last sample of a host that is not awake is old.
void add_io(Json& out, const Host& host, const ports::Io& io) {
  if (host.actor.state() != HostState::awake || io == ports::Io{}) return;
  Json& rates = out["io_bytes_per_s"];
  for (const auto& [name, field] : ports::kIoKinds)
    rates[name] = io.*field;
}

Json admission_status(const Host& host) {
  const Load promised = host.admission.promised();
  return {{"tickets_out", host.admission.tickets_out()},
          {"tickets", host.terms.admission.tickets},
          {"waiting", host.admission.waiting()},
          {"reserved_mcores", promised.cpu.count},
          {"reserved_kib", promised.memory.count}};
}

Json maintenance_status(Instant now, const HostRecord& record) {
  Json out{{"why", "its maintenance to end"}};
  if (const auto until = record.maintenance_until()) out["clears_in_ms"] = age(*until, now);
  return out;
}

Json host_status(Instant now, const Pool& pool, const Host& host) {
  Json out{{"name", host.name().text}};
  if (pool.settings.policy == "paper2011") out["role"] = name_of(host.actor.config().role);
  out["state"] = name_of(host.actor.state());
  out["for_ms"] = age(now, host.actor.since());
  out["capacity_mcores"] = pool.capacity(host).count;
  const bool is_awake = host.actor.state() == HostState::awake;  // otherwise its samples are old
  if (is_awake) add_load(out, host.load.average(pool.settings));
  out["cpu_wait_mcores"] = is_awake ? host.load.cpu_wait().count : 0;
  add_io(out, host, host.load.io());
  if (const auto pct = pool.load_pct(host); pct && is_awake) out["load_pct"] = *pct;
  out["memory_kib"] = host.actor.info() ? host.actor.info()->memory.count : 0;
  out["allocated_kib"] = host.use.memory.count;
  out["memory_used_kib"] = pool.memory_of(host).count;
  out["memory_limit_kib"] = host.terms.admission.max.memory.count;
  out["vms"] = host.use.residents.size();
  out["needed_by"] = Pool::needed_by(host);
  out["maintenance"] = host.actor.in_maintenance();
  out["uri"] = pool.libvirt_uri(host);
  out["libvirt"] = name_of(host.actor.connection().state);
  out["power"] = power_status(now, pool, host);
  if (const auto& why =
          host.actor.connection().rejected ? host.actor.connection().rejected : host.said)
    out["waits"] = to_text(*why);
  if (auto doubt = why_may_be_on(host))
    out["waits"] = wait_of(now, *doubt);
  else if (host.actor.in_maintenance())
    out["waits"] = maintenance_status(now, host.actor.record());
  else if (host.actor.state() == HostState::switched_off)
    out["waits"] = wait_of(now, {.code = ReasonCode::went_off});
  else if (host.actor.profile().powers_off() && host.actor.state() == HostState::waking)
    out["waits"] = {{"why", "its boot"}, {"clears_in_ms", host.actor.ready_in().count()}};
  else if (host.actor.profile().powers_off() && host.actor.state() == HostState::suspending)
    out["waits"] = {{"why", "its shutdown"}};
  else if (host.actor.quarantined_until())
    out["waits"] = wait_of(
        now, {.code = ReasonCode::host_quarantined, .clears_at = host.actor.quarantined_until()});
  else if (const auto cloud = host.cloud ? host.cloud->why_never_sleeps() : std::nullopt)
    out["waits"] = wait_of(now, *cloud);
  else if (const auto why = host.actor.left_awake(now, pool.settings.power))
    out["waits"] = wait_of(now, *why);
  if (host.cloud)
    out["cloud"] = {{"scheduling", name_of(host.cloud->last().scheduling)},
                    {"duty", host.cloud->last().duty}};
  out["admission"] = admission_status(host);
  return out;
}

void add_deferred_move(Json& out, const Pool& pool, const VmId& id) {
  for (const DeferredMove& deferred : pool.deferred) {
    if (deferred.move.vm != id || out.contains("target")) continue;
    out["target"] = deferred.move.to.text;
    out["waits"] = {
        {"why", "room on " + deferred.move.to.text + "; other VMs must leave it first"}};
  }
}

Json vm_status(Instant now, const Reconciler& reconciler, const VmId& id, const Vm& vm) {
  const Pool& pool = reconciler.pool();
  Json out{{"id", id.text()}, {"name", vm.name}, {"host", vm.actor.host().text}};
  if (const auto other = duplicate_on(pool.inventory.at(id))) out["also_on"] = other->text;
  out["state"] = name_of(vm.actor.state());
  out["for_ms"] = age(now, vm.actor.since());
  if (vm.last_error) out["last_error"] = *vm.last_error;
  out["vcpus"] = vm.vcpus;
  out["max_memory_kib"] = vm.max_memory.count;
  add_load(out, pool.average(id));
  const auto host = pool.hosts.find(vm.actor.host());
  const bool known = host != pool.hosts.end();
  if (known) out["cpu_wait_mcores"] = host->second.load.cpu_wait(id).count;
  if (known) add_io(out, host->second, host->second.load.io(id));
  if (!vm.actor.target().text.empty())
    out["target"] = vm.actor.target().text;
  else if (const auto ends = ends_of(pool.inventory.at(id)))  // somebody else migrates it
    out["target"] = ends->target.text;
  if (known && host->second.actor.state() == HostState::switched_off)
    out["waits"] = {{"why", host->first.text + " is off, so the VM has stopped"}};
  else if (known && host->second.actor.state() == HostState::unreachable && reconciler.leads())
    out["waits"] = {{"why", host->first.text + " does not answer, so the VM may have stopped"}};
  else if (vm.actor.state() == VmState::stranded)
    out["waits"] = {{"why", "the repair of its broken migration"}};
  else if (const auto left = superseded_on(pool.inventory.at(id)))
    out["waits"] = {{"why", "an incomplete copy is left on " + left->text +
                                "; if it stays, nemuri tail says what to do"}};
  else if (const auto target = pool.hosts.find(vm.actor.target());
           target != pool.hosts.end() && target->second.actor.state() != HostState::awake)
    out["waits"] = wait_of(now, {.code = ReasonCode::awaits_host, .about = target->first.text});
  else if (const auto reason = vm.actor.waits(now))
    out["waits"] = wait_of(now, *reason);
  else if (known && host->second.actor.in_maintenance() && vm.last_error)
    out["waits"] = {{"why", *vm.last_error}};
  if (vm.actor.state() == VmState::running) add_deferred_move(out, pool, id);
  return out;
}

Json migration_status(Instant now, const Pool& pool, const Migration& migration) {
  const MigrationPlan& plan = migration.plan();
  Json out{{"id", plan.id.text}, {"vm", pool.name_of_vm(plan.vm)}, {"source", plan.source.text}};
  out["target"] = plan.target.text;
  const auto vm = pool.vms.find(plan.vm);
  const bool found = vm != pool.vms.end() && vm->second.actor.motive() == Motive::found;
  out["mode"] = found ? "unknown" : name_of(plan.mode);
  out["phase"] = name_of(migration.phase());
  out["for_ms"] = age(now, migration.began_at());
  out["last"] = to_text(for_vm(pool, migration, migration.reason()));
  return out;
}

// A migration that nemuri does not follow.
Json other_migration(const char* id, const std::string& name, const Ends& ends,
                     const std::string& text) {
  return {{"id", id},
          {"vm", name},
          {"source", ends.source.text},
          {"target", ends.target.text},
          {"mode", "unknown"},
          {"phase", "unknown"},
          {"last", text}};
}

// nemuri may still take over this migration. So people must see it before they move its VM by hand.
Json saved_migration_status(const Pool& pool, const ports::SavedMigration& move) {
  const std::string name = pool.vms.contains(move.vm) ? pool.name_of_vm(move.vm) : move.name;
  return other_migration("saved", name, {move.source, move.target},
                         "an earlier controller began it, and nemuri does not know yet how it "
                         "ended; do not migrate VM " +
                             move.vm.text() + " manually now");
}

// The list of VMs lacks a VM that has been migrating since nemuri first saw it.
void add_manual_migrations(const Pool& pool, Json& out) {
  for (const auto& [id, host] : pool.hosts)
    for (const VmId& vm : host.watched()) {
      const VmEntry& entry = pool.inventory.at(vm);
      const auto ends = entry.runs() ? std::nullopt : ends_of(entry);
      if (!ends || ends->target != id || is_ours(entry, *ends, true)) continue;
      const bool works = !host_where(entry, ports::is_failed);
      const std::string& name = entry.on(id).name;
      const Reason broke = for_vm({ReasonCode::broken_by_owner}, name, vm);
      out.push_back(other_migration("manual", name, *ends,
                                    works ? "you or another program began it" : to_text(broke)));
    }
}

Json inactive_status(Instant now, const Pool& pool, const InactiveVm& vm) {
  Json out{{"id", vm.id.text()}, {"name", vm.name}, {"host", vm.host.text}};
  out["state"] = vm.defined ? "shut_off" : "incomplete";
  if (const auto waits = why_not_yet(pool, vm)) out["waits"] = wait_of(now, *waits);
  if (const std::string why = why_not_start(pool, vm); !why.empty())
    out["why_not"] = why;
  else
    out["start"] = "nemuri start " + (vm.defined->named ? vm_word(vm.name, vm.id) : vm.id.text());
  return out;
}

// No host defines the VM of `nemuri create` before it starts.
void add_new_vms(Instant now, const Pool& pool, Json& out) {
  for (const Host* host : pool.in_order())
    for (const auto& [id, start] : host->to_start) {
      if (pool.vms.contains(id) || last_host_of(pool.inventory.at(id))) continue;
      const InactiveVm vm{id, start.name, host->name(), std::nullopt};
      out.push_back({{"id", id.text()},
                     {"name", start.name},
                     {"host", host->name().text},
                     {"state", "shut_off"},
                     {"waits", wait_of(now, why_not_yet(pool, vm).value())}});
    }
}

Json alert_status(Instant now, const Alert& alert) {
  return {{"alert", name_of(alert.kind)},
          {"name", alert.name},
          {"host", alert.host},
          {"for_ms", age(now, alert.since)},
          {"text", to_text(alert.reason)}};
}

}  // namespace

std::vector<InactiveVm> inactive_vms(const Pool& pool) {
  std::vector<InactiveVm> out;
  const std::map<VmId, Defined> defined = shut_off(pool);
  out.reserve(defined.size());
  for (const auto& [vm, where] : defined)
    out.push_back({vm, pool.name_of_vm(vm), where.last->name(), where});
  for (const auto& [id, host] : pool.hosts)
    for (const VmId& vm : host.watched()) {
      const Copy& part = pool.inventory.at(vm).on(id);
      if (!is_part(part.state) || pool.vms.contains(vm) || defined.contains(vm)) continue;
      if (part.alone_since || !ends_of(pool.inventory.at(vm)))
        out.push_back({vm, part.name.empty() ? vm.text() : part.name, id, std::nullopt});
    }
  return out;
}

std::string why_not_start(const Pool& pool, const InactiveVm& vm) {
  if (vm.defined) return why_not_start(pool, vm.id, *vm.defined);
  const char* what =
      has_both_parts(pool.inventory.at(vm.id))
          ? " has a part of its migration, and another host may have the rest"
          : " has a copy of it that is starting or incomplete, and no other host shows the rest";
  return vm.host.text + what + type_recover(vm.name, vm.id);
}

std::optional<Reason> why_not_yet(const Pool& pool, const InactiveVm& vm) {
  const Host& host = pool.hosts.at(vm.host);
  if (const auto start = host.to_start.find(vm.id); start != host.to_start.end())
    return start->second.waits.value_or(
        Reason{.code = ReasonCode::start_begun, .about = vm.host.text});
  if (!host.autostart.pending.contains(vm.id)) return std::nullopt;
  return Reason{.code = ReasonCode::autostart_pending, .about = vm.host.text};
}

Json wait_of(Instant now, const Reason& reason) {
  Json out{{"code", name_of(reason.code)}, {"why", to_text(reason)}};
  if (reason.clears_at) out["clears_in_ms"] = age(*reason.clears_at, now);
  return out;
}

Json status_of(Instant now, const Reconciler& reconciler, const std::vector<HostId>& hosts,
               std::set<VmId> vms) {
  const Pool& pool = reconciler.pool();
  Json out = Json::object();
  out["type"] = "status";
  out["pool"] = pool.settings.pool;
  out["state"] = name_of(reconciler.pool_state());
  if (!reconciler.leads())
    out["why"] = *reconciler.why_not_leading();
  else if (reconciler.why_held())
    out.update(wait_of(now, *reconciler.why_held()));
  out["dry_run"] = pool.settings.dry_run;
  for (const char* list : {"hosts", "vms"})
    out[list] = Json::array();
  for (const HostId& id : std::set<HostId>{hosts.begin(), hosts.end()}) {
    if (pool.hosts.contains(id)) out["hosts"].push_back(host_status(now, pool, pool.hosts.at(id)));
    vms.insert(pool.residents(id).begin(), pool.residents(id).end());
  }
  for (const VmId& id : vms)
    if (pool.vms.contains(id))
      out["vms"].push_back(vm_status(now, reconciler, id, pool.vms.at(id)));
  return out;
}

Json status_of(Instant now, const Reconciler& reconciler) {
  const Pool& pool = reconciler.pool();
  Json out = status_of(now, reconciler, {}, {});
  for (const char* list : {"shut_off", "migrations", "restores", "alerts"})
    out[list] = Json::array();
  for (const Host* host : pool.in_order())
    out["hosts"].push_back(host_status(now, pool, *host));
  for (const InactiveVm& vm : inactive_vms(pool))
    out["shut_off"].push_back(inactive_status(now, pool, vm));
  add_new_vms(now, pool, out["shut_off"]);
  for (const auto& [id, vm] : pool.vms)
    out["vms"].push_back(vm_status(now, reconciler, id, vm));
  for (const auto& [id, migration] : pool.migrations)
    out["migrations"].push_back(migration_status(now, pool, migration));
  for (const VmId& id : pool.inventory.unfollowed())
    if (const VmEntry& vm = pool.inventory.at(id); vm.is_inherited())
      out["migrations"].push_back(saved_migration_status(pool, vm.operation->saved));
  add_manual_migrations(pool, out["migrations"]);
  for (const auto& [id, restore] : pool.restores)  // after a failure, an alert tells of it
    if (restore.failures == 0 && pool.vms.contains(id) && !pool.migration_of(id))
      out["restores"].push_back({{"id", id.text()}, {"name", pool.name_of_vm(id)}});
  for (const Alert& alert : reconciler.alerts().open())
    out["alerts"].push_back(alert_status(now, alert));
  return out;
}

}  // namespace actors
