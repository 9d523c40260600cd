// People and tools that work on VMs with virsh: nemuri leaves them alone, and goes on afterwards.
#include <doctest/doctest.h>

#include "tests/sim/plain_text.h"
#include "tools/sim/experiments/settled.h"
#include "tools/sim/experiments/simulation.h"

namespace experiments {

using namespace drivers::sim;

using actors::ports::DomainState;
using actors::ports::ShutoffReason;

namespace {

// `it` asks to return to `wh` at 9.0 s, and libvirt begins to migrate it at 9.1 s.
constexpr const char* kWorld = R"(
length: 90s
link: {bandwidth_mb_s: 1000}
hosts:
  - {name: wh, role: warehouse, cores: 1, memory: 8GiB, may_sleep: false}
  - {name: srv, role: server, cores: 1, memory: 4GiB, may_sleep: false}
  - {name: other, role: server, cores: 1, memory: 4GiB, may_sleep: false}
vms:
  - {name: it, on: srv, memory: 1GiB, load: [{at: 0s, cpu: 10%}]}
deeds:
  - )";

/// A run with this deed, till 80 s.
class Run {
 public:
  explicit Run(const std::string& deed)
      : run_{std::get<Scenario>(read_scenario(kWorld + deed)),
             {.journal = false,
              .tail = [this](const auto& line) { tail += tests::plain_text(line) + "\n"; }}} {
    const Instant end{Duration{80'000}};
    run_.run_until(end);
    for (const std::string& broken : run_.checker().broken())
      tail += "BROKEN " + broken + "\n";
    for (const std::string& wrong : unsettled(run_.models(), run_.reconciler(), end))
      tail += "WRONG " + wrong + "\n";
  }

  /// Of `it`, as virsh shows it.
  actors::ports::DomainStatus look(const char* host) {
    const World& world = run_.models().world();
    return world.look(*world.find(actors::HostId{host}), 0);
  }
  bool says(const std::string& text) const { return tail.contains(text); }
  bool well() const { return !says("BROKEN") && !says("WRONG"); }

  std::string tail;

 private:
  Simulation run_;
};

TEST_CASE("manual: a VM that its owner paused stays paused where it is, and moves once it runs") {
  for (const char* at : {"5s", "8500ms"}) {  // also as its migration begins
    Run paused{std::string{"{kind: pause, vm: it, at: "} + at + "}"};
    INFO(paused.tail);
    CHECK(paused.well());
    CHECK(paused.look("srv").state == DomainState::paused);
    Run resumed{std::string{"{kind: pause, vm: it, until: 40s, at: "} + at + "}"};
    INFO(resumed.tail);
    CHECK(resumed.well());
    CHECK(resumed.look("wh").state == DomainState::running_migrated);
  }
}

TEST_CASE("manual: a VM that is destroyed on its source after the switch ends on its target, too") {
  Run run{"{kind: destroy_source, vm: it, at: 8500ms}"};
  INFO(run.tail);
  CHECK(run.well());
  CHECK(run.look("srv").shutoff == ShutoffReason::destroyed);
  CHECK(actors::ports::is_gone(run.look("wh").state));
}

TEST_CASE("manual: a VM that somebody ended stays so; once he starts it, it moves again") {
  const std::pair<const char*, ShutoffReason> kinds[] = {{"save", ShutoffReason::saved},
                                                         {"shut_down", ShutoffReason::shut_down},
                                                         {"destroy", ShutoffReason::destroyed}};
  for (const auto& [kind, ending] : kinds) {
    CAPTURE(kind);
    const std::string deed = std::string{"{vm: it, at: 5s, kind: "} + kind;
    Run ended{deed + "}"};
    INFO(ended.tail);
    CHECK(ended.well());
    CHECK(ended.look("srv").state == DomainState::shut_off);
    CHECK(ended.look("srv").shutoff == ending);
    Run started{deed + ", until: 30s}"};
    INFO(started.tail);
    CHECK(started.well());
    CHECK(started.look("wh").state == DomainState::running_migrated);
  }
}

// At 9.8 s it runs on `wh`, and half of its memory has come.
TEST_CASE("manual: destroyed in the middle of a migration: no loss, and not started anew") {
  for (const char* at : {"8500ms", "9800ms"}) {
    Run run{std::string{"{kind: destroy, vm: it, at: "} + at +
            "}\nconf: {migration: {on_lost: restart}}"};
    INFO(run.tail);
    CHECK(run.well());
    CHECK_FALSE(run.says("-> restarting"));
  }
}

// nemuri is about to migrate it, too, and is refused.
TEST_CASE("manual: migrated to a third host and shut down there: no loss, and not started anew") {
  Run run{
      "{kind: migrate, vm: it, to: other, at: 8030ms}\n"
      "  - {kind: shut_down, vm: it, at: 10600ms}\n"
      "conf: {migration: {on_lost: restart}}"};
  INFO(run.tail);
  CHECK(run.well());
  CHECK(run.look("other").shutoff == ShutoffReason::shut_down);
}

TEST_CASE("manual: somebody migrates a VM: nemuri knows where it is, and may move it later") {
  for (const char* kind : {"migrate", "migrate_bare"}) {
    Run run{std::string{"{vm: it, to: other, at: 5s, kind: "} + kind + "}"};
    INFO(run.tail);
    CHECK(run.well());
    CHECK(run.look("wh").state == DomainState::running_migrated);
  }
}

// libvirt refuses to resume it until it has arrived.
TEST_CASE("manual: migrated while it is paused, and resumed meanwhile: it runs") {
  Run run{
      "{kind: pause, vm: it, at: 5s, until: 9500ms}\n"
      "  - {kind: migrate, vm: it, to: other, at: 9s}"};
  INFO(run.tail);
  CHECK(run.well());
  CHECK(run.look("wh").state == DomainState::running_migrated);
}

TEST_CASE("manual: a backup is at work: the VM moves once it is over") {
  Run run{"{kind: job, vm: it, at: 5s, until: 40s}"};
  INFO(run.tail);
  CHECK(run.well());
  CHECK(run.look("wh").state == DomainState::running_migrated);
}

TEST_CASE("manual: shut down, undefined, and defined and started on another host") {
  Run run{"{kind: undefine, vm: it, to: other, at: 5s, until: 20s}"};
  INFO(run.tail);
  CHECK(run.well());
  CHECK(run.look("wh").state == DomainState::running_migrated);
}

}  // namespace
}  // namespace experiments
