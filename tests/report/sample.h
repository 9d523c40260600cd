// Hand-made reports, as a run of the simulation would give them.
#pragma once

#include "tools/sim/report/recorder.h"

namespace tests {

inline report::Pool pool_of(int warehouses, int servers, int vms) {
  report::Pool pool;
  for (int i = 0; i < warehouses + servers; ++i)
    pool.hosts.push_back(
        {"pm" + std::to_string(i), i < warehouses ? "warehouse" : "server", 1'000});
  pool.switches = {"switch0", "switch1"};
  for (int i = 0; i < vms; ++i)
    pool.vms.push_back("vm" + std::to_string(i));
  return pool;
}

inline report::Figures figures(std::int64_t seed, double energy_j, double saved,
                               double eliminated) {
  return {{"seed", seed},          {"energy_j", energy_j},
          {"saved_pct", saved},    {"eliminated_pct", eliminated},
          {"lost_cpu_s", 12.5},    {"migrations", 14},
          {"hosts_on_mean", 3.25}, {"downtime_ms_p99", 212},
          {"slatah_pct", 1.25},    {"pdm_pct", 0.0625}};
}

/// Around this run; `width`: in percent of each figure.
inline std::map<std::string, report::Spread> spreads(const report::Figures& run, double width) {
  std::map<std::string, report::Spread> out;
  for (const auto& [name, figure] : run)
    out[name] = {*figure * (1 - width / 100), *figure, *figure * (1 + width / 100)};
  return out;
}

}  // namespace tests
