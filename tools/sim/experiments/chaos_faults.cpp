#include "tools/sim/experiments/chaos_faults.h"

#include <algorithm>

namespace experiments {

using namespace drivers::sim;

using reactor::Random;

namespace {

constexpr Duration kMinute{60'000};
constexpr Duration kShortest{1'000};  // faults and deeds begin at least this long before `calm`

Duration lasts(Random& random, FaultKind kind) {
  switch (kind) {
    case FaultKind::host_crash: return ms(random, 10'000, 40'000);
    case FaultKind::controller_killed: return ms(random, 100, 15'000);
    case FaultKind::redis_gone:
    case FaultKind::redis_emptied: return ms(random, 100, 20'000);
    default: return Duration{500} + random.waiting(Duration{15'000});
  }
}

FaultKind kind(Random& random) {
  return static_cast<FaultKind>(random.between(0, static_cast<int>(FaultKind::controller_killed)));
}

Fault fault(Random random, Duration at, const std::vector<HostModel>& hosts) {
  Fault out{.kind = kind(random), .host = {}, .at = at};
  const bool some_host = fault_of(out.kind) == FaultOf::host ||
                         (fault_of(out.kind) == FaultOf::either && random.chance(500));
  if (some_host) out.host = random.pick(hosts).plan.name;
  out.until = at + lasts(random, out.kind);
  if (has_size(out.kind)) out.by = ms(random, 500, 12'000);
  return out;
}

bool overlaps(const Fault& one, const Fault& other) {
  return one.kind == other.kind && one.host == other.host && one.at < other.until &&
         other.at < one.until;
}

std::size_t place(Random& random, std::size_t count) {
  return static_cast<std::size_t>(random.between(0, static_cast<std::int64_t>(count) - 1));
}

ManualAction deed(Random random, Duration at, const Scenario& scenario) {
  ManualAction out{.kind = static_cast<ManualActionKind>(
                       random.between(0, static_cast<int>(ManualActionKind::job))),
                   .vm = place(random, scenario.vms.size()),
                   .to = place(random, scenario.hosts.size()),
                   .at = at};
  const bool ends = out.kind == ManualActionKind::undefine || out.kind == ManualActionKind::job;
  const bool stays = random.chance(250) && !ends;
  if (!stays) out.until = at + Duration{500} + random.waiting(Duration{20'000});
  return out;
}

// Somebody migrates a VM and stops it, about when a fault hides this from the
// controller.
void add_unseen_deeds(Random random, const Scenario& scenario, Duration calm,
                      std::vector<ManualAction>& deeds) {
  constexpr std::array kHiding{FaultKind::controller_killed, FaultKind::libvirtd_killed,
                               FaultKind::link_lost};
  constexpr std::array kStops{ManualActionKind::destroy, ManualActionKind::shut_down,
                              ManualActionKind::save};
  const auto fault =
      std::ranges::find(scenario.faults, kHiding.at(place(random, kHiding.size())), &Fault::kind);
  if (fault == scenario.faults.end()) return;
  const Duration at = std::max(fault->at - ms(random, 0, 8'000), kShortest);
  const Duration stop = at + ms(random, 0, 8'000);
  if (stop > calm - kShortest) return;
  const std::size_t vm = place(random, scenario.vms.size());
  std::erase_if(deeds,
                [&](const ManualAction& other) { return other.vm == vm && other.until > at; });
  deeds.push_back({ManualActionKind::migrate, vm, place(random, scenario.hosts.size()), at});
  deeds.push_back({kStops.at(place(random, kStops.size())), vm, 0, stop});
}

// These deeds need a postcopy, so they seldom happen. They block no other deeds on the VM.
ManualAction late_destroy(ManualActionKind kind, Random random, const Scenario& scenario,
                          Duration calm) {
  return {.kind = kind,
          .vm = place(random, scenario.vms.size()),
          .at = ms(random, 0, (calm / 2).count())};
}

// True if the host gets its power back while it is cut off. Only a BMC could tell nemuri of that,
// and without one the operator's word must hold (docs/limits.md).
bool boots_unseen(const std::vector<Fault>& faults, const actors::HostId& host) {
  return std::ranges::any_of(faults, [&](const Fault& loss) {
    const auto hides_its_end = [&](const Fault& cut) {
      return cut.kind == FaultKind::link_lost && cut.host == host && cut.at <= loss.until &&
             loss.until < cut.until;
    };
    return loss.host == host && std::ranges::contains(kPowerLosses, loss.kind) &&
           std::ranges::any_of(faults, hides_its_end);
  });
}

}  // namespace

std::vector<ManualAction> draw_deeds(Random random, std::int64_t rate, const Scenario& scenario,
                                     Duration calm) {
  std::vector<ManualAction> out;
  if (rate <= 0 || scenario.vms.empty()) return out;
  const Duration mean = kMinute / rate;
  std::uint64_t number = 0;
  for (Duration at = random.waiting(mean); at < calm - kShortest; at += random.waiting(mean)) {
    ManualAction next = deed(random.branch(number++), at, scenario);
    if (next.until < Duration::max()) next.until = std::min(next.until, calm);
    const auto busy = [&](const ManualAction& other) {
      return other.vm == next.vm && other.until > at;
    };
    if (std::ranges::none_of(out, busy)) out.push_back(next);
  }
  add_unseen_deeds(random.branch(number), scenario, calm, out);
  for (const ManualActionKind kind :
       {ManualActionKind::destroy_source, ManualActionKind::destroy_remains})
    out.push_back(late_destroy(kind, random.branch(++number), scenario, calm));
  return out;
}

std::vector<Fault> draw_faults(Random random, std::int64_t rate, const Scenario& scenario,
                               Duration calm) {
  std::vector<Fault> out;
  if (rate <= 0) return out;
  const Duration mean = kMinute / rate;
  std::uint64_t number = 0;
  for (Duration at = random.waiting(mean); at < calm - kShortest; at += random.waiting(mean)) {
    Fault next = fault(random.branch(number++), at, scenario.hosts);
    next.until = std::min(next.until, calm);
    const auto same = [&](const Fault& other) { return overlaps(next, other); };
    if (std::ranges::none_of(out, same) && std::ranges::none_of(scenario.faults, same))
      out.push_back(next);
  }
  if (scenario.seed % 10 == 1 && !out.empty()) {  // every tenth seed has a takeover
    const Duration at = ms(random, 0, (calm - kShortest).count());
    out.push_back({FaultKind::lease_lost, {}, at, std::min(at + ms(random, 100, 20'000), calm)});
  }
  return out;
}

actors::api::Recover draw_recover(Random& random, Models& models, const actors::Pool& pool) {
  const World& world = models.world();
  const auto any_host = [&] { return random.pick(world.hosts()).model.plan.name; };
  std::vector names{any_host().text};
  for (const auto& [id, host] : pool.hosts)
    if (!is_usable(host.actor.state()) || host.actor.in_maintenance()) names.push_back(id.text);
  for (const Vm& vm : world.vms())
    if (vm.lost || vm.on.size() != 1 || vm.defined_on != std::set{vm.on[0]})
      names.push_back(vm.id.text());
  actors::api::Recover out{{}, random.pick(names), {.host_is_off = random.chance(500)}};
  if (const auto host = world.find(actors::HostId{out.name})) {
    const Host& there = world.hosts()[*host];
    // The operator lies only where the BMC will still object when nemuri reads it.
    const auto may_mislead = [&](const Fault& fault) {
      return fault.kind == FaultKind::bmc_stale && fault.host == there.model.plan.name;
    };
    const bool bmc_objects = (there.model.s3 || there.model.plan.reads_power) &&
                             models.wake().bmc_owner(*host) == host &&
                             std::ranges::none_of(models.faults().all(), may_mislead);
    out.options.host_is_off &=
        bmc_objects || (there.power == HostPower::off &&
                        !boots_unseen(models.faults().all(), there.model.plan.name));
    return out;
  }
  if (random.chance(300)) out.options.keep = any_host();
  if (random.chance(300)) out.options.on = any_host();
  out.options.give_up = random.chance(300);
  return out;
}

}  // namespace experiments
