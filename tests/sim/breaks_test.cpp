// Migrations that break, by the letters of libvirt.md §2, and how the controller sees them end.
#include <doctest/doctest.h>

#include "tests/sim/plain_text.h"
#include "tools/sim/experiments/simulation.h"

using namespace experiments;

using namespace drivers::sim;

namespace {

// The VM asks to go back a second after its window is full, and takes 20 s for it: the call is at
// about 9.1 s, the switch at 10.2 s, it runs on its target from 12.2 s on.
constexpr const char* kWorld = R"(
length: 120s
conf: {migration: {mode: MODE, status_timeout: 30s}}
link: {bandwidth_mb_s: 100, setup: 1s, downtime: 2s}
hosts:
  - {name: wh, role: warehouse, cores: 1, memory: 8GiB, may_sleep: false}
  - {name: srv, role: server, cores: 1, memory: 4GiB, may_sleep: false}
vms:
  - {name: it, on: srv, memory: 2GiB, load: [{at: 0s, cpu: 10%}]}
  - {name: idle, on: wh, memory: 1GiB, load: [{at: 0s, cpu: 1%}]}
faults:
  - FAULT
)";

std::string replaced(std::string text, const std::string& what, const std::string& by) {
  return text.replace(text.find(what), what.size(), by);
}

/// The tail; what broke a rule too.
std::string tail_in(const std::string& world) {
  const auto read = read_scenario(world);
  if (const auto* wrong = std::get_if<drivers::config::Faults>(&read))
    return drivers::config::to_text(wrong->front(), "world");
  const auto& scenario = std::get<Scenario>(read);
  std::string out;
  const auto keep = [&](const std::string& line) { out += tests::plain_text(line) + "\n"; };
  Simulation run{scenario, {.journal = false, .tail = keep}};
  run.run_until(Instant{scenario.length});
  for (const std::string& broken : run.checker().broken())
    out += "BROKEN " + broken + "\n";
  return out;
}

std::string tail_of(const std::string& mode, const std::string& fault,
                    const std::string& length = "120s") {
  return tail_in(
      replaced(replaced(replaced(kWorld, "MODE", mode), "FAULT", fault), "120s", length));
}

/// "copying -> failed" and the like: how its first migration ended.
std::string end_of(const std::string& mode, const std::string& fault) {
  const std::string tail = tail_of(mode, fault);
  if (tail.contains("BROKEN")) return tail;
  for (const char* end : {"-> complete", "-> failed", "-> lost"}) {
    const auto at = tail.find(end);
    if (at == std::string::npos || tail.rfind("migration it", at) == std::string::npos) continue;
    const auto others = {tail.find("-> complete"), tail.find("-> failed"), tail.find("-> lost")};
    if (at == std::min(others)) return end;
  }
  return tail;
}

TEST_CASE("breaks: P1, P2: before the switch nothing is lost: it stays") {
  CHECK(end_of("precopy", "{kind: libvirtd_killed, host: wh, at: 15s, until: 20s}") == "-> failed");
  CHECK(end_of("precopy", "{kind: libvirtd_killed, host: srv, at: 15s, until: 20s}") ==
        "-> failed");
  CHECK(end_of("precopy", "{kind: migration_cut, host: wh, at: 15s, until: 40s}") == "-> failed");
  CHECK(end_of("precopy", "{kind: host_crash, host: wh, at: 15s, until: 40s}") == "-> failed");
}

TEST_CASE("breaks: C1: the target's daemon is killed between switch and resume: lost") {
  const std::string fault = "{kind: libvirtd_killed, host: wh, at: 11s, until: 20s}";
  CHECK(end_of("postcopy", fault) == "-> lost");
  CHECK(tail_of("postcopy", fault).contains("vm it moving -> gone"));
}

TEST_CASE("breaks: C1, and it may be started anew: what is left goes, and it runs at its source") {
  const std::string tail = tail_of("postcopy, on_lost: restart",
                                   "{kind: libvirtd_killed, host: wh, at: 11s, until: 20s}");
  INFO(tail);
  CHECK(tail.contains("-> restarting"));
  CHECK(tail.contains("restarting -> failed"));
  CHECK(!tail.contains("BROKEN"));
}

