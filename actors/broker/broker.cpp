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
  const bool of_vm = claim.kind != ClaimKind::host && claim.kind != ClaimKind::all_hosts;
  Inhibitor inhibitor{{.name = fmt::format("call-{}-{}", controller_.reconciler().epoch(), ticket)},
                      of_vm ? Inhibit::all : Inhibit::sleep,
                      Holder::call,
                      claim.who + " is at work"};
  claims_.emplace(ticket, Open{std::move(claim), std::move(inhibitor)});
  return ticket;
}

std::optional<reactor::Result<ports::Grant>> Broker::poll(Ticket claim) {
  Open& open = claims_.at(claim);
  if (open.error) return *open.error;
  if (open.phase == Open::Phase::granted) {
    if (const auto& why = controller_.reconciler().why_not_leading())
      return refusal(kCannotAct + *why);
    return ports::Grant{open.claim.vm, open.hosts};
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
  Step step = open.phase == Open::Phase::queued ? begin(open) : true;
  if (step.ok() && step.value() && open.inhibitor.id.vm) step = vm_rests(open.claim.vm);
  if (step.ok() && step.value()) step = find_hosts(open);
  if (!step.ok() || !step.value()) return step;
  open.phase = Open::Phase::confirming;
  controller_.confirm([this, ticket](const auto& saved) {
    if (claims_.contains(ticket))
      claims_.at(ticket).phase = saved.ok() ? Open::Phase::granted : Open::Phase::waiting;
  });
  return true;
}

Broker::Step Broker::begin(Open& open) {
  ports::Claim& claim = open.claim;
  if (claim.kind == ClaimKind::host) {
    const auto host = claim.host.text.empty() ? any_host(pool()) : claim.host;
    if (!host.ok()) return host.error();
    open.inhibitor.id.host = host.value();
  } else if (claim.kind != ClaimKind::all_hosts) {
    const auto known = claim.definition ? vm_like(*claim.definition) : claim.vm;
    open.inhibitor.id.vm = claim.vm = known ? *known : claim.definition->vm;
    if (is_taken(open)) return false;
    if (Step step = known ? begin_with_vm(open) : begin_with_new_vm(open); !step.ok()) return step;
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
    return other.second.phase != Open::Phase::queued && its &&
           (its->name == claim.definition->name || its->vm == claim.vm);
  };
  const auto starts_it = [&](const auto& host) { return host.second.starts.contains(claim.vm); };
  return (claim.definition && std::ranges::any_of(claims_, defines_it)) ||
         (claim.kind == ClaimKind::start && std::ranges::any_of(pool().hosts, starts_it));
}

// If the VM runs already, libvirt says so. A VM that a client has just made cannot run on a silent
// host.
Broker::Step Broker::begin_with_vm(Open& open) {
  const auto vm = find(open.claim.vm);
  if (!vm) return Error{Errc::vanished, "the VM no longer exists"};
  if (open.claim.kind != ClaimKind::start || vm->active) return true;
  if (const Inhibitor* grace = pool().inhibitors.find({vm->id, {}, kGraceName});
      grace && grace->memory != Kib{} && !pool().is_in_repair(vm->id)) {
    open.starts_on = vm->host;
    controller_.command(input::CreateAsked{vm->id, vm->host, vm->name, grace->memory, true});
    return true;
  }
  const auto start =
      commands::accept({loop_.now(), controller_.reconciler()}, api::Start{{}, vm->id.text()});
  if (!start.ok()) return refusal(start.error().detail);
  open.starts_on = start.value().answer.host;
  controller_.command(input::StartAsked{vm->id, *open.starts_on, true});
  return true;
}

// Empty: all hosts have them.
reactor::Result<HostId> Broker::host_with_files(const ports::Claim& claim) const {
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

// A mere definition needs no room, so any host takes it if none has room.
Broker::Step Broker::begin_with_new_vm(Open& open) {
  const ports::Claim& claim = open.claim;
  const ports::VmRequirements& vm = *claim.definition;
  if (std::string why = why_not_create(pool(), vm.vm, clean_name(vm.name)); !why.empty())
    return refusal(std::move(why));
  const auto tied_to = host_with_files(claim);
  if (!tied_to.ok()) return tied_to.error();
  const bool is_free = tied_to.value().text.empty();
  const auto place = commands::accept({loop_.now(), controller_.reconciler()},
                                      api::Place{{}, {}, tied_to.value()}, vm);
  if (!place.ok() && (claim.kind == ClaimKind::start || !is_free)) return place.error();
  const auto host = place.ok() ? *place.value().answer.host : any_host(pool());
  if (!host.ok()) return host.error();
  open.inhibitor.id.host = host.value();
  open.inhibitor.memory = place.ok() ? vm.memory : Kib{};
  if (claim.kind != ClaimKind::start) return true;
  open.starts_on = host.value();
  controller_.command(
      input::CreateAsked{vm.vm, host.value(), vm.name, vm.memory, true, vm.binding});
  return true;
}

Broker::Step Broker::vm_rests(const VmId& vm) const {
  const VmEntry& entry = pool().inventory.at(vm);
  if (pool().is_in_repair(vm)) return refusal("the VM is " + to_text({ReasonCode::in_repair}));
  if (duplicate_on(entry))
    return refusal("the VM runs twice" + type_recover(pool().name_of_vm(vm), vm));
  if (pool().in_state(VmState::stranded).contains(vm) || entry.is_inherited() ||
      (ends_of(entry) && host_where(entry, ports::is_failed)))
    return Error{Errc::busy,
                 "the VM's migration is broken, or its end is unknown; see nemuri status"};
  return !pool().is_migrating(vm);
}

// Of all hosts, those that cannot come are left out.
Broker::Step Broker::find_hosts(Open& open) const {
  if (open.claim.kind == ClaimKind::all_hosts) {
    const auto comes = [](const Host* host) {
      return !host->actor.answers() && why_stays_away(*host).empty();
    };
    if (std::ranges::any_of(pool().in_order(), comes)) return false;
    open.hosts = hosts();
    return open.hosts.empty() ? Step{Error{Errc::busy, "no host answers; see nemuri status"}}
                              : true;
  }
  const auto vm = open.inhibitor.id.host.text.empty() ? find(open.claim.vm) : std::nullopt;
  const auto found =
      pool().hosts.find(open.starts_on.value_or(vm ? vm->host : open.inhibitor.id.host));
  if (found == pool().hosts.end())
    return Error{Errc::vanished, "the VM or its host no longer exists"};
  const auto& [id, host] = *found;
  open.hosts = {id};
  if (open.starts_on)
    return host.starts.contains(open.claim.vm) && host.starts.at(open.claim.vm).is_committed();
  if (host.actor.connected() && uri_of(id).ok()) return true;
  const std::string why = why_stays_away(host);
  return why.empty() ? Step{false} : Error{Errc::busy, why};
}

void Broker::note(const Change& change) {
  if (change.reason.code != ReasonCode::not_started) return;
  for (auto& [ticket, open] : claims_)
    if (open.starts_on && open.claim.vm.text() == change.id) {
      open.error = refusal(as_name(change.name) + " " + to_text(change.reason));
      open.starts_on.reset();
    }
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
  if (open.phase == Open::Phase::queued) return;
  std::vector<Input> inputs = graces_after(open, !error || error->code != Errc::refused);
  if (open.starts_on) {
    input::ActDone done{*open.starts_on, open.claim.vm, ports::DomainAct::start, {}};
    if (error) done.failure = {error->code, error->detail};
    inputs.emplace_back(std::move(done));
  }
  inputs.emplace_back(input::InhibitEnded{open.inhibitor.id});
  controller_.commands(std::move(inputs));
}

// One change is usually followed by more, and a failure by another attempt.
std::vector<Input> Broker::graces_after(const Open& open, bool changed) const {
  std::vector<Input> out;
  const auto add = [&](const InhibitorId& id, const char* what, Duration time, Kib memory) {
    const Inhibitor* known = pool().inhibitors.find(id);
    if (known && !open.starts_on) memory = std::max(memory, known->memory);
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
        open.starts_on ? Kib{} : open.inhibitor.memory);
  if (vm && pool().vms.contains(*vm)) return out;
  for (const HostId& host : open.hosts)
    add({{}, host, kGraceName}, " has worked there", pool().settings.power.manual_grace, {});
  return out;
}

}  // namespace actors
