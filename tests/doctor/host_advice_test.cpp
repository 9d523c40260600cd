// The doctor's advice on hosts, from what their agents report.
#include "tools/cli/doctor/host_advice.h"

#include <doctest/doctest.h>

namespace host_advice_test {

using actors::ports::CpuPower;
using actors::ports::HostFacts;

/// The hosts are called h1, h2, and so on.
doctor::PoolSeen pool_with(const std::vector<HostFacts>& facts) {
  doctor::PoolSeen pool;
  for (const HostFacts& one : facts) {
    doctor::HostSeen& host = pool.hosts.emplace_back();
    host.host = {"h" + std::to_string(pool.hosts.size())};
    host.info.emplace().facts = one;
  }
  return pool;
}

HostFacts facts_with(const CpuPower& cpu) {
  HostFacts facts;
  facts.cpu_power = cpu;
  return facts;
}

CpuPower saving_cpu() {
  return {.frequency_driver = "intel_pstate",
          .governor = "powersave",
          .energy_preference = "balance_performance",
          .deep_states = 1,
          .enabled_deep_states = 1};
}

struct OneHost {
  std::string advice() const {
    const auto all = doctor::advice_on_idle_power(pool_with({facts_with(cpu)}));
    return all.empty() ? "" : all.front();
  }
  bool says(const std::string& words) const { return advice().contains(words); }

  CpuPower cpu = saving_cpu();
};

TEST_CASE_FIXTURE(OneHost, "idle power: a host that saves gets no advice, with or without tuned") {
  CHECK(advice().empty());
  cpu.tuned_profile = "balanced";
  CHECK(advice().empty());
  CHECK(doctor::advice_on_idle_power(pool_with({HostFacts{}})).empty());  // a VM, or an old agent
}

TEST_CASE_FIXTURE(OneHost, "idle power: the advised governor follows the load with each driver") {
  cpu.governor = cpu.energy_preference = "performance";
  CHECK(says("echo powersave |"));
  CHECK(says("echo balance_performance |"));
  CHECK(advice().find("scaling_governor") < advice().find("energy_performance_preference"));
  for (const char* driver : {"acpi-cpufreq", "intel_cpufreq", "amd-pstate"}) {
    cpu.frequency_driver = driver;
    CHECK(says("echo schedutil |"));
  }
}

TEST_CASE_FIXTURE(OneHost, "idle power: if tuned has made a setting, the fix is another profile") {
  cpu.tuned_profile = "virtual-host";
  CHECK(says("virtual-host, the deepest idle states are forbidden"));
  cpu.governor = "performance";
  cpu.tuned_profile = "our-own";
  CHECK(says("fix: tuned-adm profile balanced"));
  CHECK_FALSE(says("scaling_governor"));
}

TEST_CASE_FIXTURE(OneHost, "idle power: missing deep states are blamed on what has removed them") {
  cpu.enabled_deep_states = 0;
  CHECK(says("cpuidle/state*/disable"));
  cpu.deep_states = 0;
  CHECK(says("enable C-states in the firmware"));
  cpu.idle_option = "idle=poll";
  CHECK(says("idle=poll"));
  CHECK_FALSE(says("firmware"));
}

TEST_CASE_FIXTURE(OneHost, "idle power: a frequency that Linux cannot lower") {
  cpu.has_fixed_frequency = true;
  CHECK(says("scaling_min_freq"));
  cpu = {.deep_states = 1, .enabled_deep_states = 1};
  CHECK(says("the firmware controls"));
}

TEST_CASE("idle power: equal hosts share one text") {
  CpuPower fast = saving_cpu();
  fast.governor = "performance";
  const auto advice = doctor::advice_on_idle_power(
      pool_with({facts_with(fast), facts_with(saving_cpu()), facts_with(fast)}));
  REQUIRE(advice.size() == 1);
  CHECK(advice[0].contains("idle: h1 h3\n"));
}

TEST_CASE("locks: each mount without working locks is named once, with its hosts") {
  HostFacts nfs3;
  nfs3.lockless_mounts = std::vector<std::string>{"/srv/vms"};
  const auto advice = doctor::advice_on_locks(pool_with({nfs3, HostFacts{}, nfs3}));
  REQUIRE(advice.size() == 1);
  CHECK(advice[0].starts_with("/srv/vms is mounted by NFSv3, or with local locks, on: h1 h3\n"));
  CHECK(doctor::advice_on_locks(pool_with({HostFacts{}})).empty());
}

TEST_CASE("locks: a VM whose definition could not be read is named") {
  doctor::PoolSeen pool = pool_with({HostFacts{}});
  pool.hosts[0].unread = {"web1"};
  CHECK(doctor::advice_on_unread_vms(pool).at(0).starts_with("web1 on h1 is not checked"));
}

TEST_CASE("doctor: it says what a host lacks for memory.reclaim") {
  constexpr actors::Kib kGib{1 << 20};
  const auto advice = [&](const std::optional<actors::ports::SwapSpace>& swap) {
    HostFacts facts;
    facts.swap = swap;
    doctor::PoolSeen pool = pool_with({facts, facts});
    for (doctor::HostSeen& host : pool.hosts)
      host.info->memory = kGib * 251 - actors::ports::kMib;
    const auto all = doctor::advice_on_swap(pool);
    REQUIRE(all.size() <= 1);
    return all.empty() ? "" : all.front();
  };
  const auto has = [](const std::string& text, const char* part) {
    CHECK_MESSAGE(text.contains(part), text);
  };
  for (const char* part :
       {"no swap on: h1 h2", "fallocate -l 251G", "pri=7379", "zswap", "crypttab"})
    has(advice(actors::ports::SwapSpace{}), part);
  has(advice(std::nullopt), "upgrade nemuri-agent");
  has(advice({{.fault = "sdb is a rotating disk"}}), "why: sdb is a rotating disk");
  has(advice({{.size = kGib * 8, .is_encrypted = true}}), "enlarge it to 251 GiB");
  has(advice({{.size = kGib * 251}}), "not encrypted on: h1 h2");
  CHECK(advice({{.size = kGib * 251, .is_encrypted = true}}).empty());
}

}  // namespace host_advice_test
