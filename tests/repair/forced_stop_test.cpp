// `nemuri stop --now` and `virsh destroy` at each moment of a migration.
#include "tests/repair/server_pool.h"

namespace forced_stop_test {

using namespace server_pool;
using actors::ports::Claim;
using actors::ports::MigrationMode;

Scenario with_slow_link(MigrationMode mode) {
  Scenario out = ServerPool::scenario({}, {});
  out.link.bytes_s = 20'000'000;
  out.settings.migration.mode = mode;
  return out;
}

TEST_CASE("forced stop: the VM is off within seconds, is not called lost, and can start again") {
  for (const auto mode : {MigrationMode::precopy, MigrationMode::postcopy})
    for (const bool by_client : {false, true})
      for (const Duration delay : {0ms, 10ms, 40ms, 80ms, 150ms, 300ms, 600ms, 1'200ms, 30'000ms}) {
        ServerPool pool{with_slow_link(mode)};
        pool.run.checker().expect_move(0);
        pool.run.checker().expect_stop(0);
        REQUIRE(pool.run.command(actors::api::Migrate{{}, "a", {"h2"}}).ok());
        while (!pool.pool().migration_of(vm_id(0)))
          pool.wait(1ms);
        pool.wait(delay);
        if (by_client) {
          const auto claim = pool.run.broker().claim({Claim::Kind::destroy, vm_id(0)});
          for (int poll = 0; poll < 100 && !pool.run.broker().poll(claim); ++poll)
            pool.wait(100ms);
          CHECK(pool.run.broker().poll(claim).value().ok());
          pool.run.broker().release(claim, {});
        } else {
          REQUIRE(pool.run.command(actors::api::Stop{{}, "a", true}).ok());
        }
        pool.wait(5s);
        CAPTURE(by_client);
        INFO(actors::name_of(mode), ", ", delay.count(), " ms\n", pool.tail);
        CHECK(pool.places() == "b1c3");
        pool.wait(1min);
        CHECK(pool.status().alerts.empty());
        CHECK(pool.said[ReasonCode::lost] == 0);

        pool.run.checker().expect_start(0);
        REQUIRE(pool.run.command(actors::api::Start{{}, "a"}).ok());
        pool.wait_for(ReasonCode::start_done);
      }
}

TEST_CASE("forced stop: a shutdown is refused during a migration, and names --now") {
  ServerPool pool{with_slow_link(MigrationMode::precopy)};
  pool.run.checker().expect_move(0);
  REQUIRE(pool.run.command(actors::api::Migrate{{}, "a", {"h2"}}).ok());
  pool.wait(10s);
  CHECK(pool.run.command(actors::api::Stop{{}, "a"}).error().detail.contains("--now"));
}

}  // namespace forced_stop_test
