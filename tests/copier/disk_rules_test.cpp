// Orders that come twice or late must not make two hosts the owner of a VM's disks.
#include "actors/agent/disk_rules.h"

#include <doctest/doctest.h>

#include "actors/agent/disk_jobs.h"

namespace disk_rules_test {

using actors::agent::DiskVerdict;
using actors::ports::DiskState;
using actors::ports::DiskStep;

DiskVerdict verdict(DiskState state, DiskStep step, actors::ports::DiskMove move,
                    actors::ports::DiskMove accepted = 0) {
  return actors::agent::judge({.state = state, .move = 5, .accepted = accepted},
                              {.step = step, .move = move});
}

TEST_CASE("disk rules: a target that has accepted does not withdraw, and the other way round") {
  CHECK(verdict(DiskState::incoming, DiskStep::accept, 5) == DiskVerdict::follow);
  CHECK(verdict(DiskState::incoming, DiskStep::withdraw, 5) == DiskVerdict::follow);
  CHECK(verdict(DiskState::owned, DiskStep::accept, 5, 5) == DiskVerdict::nothing_to_do);
  CHECK(verdict(DiskState::owned, DiskStep::withdraw, 5, 5) == DiskVerdict::refuse);
  for (const DiskStep late : {DiskStep::receive, DiskStep::publish, DiskStep::accept})
    CHECK(verdict(DiskState::copy, late, 5) == DiskVerdict::refuse);
}

TEST_CASE("disk rules: an undo that overtakes its move keeps that move from beginning") {
  CHECK(verdict(DiskState::owned, DiskStep::thaw, 6) == DiskVerdict::fence);
  CHECK(verdict(DiskState::copy, DiskStep::withdraw, 6) == DiskVerdict::fence);
  CHECK(verdict(DiskState::owned, DiskStep::freeze, 5) == DiskVerdict::refuse);
  CHECK(verdict(DiskState::owned, DiskStep::receive, 5) == DiskVerdict::refuse);
}

TEST_CASE("disk rules: a host that is in the middle of a move follows no other one") {
  for (std::size_t state = 0; state < names(DiskState{}).size(); ++state)
    for (std::size_t step = 0; step < names(DiskStep{}).size(); ++step) {
      const auto of_move = [&](actors::ports::DiskMove move) {
        return verdict(static_cast<DiskState>(state), static_cast<DiskStep>(step), move);
      };
      CHECK(of_move(4) == DiskVerdict::refuse);
      if (actors::ports::forbids_start(static_cast<DiskState>(state)))
        CHECK(of_move(6) == DiskVerdict::refuse);
    }
}

TEST_CASE("disk rules: a source that has let its VM go thaws only if the target cannot accept") {
  using actors::agent::may_thaw;
  CHECK(may_thaw({.state = DiskState::frozen}, {}, false));
  CHECK_FALSE(may_thaw({.state = DiskState::released}, {}, false));
  CHECK(may_thaw({.state = DiskState::released}, {}, true));
  CHECK(may_thaw({.state = DiskState::released}, {.is_target_out = true}, false));
  CHECK(verdict(DiskState::thawing, DiskStep::release, 5) == DiskVerdict::refuse);
  CHECK(verdict(DiskState::frozen, DiskStep::retire, 5) == DiskVerdict::refuse);
}

TEST_CASE("disk jobs: a repeated order gets the result of its copy, until an undo ends that") {
  using actors::ports::DiskOutcome;
  actors::agent::DiskJobs jobs;
  const actors::ports::DiskOrder receive{.step = DiskStep::receive, .move = 5};
  const auto job = jobs.key_of(receive);
  CHECK(jobs.take(receive).starts);
  CHECK(jobs.take(job, {.outcome = DiskOutcome::lacks_space}));
  CHECK(jobs.take(receive).starts);
  CHECK(jobs.take(job, {.port = 7}));
  CHECK_FALSE(jobs.take(job, {.port = 7}));
  CHECK_FALSE(jobs.take(receive).starts);
  SUBCASE("done") {
    CHECK(jobs.take(job, {.outcome = DiskOutcome::done, .port = 7}));
    CHECK(jobs.take(receive).so_far.outcome == DiskOutcome::done);
    CHECK_FALSE(jobs.is_busy());
  }
  SUBCASE("undone") {
    CHECK(jobs.take({.step = DiskStep::withdraw, .move = 4}).called_off.empty());
    CHECK(jobs.take({.step = DiskStep::withdraw, .move = 5}).called_off == std::vector{job});
  }
}

TEST_CASE("disk jobs: the next controller need not wait for the lock of a running copy") {
  actors::agent::DiskJobs jobs;
  for (const DiskStep step : {DiskStep::list, DiskStep::freeze}) {
    const actors::ports::DiskOrder order{.step = step, .move = 5};
    CHECK(jobs.take(order).starts);
    jobs.take(jobs.key_of(order), {.outcome = actors::ports::DiskOutcome::done});
    CHECK_FALSE(jobs.take(order).starts);
  }
  jobs.take({.step = DiskStep::thaw, .move = 5});
  CHECK(jobs.take({.step = DiskStep::freeze, .move = 5}).starts);
}

TEST_CASE("disk rules: only an old copy is ever removed") {
  for (std::size_t place = 0; place < names(DiskState{}).size(); ++place) {
    const auto state = static_cast<DiskState>(place);
    CHECK((verdict(state, DiskStep::remove, 5) == DiskVerdict::follow) ==
          (state == DiskState::copy));
  }
}

}  // namespace disk_rules_test
