// Pools of any size, for the benchmarks and for tests/sim/growth_test.py.
#pragma once

#include <string>

#include "drivers/sim/scenario.h"

namespace fleet {

using drivers::sim::Duration;

inline constexpr std::int64_t kGib = 1 << 20;  ///< in KiB

/// Mostly idle, sometimes busy, for 5 min each, like PlanetLab's VMs: 12 % of a core on
/// average.
inline drivers::sim::LoadModes load() {
  constexpr drivers::sim::Ucores kPercent = 10'000;
  return {.active_pct = 5,
          .active_from = 60 * kPercent,
          .active_to = 100 * kPercent,
          .idle_from = 1 * kPercent,
          .idle_to = 15 * kPercent,
          .lasts_from = Duration{200'000},
          .lasts_to = Duration{400'000}};
}

/// With `pack`, all hosts are alike and half full. With `paper2011`, every fifth host is a
/// warehouse node, and some of these are overloaded. The server nodes sleep.
inline drivers::sim::Scenario scenario(const std::string& policy, int hosts, Duration length,
                                       int vms_per_host = 20) {
  drivers::sim::Scenario out;
  out.settings.policy = policy;
  out.link.bytes_s = 1'250'000'000;
  out.length = length;
  const bool equal = policy == "pack";
  const int used_one_in = equal ? 1 : 5, vms = vms_per_host * used_one_in;
  for (int place = 0; place < hosts; ++place) {
    drivers::sim::HostModel& host = out.hosts.emplace_back();
    host.plan.name = {"host" + std::to_string(place)};
    host.asleep = place % used_one_in != 0;
    host.plan.role = equal || host.asleep ? actors::Role::server : actors::Role::warehouse;
    host.cores = equal ? vms / 5 : vms / 7;
    host.capacity = {host.cores * 1'000};
    host.memory = {2 * kGib * vms};
    out.settings.hosts.push_back(host.plan);
    for (int vm = 0; !host.asleep && vm < vms; ++vm)
      out.vms.push_back({.name = "vm" + std::to_string(out.vms.size()),
                         .on = host.plan.name,
                         .memory = {kGib},
                         .load = load()});
  }
  return out;
}

}  // namespace fleet
