// The forecast of a dry run, against a run of the same scenario in which nemuri acts.
#include "tools/sim/experiments/shadow.h"

#include <doctest/doctest.h>

#include "actors/base/json.h"
#include "tools/sim/experiments/simulation.h"

using namespace drivers::sim;
using namespace std::chrono_literals;
namespace {

using experiments::Savings;
using experiments::Shadow;
using experiments::Simulation;
using reactor::Instant;

// Rack servers of two kinds that boot for four minutes, and a peak of load in the middle.
const std::string kRack = R"(
length: 90m
link: {bandwidth_mb_s: 115}
hosts:
  - {name: first, cores: 8, memory: 32GiB, may_sleep: false, watts: {idle: 100W, full: 250W}}
  - {name: "old{n}", count: 2, cores: 8, memory: 32GiB, overhead: 10%, s3: false,
     suspend_takes: 1m, resume_takes: 4m, watts: {idle: 180W, full: 300W, off: 12W}}
  - {name: new, cores: 8, memory: 32GiB, s3: false,
     suspend_takes: 1m, resume_takes: 4m, watts: {idle: 70W, full: 200W, off: 8W}}
vms:
  - {name: "vm{n}", count: 8, on: [first, old0, old1, new], vcpus: 2, memory: 2GiB, dirty_mb_s: 5,
     load: [{at: 0s, cpu: 10%}, {at: 30m, cpu: 170%}, {at: 50m, cpu: 15%}]}
)";

const std::string kThree = R"(
length: 10m
link: {bandwidth_mb_s: 115}
hosts: [{name: "h{n}", count: 3, cores: 4, memory: 9GiB}]
vms:
  - {name: "vm{n}", count: 3, on: [h0, h1, h2], memory: 2GiB, resident: 25%, load: [{at: 0s, cpu: 5%}]}
)";

Scenario scenario_of(const std::string& text, const std::vector<Override>& changes, bool dry_run) {
  auto read = read_scenario(text, changes);
  if (const auto* faults = std::get_if<drivers::config::Faults>(&read))
    FAIL(drivers::config::to_text(*faults, "scenario"));
  std::get<Scenario>(read).settings.dry_run = dry_run;
  return std::get<Scenario>(read);
}

double joules_of(Simulation& run) {
  std::int64_t microjoules = 0;
  for (std::size_t host = 0; host < run.models().world().hosts().size(); ++host)
    microjoules += run.models().world().counted(host).energy_uj;
  return static_cast<double>(microjoules) / 1e6;
}

struct DryRun {
  explicit DryRun(const std::string& text, const std::vector<Override>& changes = {})
      : real(scenario_of(text, changes, true), {.journal = false}) {
    restart({});
  }
  void restart(const Savings& earlier) {
    Savings read;
    REQUIRE(actors::from_json_text(actors::json_text(earlier), read));
    shadow.emplace(read, real.reconciler().pool().settings.reclaim,
                   [this](const actors::Change& line) {
                     tail += line.name + ": " + to_text(line.reason) + '\n';
                   });
  }
  const Savings& run_for(Duration time) {
    for (const Instant end = now + time; now < end;) {
      real.run_until(now += 1s);
      shadow->second(now, real.reconciler().pool());
    }
    return shadow->savings();
  }
  std::string limits() const {
    std::string out;
    for (const auto& limit : shadow->savings().main_limits())
      out += limit.text + '\n';
    return out;
  }

  Simulation real;
  Instant now{};
  std::optional<Shadow> shadow;
  std::string tail;
};

}  // namespace

TEST_CASE("shadow: a dry run predicts the savings within 5 %, and the migrations within 25 %") {
  std::string text = kRack;
  SUBCASE("all VMs run") {}
  SUBCASE("one VM must stay, and one is off for a while") {
    text += "conf: {exclude: [vm1]}\ndeeds: [{kind: shut_down, vm: vm0, at: 20m, until: 60m}]\n";
  }
  DryRun dry{text};
  const Savings& forecast = dry.run_for(90min);
  Simulation acting{scenario_of(text, {}, false), {.journal = false}};
  acting.run_until(dry.now);
  const double saved = joules_of(dry.real) - joules_of(acting);
  const auto migrations = acting.checker().migrations();
  CAPTURE(dry.tail);
  CHECK(saved > joules_of(dry.real) / 10);
  CHECK(static_cast<double>(forecast.saved_j()) / saved ==
        doctest::Approx(1).scale(0).epsilon(0.05));
  CHECK(std::abs(forecast.migrations - migrations) * 4 <= migrations);
  CHECK(dry.real.checker().migrations() + dry.real.checker().suspends() == 0);
}

