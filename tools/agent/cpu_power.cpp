// Source: Linux's Documentation/admin-guide/pm/, the pages cpufreq, intel_pstate and cpuidle.
#include "tools/agent/cpu_power.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <string_view>

#include "actors/base/text.h"
#include "tools/agent/files.h"

namespace tools::agent {

namespace {

// The file lists the numbers of the CPU's features. 0x9F is X86_FEATURE_HYPERVISOR.
bool is_real_x86(const std::string& cpus) {
  const std::string alias = first_word(cpus + "/modalias");
  return alias.starts_with("cpu:type:x86") && !alias.contains(",009F");
}

void read_frequency(const std::string& folder, actors::ports::CpuPower& into) {
  into.frequency_driver = first_word(folder + "/scaling_driver");
  into.governor = first_word(folder + "/scaling_governor");
  into.energy_preference = first_word(folder + "/energy_performance_preference");
  const auto lowest_possible = read_number(folder + "/cpuinfo_min_freq");
  const auto lowest_allowed = read_number(folder + "/scaling_min_freq");
  const auto highest_allowed = read_number(folder + "/scaling_max_freq");
  into.has_fixed_frequency = lowest_possible && highest_allowed &&
                             lowest_allowed > lowest_possible && lowest_allowed >= highest_allowed;
}

// The drivers name the states differently, so their exit latency tells which are deep. C1 and C1E
// need at most 10 µs (drivers/idle/intel_idle.c).
void read_idle_states(const std::filesystem::path& folder, actors::ports::CpuPower& into) {
  constexpr std::int64_t kMaxShallowLatencyUs = 10;
  for (const std::string& state : names_in(folder)) {
    if (read_number(folder / state / "latency").value_or(0) <= kMaxShallowLatencyUs) continue;
    ++into.deep_states;
    if (read_number(folder / state / "disable") != 1) ++into.enabled_deep_states;
  }
}

std::string idle_option_in(std::string_view command_line) {
  constexpr auto kOptions = std::to_array<std::string_view>(
      {"idle=poll", "idle=halt",
       "cpuidle.off=", "processor.max_cstate=", "intel_idle.max_cstate="});
  std::string out;
  std::string_view words = next_line(command_line);
  for (auto word = next_word(words); !word.empty(); word = next_word(words))
    if (std::ranges::any_of(kOptions, [&](auto option) { return word.starts_with(option); }))
      out.append(out.empty() ? "" : " ").append(word);
  return out;
}

// The file with the profile stays when tuned ends. The paths are from tuned's consts.py.
std::string tuned_profile(const AgentSettings& settings) {
  const auto pid = read_number(settings.tuned_pid);
  if (!pid || !read_file(settings.proc + '/' + std::to_string(*pid) + "/comm")) return {};
  const std::string text = read_file(settings.tuned_profile).value_or("");
  return text.substr(0, text.find('\n'));
}

}  // namespace

std::optional<actors::ports::CpuPower> read_cpu_power(const AgentSettings& settings) {
  const std::string cpus = settings.sys + "/devices/system/cpu";
  if (!is_real_x86(cpus)) return std::nullopt;
  actors::ports::CpuPower out;
  read_frequency(cpus + "/cpu0/cpufreq", out);
  read_idle_states(cpus + "/cpu0/cpuidle", out);
  out.idle_option = idle_option_in(read_file(settings.proc + "/cmdline").value_or(""));
  out.tuned_profile = tuned_profile(settings);
  actors::clean_texts(out);
  return out;
}

}  // namespace tools::agent
