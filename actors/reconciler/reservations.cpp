#include "actors/reconciler/reservations.h"

#include "actors/pool/memory.h"

namespace actors {

namespace {

constexpr Duration kReserveEvery{10'000};
constexpr Duration kNeedExpires{60'000};        // longer than a guest's reboot
constexpr std::int64_t kWindowsToLearn = 30;    // a guest that has just booted needs too little
constexpr std::int64_t kReservationSteps = 64;  // of a VM's size, so that plans seldom change

// The memory of a host's other programs always changes a little.
bool is_about_the_same(ports::MemoryPlan plan, const ports::MemoryPlan& sent) {
  if (std::abs((plan.limit - sent.limit).count) < sent.limit.count / 200) plan.limit = sent.limit;
  return plan == sent;
}

}  // namespace

void Reservations::update() {
  for (Host* host : context_.queue.hosts()) {
    if (!pool_.settings.reclaim && host->use.reclaimable == Kib{} && host->load.balloons() == Kib{})
      continue;
    cancel_precopies(*host);
    const bool is_behind = host->load.balloons() > host->use.reclaimable;  // after a restart
    if (!host->load.take_need_rose() && !is_behind && context_.now < host->reserve_memory_at)
      continue;
    host->reserve_memory_at = context_.now + kReserveEvery;
    for (const VmId& id : std::vector{host->use.sorted}) {
      Vm& vm = pool_.vms.at(id);
      const Kib next = reclaimable(*host, id, vm);
      if (std::exchange(vm.reclaimable, next) != next && pool_.index(id)) context_.touch_use(*host);
    }
  }
}

// A new controller trusts the balloons that it finds, until it knows better.
Kib Reservations::reclaimable(const Host& host, const VmId& id, Vm& vm) const {
  if (!pool_.settings.reclaim || pool_.settings.dry_run) return {};
  const ports::GuestMemory guest = host.load.guest(id);
  const bool may_be_silent = pool_.is_migrating(id) ||
                             vm.manual_action == ReasonCode::paused_by_owner ||
                             waits_for_memory(vm) || vm.manual_action == ReasonCode::arrived_paused;
  if (guest.need > Kib{} || !vm.need_at || may_be_silent) vm.need_at = context_.now;
  if (context_.now >= *vm.need_at + kNeedExpires) {
    vm.need_since.reset();
    return {};
  }
  if (guest.need == Kib{} || !vm.requirements)
    return vm.need_since ? vm.reclaimable : std::min(guest.balloon, vm.max_memory);
  const reactor::Instant learned = context_.now - pool_.settings.window * kWindowsToLearn;
  if (!vm.need_since) vm.need_since = guest.balloon > Kib{} ? learned : context_.now;
  if (vm.need_since > learned || !why_not_reclaimed(pool_, id).empty()) return {};
  const LoadHistory* history = pool_.history.find(id);
  const Kib peak = std::max(host.load.peak_need(id), history ? history->needs().expected() : Kib{});
  const Kib reserved = std::max(peak + margin_of(vm), minimum_of(pool_, id));
  const Kib step = std::max(vm.max_memory / kReservationSteps, Kib{1});
  return step * (std::max(vm.max_memory - reserved, Kib{}).count / step.count);
}

// A guest gets no memory during its migration. But on a host that is short, a cancel would not
// help.
void Reservations::cancel_precopies(const Host& host) {
  for (const VmId& id : std::set{host.use.leaving}) {
    const Vm& vm = pool_.vms.at(id);
    const bool must_leave = vm.last_error && !saves_power(vm.actor.motive());  // its guest may lie
    if (runs_short(pool_, id) && !must_leave && !is_short_of_memory(pool_, host))
      migrations_.cancel(id, "its guest needs more memory at once");
  }
}

bool Reservations::leaves_squeezed(const VmId& vm) const {
  const Host* target = pool_.find(pool_.vms.at(vm).place.target);
  return target && needs_balloons(pool_, *target);
}

// A plan also lets the agent of a host that runs out of memory pause a VM.
bool Reservations::needs_plan(const Host& host) const {
  if (pool_.settings.dry_run) return false;
  if (host.load.balloons() > Kib{} || is_short_of_memory(pool_, host)) return true;
  return host.use.reclaimable > Kib{} &&
         (needs_balloons(pool_, host) ||
          std::ranges::any_of(host.use.leaving,
                              [this](const VmId& vm) { return leaves_squeezed(vm); }));
}

// The agent counts each guest with its whole size. So the limit includes the huge pages of these
// VMs.
ports::MemoryPlan Reservations::plan_for(const Host& host) const {
  ports::MemoryPlan out{std::max(memory_for_vms(pool_, host) - pool_.beyond_reserve(host), Kib{}),
                        pool_.settings.vm_overhead};
  out.limit += host.use.huge_pages;
  if (host.use.huge_pages > Kib{}) out.huge_pages = host.use.huge_pages;
  const auto add_arrival = [&](const VmId& id, Kib ordinary,
                               const std::optional<ports::Binding>& binding) {
    const Kib huge_pages = binding ? binding->huge_pages() : Kib{};
    out.arrivals.push_back({id, ordinary + huge_pages});
    out.limit += huge_pages;
  };
  for (const VmId& id : host.use.sorted) {
    const Vm& vm = pool_.vms.at(id);
    const Kib reserved = vm.max_memory - std::min(vm.reclaimable, vm.max_memory);
    if (is_excluded(pool_.settings, id, vm)) out.excluded.push_back(id);
    if (!vm.requirements || (reserved == vm.max_memory && host.load.guest(id).balloon == Kib{}))
      continue;
    const Kib minimum = std::min(minimum_of(pool_, id), reserved);
    out.guests.push_back({id, reserved, minimum, vm.requirements->balloon, leaves_squeezed(id)});
  }
  for (const VmId& id : host.use.coming)
    add_arrival(id, pool_.memory_of(id) - out.overhead, pool_.vms.at(id).binding());
  for (const auto& [id, start] : host.starts)
    add_arrival(id, start.memory(), start.binding());
  return out;
}

// When a host needs no plan any more, it gets a last one. Else its agent would keep room for old
// arrivals.
void Reservations::send(Host& host) {
  const bool needed = needs_plan(host);
  if ((!needed && !host.memory_plan) || !host.actor.answers()) return;
  SentMemoryPlan next{plan_for(host), context_.now, host.actor.info()->up_since};
  if (const auto& sent = host.memory_plan; needed && sent && sent->up_since == next.up_since &&
                                           context_.now < sent->at + ports::MemoryPlan::kRepeat &&
                                           is_about_the_same(next.plan, sent->plan))
    return;
  ports::AgentCommand command{ports::CommandKind::plan_memory,
                              host.actor.boot(),
                              host.actor.epoch_for(context_.epoch),
                              ports::kProbeTimeout,
                              {}};
  command.memory = next.plan;
  context_.ask(effect::SendCommand{host.name(), std::move(command)});
  host.memory_plan = needed ? std::optional{std::move(next)} : std::nullopt;
}

}  // namespace actors
