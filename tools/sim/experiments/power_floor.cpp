#include "tools/sim/experiments/power_floor.h"

#include <algorithm>
#include <cmath>

#include "drivers/sim/world.h"

namespace experiments {

using namespace drivers::sim;

namespace {

/// The CPU that VMs can get on a host, and a straight line that is nowhere above its power curve.
struct PowerLine {
  Ucores cpu = 0;
  double awake_mw = 0;  ///< without load, beyond its power asleep
  double load_mw = 0;   ///< what a load of `cpu` adds
};

PowerLine line_of(const HostModel& host) {
  const Ucores capacity = host.capacity.count * kUcoresPerMcore;
  const Ucores cpu = std::max(host.cores * 1'000 * kUcoresPerMcore - host.overhead, Ucores{1});
  const auto power = [&](Ucores load) {
    return static_cast<double>(awake_power(host.power, host.overhead + load, capacity) -
                               power_asleep(host));
  };
  PowerLine out{cpu, std::min(power(0), power(cpu)), std::max(power(cpu) - power(0), 0.0)};
  const std::int64_t steps = std::ssize(host.power.awake) - 1;
  for (std::int64_t step = 1; step < steps; ++step) {
    const Ucores load = std::clamp(capacity * step / steps - host.overhead, Ucores{0}, cpu);
    const double share = static_cast<double>(load) / static_cast<double>(cpu);
    out.awake_mw = std::min(out.awake_mw, power(load) - out.load_mw * share);
  }
  return out;
}

// The least memory that an admission counts for this VM, in KiB.
std::int64_t min_memory(const VmModel& vm, const actors::Settings& settings) {
  return (settings.reclaim ? minimum_of(vm) : vm.memory).count;
}

}  // namespace

void PowerFloor::Offers::add(std::int64_t amount, double price) {
  if (amount > 0)
    by_unit_price_.emplace(price / static_cast<double>(amount), std::pair{amount, price});
}

double PowerFloor::Offers::cheapest(std::int64_t amount) const {
  double sum = 0;
  for (auto next = by_unit_price_.begin(); next != by_unit_price_.end() && amount > 0; ++next) {
    const auto [offered, price] = next->second;
    sum += price * static_cast<double>(std::min(amount, offered)) / static_cast<double>(offered);
    amount -= offered;
  }
  return sum;
}

// A host can begin with more VMs than its admission would accept, and it may keep them.
PowerFloor::PowerFloor(const Scenario& scenario) {
  const actors::Settings& settings = scenario.settings;
  std::map<HostId, std::int64_t> at_first;
  std::int64_t smallest = INT64_MAX;
  for (const VmModel& vm : scenario.vms) {
    const std::int64_t memory = min_memory(vm, settings);
    at_first[vm.on] += memory;
    memory_ += memory;
    smallest = std::min(smallest, memory);
  }
  for (const HostModel& host : scenario.hosts) {
    const std::int64_t memory =
        std::max(host.memory.count - settings.memory_reserve.count, at_first[host.plan.name]);
    const bool may_sleep = host.plan.may_sleep && !never_sleeps(host.plan, settings.power);
    const bool stays_on = !may_sleep && !host.asleep;
    if (stays_on || memory >= smallest) add(host, memory, stays_on);
  }
}

void PowerFloor::add(const HostModel& host, std::int64_t memory, bool stays_on) {
  const PowerLine line = line_of(host);
  const double hosts = stays_on ? 0 : 1, awake_mw = stays_on ? 0 : line.awake_mw;
  all_cpu_ += line.cpu;
  largest_cpu_ = std::max(largest_cpu_, line.cpu);
  hosts_for_cpu_.add(line.cpu, hosts);
  hosts_for_memory_.add(memory, hosts);
  awake_mw_for_memory_.add(memory, awake_mw);
  load_mw_for_cpu_.add(line.cpu, line.load_mw);
  all_mw_for_cpu_.add(line.cpu, awake_mw + line.load_mw);
  if (!stays_on) return awake_mw_for_hosts_.add(1, awake_mw);
  ++always_on_.hosts_on;
  always_on_.awake_mw += std::llround(line.awake_mw);
}

// Each argument of the last std::max is a lower bound. They differ only if the hosts differ.
PowerFloor::Least PowerFloor::at(const std::vector<Ucores>& wanted) const {
  Ucores cpu = 0;
  for (const Ucores of_vm : wanted)
    cpu = std::min(cpu + std::min(of_vm, largest_cpu_), all_cpu_);
  const std::int64_t hosts = std::llround(
      std::ceil(std::max(hosts_for_cpu_.cheapest(cpu), hosts_for_memory_.cheapest(memory_))));
  const double load_mw = load_mw_for_cpu_.cheapest(cpu);
  const double awake_mw =
      std::max({awake_mw_for_hosts_.cheapest(hosts), awake_mw_for_memory_.cheapest(memory_),
                all_mw_for_cpu_.cheapest(cpu) - load_mw});
  return {.hosts_on = always_on_.hosts_on + hosts,
          .awake_mw = always_on_.awake_mw + std::llround(awake_mw),
          .load_mw = std::llround(load_mw),
          .served = cpu};
}

}  // namespace experiments
