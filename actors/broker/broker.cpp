#include "actors/broker/broker.h"

#include <fmt/format.h>

#include <algorithm>

#include "actors/base/text.h"
#include "actors/commands/commands.h"
#include "actors/policy/filters.h"
#include "actors/pool/blockers.h"
#include "actors/pool/inhibited.h"
#include "actors/pool/start_checks.h"

namespace actors {

using ClaimKind = ports::Claim::Kind;
using commands::refusal;
using reactor::Errc;
using reactor::Error;

namespace {

constexpr const char* kCannotAct = "the controller cannot act now: ";
constexpr Duration kOutageEnds{20'000};  // a restart of libvirtd, or a failover of Redis

reactor::Result<HostId> any_host(const Pool& pool) {
  const Host* best = quickest_host(pool);
  if (!best) return Error{Errc::busy, "no host can be used; see nemuri status"};
  return best->name();
}

}  // namespace

ports::Broker::Ticket Broker::claim(ports::Claim claim) {
  const Ticket ticket = ++tickets_;
  const bool of_vm = claim.kind != ClaimKind::host;
  Inhibitor inhibitor{{.name = fmt::format("call-{}-{}", controller_.reconciler().epoch(), ticket)},
                      of_vm ? Inhibit::all : Inhibit::sleep,
                      Holder::call,
                      claim.who + " is at work"};
  claims_.emplace(ticket, Open{std::move(claim), std::move(inhibitor)});
  return ticket;
}

std::optional<reactor::Result<ports::Grant>> Broker::poll(Ticket claim) {
  Open& open = claims_.at(claim);
  if (const auto why = open.starts ? controller_.take_failed_start(open.claim.vm) : std::nullopt) {
    open.error = refusal(*why);
    open.starts = false;
  }
  if (open.error) return *open.error;
  if (open.phase == Open::Phase::granted) {
    if (const auto& why = controller_.reconciler().why_not_leading())
      return refusal(kCannotAct + *why);
    return ports::Grant{open.claim.vm, *open.host};
  }
  const Step step = advance(claim, open);
  open.stuck_since =
      step.ok() ? std::nullopt : std::optional{open.stuck_since.value_or(loop_.now())};
  if (step.ok() ||
      (step.error().code == Errc::busy && loop_.now() < *open.stuck_since + kOutageEnds))
    return std::nullopt;
  return step.error();
}

// The call may go out only when the next controller would know of its inhibitor, too.
Broker::Step Broker::advance(Ticket ticket, Open& open) {
  if (const auto& why = controller_.reconciler().why_not_leading())
    return Error{Errc::busy, kCannotAct + *why};
  if (open.phase == Open::Phase::confirming) return false;
  Step step = open.phase < Open::Phase::waiting ? begin(ticket, open) : true;
  if (step.ok() && step.value() && open.inhibitor.id.vm) step = vm_rests(open);
  if (step.ok() && step.value()) step = find_host(open);
  if (!step.ok() || !step.value()) return step;
  open.phase = Open::Phase::confirming;
  controller_.confirm([this, ticket](const auto& saved) {
    if (claims_.contains(ticket))
      claims_.at(ticket).phase = saved.ok() ? Open::Phase::granted : Open::Phase::waiting;
  });
  return true;
}

Broker::Step Broker::begin(Ticket ticket, Open& open) {
  ports::Claim& claim = open.claim;
  if (claim.kind == ClaimKind::host) {
    const auto host = claim.host.text.empty() ? any_host(pool()) : claim.host;
    if (!host.ok()) return host.error();
    open.inhibitor.id.host = host.value();
  } else {
    const auto known = claim.definition ? vm_like(claim.definition->needs) : claim.vm;
    open.inhibitor.id.vm = claim.vm = known ? *known : claim.definition->needs.vm;
    if (is_taken(open) || pool().is_handed_over(claim.vm)) return false;
    const Step step = known ? begin_with_vm(open) : begin_with_new_vm(ticket, open);
    if (!step.ok() || !step.value()) return step;
  }
  open.phase = Open::Phase::waiting;
  renew(open);
  return true;
}

// The host of a VM with this name or UUID gets the call. Its libvirt then refuses a conflict.
std::optional<VmId> Broker::vm_like(const ports::VmRequirements& definition) const {
  const std::string name = clean_name(definition.name);
  const auto same = find(definition.vm);
  if (same && same->name == name) return same->id;
  for (const ports::PoolVm& vm : vms())
    if (vm.name == name) return vm.id;
  return same ? std::optional{same->id} : std::nullopt;
}

// Two calls that make or start one VM take turns.
bool Broker::is_taken(const Open& open) const {
  const ports::Claim& claim = open.claim;
  const auto defines_it = [&](const auto& other) {
    const auto& its = other.second.claim.definition;
    return other.second.phase >= Open::Phase::waiting && its &&
           (its->needs.name == claim.definition->needs.name || its->needs.vm == claim.vm);
  };
  const auto starts_it = [&](const auto& other) {
    return other.second.starts && other.second.claim.vm == claim.vm;
  };
  const bool is_starting =
      pool().host_of_start(claim.vm) || std::ranges::any_of(claims_, starts_it);
  return (claim.definition && std::ranges::any_of(claims_, defines_it)) ||
         (claim.kind == ClaimKind::start && is_starting);
}

// If the VM runs already, libvirt says so. A VM that a client has just made cannot run on a silent
// host.
Broker::Step Broker::begin_with_vm(Open& open) {
  const auto vm = find(open.claim.vm);
  if (!vm) return Error{Errc::vanished, "the VM no longer exists"};
  if (open.claim.kind != ClaimKind::start || vm->active) return true;
  controller_.take_failed_start(vm->id);  // of an earlier client
  if (const Inhibitor* grace = pool().inhibitors.find({vm->id, {}, kGraceName});
      grace && grace->memory != Kib{} && !pool().is_in_repair(vm->id)) {
    open.starts = true;
    controller_.command(input::CreateAsked{vm->id, vm->host, vm->name, grace->memory, true});
    return true;
  }
  const auto start =
      commands::accept({loop_.now(), controller_.reconciler()}, api::Start{{}, vm->id.text()});
  if (!start.ok()) return refusal(start.error().detail);
  open.starts = true;
  controller_.command(input::StartAsked{vm->id, *start.value().answer.host, true});
  return true;
}

// Empty: all hosts have them. The UEFI variables of a clone count first: on another host, libvirt
// would make new ones without a word.
reactor::Result<HostId> Broker::host_with_files(const ports::Claim& claim) const {
  for (const std::string& path : claim.definition->state_files)
    if (claim.files.contains(path) && !is_shared(path)) return claim.files.at(path);
  for (const auto& [path, host] : claim.files) {
    if (is_shared(path)) continue;
    if (!host.text.empty()) return host;
    for (const auto& [id, one] : pool().hosts)
      if (one.actor.duties().contains(ports::kControllerDuty)) return id;
    return refusal("no host has " + in_quotes(path) +
                   "; run virt-install as a member of socket.admin_group instead of root, so that "
                   "it uploads this file");
  }
  return HostId{};
}

// A mere definition needs no room, so it goes to a host that suits. The start moves it if
// necessary.
reactor::Result<HostId> Broker::host_without_room(const Suitability& hosts) const {
  for (const HostId& host : this->hosts())
    if (hosts.is_likely(host) && takes_vms(pool().hosts.at(host))) return host;
  return any_host(pool());
}

// A definition goes to the host with its state files whatever that host is like, also in a
// maintenance. From there, the files can move with it.
Broker::Step Broker::begin_with_new_vm(Ticket ticket, Open& open) {
  const ports::Claim& claim = open.claim;
  const ports::VmRequirements& vm = claim.definition->needs;
  if (std::string why = why_not_create(pool(), vm.vm, clean_name(vm.name)); !why.empty())
    return refusal(std::move(why));
  if (std::exchange(open.phase, Open::Phase::checking) == Open::Phase::queued)
    controller_.check_hosts(*claim.definition, [this, ticket](const Suitability& hosts) {
      if (claims_.contains(ticket)) claims_.at(ticket).suitability = hosts;
    });
  if (!open.suitability) return false;
  const auto& has_state = open.suitability->has_state;
  const auto tied_to = has_state ? reactor::Result<HostId>{*has_state} : host_with_files(claim);
  if (!tied_to.ok()) return tied_to.error();
  const auto place = commands::accept({loop_.now(), controller_.reconciler()},
                                      api::Place{{}, {}, tied_to.value()}, vm, *open.suitability);
  const bool has_own_files = !has_state && !tied_to.value().text.empty();
  if (!place.ok() && (claim.kind == ClaimKind::start || has_own_files)) return place.error();
  auto host = tied_to;
  if (place.ok()) host = *place.value().answer.host;
  if (!place.ok() && !has_state) host = host_without_room(*open.suitability);
  if (!host.ok()) return host.error();
  open.inhibitor.id.host = host.value();
  open.inhibitor.memory = place.ok() ? vm.memory : Kib{};
  if (claim.kind != ClaimKind::start) return true;
  open.starts = true;
  controller_.keep_definition(*claim.definition, {});
  controller_.command(
      input::CreateAsked{vm.vm, host.value(), vm.name, vm.memory, true, vm.binding});
  return true;
}

Broker::Step Broker::vm_rests(const Open& open) {
  const VmId& vm = open.claim.vm;
  if (open.claim.kind == ClaimKind::destroy && pool().migration_of(vm)) return end_migration(vm);
  const VmEntry& entry = pool().inventory.at(vm);
  if (pool().is_handed_over(vm)) return false;
  if (pool().is_in_repair(vm)) return refusal("the VM is " + to_text({ReasonCode::in_repair}));
  if (duplicate_on(entry))
    return refusal("the VM runs twice" + type_recover(pool().name_of_vm(vm), vm));
  if (pool().in_state(VmState::stranded).contains(vm) || entry.is_inherited() ||
      (ends_of(entry) && host_where(entry, ports::is_failed)))
    return Error{Errc::busy,
                 "the VM's migration is broken, or its end is unknown; see nemuri status"};
  return !pool().is_migrating(vm);
}

// A fence agent gives `virsh destroy` only 20 s, and a migration may take an hour.
Broker::Step Broker::end_migration(const VmId& vm) {
  if (std::string why = why_not_stop(pool(), vm, true); !why.empty())
    return Error{Errc::busy, std::move(why)};
  if (!pool().migration_of(vm)->switches_off()) controller_.command(input::StopAsked{vm, true});
  return false;
}

Broker::Step Broker::find_host(Open& open) const {
  if (open.starts) {
    const Host* host = pool().host_of_start(open.claim.vm);
    if (!host) return Error{Errc::busy, "its start has ended; see nemuri tail"};
    open.host = host->name();
    return host->starts.at(open.claim.vm).is_committed();
  }
  const auto vm = open.inhibitor.id.host.text.empty() ? find(open.claim.vm) : std::nullopt;
  const auto found = pool().hosts.find(vm ? vm->host : open.inhibitor.id.host);
  if (found == pool().hosts.end())
    return Error{Errc::vanished, "the VM or its host no longer exists"};
  const auto& [id, host] = *found;
  open.host = id;
  if (host.actor.connected() && uri_of(id).ok()) return true;
  const std::string why = why_stays_away(host);
  return why.empty() ? Step{false} : Error{Errc::busy, why};
}

void Broker::renew(Open& open) {
  open.inhibitor.until = loop_.now() + kInhibitorLease;
  controller_.command(input::InhibitAsked{open.inhibitor});
}

bool Broker::has_calls() const {
  return std::ranges::any_of(
      claims_, [](const auto& one) { return one.second.phase == Open::Phase::granted; });
}

void Broker::tick() {
  for (auto& [ticket, open] : claims_)
    if (open.inhibitor.until &&
        loop_.now() + kInhibitorLease >= *open.inhibitor.until + kRenewInhibitor)
      renew(open);
}

void Broker::release(Ticket claim, std::optional<Error> error) {
  const Open open = std::move(claims_.extract(claim).mapped());
  if (open.phase < Open::Phase::waiting) return;
  std::vector<Input> inputs = graces_after(open, !error || error->code != Errc::refused);
  if (const Host* host = open.starts ? pool().host_of_start(open.claim.vm) : nullptr) {
    input::ActDone done{host->name(), open.claim.vm, ports::DomainAct::start, {}};
    if (error) done.failure = {error->code, error->detail};
    inputs.emplace_back(std::move(done));
  }
  inputs.emplace_back(input::InhibitEnded{open.inhibitor.id});
  controller_.commands(std::move(inputs));
  if (open.starts) controller_.take_failed_start(open.claim.vm);  // the client knows it already
}

// One change is usually followed by more, and a failure by another attempt.
std::vector<Input> Broker::graces_after(const Open& open, bool changed) const {
  std::vector<Input> out;
  const auto add = [&](const InhibitorId& id, const char* what, Duration time, Kib memory) {
    const Inhibitor* known = pool().inhibitors.find(id);
    if (known && !open.starts) memory = std::max(memory, known->memory);
    out.emplace_back(input::InhibitAsked{{id,
                                          Inhibit::grace,
                                          Holder::nemuri,
                                          open.claim.who + what,
                                          loop_.now() + time,
                                          {},
                                          memory}});
  };
  const auto& vm = open.inhibitor.id.vm;
  if (vm && changed && open.claim.kind != ClaimKind::guest)
    add({vm, {}, kGraceName}, " has changed it",
        find(*vm) ? pool().settings.hold_manual : Duration{},
        open.starts ? Kib{} : open.inhibitor.memory);
  if (open.host && !(vm && pool().vms.contains(*vm)))
    add({{}, *open.host, kGraceName}, " has worked there", pool().settings.power.manual_grace, {});
  return out;
}

}  // namespace actors
