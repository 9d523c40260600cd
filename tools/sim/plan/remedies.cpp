#include "tools/sim/plan/remedies.h"

#include <algorithm>
#include <ranges>

#include "tools/sim/experiments/shadow.h"

namespace planning {

namespace {

// A remedy that lets no more hosts sleep counts only if it saves this share of the pool's energy.
constexpr std::int64_t kNotableSavingPct = 2;

std::vector<Tie> ties_lifted_by(Remedy remedy) {
  switch (remedy) {
    case Remedy::cpu_model: return {Tie::host_cpu, Tie::cpu_model};
    case Remedy::shared_storage:
    case Remedy::local_disks: return {Tie::local_disk};
    case Remedy::bridged_network: return {Tie::local_network};
    case Remedy::no_host_devices: return {Tie::device};
    case Remedy::same_software: return {Tie::software};
    case Remedy::no_exclusions: return {Tie::left_alone};
    case Remedy::no_rules:
    case Remedy::no_spares:
    case Remedy::no_minimum:
    case Remedy::all_may_sleep:
    case Remedy::reclaim: break;
  }
  return {};
}

bool limits_placement(const actors::VmRule& rule) {
  return rule.together || rule.at_most > 0 || !rule.hosts.empty();
}

bool has_rule(const actors::Settings& settings, const sim::VmModel& vm) {
  std::vector<std::string> words = vm.labels;
  words.push_back(vm.id.value().text());
  return std::ranges::any_of(vm.labels, actors::ports::takes_a_name) ||
         std::ranges::any_of(settings.rules, [&](const actors::VmRule& rule) {
           return limits_placement(rule) && actors::is_named(rule.vms, vm.name, words);
         });
}

bool is_useful(const Picture& picture, Remedy remedy) {
  const actors::Settings& settings = picture.scenario.settings;
  if (remedy == Remedy::no_spares)
    return settings.power.failover_hosts > 0 || settings.power.reserve > 0;
  if (remedy == Remedy::no_minimum)
    return std::ranges::any_of(settings.schedule,
                               [](const auto& one) { return one.min_hosts > 0; });
  if (remedy == Remedy::reclaim) return !settings.reclaim && may_reclaim(settings);
  if (remedy == Remedy::local_disks && (settings.migration.local_disks || settings.manager))
    return false;
  return !subjects_of(picture, remedy).empty();
}

void take_disks_along(Picture& picture) {
  picture.scenario.settings.migration.local_disks = true;
  for (auto [vm, barriers] : std::views::zip(picture.scenario.vms, picture.barriers))
    if (std::ranges::contains(barriers, Tie::local_disk, &experiments::Barrier::tie))
      vm.local_disks = vm.memory * sim::kUsualDisksOfMemory;
}

void apply_remedy(Picture& picture, Remedy remedy) {
  sim::Scenario& scenario = picture.scenario;
  actors::Settings& settings = scenario.settings;
  if (remedy == Remedy::local_disks) take_disks_along(picture);
  for (const Tie tie : ties_lifted_by(remedy))
    lift(picture, tie);
  if (remedy == Remedy::no_rules) {
    std::erase_if(settings.rules, limits_placement);
    for (sim::VmModel& vm : scenario.vms)
      std::erase_if(vm.labels, actors::ports::takes_a_name);
  } else if (remedy == Remedy::no_spares) {
    settings.power.failover_hosts = 0;
    settings.power.reserve = 0;
  } else if (remedy == Remedy::no_minimum) {
    settings.schedule.clear();
  } else if (remedy == Remedy::all_may_sleep) {
    settings.power.never_sleep.clear();
    for (std::size_t place = 0; place < scenario.hosts.size(); ++place)
      scenario.hosts[place].plan.may_sleep = settings.hosts[place].may_sleep = true;
  } else if (remedy == Remedy::reclaim) {
    settings.reclaim = true;
    experiments::assume_swap(scenario);
  }
}

class GainFinder {
 public:
  GainFinder(const Picture& picture, const Level& level, const Settled& usual)
      : picture_(picture), level_(level), usual_(usual) {}

  Gain gain_of(std::vector<Remedy> remedies) const {
    Picture changed = picture_;
    for (const Remedy remedy : remedies)
      apply_remedy(changed, remedy);
    const Settled then = settle(changed, level_, usual_.placement);
    return {std::move(remedies),
            std::ssize(then.placement.asleep) - std::ssize(usual_.placement.asleep),
            usual_.power - then.power};
  }

  bool is_better(const Gain& one, const Gain& than) const {
    const actors::Milliwatts more = one.saves - than.saves;
    return (one.more_asleep > than.more_asleep && more > actors::Milliwatts{}) ||
           more * 100 > usual_.all_awake * kNotableSavingPct;
  }

  // Leaves out each remedy that the gain does not need, the last one first.
  Gain without_needless(Gain gain) const {
    for (const Remedy remedy : std::vector{gain.remedies} | std::views::reverse) {
      if (gain.remedies.size() <= 2) break;
      std::vector<Remedy> others = gain.remedies;
      std::erase(others, remedy);
      if (Gain smaller = gain_of(others); !is_better(gain, smaller)) gain = std::move(smaller);
    }
    return gain;
  }

 private:
  const Picture& picture_;
  const Level& level_;
  const Settled& usual_;
};

}  // namespace

std::vector<std::string> subjects_of(const Picture& picture, Remedy remedy) {
  const sim::Scenario& scenario = picture.scenario;
  const std::vector<Tie> ties = ties_lifted_by(remedy);
  const auto is_lifted = [&](const auto& barrier) {
    return std::ranges::contains(ties, barrier.tie);
  };
  std::vector<std::string> out;
  for (std::size_t place = 0; place < scenario.vms.size(); ++place)
    if (std::ranges::any_of(picture.barriers[place], is_lifted) ||
        (remedy == Remedy::no_rules && has_rule(scenario.settings, scenario.vms[place])))
      out.push_back(scenario.vms[place].name);
  std::ranges::sort(out);
  if (remedy != Remedy::all_may_sleep) return out;
  for (const sim::HostModel& host : scenario.hosts)
    if (!host.plan.may_sleep || never_sleeps(host.plan, scenario.settings.power))
      out.push_back(host.plan.name.text);
  return out;
}

std::vector<Gain> gains_of(const Picture& picture, const Level& level, const Settled& usual) {
  const GainFinder finder{picture, level, usual};
  std::vector<Remedy> useful;
  std::vector<Gain> out;
  for (std::size_t place = 0; place < names(Remedy{}).size(); ++place) {
    const auto remedy = static_cast<Remedy>(place);
    if (!is_useful(picture, remedy)) continue;
    useful.push_back(remedy);
    if (Gain gain = finder.gain_of({remedy}); finder.is_better(gain, {}))
      out.push_back(std::move(gain));
  }
  std::ranges::stable_sort(out, std::ranges::greater{}, &Gain::saves);
  if (useful.size() < 2) return out;
  const Gain all = finder.gain_of(useful);
  if (finder.is_better(all, out.empty() ? Gain{} : out.front()))
    out.push_back(finder.without_needless(all));
  return out;
}

}  // namespace planning
