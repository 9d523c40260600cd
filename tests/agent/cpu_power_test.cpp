// What the agent reads about the CPUs' power saving, from a /sys of files.
#include "tools/agent/cpu_power.h"

#include <doctest/doctest.h>

#include "tests/agent/fake_kernel.h"

namespace cpu_power_test {

using actors::ports::CpuPower;

/// An Intel server with Linux's defaults.
struct Server : FakeKernel {
  Server() {
    write("devices/system/cpu/modalias",
          "cpu:type:x86,ven0000fam0006mod0055:feature:,0000,009E,00C0\n");
    cpu("cpufreq/scaling_driver", "intel_pstate");
    cpu("cpufreq/scaling_governor", "powersave");
    cpu("cpufreq/energy_performance_preference", "balance_performance");
    cpu("cpufreq/cpuinfo_min_freq", "800000");
    cpu("cpufreq/scaling_min_freq", "800000");
    cpu("cpufreq/scaling_max_freq", "3000000");
    int number = 0;
    for (const char* latency_us : {"0", "2", "10", "133"}) {  // POLL, C1, C1E, C6
      const std::string state = "cpuidle/state" + std::to_string(number++);
      cpu(state + "/latency", latency_us);
      cpu(state + "/disable", "0");
    }
    write("cmdline", "root=/dev/sda1 ro quiet\n");
  }
  void cpu(const std::string& file, const std::string& value) const {
    write("devices/system/cpu/cpu0/" + file, value + '\n');
  }
  std::optional<CpuPower> reading() const {
    tools::agent::AgentSettings settings;
    settings.sys = settings.proc = sys();
    settings.tuned_pid = sys() + "/tuned.pid";
    settings.tuned_profile = sys() + "/active_profile";
    return tools::agent::read_cpu_power(settings);
  }
  CpuPower power() const { return reading().value_or(CpuPower{}); }
};

TEST_CASE_FIXTURE(Server, "CPU power: the driver, the governor and the deep idle states") {
  CHECK(power() == CpuPower{.frequency_driver = "intel_pstate",
                            .governor = "powersave",
                            .energy_preference = "balance_performance",
                            .deep_states = 1,
                            .enabled_deep_states = 1});
  cpu("cpuidle/state3/disable", "1");
  CHECK(power().enabled_deep_states == 0);
  cpu("cpufreq/scaling_min_freq", "3000000");
  CHECK(power().has_fixed_frequency);
  write("cmdline", "ro intel_idle.max_cstate=0 quiet idle=poll\n");
  CHECK(power().idle_option == "intel_idle.max_cstate=0 idle=poll");
}

TEST_CASE_FIXTURE(Server, "CPU power: tuned's profile counts only while tuned runs") {
  write("active_profile", "virtual-host intel-sst\n");
  write("tuned.pid", "77");
  CHECK(power().tuned_profile.empty());
  write("77/comm", "tuned\n");
  CHECK(power().tuned_profile == "virtual-host intel-sst");
}

TEST_CASE_FIXTURE(Server,
                  "CPU power: a server without drivers reports that, and a VM reports nothing") {
  remove("devices/system/cpu/cpu0");
  CHECK(reading() == CpuPower{});
  write("devices/system/cpu/modalias",
        "cpu:type:x86,ven0000fam0006mod0055:feature:,0000,009F,00C0\n");
  CHECK_FALSE(reading());
}

}  // namespace cpu_power_test