TEST_CASE("shadow: the tail has each move once, and none to a host without room") {
  DryRun dry{kThree, {{"vms.vm{n}.memory", "4GiB"}}};
  const Savings& savings = dry.run_for(10min);
  CAPTURE(dry.tail);
  CHECK(savings.migrations == 1);
  CHECK(std::ranges::count(dry.tail, '\n') == 2);
  CHECK(dry.tail.contains("dry run: nemuri would migrate it from h"));
  CHECK(dry.tail.contains("dry run: nemuri would put it to sleep by suspend"));
  CHECK(dry.limits() == "memory is the limit: the VMs need 2 hosts for it, but only 1 for CPU\n");
}

TEST_CASE("shadow: with reclaim another host sleeps, also after a restart") {
  DryRun dry{kThree,
             {{"vms.vm{n}.memory", "4GiB"},
              {"conf.memory.reclaim", "true"},
              {"conf.memory.cold_after", "2m"},
              {"hosts.h{n}.memory", "10GiB"}}};
  const Savings before = dry.run_for(20min);
  CHECK(before.asleep.size() == 2);
  CHECK(before.donors.at(0) == "vm0 2.0 GiB");
  dry.restart(before);
  CHECK(dry.run_for(10min).migrations == before.migrations);
}

TEST_CASE("shadow: it names the VMs and settings that keep hosts awake") {
  const auto limits = [](const std::string& conf) {
    DryRun dry{kThree + "conf: " + conf};
    dry.run_for(5min);
    return dry.limits();
  };
  const auto has = [](const std::string& text, const char* part) {
    CHECK_MESSAGE(text.contains(part), text);
  };
  has(limits("{exclude: [vm1, vm2]}"), "VM vm2 keeps h2 awake: left alone");
  has(limits("{rules: [{vms: [vm1], hosts: [h1]}, {vms: [vm2], hosts: [h2]}]}"),
      "VM vm2 keeps h2 awake: may not run on h1, by the rule");
  has(limits("{power: {never_sleep: [h0, h1]}}"), "h1 is in `power.never_sleep`");
  has(limits("{power: {failover_hosts: 1}}"), "`power.failover_hosts` keeps room awake");
}

TEST_CASE("shadow: after a restart it continues, and repeats no migration") {
  DryRun dry{kThree};
  const Savings before = dry.run_for(5min);
  REQUIRE(before.asleep.size() == 2);
  dry.restart(before);
  const Savings& after = dry.run_for(5min);
  CHECK(after.migrations == before.migrations);
  CHECK(after.sleeps == before.sleeps);
  const auto two_asleep_j = static_cast<double>(2 * (53 - 7) * 300);
  CHECK(static_cast<double>(after.saved_j() - before.saved_j()) ==
        doctest::Approx(two_asleep_j).epsilon(0.02));
}

TEST_CASE("shadow: a VM that stops frees a host, and wakes one when it starts again") {
  DryRun dry{kThree + "deeds: [{kind: shut_down, vm: vm2, at: 3m, until: 20m}]\n",
             {{"vms.vm{n}.memory", "4GiB"}, {"length", "30m"}}};
  CHECK(dry.run_for(19min).asleep.size() == 2);
  const Savings& later = dry.run_for(3min);
  CHECK(later.asleep.size() == 1);
  CHECK(later.places.size() == 3);
}

TEST_CASE("shadow: it follows new settings and a host that fails") {
  DryRun dry{kThree + "faults: [{kind: host_crash, host: h0, at: 6m}]\n"};
  REQUIRE(dry.run_for(3min).asleep.size() == 2);
  actors::Settings settings = dry.real.reconciler().pool().settings;
  settings.power.failover_hosts = 1;
  dry.real.controller().settings_changed(settings, "", {});
  CHECK(dry.run_for(2min).asleep.size() == 1);
  CHECK(dry.run_for(5min).covered > 9min);
}