TEST_CASE("breaks: after an outage of Redis, nothing is done by the samples from before it") {
  const std::string world =
      replaced(replaced(kWorld, "MODE", "postcopy"), "4GiB, may_sleep: false", "4GiB");
  const std::string outage = "{kind: redis_gone, at: 15s, until: 60s}";
  CHECK(tail_in(replaced(world, "FAULT", outage)).contains("awake -> suspending"));
  const std::string tail =
      tail_in(replaced(world, "FAULT", outage + "\n  - {kind: samples_lost, host: srv, at: 16s}"));
  INFO(tail);
  CHECK(tail.contains("awake -> unreachable"));
  CHECK(!tail.contains("-> suspending"));
}

TEST_CASE("breaks: its owner destroys the remains while Redis is gone: not started anew") {
  const std::string tail = tail_of("postcopy, on_lost: restart",
                                   "{kind: libvirtd_killed, host: wh, at: 11s, until: 20s}\n"
                                   "  - {kind: redis_gone, at: 15s, until: 60s}\n"
                                   "deeds: [{kind: destroy_remains, vm: it, at: 55s}]");
  INFO(tail);
  CHECK(tail.contains("restarting -> lost"));
  CHECK(!tail.contains("BROKEN"));
}

TEST_CASE(
    "breaks: its owner destroys the remains as their definition is read: that is the reason") {
  // `restarting` begins at 20107 ms, and libvirt answers 5 ms later.
  const std::string tail = tail_of("postcopy, on_lost: restart",
                                   "{kind: libvirtd_killed, host: wh, at: 11s, until: 20s}\n"
                                   "deeds: [{kind: destroy_remains, vm: it, at: 20109ms}]");
  INFO(tail);
  CHECK(tail.contains("restarting -> lost"));
  CHECK(tail.contains("somebody may have ended"));
  CHECK(!tail.contains("BROKEN"));
}

TEST_CASE("breaks: a host crashes after the VM has run on its target: started anew") {
  for (const char* fault : {"{kind: host_crash, host: srv, at: 15s, until: 25s}",
                            "{kind: host_crash, host: wh, at: 15s, until: 25s}"}) {
    const std::string tail = tail_of("postcopy, on_lost: restart", fault);
    INFO(tail);
    CHECK(tail.contains("started again on srv"));
  }
}

// Whoever shut it down does not want it started again.
TEST_CASE("breaks: its guest shuts itself down on its way: ended, wherever that was") {
  for (const char* fault : {"{kind: guest_off, host: srv, at: 8040ms}",  // as libvirt is called
                            "{kind: guest_off, host: srv, at: 8500ms}",  // all of it is there
                            "{kind: guest_off, host: wh, at: 15s}"}) {   // and here it is a half
    const std::string tail = tail_of("postcopy, on_lost: restart", fault);
    INFO(tail);
    CHECK(tail.contains("-> ended"));
    CHECK(tail.contains("vm it moving -> gone"));
    CHECK(!tail.contains("-> restarting"));
    CHECK(!tail.contains("BROKEN"));
  }
}

TEST_CASE("breaks: C2, C3: after the resume both ends complete by themselves") {
  CHECK(end_of("postcopy", "{kind: libvirtd_killed, host: wh, at: 15s, until: 20s}") ==
        "-> complete");
  CHECK(end_of("postcopy", "{kind: libvirtd_killed, host: srv, at: 15s, until: 20s}") ==
        "-> complete");
  CHECK(end_of("postcopy", "{kind: migration_cut, host: srv, at: 15s, until: 35s}") ==
        "-> complete");
  CHECK(end_of("postcopy", "{kind: migration_stalled, host: wh, at: 15s, until: 35s}") ==
        "-> complete");
}

TEST_CASE("breaks: cut for longer than the limit: stranded, and complete once it has healed") {
  const std::string tail =
      tail_of("postcopy", "{kind: migration_cut, host: srv, at: 15s, until: 70s}");
  INFO(tail);
  CHECK(tail.contains("vm it moving -> stranded"));
  CHECK(tail.contains("vm it stranded -> running"));
}

