// VMs that are shut off change their host, with their TPM state and their snapshots.
// tests/lab/placement_test.py and vm_state_test.py have the same on real hosts.
#include "tests/repair/server_pool.h"
#include "tests/sim/replays.h"

namespace shut_off_test {

using namespace server_pool;
namespace api = actors::api;
namespace input = actors::input;

/// As ServerPool, but `a` has a TPM with the state "sealed" and a snapshot, and is shut off.
struct ShutOffPool : ServerPool {
  static Scenario with_tpm(actors::OnFailure on_failure) {
    Scenario out = scenario(on_failure, {});
    out.vms[0].has_tpm = out.vms[0].has_snapshot = true;
    return out;
  }

  explicit ShutOffPool(actors::OnFailure on_failure = {}) : ServerPool{with_tpm(on_failure)} {
    tpm_on(0) = "sealed";
    run.checker().expect_stop(0);
    REQUIRE(run.command(api::Stop{{}, "a", true}).ok());
    wait(15s);
  }
  std::string& tpm_on(std::size_t host) {
    return run.models().world().file_on(host,
                                        std::string{actors::ports::kTpmFolder} + vm_id(0).text());
  }
  /// The hosts that define `a`, each with the state of the TPM there.
  std::string homes() {
    std::string out;
    for (std::size_t host = 0; host < 4; ++host)
      if (run.models().world().known_on(host).contains(0))
        out += "h" + std::to_string(host + 1) + " " + tpm_on(host);
    return out;
  }
  void start() {
    run.checker().expect_start(0);
    const auto decision = run.command(api::Start{{}, "a"});
    if (!decision.ok()) FAIL(decision.error().detail);
  }
  void maintain(const char* host) {
    run.controller().command(input::MaintenanceAsked{{host}, true});
  }
};

TEST_CASE_FIXTURE(ShutOffPool, "shut off: a maintenance moves the VM, and wakes no host for it") {
  maintain("h1");
  wait_for(ReasonCode::move_done);
  wait(1min);
  INFO(tail);
  CHECK(homes() == "h2 sealed");
  CHECK(tpm_on(0) == "");
  CHECK(run.models().world().snapshots(0).size() == 1);
  CHECK(places() == "b2c3");
  CHECK(run.models().world().hosts()[3].power != HostPower::awake);

  start();  // b has taken the room on h2
  wait_for(ReasonCode::start_done);
  CHECK(places() == "a4b2c3");
  CHECK(homes() == "h4 sealed");
  tests::replay_everything(run.models().store());
}

TEST_CASE("shut off: the controller or Redis fails at any step of the move: nothing is lost") {
  for (const FaultKind kind :
       {FaultKind::controller_killed, FaultKind::lease_lost, FaultKind::redis_emptied})
    for (const int steps : {1, 2, 3, 4, 5})
      for (const Duration delay : {0ms, 6ms, 12ms, 25ms}) {
        ShutOffPool pool;
        pool.maintain("h1");
        while (pool.said[ReasonCode::repair_step_done] < steps && pool.now < Instant{5min})
          pool.wait(1ms);
        pool.wait(delay);
        pool.fault(kind, "", 8s);
        pool.wait(2min);
        INFO(actors::name_of(kind), " ", delay.count(), " ms after step ", steps, "\n", pool.tail);
        CHECK(pool.homes() == "h2 sealed");
        CHECK(pool.run.models().world().snapshots(0).size() == 1);
      }
}

TEST_CASE("shut off: its owner starts the VM during the move: it keeps its snapshots") {
  int moves_that_failed = 0;
  for (Duration delay{}; delay < 80ms; delay += 4ms) {
    ShutOffPool pool;
    World& world = pool.run.models().world();
    pool.run.recover({{}, "a", {.on = HostId{"h2"}}});
    while (!world.known_on(1).contains(0) && pool.now < Instant{5min})
      pool.wait(1ms);
    pool.wait(delay);
    if (!world.known_on(0).contains(0)) break;
    pool.run.checker().expect_start(0);
    world.begin(0, 0);
    pool.wait(10s);
    INFO(delay.count(), " ms after the new definition\n", pool.tail);
    CHECK(world.snapshots(0).size() == 1);
    moves_that_failed += pool.said[ReasonCode::repair_failed];
  }
  CHECK(moves_that_failed > 5);
}

TEST_CASE("shut off: the VM stays while the pool is paused, or it or its host is inhibited") {
  for (api::Inhibit request : {api::Inhibit{{}, {}, "work", actors::Inhibit::pause},
                               api::Inhibit{{}, "a", "work"}, api::Inhibit{{}, "h1", "work"}}) {
    ShutOffPool pool;
    REQUIRE(pool.run.command(request).ok());
    pool.maintain("h1");
    pool.wait(2min);
    CHECK(pool.homes() == "h1 sealed");
    request.end = true;
    REQUIRE(pool.run.command(request).ok());
    pool.wait(2min);
    CHECK(pool.homes() == "h2 sealed");
  }
}

TEST_CASE_FIXTURE(ShutOffPool,
                  "shut off: a host that wakes without its storage does not get the VM") {
  maintain("h1");
  wait(2min);
  REQUIRE(homes() == "h2 sealed");
  fail(FaultKind::storage_lost, "h4");
  start();
  wait_for(ReasonCode::move_failed);
  CHECK_MESSAGE(tail.contains("FAILED to check that h4 has the disks"), tail);
  CHECK(homes() == "h2 sealed");
  CHECK(tpm_on(3) == "");
}

TEST_CASE_FIXTURE(ShutOffPool, "shut off: a start leaves a host that has lost its storage") {
  fail(FaultKind::storage_lost, "h1");
  wait(1min);
  SUBCASE("by nemuri start") {
    start();
    wait_for(ReasonCode::start_done);
    CHECK(places() == "a2b1c3");
  }
  SUBCASE("by a client of the pool's socket") {
    const auto claim = run.broker().claim({actors::ports::Claim::Kind::start, vm_id(0)});
    wait_until([&] { return run.broker().poll(claim).has_value(); });
    CHECK(run.broker().poll(claim).value().value().host == HostId{"h2"});
  }
  CHECK(homes() == "h2 sealed");
}

TEST_CASE_FIXTURE(ShutOffPool, "shut off: a start waits for the storage of a host that has woken") {
  run.recover({{}, "a", {.on = HostId{"h4"}}});
  wait_for(ReasonCode::repair_done);
  wait_until([&] { return pool().hosts.at({"h4"}).actor.state() == actors::HostState::asleep; });
  fail(FaultKind::storage_lost, "h4");
  start();
  wait_for(ReasonCode::start_awaits_backend);
  wait(10s);
  CHECK(places() == "b1c3");
  run.models().mend(FaultKind::storage_lost, {"h4"});
  wait_for(ReasonCode::start_done);
  CHECK(places() == "a4b1c3");
  CHECK(homes() == "h4 sealed");
}

TEST_CASE("shut off: only an operator may use the copy of a dead host's TPM state") {
  ShutOffPool pool{actors::OnFailure::restart};
  pool.start();
  pool.wait(1min);
  CHECK(actors::without_failover(pool.pool(), pool.run.controller().definitions())
            .value()
            .contains("a has UEFI variables or a TPM"));
  pool.fail(FaultKind::switched_off, "h1");
  pool.wait_for(ReasonCode::repair_done);
  INFO(pool.tail);
  CHECK(pool.places() == "b2c3");
  CHECK(pool.tpm_on(1) + pool.tpm_on(2) + pool.tpm_on(3) == "");

  pool.run.recover({{}, "h1"});
  pool.wait_for(ReasonCode::repair_done, 2);
  CHECK(pool.places() == "a4b2c3");
  CHECK(pool.tpm_on(3) == "sealed");
}

TEST_CASE("shut off: a copy from before the TPM had a state is no copy") {
  ServerPool pool{ShutOffPool::with_tpm({})};
  pool.fail(FaultKind::switched_off, "h1");
  pool.wait(2min);
  pool.run.recover({{}, "h1"});
  pool.wait_for(ReasonCode::repair_done);
  INFO(pool.tail);
  CHECK(pool.places() == "b2c3");
  CHECK(pool.tail.contains("nemuri cannot bring its UEFI variables or TPM state"));

  pool.run.recover({{}, "a", {.on = HostId{"h4"}, .host_is_off = true}});
  pool.wait_for(ReasonCode::repair_done, 2);
  CHECK_MESSAGE(pool.places() == "a4b2c3", pool.tail);
  CHECK(pool.tail.contains("TPM state that nemuri does not bring"));
  CHECK_FALSE(pool.tail.contains("TPM state from nemuri's copy"));
}

TEST_CASE_FIXTURE(ShutOffPool, "shut off: an undefined VM gets the files that its host has kept") {
  std::string expected = "h2 newer";
  SUBCASE("they are newer than the copy") {
    tpm_on(0) = "newer";
  }
  SUBCASE("they went with the definition") {
    tpm_on(0) = "";
    expected = "h2 sealed";
  }
  run.models().world().undefine(0, 0);
  wait(10s);
  run.recover({{}, "a", {.on = HostId{"h2"}}});
  wait_for(ReasonCode::repair_done);
  INFO(tail);
  CHECK(homes() == expected);
  CHECK(tpm_on(0) == "");
}

}  // namespace shut_off_test
