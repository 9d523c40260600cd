#include "tools/sim/plan/settle.h"

#include <algorithm>

#include "actors/base/json_text.h"
#include "actors/policy/tuning.h"
#include "tools/sim/experiments/simulation.h"

namespace planning {

namespace {

using namespace std::chrono_literals;
using actors::HostId;

// A pool that is still restless after this time counts as it is then.
constexpr Duration kLongestRun = 6h;

// A real pool needs up to a day to come to rest, and a day of 200 VMs costs ten seconds of CPU. So
// the run leaves out the waits that only delay the result. The guests change their memory faster by
// the same factor as the link gets faster, so that a precopy that would not end still does not.
// Local disks shrink, but the planner still keeps CPU free for them.
void speed_up(sim::Scenario& scenario) {
  constexpr std::int64_t kFastLinkBytes = 1'250'000'000;
  const std::int64_t factor = std::max<std::int64_t>(kFastLinkBytes / scenario.link.bytes_s, 1);
  scenario.link = {.bytes_s = scenario.link.bytes_s * factor};
  scenario.link.cpu_per_100mb_s /= factor;
  for (sim::VmModel& vm : scenario.vms) {
    vm.dirty_bytes *= factor;
    vm.local_disks = std::min(vm.local_disks, actors::tuning::kSlowDisks + actors::ports::kMib);
  }

  actors::Settings& settings = scenario.settings;
  settings.assumed_quiet = actors::tuning::kMaxHorizonBonus;
  settings.hold_default = std::min<Duration>(settings.hold_default, 20s);
  settings.flapping.max_per_hour = 0;
  settings.power.idle_before_sleep = settings.power.min_awake = {};
  settings.power.max_cycles = 0;
  settings.cold_after = 2min;
  settings.swap_writes_pct *= 100;
}

// The policy empties a host only some boot times after its last VM has arrived, and each review
// tries only a few hosts.
Duration time_without_changes(const sim::Scenario& scenario) {
  Duration slowest{};
  for (const sim::HostModel& host : scenario.hosts)
    slowest = std::max(slowest, host.resume_takes);
  const Duration of_reclaim = scenario.settings.reclaim ? scenario.settings.cold_after : Duration{};
  return actors::tuning::kPowerCycleFactor * slowest + 2 * actors::tuning::kMaxSettleTime +
         of_reclaim + actors::tuning::kMaxReviewInterval * std::ssize(scenario.hosts) / 3;
}

bool is_at_work(const actors::Pool& pool) {
  return !pool.migrations.empty() || std::ranges::any_of(pool.in_order(), [](const auto* host) {
    return host->swap.wanted_room > actors::Kib{};
  });
}

sim::Scenario at_level(const Picture& picture, const Level& level, const Placement& from) {
  sim::Scenario out = scenario_of(picture);
  for (std::size_t place = 0; place < out.vms.size(); ++place) {
    sim::VmModel& vm = out.vms[place];
    vm.on = from.of_vms[place];
    vm.load = std::vector{sim::LoadStep{{}, level.load_of(vm).count * actors::kUcoresPerMcore}};
  }
  for (sim::HostModel& host : out.hosts)
    host.asleep = from.asleep.contains(host.plan.name) && host.plan.may_sleep &&
                  !never_sleeps(host.plan, out.settings.power);
  return out;
}

actors::ports::Writes knowledge_at(const Picture& picture, const Level& level) {
  actors::ports::Writes out = picture.host_records;
  const std::int64_t last_slot = picture.scenario.wall / actors::kSlot - 1;
  for (const sim::VmModel& vm : picture.scenario.vms)
    out.push_back({actors::ports::Table::histories, vm.id.value().text(),
                   actors::json_text(level.history_of(vm, last_slot))});
  return out;
}

Placement run_to_rest(const Picture& picture, const Level& level, const Placement& from,
                      std::int64_t min_hosts) {
  sim::Scenario scenario = at_level(picture, level, from);
  scenario.settings.schedule.clear();
  if (min_hosts > 0) scenario.settings.schedule.push_back({.min_hosts = min_hosts});
  speed_up(scenario);

  bool has_changed = false;
  const auto note = [&](const actors::Change& line) { has_changed |= line.from != line.to; };
  experiments::Simulation simulation{scenario, {.journal = false, .changed = note}};
  simulation.models().store().apply(knowledge_at(picture, level));
  const Duration enough = time_without_changes(scenario);
  for (Duration now{}, changed_at{}; now < changed_at + enough && now < kLongestRun;) {
    simulation.run_until(reactor::Instant{now += 30s});
    if (std::exchange(has_changed, false) || is_at_work(simulation.reconciler().pool()))
      changed_at = now;
  }

  const sim::World& world = simulation.models().world();
  Placement out = from;
  for (std::size_t vm = 0; vm < world.vms().size(); ++vm)
    if (const auto& on = world.vms()[vm].on; !on.empty())
      out.of_vms[vm] = world.hosts()[on.front()].model.plan.name;
  out.asleep.clear();
  for (const sim::Host& host : world.hosts())
    if (host.power == sim::HostPower::asleep) out.asleep.insert(host.model.plan.name);
  return out;
}

actors::Milliwatts power_of(const Picture& picture, const Level& level,
                            const Placement& placement) {
  std::map<HostId, actors::Mcores> loads;
  for (std::size_t vm = 0; vm < placement.of_vms.size(); ++vm)
    loads[placement.of_vms[vm]] += level.load_of(picture.scenario.vms[vm]);
  actors::Milliwatts sum;
  for (const sim::HostModel& host : picture.scenario.hosts) {
    const std::int64_t used = loads[host.plan.name].count + host.overhead / actors::kUcoresPerMcore;
    sum.count +=
        placement.asleep.contains(host.plan.name)
            ? power_asleep(host)
            : awake_power(host.power, std::min(used, host.capacity.count), host.capacity.count);
  }
  return sum;
}

constexpr Duration kQuarterHour = 15min;
constexpr std::int64_t kQuartersOfWeek = std::chrono::weeks{1} / kQuarterHour;

// For each minimum of hosts, the number of quarter hours of a week in which it counts.
std::map<std::int64_t, std::int64_t> minimums_of_week(const actors::Settings& settings) {
  std::map<std::int64_t, std::int64_t> out;
  for (std::int64_t quarter = 0; quarter < kQuartersOfWeek; ++quarter) {
    std::int64_t minimum = 0;
    for (const actors::ScheduleEntry& entry : settings.schedule)
      if (entry.time.contains(kQuarterHour * quarter)) minimum = std::max(minimum, entry.min_hosts);
    ++out[minimum];
  }
  return out;
}

}  // namespace

Placement real_placement(const Picture& picture) {
  Placement out;
  for (const sim::VmModel& vm : picture.scenario.vms)
    out.of_vms.push_back(vm.on);
  for (const sim::HostModel& host : picture.scenario.hosts)
    if (host.asleep) out.asleep.insert(host.plan.name);
  return out;
}

actors::Milliwatts power_with_all_awake(const Picture& picture, const Level& level) {
  return power_of(picture, level, {real_placement(picture).of_vms});
}

// The minimums come in rising order. One that the pool meets anyway needs no run of its own.
Settled settle(const Picture& picture, const Level& level, const Placement& from) {
  Settled out{.all_awake = power_with_all_awake(picture, level)};
  std::optional<Placement> last;
  for (const auto& [minimum, quarters] : minimums_of_week(picture.scenario.settings)) {
    const bool is_first = !last;
    if (is_first || minimum > out.most_awake)
      last = run_to_rest(picture, level, last.value_or(from), minimum);
    if (is_first) out.placement = *last;
    out.most_awake = std::ssize(picture.scenario.hosts) - std::ssize(last->asleep);
    out.power += power_of(picture, level, *last) * quarters;
  }
  out.power = out.power / kQuartersOfWeek;
  return out;
}

}  // namespace planning
