// Four simulated rack servers. h1 runs the VMs a and b, and h3 runs c. h2 is awake, and has room
// for a or b. h4 is off.
#pragma once

#include <doctest/doctest.h>

#include "actors/views/status.h"
#include "tools/sim/experiments/simulation.h"

namespace server_pool {

using namespace std::chrono_literals;
using namespace drivers::sim;
using actors::ReasonCode;

struct ServerPool {
  static Scenario scenario(actors::OnFailure on_failure, std::vector<Fault> faults) {
    auto out = std::get<Scenario>(read_scenario(R"(
length: 1h
link: {bandwidth_mb_s: 1000}
hosts:
  - {name: h1, cores: 4, memory: 10GiB, may_sleep: false}
  - {name: h2, cores: 4, memory: 7GiB, may_sleep: false}
  - {name: h3, cores: 4, memory: 5GiB, may_sleep: false}
  - {name: h4, cores: 4, memory: 7GiB, asleep: true}
vms:
  - {name: a, on: h1, memory: 4GiB, load: [{at: 0s, cpu: 1%}]}
  - {name: b, on: h1, memory: 4GiB, load: [{at: 0s, cpu: 1%}]}
  - {name: c, on: h3, memory: 4GiB, load: [{at: 0s, cpu: 1%}]})"));
    for (HostModel& host : out.hosts) {
      host.s3 = false;
      host.resume_takes = 4min;
    }
    out.settings.power.on_failure = on_failure;
    out.settings.snapshot_every = 1min;
    out.faults = std::move(faults);
    return out;
  }

  explicit ServerPool(actors::OnFailure on_failure = {}, std::vector<Fault> faults = {})
      : ServerPool{scenario(on_failure, std::move(faults))} {}
  explicit ServerPool(const Scenario& given)
      : run{given, {.changed = [this](const auto& line) { note(line); }, .definitions = true}} {
    run.models().store().keep_stats(2h);
    wait(30s);
  }
  void note(const actors::Change& line) {
    ++said[line.reason.code];
    tail += line.name + ": " + to_text(line.reason) + "\n";
  }
  void wait(Duration time) { run.run_until(now += time); }
  void wait_until(const auto& is_so) {
    for (const Instant end = now + 70min; !is_so() && now < end;)
      wait(100ms);
    REQUIRE_MESSAGE(is_so(), tail);
  }
  void wait_for(ReasonCode code, int times = 1) {
    wait_until([&] { return said[code] >= times; });
  }
  void fail(FaultKind kind, const char* host) { run.models().fail(kind, {host}, {}); }
  void fault(FaultKind kind, const char* host, Duration time) {
    fail(kind, host);
    wait(time);
    run.models().mend(kind, {host});
  }
  static constexpr std::array kCutOff{FaultKind::link_lost, FaultKind::agent_silent,
                                      FaultKind::address_silent};
  void cut_off(const char* host) {
    for (const FaultKind kind : kCutOff)
      fail(kind, host);
  }
  void reconnect(const char* host) {
    for (const FaultKind kind : kCutOff)
      run.models().mend(kind, {host});
  }
  actors::api::Status status() const { return actors::status_of(now, run.reconciler()); }
  const actors::Pool& pool() const { return run.reconciler().pool(); }
  /// Each VM with the number of its host.
  std::string places() {
    for (const std::string& rule : run.checker().broken())
      FAIL_CHECK(rule);
    std::string out;
    for (const Vm& vm : run.models().world().vms())
      for (const std::size_t host : vm.on)
        out += vm.model.name + std::to_string(host + 1);
    return out;
  }

  std::map<ReasonCode, int> said;
  std::string tail;
  Instant now{};
  experiments::Simulation run;
};

}  // namespace server_pool