TEST_CASE("breaks: C4: both ends have failed: resumed, and complete") {
  const std::string tail =
      tail_of("postcopy", "{kind: postcopy_broken, host: srv, at: 15s, until: 50s}");
  INFO(tail);
  CHECK(tail.contains("stranded -> recovering"));
  CHECK(tail.contains("recovering -> stranded"));  // till there is a way again
  CHECK(tail.contains("vm it stranded -> running"));
}

// It is resumed at 45.1 s, and libvirt takes 50 ms to begin.
TEST_CASE("breaks: C4, and the source crashes as the migration is resumed: lost") {
  const std::string tail = tail_of("postcopy",
                                   "{kind: postcopy_broken, host: srv, at: 15s, until: 16s}\n"
                                   "  - {kind: host_crash, host: srv, at: 45130ms, until: 60s}");
  INFO(tail);
  CHECK(tail.contains("stranded -> recovering"));
  CHECK(tail.contains("-> lost"));
}

TEST_CASE("breaks: a precopy that sends nothing is given up, also while Redis is gone") {
  const std::string tail = tail_of("precopy",
                                   "{kind: migration_stalled, host: wh, at: 15s, until: 100s}\n"
                                   "  - {kind: redis_gone, at: 40s, until: 60s}");
  INFO(tail);
  CHECK(tail.contains("no memory was sent for 30.0 s"));
  CHECK(tail.contains("copying -> failed"));
}

TEST_CASE("breaks: C5: a target that does not notice: its agent closes the connection; resumed") {
  const std::string tail = tail_of("postcopy",
                                   "{kind: half_open, host: wh, at: 0s, until: 115s}\n"
                                   "  - {kind: postcopy_broken, host: srv, at: 15s, until: 16s}");
  INFO(tail);
  CHECK(tail.contains("connection to the source is broken; its agent closes it"));
  CHECK(!tail.contains("NEEDS OPERATOR"));
  CHECK(tail.contains("vm it stranded -> running"));
  CHECK(!tail.contains("BROKEN"));
}

// The source's libvirt told the target's: both say that it failed, and libvirt refuses to resume
// it.
TEST_CASE("breaks: C5, and only libvirt there notices: refused once, its agent ends it; resumed") {
  const std::string tail = tail_of("postcopy",
                                   "{kind: half_told, host: wh, at: 0s, until: 300s}\n"
                                   "  - {kind: postcopy_broken, host: srv, at: 15s, until: 16s}");
  INFO(tail);
  CHECK(tail.contains("attempt 1 of 5 to resume the migration failed: resuming: QEMU reports"));
  CHECK(tail.contains("nemuri resumes it, attempt 2 of 5"));
  CHECK(!tail.contains("nemuri resumes it, attempt 3 of 5"));
  CHECK(tail.contains("vm it stranded -> running"));
}

TEST_CASE("breaks: C5, and the agent is dead: a person is told; once it is back, it is resumed") {
  const std::string tail = tail_of("postcopy",
                                   "{kind: half_open, host: wh, at: 0s, until: 300s}\n"
                                   "  - {kind: agent_dead, host: wh, at: 20s, until: 110s}\n"
                                   "  - {kind: postcopy_broken, host: srv, at: 15s, until: 16s}",
                                   "200s");
  INFO(tail);
  CHECK(tail.contains("source is broken; NEEDS OPERATOR: nemuri recover it"));
  CHECK(tail.contains("vm it stranded -> running"));
}

// It switches at 10.2 s, and would run on its target from 12.2 s on.
TEST_CASE("breaks: its source gives up before it ran: its agent ends the rest of it; lost") {
  const std::string fault = "{kind: migration_cut, host: srv, at: 11s, until: 30s}";
  const std::string tail = tail_of("postcopy, resume_timeout: 20s", fault);
  INFO(tail);
  CHECK(tail.contains("connection to the source is broken; its agent closes it"));
  CHECK(tail.contains("stranded -> lost"));
  CHECK(!tail.contains("NEEDS OPERATOR"));
  CHECK(!tail.contains("BROKEN"));
  const std::string anew = tail_of("postcopy, resume_timeout: 20s, on_lost: restart", fault);
  CHECK(anew.contains("restarting -> failed"));
}

