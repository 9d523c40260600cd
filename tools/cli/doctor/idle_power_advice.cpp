// Source: Linux's Documentation/admin-guide/pm/, the pages cpufreq, intel_pstate, amd-pstate and
// cpuidle; the profiles of tuned 2.25.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <sstream>
#include <string_view>

#include "actors/base/text.h"
#include "tools/cli/doctor/host_advice.h"

namespace doctor {

using actors::ports::CpuPower;

namespace {

/// A setting that wastes power, and how to change it.
struct Waste {
  std::string what, fix;
  friend auto operator<=>(const Waste&, const Waste&) = default;
};

constexpr std::string_view kEachPolicy = "/sys/devices/system/cpu/cpufreq/policy*";

// These profiles forbid deep idle states by `force_latency`, which no file of /sys shows.
bool limits_idle_states(const std::string& profiles) {
  constexpr auto kLimiting = std::to_array<std::string_view>(
      {"accelerator-performance", "cpu-partitioning", "hpc-compute", "latency-performance", "mssql",
       "network-latency", "postgresql", "realtime", "realtime-virtual-host", "sap-hana",
       "virtual-host"});
  std::istringstream words{profiles};
  for (std::string profile; words >> profile;)
    if (std::ranges::count(kLimiting, profile) > 0) return true;
  return false;
}

// tuned would undo a change by hand at its next start, so its profile is the setting to change.
// A profile that saves power sets neither value to "performance", whatever its name is.
std::optional<Waste> waste_by_tuned(const CpuPower& cpu) {
  if (cpu.tuned_profile.empty()) return std::nullopt;
  const bool is_fast = cpu.governor == "performance" || cpu.energy_preference == "performance";
  const bool stays_awake = limits_idle_states(cpu.tuned_profile);
  if (!is_fast && !stays_awake) return std::nullopt;
  std::vector<std::string> effects;
  if (is_fast) effects.emplace_back("the CPUs are set to `performance`");
  if (stays_awake) effects.emplace_back("the deepest idle states are forbidden");
  std::string fix = "tuned-adm profile balanced";
  if (cpu.tuned_profile == "balanced")
    fix = "systemctl restart tuned; something else has changed its settings";
  return Waste{fmt::format("with tuned's profile {}, {}", actors::as_name(cpu.tuned_profile),
                           fmt::join(effects, ", and ")),
               fix};
}

// These two drivers let the CPU follow its load if the governor is `powersave`. With all other
// drivers, `powersave` would keep the CPU at its lowest frequency, and slow the VMs down.
std::string_view saving_governor(const std::string& driver) {
  return driver == "intel_pstate" || driver == "amd-pstate-epp" ? "powersave" : "schedutil";
}

// The order matters: Linux refuses another energy preference while the governor is `performance`.
void add_frequency_settings(const CpuPower& cpu, std::vector<Waste>& out) {
  if (cpu.governor == "performance")
    out.push_back({"the CPU governor is `performance`",
                   fmt::format("echo {0} | tee {1}/scaling_governor; to keep it, add "
                               "cpufreq.default_governor={0} to the kernel's command line",
                               saving_governor(cpu.frequency_driver), kEachPolicy)});
  if (cpu.energy_preference == "performance")
    out.push_back(
        {"the CPUs' energy preference is `performance`",
         fmt::format("echo balance_performance | tee {}/energy_performance_preference; to "
                     "keep it, install tuned, and type: tuned-adm profile balanced",
                     kEachPolicy)});
  if (cpu.has_fixed_frequency)
    out.push_back({"the CPUs may not lower their frequency",
                   fmt::format("for p in {}; do cat $p/cpuinfo_min_freq >$p/scaling_min_freq; done",
                               kEachPolicy)});
}

std::optional<Waste> waste_by_idle_states(const CpuPower& cpu) {
  if (cpu.enabled_deep_states > 0) return std::nullopt;
  if (cpu.deep_states > 0)
    return Waste{"the CPUs' deep idle states are disabled",
                 "echo 0 | tee /sys/devices/system/cpu/cpu*/cpuidle/state*/disable"};
  if (!cpu.idle_option.empty())
    return Waste{fmt::format("the kernel was started with {}, and uses no deep idle state",
                             actors::as_name(cpu.idle_option)),
                 "remove that from the kernel's command line, and reboot"};
  return Waste{"the firmware offers no deep idle state",
               "enable C-states in the firmware's setup, or choose a power profile there that "
               "saves energy"};
}

std::vector<Waste> wastes_of(const CpuPower& cpu) {
  std::vector<Waste> out;
  if (const auto tuned = waste_by_tuned(cpu))
    out.push_back(*tuned);
  else
    add_frequency_settings(cpu, out);
  if (cpu.frequency_driver.empty())
    out.push_back(
        {"the firmware controls the CPUs' frequency, and may keep it at the maximum",
         "if the power profile in the firmware's setup is for maximum performance, choose "
         "one that leaves the control to the operating system"});
  if (const auto idle = waste_by_idle_states(cpu)) out.push_back(*idle);
  return out;
}

}  // namespace

std::vector<std::string> advice_on_idle_power(const PoolSeen& pool) {
  std::map<std::vector<Waste>, std::string> hosts_by_wastes;
  for (const HostSeen& host : pool.hosts) {
    if (!host.info || !host.info->facts) continue;
    const auto& cpu = host.info->facts->cpu_power;
    if (cpu) hosts_by_wastes[wastes_of(*cpu)] += " " + host.host.text;
  }
  std::vector<std::string> out;
  for (const auto& [wastes, hosts] : hosts_by_wastes) {
    if (wastes.empty()) continue;
    std::string text = "These hosts may use more power than they need while they are idle:" + hosts;
    for (const Waste& waste : wastes)
      text += fmt::format("\n  why: {}\n  fix: {}", waste.what, waste.fix);
    out.push_back(std::move(text));
  }
  return out;
}

}  // namespace doctor
