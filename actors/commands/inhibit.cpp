// `nemuri inhibit`, `nemuri pool pause` and `nemuri pool resume`.
#include <fmt/format.h>

#include "actors/base/text.h"
#include "actors/commands/commands.h"
#include "actors/pool/blockers.h"
#include "actors/pool/inhibited.h"
#include "actors/pool/vm_lookup.h"
#include "actors/views/status.h"

namespace actors::commands {

using reactor::Errc;
using reactor::Result;

namespace {

Result<InhibitorId> id_for(const Context& context, const api::Inhibit& request) {
  const Pool& pool = context.pool;
  const std::string name = clean_name(request.name);
  if (request.subject.empty() || pool.hosts.contains({request.subject}))
    return InhibitorId{{}, {request.subject}, name};
  VmNames vms;
  for (const auto& [id, entry] : pool.inventory.all())
    vms.emplace_back(id, pool.name_of_vm(id));
  for (const Inhibitor& one : pool.inhibitors.of_vms())  // its VM may be deleted by now
    vms.emplace_back(*one.id.vm, "");
  const auto vm = find_vm(vms, request.subject);
  if (vm.ok()) return InhibitorId{vm.value(), {}, name};
  if (vm.error().code != Errc::vanished) return vm.error();
  return reactor::Error{context.reconciler.synced() ? Errc::refused : Errc::busy,
                        "no host or VM is called " + in_quotes(request.subject)};
}

// After a restore has failed, an alert tells of it.
void add_migrations(const Context& context, const InhibitorId& id, std::vector<std::string>& out) {
  const Pool& pool = context.pool;
  const auto concerns = [&](const std::string& vm, const Ends& hosts) {
    return id.vm ? vm == pool.name_of_vm(*id.vm) : id.host.text.empty() || hosts.has(id.host);
  };
  for (const api::MigrationStatus& one : migrations_of(context.now, pool))
    if (concerns(one.vm, {one.source, one.target}))
      out.push_back(fmt::format("the migration of {} from {} to {} ({}: {})", as_name(one.vm),
                                one.source.text, one.target.text, one.phase, one.last));
  for (const auto& [vm, restore] : pool.restores)
    if (restore.failures == 0 && pool.vms.contains(vm) && !pool.migration_of(vm) &&
        concerns(pool.name_of_vm(vm), {pool.vms.at(vm).actor.host(), {}}))
      out.push_back("the restore of the snapshots of " + shown_name(pool.name_of_vm(vm), vm));
}

// Until a host has merged its overlays, a backup would read old data there.
void add_unsettled_disks(const Pool& pool, const InhibitorId& id, std::vector<std::string>& out) {
  for (const HostId& name : pool.settling()) {
    const Host& host = pool.hosts.at(name);
    if (!host.actor.answers() || (!id.host.text.empty() && id.host != name)) continue;
    for (const VmId& vm : host.unsettled_disks)
      if (id.vm.value_or(vm) == vm && !pool.migration_of(vm))
        out.push_back(fmt::format("the move of the local disks of {} on {}",
                                  shown_name(pool.name_of_vm(vm), vm), name.text));
  }
}

/// Returns why some of its hosts will not wake.
std::vector<std::string> add_wakes(const Pool& pool, const Inhibitor& inhibitor,
                                   std::vector<std::string>& out) {
  std::vector<std::string> hopeless;
  const HostId only = host_of(pool, inhibitor);
  for (const auto& [id, host] : pool.hosts) {
    if (host.actor.answers() || (id != only && (inhibitor.id.vm || !only.text.empty()))) continue;
    const std::string why = why_stays_away(host);
    why.empty() ? out.push_back("the wake of " + id.text) : hopeless.push_back(why);
  }
  return hopeless;
}

// One broken host must not stop the backup of all others.
Result<bool> is_ready(const InhibitorId& id, const Context& context, api::Progress& out) {
  const Inhibitor* inhibitor = context.pool.inhibitors.find(id);
  if (const auto& why = context.reconciler.why_not_leading())
    out.waits_for = {"the controller, which cannot see the pool: " + *why};
  else if (!inhibitor)
    return refusal("it has ended, so VMs may migrate again");
  else if (inhibitor->wakes() && !context.reconciler.synced())
    out.waits_for = {"the controller, which has just started"};
  if (!inhibitor || !out.waits_for.empty()) return false;
  std::vector<std::string> hopeless;
  if (inhibitor->wakes()) hopeless = add_wakes(context.pool, *inhibitor, out.waits_for);
  if (!hopeless.empty() && (id.vm || !id.host.text.empty())) return refusal(hopeless.front());
  if (inhibitor->what >= Inhibit::pause) {
    add_migrations(context, id, out.waits_for);
    add_unsettled_disks(context.pool, id, out.waits_for);
  }
  if (!out.waits_for.empty()) return false;
  out.messages = std::move(hopeless);
  if (HostId host = host_of(context.pool, *inhibitor); !host.text.empty())
    out.host = std::move(host);
  if (inhibitor->what == Inhibit::pause) out.messages.emplace_back("no migration runs");
  return true;
}

// An inhibitor needs its name if a program is at work behind it, if conf.yaml demands it, or if it
// may be somebody else's.
Accepted end_inhibitors(const Pool& pool, const InhibitorId& id) {
  Accepted out;
  const Inhibitors::List all = id.vm ? pool.inhibitors.of(*id.vm) : pool.inhibitors.of(id.host);
  const bool several = std::ranges::count(all, Holder::person, &Inhibitor::holder) > 1;
  for (const Inhibitor& one : all) {
    if (one.what == Inhibit::nothing) continue;
    const bool at_work = one.is_leased() || (one.holder == Holder::agent && !one.until);
    const bool needs_name =
        at_work || one.holder == Holder::schedule || (several && one.holder == Holder::person);
    const bool ends = id.name.empty() ? !needs_name : id.name == one.id.name;
    if (ends) out.inputs.emplace_back(input::InhibitEnded{one.id});
    if (ends && one.holder == Holder::schedule)
      out.answer.messages.push_back(
          "this is lifted until its time is over, but for at most a day: " + one.why);
    else
      out.answer.messages.push_back(
          (one.what == Inhibit::pause ? "the pause" : as_name(one.id.name)) +
          (ends ? " has ended" : " stays, unless you name it with --name: " + one.why));
  }
  if (out.answer.messages.empty())
    out.answer.messages = {id.name == kPauseName ? "the pool was not paused"
                                                 : "there is nothing to end"};
  return out;
}

std::string how_long(const Context& context, const Inhibitor& one, const std::string& subject) {
  const bool is_pause = one.what == Inhibit::pause;
  const std::string is = (subject.empty() ? "the pool" : as_name(subject)) +
                         (is_pause ? " is paused " : " is inhibited ");
  if (one.until) return is + "for " + age_text(*one.until - context.now);
  if (is_pause) return is + "until you type `nemuri pool resume`";
  return is + "until you type `nemuri inhibit --end " +
         (subject.empty() ? "--all" : shell_word(subject)) + " --name " + shell_word(one.id.name) +
         "`";
}

bool is_reserved(const std::string& name) {
  return name.empty() || name == kGraceName || name == kScheduleName ||
         std::ranges::count(names(ports::UseKind{}), name) > 0;
}

}  // namespace

Decision accept(const Context& context, const api::Inhibit& request) {
  const auto id = id_for(context, request);
  if (!id.ok()) return id.error();
  if (request.end) return end_inhibitors(context.pool, id.value());
  if (is_reserved(request.name)) return refusal("give the inhibitor another name");
  if (request.what < Inhibit::sleep || (request.what == Inhibit::pause && !request.subject.empty()))
    return refusal("`what` must be all or sleep; for the pool, it may also be pause");
  Inhibitor wanted{id.value(), request.what, request.lease ? Holder::command : Holder::person,
                   request.why, end_of(context, request.lease ? kInhibitorLease : request.time)};
  const Inhibitor* known = context.pool.inhibitors.find(wanted.id);
  if (known && (known->what != wanted.what || known->holder != wanted.holder))
    return refusal("another kind of inhibitor has this name; choose one with --name");
  const bool shortens = known && ends_later(known->until, wanted.until);
  Accepted out{.answer = {.vm = wanted.id.vm}, .watch = std::bind_front(is_ready, wanted.id)};
  if (!request.lease)
    out.answer.messages = {how_long(context, shortens ? *known : wanted, request.subject) +
                           (shortens ? "; this command does not shorten that" : "")};
  if (!shortens) out.inputs = {input::InhibitAsked{std::move(wanted)}};
  return out;
}

}  // namespace actors::commands
