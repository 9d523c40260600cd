#include "actors/reconciler/inhibitions.h"

#include <algorithm>

#include "actors/base/text.h"
#include "actors/pool/inhibited.h"
#include "actors/pool/schedule.h"

namespace actors {

namespace {

// A snapshot may be meant to stay, and people forget consoles. A longer backup has the image open.
constexpr std::chrono::hours kOverlayLasts{4}, kConsoleLasts{8};
// An inhibitor of the schedule that an operator has ended returns after this time at the latest.
constexpr std::chrono::hours kScheduleSuspended{24};

InhibitorId inhibitor_id(const HostId& host, const ports::VmUse& use) {
  return {use.vm, host, std::string{name_of(use.kind)}};
}

// A program that reads some image needs only its host.
Inhibitor inhibitor_for(reactor::Instant now, const HostId& host, const ports::VmUse& use) {
  Inhibitor out{inhibitor_id(host, use), use.vm ? Inhibit::all : Inhibit::sleep, Holder::agent,
                use.what};
  if (use.kind == ports::UseKind::overlay) out.until = now + kOverlayLasts;
  if (use.kind == ports::UseKind::console && use.vm) {
    out.what = Inhibit::grace;
    out.until = now + kConsoleLasts;
  }
  return out;
}

/// Copies, because the caller changes the list.
std::vector<Inhibitor> inhibitors_where(Inhibitors::List list, const auto& is_so) {
  std::vector<Inhibitor> out;
  std::ranges::copy_if(list, std::back_inserter(out), is_so);
  return out;
}

}  // namespace

// Our own inhibitors are the newest, and Redis may have lost them.
void Inhibitions::load(const input::Leading& event) {
  for (const Inhibitor& own : pool_.inhibitors.all())
    context_.ask(effect::SaveInhibitor{own.id});
  for (const Inhibitor& saved : event.inhibitors)
    if (!pool_.inhibitors.find(saved.id)) pool_.inhibitors.put(saved);
}

void Inhibitions::begin(Inhibitor inhibitor) {
  const Inhibitor* known = pool_.inhibitors.find(inhibitor.id);
  const bool renews = known && known->is_leased();
  const PoolState before = guard_.state();
  inhibitor.since = renews ? known->since : context_.now;
  pool_.inhibitors.put(inhibitor);
  if (!renews) changed(inhibitor, before, inhibitor.reason());
}

void Inhibitions::take(const input::InhibitEnded& event) {
  const Inhibitor* known = pool_.inhibitors.find(event.id);
  if (!known) return;
  Inhibitor ended = *known;
  end(ended, "has ended");
  if (ended.holder != Holder::schedule) return;
  // It stays in the list without an effect. Otherwise the schedule would begin it again at once.
  ended.what = Inhibit::nothing;
  ended.until =
      std::min(ended.until.value_or(reactor::Instant::max()), context_.now + kScheduleSuspended);
  pool_.inhibitors.put(std::move(ended));
}

// A use stays in the list while its agent reports it. Otherwise it would begin again.
void Inhibitions::end(const Inhibitor& inhibitor, const char* how) {
  const PoolState before = guard_.state();
  pool_.inhibitors.erase(inhibitor.id);
  if (inhibitor.what == Inhibit::nothing) return;
  if (inhibitor.holder == Holder::agent)
    pool_.inhibitors.put({inhibitor.id, Inhibit::nothing, Holder::agent, inhibitor.why});
  changed(inhibitor, before,
          inhibitor.what == Inhibit::pause
              ? Reason{ReasonCode::pause_over}
              : Reason{ReasonCode::inhibitor_over, {}, as_name(inhibitor.id.name), how});
}

// A backup script usually goes on after it has closed an image, so its host and its VM get a grace.
void Inhibitions::take(const input::InfoRead& event) {
  const Host* host = pool_.find(event.host);
  if (!host || !event.info || !host->actor.info()) return;
  const std::vector<ports::VmUse>& uses = host->actor.info()->uses;
  const auto has_ended = [&](const Inhibitor& one) {
    return one.holder == Holder::agent && one.id.host == event.host &&
           std::ranges::none_of(
               uses, [&](const auto& use) { return inhibitor_id(event.host, use) == one.id; });
  };
  for (const Inhibitor& one : inhibitors_where(pool_.inhibitors.all(), has_ended)) {
    end(one, "has ended");
    pool_.inhibitors.erase(one.id);
    if (!one.wakes()) continue;
    pool_.inhibitors.give_grace({{}, event.host}, "a program used a VM or an image there",
                                context_.now, context_.now + pool_.settings.power.manual_grace);
    if (one.id.vm)
      pool_.inhibitors.give_grace({one.id.vm}, "a program has used it", context_.now,
                                  context_.now + pool_.settings.hold_manual);
  }
  add_uses(event.host, uses);
}

// The check before a migration is newer than the host's info.
void Inhibitions::take(const input::AgentReply& event) {
  const Host* host = event.reply.probe ? pool_.find(event.reply.host) : nullptr;
  if (!host) return;
  for (const ports::VmUse& use : event.reply.probe->uses)
    if (use.vm && host->use.residents.contains(*use.vm)) add_uses(host->name(), {use});
}

// Each new overlay has its own time.
void Inhibitions::add_uses(const HostId& host, const std::vector<ports::VmUse>& uses) {
  for (const ports::VmUse& use : uses) {
    const Inhibitor* known = pool_.inhibitors.find(inhibitor_id(host, use));
    if (!known || (use.kind == ports::UseKind::overlay && known->why != use.what))
      begin(inhibitor_for(context_.now, host, use));
  }
}

void Inhibitions::configure() {
  schedule_at_ = {};
  const reactor::Instant latest = context_.now + pool_.settings.hold_manual;
  const auto too_long = [&](const Inhibitor& one) {
    return one.holder == Holder::nemuri && one.until > latest;
  };
  for (Inhibitor& one : inhibitors_where(pool_.inhibitors.of_vms(), too_long)) {
    one.until = latest;
    pool_.inhibitors.put(one);
  }
}

// Makes the inhibitors of the schedule equal to those that it demands now. A new controller may not
// know all VMs yet, so it keeps the inhibitors of the unknown ones until it has met their hosts.
void Inhibitions::follow_schedule() {
  constexpr Duration kEvery{1'000};
  if (context_.now < schedule_at_ || guard_.why_not_leading()) return;
  if (!pool_.settings.schedule.empty()) schedule_at_ = context_.now + kEvery;
  const auto wanted = scheduled_inhibitors(context_.now, pool_);
  const auto has_ended = [&](const Inhibitor& one) {
    if (one.holder != Holder::schedule || wanted.contains(one.id)) return false;
    const auto vm = one.id.vm ? pool_.vms.find(*one.id.vm) : pool_.vms.end();
    if (vm != pool_.vms.end()) return vm->second.requirements.has_value();  // with its labels
    return !one.id.vm || guard_.synced();
  };
  for (const Inhibitor& one : inhibitors_where(pool_.inhibitors.all(), has_ended))
    end(one, "has ended");
  for (const auto& [id, next] : wanted) {
    const Inhibitor* known = pool_.inhibitors.find(id);
    if (known && known->what == Inhibit::nothing) continue;
    if (!known || known->why != next.why || known->until != next.until) begin(next);
  }
}

// Nobody can renew a lease while no controller leads. Only follow_schedule() ends an inhibitor of
// the schedule, so that no gap opens between two entries that follow each other.
bool Inhibitions::is_over(const Inhibitor& inhibitor) const {
  if (inhibitor.holder == Holder::schedule && inhibitor.what != Inhibit::nothing) return false;
  if (inhibitor.is_leased() &&
      (guard_.why_not_leading() || context_.now < context_.leads_since + kInhibitorLease))
    return false;
  const HostId& host = inhibitor.id.host;
  const bool host_has_left = !host.text.empty() && !pool_.hosts.contains(host);
  return host_has_left || (inhibitor.until && context_.now >= *inhibitor.until);
}

void Inhibitions::tick() {
  for (const Inhibitor& one :
       inhibitors_where(pool_.inhibitors.all(), [this](const auto& it) { return is_over(it); }))
    end(one, "has expired");
  follow_schedule();
}

void Inhibitions::save() {
  for (const InhibitorId& id : pool_.inhibitors.take_changed())
    context_.ask(effect::SaveInhibitor{id});
}

// Such a move would keep its ticket, and wake its target.
void Inhibitions::call_off_moves(const Host& host) {
  for (const VmId& vm : std::set{host.use.leaving})
    if (const Inhibitor* one = keeps_in_place(pool_, vm, pool_.vms.at(vm).actor.motive()))
      vms_.tell(vm, Refused{.why = one->reason()});
}

// Graces and calls are too frequent for the tail.
void Inhibitions::changed(const Inhibitor& inhibitor, PoolState before, Reason why) {
  const bool says = inhibitor.holder != Holder::nemuri && inhibitor.holder != Holder::call;
  const HostId where = host_of(pool_, inhibitor);
  Host* host = pool_.find(where);
  if (inhibitor.id.vm || !where.text.empty()) {
    if (says && inhibitor.id.vm) context_.report(*inhibitor.id.vm, where, why);
    if (!host) return;
    if (says && !inhibitor.id.vm) host->actor.report(context_.host_context(), std::move(why));
    context_.touch_use(*host);
    return call_off_moves(*host);
  }
  if (says) context_.report_pool(std::move(why), name_of(guard_.state())).from = name_of(before);
  context_.touch_all();
  for (const auto& [id, each] : pool_.hosts)
    call_off_moves(each);
}

}  // namespace actors
