#include "tools/sim/experiments/baselines.h"

#include <algorithm>
#include <numeric>

#include "reactor/virtual_loop.h"
#include "tools/sim/experiments/power_floor.h"
#include "tools/sim/experiments/recorder.h"

namespace experiments {

using namespace drivers::sim;

namespace {

constexpr Duration kSecond{1'000};
constexpr std::int64_t kNsPerUcoreSecond = 1'000;
constexpr Ucores kUcoresPerCore = 1'000 * kUcoresPerMcore;

/// The CPU that each VM wants.
using Wanted = std::vector<Ucores>;

Scenario all_awake(Scenario scenario) {
  for (HostModel& host : scenario.hosts)
    host.asleep = false;
  return scenario;
}

Scenario each_on_its_own(const Scenario& scenario) {
  std::vector<HostModel> kinds;
  std::ranges::copy_if(scenario.hosts, std::back_inserter(kinds), [](const HostModel& host) {
    return host.plan.role == actors::Role::server;
  });
  if (kinds.empty()) kinds = scenario.hosts;
  Scenario out = scenario;
  out.hosts.clear();
  for (std::size_t vm = 0; vm < out.vms.size(); ++vm) {
    HostModel host = kinds[vm % kinds.size()];
    host.plan.name.text = "host-of-" + out.vms[vm].name;
    host.asleep = false;
    out.vms[vm].on = host.plan.name;
    out.hosts.push_back(std::move(host));
  }
  return out;
}

Second all_asleep(const Scenario& scenario) {
  Second out;
  for (const HostModel& host : scenario.hosts)
    out.hosts.push_back({.power = HostPower::asleep, .milliwatts = power_asleep(host), .vms = {}});
  return out;
}

// The floor knows only sums. The first hosts get equal parts of them, as the load of one VM.
Second at_floor(const Scenario& scenario, const PowerFloor& floor, const Wanted& wanted) {
  const PowerFloor::Least min = floor.at(wanted);
  Second out = all_asleep(scenario);
  for (std::int64_t n = 0; n < min.hosts_on; ++n) {
    const auto part = [&](std::int64_t sum) { return (sum + n) / min.hosts_on; };
    HostSecond& host = out.hosts[static_cast<std::size_t>(n)];
    host.power = HostPower::awake;
    host.idle_milliwatts = host.milliwatts + part(min.awake_mw);
    host.milliwatts = host.idle_milliwatts + part(min.load_mw);
    host.vms = {{0, part(min.served)}};
  }
  out.lost_ns = (std::reduce(wanted.begin(), wanted.end()) - min.served) * kNsPerUcoreSecond;
  if (out.lost_ns > 0) out.sla.lacking = kSecond;
  return out;
}

struct Room {
  Ucores cpu = 0;
  std::int64_t memory = 0;
};

// Returns the VMs of each host. A VM that fits nowhere goes to the host with the most free CPU.
std::vector<std::vector<VmCpu>> first_fit(const Scenario& scenario, const Wanted& wanted) {
  std::vector<Room> rooms;
  rooms.reserve(scenario.hosts.size());
  for (const HostModel& host : scenario.hosts)
    rooms.push_back({host.capacity.count * kUcoresPerMcore - host.overhead,
                     host.memory.count - scenario.settings.memory_reserve.count});
  const Ucores largest = std::ranges::max(rooms, {}, &Room::cpu).cpu;
  std::vector<std::vector<VmCpu>> out(rooms.size());
  for (std::size_t vm = 0; vm < wanted.size(); ++vm) {
    const Room need{std::min(wanted[vm], largest), scenario.vms[vm].memory.count};
    auto room = std::ranges::find_if(rooms, [&](const Room& free) {
      return need.cpu <= free.cpu && need.memory <= free.memory;
    });
    if (room == rooms.end()) room = std::ranges::max_element(rooms, {}, &Room::cpu);
    *room = {room->cpu - need.cpu, room->memory - need.memory};
    out[static_cast<std::size_t>(room - rooms.begin())].push_back({vm, wanted[vm]});
  }
  return out;
}

// The host's own overhead gets its CPU first, as in World. What VMs want beyond the rest is lost.
Second packed(const Scenario& scenario, const Wanted& wanted) {
  const auto vms = first_fit(scenario, wanted);
  Second out = all_asleep(scenario);
  for (std::size_t place = 0; place < vms.size(); ++place) {
    if (vms[place].empty()) continue;
    const HostModel& model = scenario.hosts[place];
    Ucores asked = model.overhead;
    for (const VmCpu& vm : vms[place])
      asked += vm.got;
    const Ucores used = std::min(asked, model.cores * kUcoresPerCore);
    out.hosts[place] = {
        .milliwatts = awake_power(model.power, used, model.capacity.count * kUcoresPerMcore),
        .idle_milliwatts = model.power.awake.front(),
        .vms = vms[place]};
    out.lost_ns += (asked - used) * kNsPerUcoreSecond;
    if (used < asked) out.sla.lacking += kSecond;
  }
  return out;
}

// Adds the switches and the sums. `sla` is then that of this second alone.
Second summed_up(Second second, const Scenario& scenario, const Wanted& wanted) {
  for (const SwitchModel& each : scenario.switches)
    second.milliwatts += second.switches.emplace_back(each.milliwatts);
  for (const HostSecond& host : second.hosts) {
    second.milliwatts += host.milliwatts;
    if (host.power == HostPower::awake) ++second.hosts_on;
  }
  second.sla.awake = second.hosts_on * kSecond;
  second.sla.asked_ns = std::reduce(wanted.begin(), wanted.end()) * kNsPerUcoreSecond;
  return second;
}

}  // namespace

void run_none(const Scenario& scenario, Observer& observer) {
  reactor::VirtualLoop loop;
  const bool paper = scenario.baseline == Baseline::paper;
  World world{loop, paper ? each_on_its_own(scenario) : all_awake(scenario)};
  const Migrator nobody_moves{loop, world, scenario.link};
  Recorder recorder{world, nobody_moves, scenario.switches, observer};
  for (Instant now{}; now <= Instant{scenario.length}; now += kSecond) {
    loop.run_until(now);
    recorder.look(now);
  }
}

// Each second has the loads of its beginning.
void run_ideal(const Scenario& scenario, Observer& observer) {
  reactor::VirtualLoop loop;
  World world{loop, scenario};
  const PowerFloor floor{scenario};
  Wanted wanted(scenario.vms.size(), -1);
  Second second;
  Sla each_second, so_far;
  for (Instant now{}; now <= Instant{scenario.length}; now += kSecond) {
    if (!std::ranges::equal(wanted, world.vms(), {}, {}, &Vm::wants)) {
      std::ranges::transform(world.vms(), wanted.begin(), &Vm::wants);
      second = summed_up(scenario.baseline == Baseline::paper ? packed(scenario, wanted)
                                                              : at_floor(scenario, floor, wanted),
                         scenario, wanted);
      each_second = second.sla;
      second.active.resize(second.hosts.size());
      std::iota(second.active.begin(), second.active.end(), 0);
    }
    loop.run_until(now);
    second.at = now.time_since_epoch();
    second.wanted = world.totals().wanted;
    if (now > Instant{}) so_far += each_second;
    second.sla = so_far;
    observer.second_over(second);
  }
}

}  // namespace experiments