TEST_CASE("breaks: a host crashes under half of a VM: lost, said once the host is back") {
  for (const char* host : {"wh", "srv"}) {
    CHECK(end_of("postcopy", std::string{"{kind: host_crash, at: 15s, until: 25s, host: "} + host +
                                 "}") == "-> lost");
  }
  CHECK(end_of("precopy", "{kind: host_crash, host: srv, at: 15s, until: 25s}") == "-> lost");
}

TEST_CASE("breaks: an answer is lost: looks find out whether anything was begun") {
  CHECK(end_of("postcopy", "{kind: answer_lost, host: srv, at: 0s, until: 20s}") == "-> complete");
  CHECK(end_of("postcopy", "{kind: request_lost, host: srv, at: 0s, until: 20s}") == "-> failed");
}

TEST_CASE("breaks: the controller is killed in a migration: the next one finds where the VM is") {
  const std::string tail = tail_of("postcopy", "{kind: controller_killed, at: 15s, until: 20s}");
  INFO(tail);
  CHECK(tail.rfind("vm it unknown -> running") != std::string::npos);
  CHECK(!tail.contains("BROKEN"));
}

std::size_t count(const std::string& text, const std::string& what) {
  std::size_t out = 0;
  for (auto at = text.find(what); at != std::string::npos; at = text.find(what, at + 1))
    ++out;
  return out;
}

// The VM is lost at 20.1 s, when wh is back. nemuri destroys its remains on srv at the next tick,
// and would start it more than a second later.
TEST_CASE("breaks: the controller is killed between destroy and start: the VM stays off") {
  const std::string tail = tail_of("postcopy, on_lost: restart",
                                   "{kind: libvirtd_killed, host: wh, at: 11s, until: 20s}\n"
                                   "  - {kind: controller_killed, at: 20350ms, until: 23s}");
  INFO(tail);
  CHECK(tail.contains("-> restarting"));
  CHECK(tail.contains("nemuri does not start it again"));
  CHECK(!tail.contains("BROKEN"));
}

// If it is gone from its target, somebody may have ended it there. If it is gone from its source
// (srv), only the target says that it had left, and a target may lie.
TEST_CASE(
    "breaks: the controller is killed, then an end dies: told, or started anew if it is sure") {
  const std::string killed = "\n  - {kind: controller_killed, at: 10800ms, until: 40s}";
  const std::string unsure = "not started again, as somebody may have ended or paused it";
  const std::string unconfirmed = "not started again, as its source did not confirm";
  const std::string anew_text = "started again on srv";
  for (const auto& [fault, then] :
       {std::pair{"{kind: libvirtd_killed, host: wh, at: 11s, until: 20s}", unsure},
        std::pair{"{kind: host_crash, host: wh, at: 15s, until: 25s}", anew_text},
        std::pair{"{kind: host_crash, host: srv, at: 15s, until: 25s}", unconfirmed}}) {
    CAPTURE(fault);
    const std::string tail = tail_of("postcopy", fault + killed);
    INFO(tail);
    CHECK(count(tail, "moving -> gone: no host has a complete copy") == 1);
    CHECK(!tail.contains("BROKEN"));
    const std::string anew = tail_of("postcopy, on_lost: restart", fault + killed);
    INFO(anew);
    CHECK(anew.contains(then));
    CHECK(!anew.contains("BROKEN"));
  }
}

// Its guest may have been shut down meanwhile.
TEST_CASE("breaks: the controller is killed, then both ends die: told once, and not started") {
  const std::string tail = tail_of("postcopy, on_lost: restart",
                                   "{kind: controller_killed, at: 10800ms, until: 40s}\n"
                                   "  - {kind: host_crash, host: wh, at: 15s, until: 25s}\n"
                                   "  - {kind: host_crash, host: srv, at: 15s, until: 25s}\n"
                                   "  - {kind: controller_killed, at: 70s, until: 75s}");
  INFO(tail);
  CHECK(count(tail, "moving -> gone: no host has a complete copy") == 1);
  CHECK(!tail.contains("started again"));
}

}  // namespace
