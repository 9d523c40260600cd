// VMs with local disks move, and no failure leaves their disks in doubt.
#include "actors/pool/local_disks.h"

#include "tests/repair/server_pool.h"

namespace local_disks_test {

using namespace server_pool;
using actors::Phase;
using actors::ports::DiskState;

/// The VM a has 24 GiB of local disks. Their first copy takes about half a minute.
struct DiskPool : ServerPool {
  static Scenario with_disks() {
    Scenario out = scenario({}, {});
    out.settings.migration.local_disks = true;
    out.settings.hold_default = 24h * 30;
    out.vms[0].local_disks = out.vms[0].memory * 6;
    out.vms[0].has_snapshot = true;
    return out;
  }
  DiskPool() : ServerPool{with_disks()} {}

  void type(const auto& command) {
    const auto decision = run.command(command);
    REQUIRE_MESSAGE(decision.ok(), decision.error().detail);
  }
  void migrate(const char* host) { type(actors::api::Migrate{{}, "a", {host}}); }
  void wait_for_phase(Phase phase) {
    for (const Instant end = now + 10min; !is_in(phase) && now < end;)
      wait(10ms);
    REQUIRE_MESSAGE(is_in(phase), tail);
  }
  bool is_in(Phase phase) const {
    const actors::Migration* migration = pool().migration_of(vm_id(0));
    return migration && migration->phase() == phase;
  }
  DiskState state_on(std::size_t host) {
    return run.models().world().disk_on(host - 1, 0).record.state;
  }
  /// The numbers of the hosts on which the disks have their real names and all writes.
  std::string owners() {
    std::string out;
    World& world = run.models().world();
    for (std::size_t host = 0; host < world.hosts().size(); ++host) {
      const LocalDisk& disk = world.disk_on(host, 0);
      CHECK_MESSAGE(is_settled(disk.record.state), tail);
      if (!disk.has_real_name) continue;
      CHECK(disk.version == world.vms()[0].disk_version);
      out += std::to_string(host + 1);
    }
    return out;
  }
  Duration time_to_move(const char* host) {
    const Instant began = now;
    const int before = said[ReasonCode::disks_copied];
    migrate(host);
    wait_for(ReasonCode::disks_copied, before + 1);
    const Duration took = now - began;
    wait(1min);
    return took;
  }
};

TEST_CASE("local disks: a VM moves, and its old host lists a copy") {
  DiskPool pool;
  pool.time_to_move("h2");
  CHECK(pool.places() == "a2b1c3");
  CHECK(pool.owners() == "2");
  CHECK(pool.said[ReasonCode::disks_progress] > 3);
  REQUIRE(pool.status().old_copies.size() == 1);
  CHECK(pool.status().old_copies[0].host.text == "h1");
  CHECK(pool.run.models().world().vms()[0].snapshots.size() == 1);
}

TEST_CASE("local disks: a return sends only what has changed") {
  DiskPool pool;
  pool.time_to_move("h2");
  pool.wait(1h);
  pool.migrate("h1");
  pool.wait_for_phase(Phase::copying);
  const auto sent = pool.pool().migration_of(vm_id(0))->disk_copy()->progress().sent_bytes;
  CHECK(sent > 0);
  CHECK(sent < 100 << 20);
}

TEST_CASE("local disks: a cancel undoes the move") {
  DiskPool pool;
  pool.migrate("h2");
  pool.wait_for(ReasonCode::disks_progress);
  pool.type(actors::api::CancelMigration{{}, "a"});
  pool.wait(1min);
  CHECK(pool.places() == "a1b1c3");
  CHECK(pool.owners() == "1");
}

TEST_CASE("local disks: the next controller continues the copy") {
  DiskPool pool;
  pool.migrate("h2");
  pool.wait_for(ReasonCode::disks_progress);
  pool.fault(FaultKind::controller_killed, "", 2s);
  pool.wait(2min);
  CHECK(pool.places() == "a2b1c3");
  CHECK(pool.owners() == "2");
  CHECK(pool.said[ReasonCode::disks_thawed] == 0);
}

TEST_CASE("local disks: the next controller does not continue it in a pause") {
  DiskPool pool;
  pool.migrate("h2");
  pool.wait_for(ReasonCode::disks_progress);
  pool.type(actors::api::Inhibit{{}, "", "job", actors::Inhibit::pause});
  pool.wait(1s);
  pool.fault(FaultKind::controller_killed, "", 2s);
  pool.wait(2min);
  CHECK(pool.places() == "a1b1c3");
  CHECK(pool.owners() == "1");
}

TEST_CASE("local disks: a backup of the whole pool calls the copy off") {
  DiskPool pool;
  pool.migrate("h2");
  pool.wait_for(ReasonCode::disks_progress);
  pool.type(actors::api::Inhibit{{}, "", "job", actors::Inhibit::all});
  pool.wait(10s);
  CHECK(pool.said[ReasonCode::disks_thawed] == 1);
  CHECK(pool.owners() == "1");
}

TEST_CASE("local disks: if the target's last answer is lost, only the source's guest goes on") {
  DiskPool pool;
  pool.fail(FaultKind::answer_lost, "h1");
  pool.migrate("h2");
  pool.wait_until([&] { return pool.run.models().world().vms()[0].on.size() == 2; });
  pool.wait_for(ReasonCode::disks_thawed);
  pool.wait(10s);
  CHECK(pool.places() == "a1b1c3");
  CHECK(pool.owners() == "1");
  CHECK(pool.status().alerts.empty());
}

TEST_CASE("local disks: a target that dies before it accepts leaves all writes on the source") {
  DiskPool pool;
  pool.migrate("h2");
  pool.wait_for_phase(Phase::handing_over);
  pool.fail(FaultKind::host_dead, "h2");
  pool.wait(5min);
  REQUIRE(pool.state_on(1) == DiskState::released);
  CHECK(std::ranges::contains(pool.status().alerts, actors::AlertKind::disks,
                              &actors::api::AlertStatus::alert));
  pool.run.recover({{}, "h2", {.host_is_off = true}});
  pool.wait_for(ReasonCode::disks_thawed);
  pool.wait(10s);
  pool.run.recover({{}, "a"});
  pool.wait(1min);
  CHECK_MESSAGE(pool.places() == "a1b1c3", pool.tail);
  pool.run.models().mend(FaultKind::host_dead, {"h2"});
  pool.wait(2min);
  CHECK(pool.owners() == "1");
}

TEST_CASE("local disks: a VM that is shut off moves by a command, and starts there") {
  DiskPool pool;
  pool.type(actors::api::Stop{{}, "a"});
  pool.wait(30s);
  pool.migrate("h2");
  pool.wait_for(ReasonCode::move_done);
  pool.wait(10s);
  CHECK(pool.owners() == "2");
  CHECK(pool.run.models().world().vms()[0].defined_on == std::set<std::size_t>{1});
}

TEST_CASE("local disks: the planner does not try a full host again, but an operator may") {
  DiskPool pool;
  pool.fail(FaultKind::disk_full, "h2");
  pool.migrate("h2");
  pool.wait_for(ReasonCode::migration_failed);
  pool.wait(5min);
  CHECK(pool.pool().vms.at(vm_id(0)).disk_refusals.size() == 1);
  pool.run.models().mend(FaultKind::disk_full, {"h2"});
  pool.time_to_move("h2");
  CHECK(pool.owners() == "2");
}

TEST_CASE("local disks: the copy of a deleted VM goes after an hour, but not that of a dead host") {
  DiskPool pool;
  pool.time_to_move("h2");
  SUBCASE("deleted") {
    pool.type(actors::api::Stop{{}, "a"});
    pool.wait(30s);
    pool.run.models().world().undefine(1, 0);
    pool.run.models().world().announce(1, 0, actors::ports::DomainEvent::changed);
    pool.wait(50min);
    CHECK(pool.state_on(1) == DiskState::copy);
    pool.wait(15min);
    CHECK(pool.state_on(1) == DiskState::owned);
  }
  SUBCASE("dead") {
    pool.fail(FaultKind::host_dead, "h2");
    pool.wait(5min);
    pool.run.recover({{}, "h2", {.host_is_off = true}});
    pool.wait_for(ReasonCode::declared_dead);
    pool.wait(2h);
    CHECK(pool.state_on(1) == DiskState::copy);
    CHECK(pool.places() == "b1c3");
  }
}

}  // namespace local_disks_test
