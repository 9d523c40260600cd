#include "tools/sim/experiments/recorder.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace experiments {

using namespace drivers::sim;

namespace {

bool is_on(HostPower power) {
  return power != HostPower::asleep && power != HostPower::off;
}

// The mean CPU use for `ns` of CPU time in `ms` milliseconds.
Ucores mean(std::int64_t ns, std::int64_t ms) {
  return ms > 0 ? ns / ms : 0;
}

}  // namespace

Recorder::Recorder(World& world, const Migrator& migrator, const std::vector<SwitchModel>& switches,
                   Observer& observer)
    : world_(world), migrator_(migrator), observer_(observer), counted_(world.hosts().size()) {
  second_.hosts.resize(world.hosts().size());
  for (const SwitchModel& each : switches)
    second_.switches.push_back(each.milliwatts);
}

void Recorder::look(Instant now) {
  const Duration passed = now.time_since_epoch() - second_.at;
  second_.at = now.time_since_epoch();
  second_.active.clear();
  const Instant long_ago = now - 2 * passed;
  std::size_t place = 0;
  for (const Host& host : world_.hosts()) {
    if (is_on(host.power) || host.since >= long_ago)
      look_at_host(second_.active.emplace_back(place), passed.count());
    ++place;
  }
  sum_up();
  observer_.second_over(second_);
}

void Recorder::look_at_host(std::size_t place, std::int64_t ms) {
  const Host& host = world_.hosts()[place];
  HostSecond& out = second_.hosts[place];
  Counted& counted = counted_[place];
  const Duration skipped = second_.at - Duration{ms} - std::exchange(counted.at, second_.at);
  counted.energy_uj += out.milliwatts * skipped.count();  // it has slept meanwhile
  hosts_mw_ -= out.milliwatts;
  world_.counted(place);
  const std::int64_t drawn = host.energy_uj - std::exchange(counted.energy_uj, host.energy_uj);
  out.power = host.power;
  out.milliwatts = ms > 0 ? drawn / ms : host.milliwatts;  // the mean, like a real meter
  hosts_mw_ += out.milliwatts;
  out.idle_milliwatts = host.model.power.awake.front();
  out.own = mean(host.cpu_ns - std::exchange(counted.cpu_ns, host.cpu_ns), ms);
  out.moving = host.power == HostPower::awake ? host.moving : 0;
  const Ucores capacity = host.model.capacity.count * kUcoresPerMcore;
  out.migration_milliwatts = awake_power(host.model.power, host.used, capacity) -
                             awake_power(host.model.power, host.used - out.moving, capacity);
  look_at_vms(place, ms);
}

// Domains keep their order in the host's list, and new ones are added at its end. So this goes
// through the old and the new list only once. It misses a domain that came and went meanwhile.
void Recorder::look_at_vms(std::size_t place, std::int64_t ms) {
  const Host& host = world_.hosts()[place];
  HostSecond& out = second_.hosts[place];
  std::vector<Counter>& counters = counted_[place].vms;
  if (out.vms.size() == counters.size() && ms > 0 &&
      std::ranges::equal(counters, host.domains, {}, &Counter::vm, &Domain::vm)) {
    for (std::size_t i = 0; Counter & counter : counters) {
      const std::int64_t before = std::exchange(counter.cpu_ns, host.domains[i].cpu_ns);
      out.own -= out.vms[i++].got = (counter.cpu_ns - before) / ms;
    }
    return;
  }
  out.vms.clear();
  before_.swap(counters);
  counters.clear();
  auto before = before_.begin();
  const auto pass_one_that_left = [&] {
    const LeftBehind& left = world_.vms()[before->vm].left;
    if (left.host == place) look_at_vm(out, before->vm, left.cpu_ns - before->cpu_ns, ms);
    ++before;
  };
  for (const Domain& domain : host.domains) {
    while (before != before_.end() && before->vm != domain.vm)
      pass_one_that_left();
    const std::int64_t from = before == before_.end() ? 0 : (before++)->cpu_ns;
    counters.push_back({domain.vm, domain.cpu_ns});
    look_at_vm(out, domain.vm, domain.cpu_ns - from, ms);
  }
  while (before != before_.end())
    pass_one_that_left();
}

void Recorder::look_at_vm(HostSecond& out, std::size_t vm, std::int64_t cpu_ns, std::int64_t ms) {
  out.vms.push_back({vm, mean(cpu_ns, ms)});
  out.own -= out.vms.back().got;
}

void Recorder::sum_up() {
  second_.hosts_on = std::ranges::count_if(
      second_.active, [this](std::size_t host) { return is_on(second_.hosts[host].power); });
  second_.milliwatts = std::accumulate(second_.switches.begin(), second_.switches.end(), hosts_mw_);
  const Totals& totals = world_.totals();
  second_.sla = totals.sla;
  second_.wanted = totals.wanted;
  second_.lost_ns = totals.lost_ns - std::exchange(lost_ns_, totals.lost_ns);
  second_.migrations = static_cast<std::int64_t>(migrator_.under_way());
}

}  // namespace experiments
