// The simulated world lets a controller do harm, and the checker then fails.
#include "tests/repair/server_pool.h"

namespace checker_test {

using namespace server_pool;

bool has_broken(const ServerPool& pool, const std::string& rule) {
  return std::ranges::any_of(pool.run.checker().broken(),
                             [&](const std::string& line) { return line.contains(rule); });
}

TEST_CASE("checker: libvirt starts a second copy of a VM, even beside a paused one") {
  ServerPool pool;
  pool.run.models().world().wish(0, Wish::paused);
  pool.run.models().world().set_state(0, 0, actors::ports::DomainState::paused, false);
  bool has_started = false;
  pool.run.models().hypervisor().start({"h2"}, definition_of(vm_id(0)),
                                       actors::ports::Definition::leave,
                                       [&](const auto& result) { has_started = result.ok(); });
  pool.wait(1s);
  CHECK(has_started);
  CHECK(has_broken(pool, "a second copy"));
}

TEST_CASE("checker: each power cut that the pool could have known to be wrong breaks a rule") {
  ServerPool pool{actors::OnFailure::fence};
  REQUIRE(pool.run.command(actors::api::Inhibit{{}, {}, "pause", actors::Inhibit::pause}).ok());
  pool.cut_off("h1");
  std::string rule;
  SUBCASE("too early") {
    pool.wait(40s);
    rule = "has just answered";
  }
  SUBCASE("its address answers") {
    pool.run.models().mend(FaultKind::address_silent, {"h1"});
    pool.wait(2min);
    rule = "answers a ping";
  }
  SUBCASE("the controller is alone") {
    pool.fail(FaultKind::gateway_silent, "");
    pool.cut_off("h2");
    pool.wait(2min);
    rule = "without a witness";
  }
  SUBCASE("the network has just returned") {
    pool.cut_off("h3");
    pool.wait(1min);
    pool.reconnect("h3");
    pool.wait(2min);
    rule = "after a network partition";
  }
  SUBCASE("the BMC is another one") {
    pool.fail(FaultKind::bmc_swapped, "h1");
    pool.wait(2min);
    rule = "another server";
  }
  REQUIRE(pool.run.checker().broken().empty());
  pool.run.checker().check_power_off({"h1"});
  CHECK(has_broken(pool, rule));
}

TEST_CASE("checker: a migration against a promise breaks a rule") {
  ServerPool pool;
  pool.run.checker().promises()["backup"] = {.vm = 0};
  REQUIRE(pool.run.command(actors::api::Migrate{{}, "a", {"h2"}}).ok());
  pool.wait(1min);
  CHECK(has_broken(pool, "moved against backup"));
}

}  // namespace checker_test
