#include "actors/migration/restart.h"

#include <doctest/doctest.h>

using namespace actors;
using enum RestartStep;
using ports::DomainAct;
using ports::DomainState;
using reactor::Errc;
using Steps = std::vector<RestartStep>;

namespace {

Restart ready_one() {
  Restart restarting;
  restarting.found_definition();
  return restarting;
}

constexpr auto kGone = DomainState::absent;
constexpr auto kLeft = DomainState::paused_postcopy_failed;
constexpr auto kCame = DomainState::running_postcopy_failed;

}  // namespace

TEST_CASE("restart: what is left at either end goes, then it is started; what comes up is let") {
  Restart restarting = ready_one();
  CHECK(restarting.polled(kLeft, kCame) == Steps{destroy_at_source, destroy_at_target});
  CHECK(restarting.polled(kGone, kCame) == Steps{destroy_at_target});
  CHECK(restarting.polled(kGone, kGone) == Steps{start_at_source});
  CHECK(restarting.polled(DomainState::paused_migrating, kGone).empty());
}

TEST_CASE("restart: it is started a second time only if libvirt did not answer") {
  Restart restarting = ready_one();
  restarting.polled(kLeft, kGone);
  restarting.destroyed({});
  CHECK(restarting.polled(kGone, kGone) == Steps{start_at_source});
  restarting.failed({}, DomainAct::destroy, Errc::refused);  // a late answer to another call
  CHECK(restarting.polled(kGone, kGone).empty());
  Restart refused = restarting;
  refused.failed({}, DomainAct::start, Errc::refused);
  CHECK(refused.polled(kGone, kGone) == Steps{give_up});
  restarting.failed({}, DomainAct::start, Errc::unreachable);
  CHECK(!restarting.may_be_intentional(End::source, DomainState::shut_off,
                                       ports::ShutoffReason::destroyed));
  CHECK(restarting.polled(kGone, kGone) == Steps{start_at_source});
  restarting.failed({}, DomainAct::start,
                    Errc::outcome_unknown);  // it may have run, and its owner may have ended it
  CHECK(restarting.may_be_intentional(End::source, DomainState::shut_off,
                                      ports::ShutoffReason::destroyed));
}

TEST_CASE("restart: what runs whole is not destroyed") {
  for (const auto whole :
       {DomainState::running, DomainState::running_migrated, DomainState::paused})
    CHECK(ready_one().polled(whole, kCame) == Steps{destroy_at_target});
}

TEST_CASE("restart: given up after so many tries, of which one that was never ordered is none") {
  Restart restarting = ready_one();
  for (int look = 0; look < 20; ++look) {
    CHECK(restarting.polled(kLeft, kGone) == Steps{destroy_at_source});
    restarting.failed({}, DomainAct::destroy, Errc::busy);
    restarting.failed({}, DomainAct::destroy, Errc::busy);  // each part of it says so
  }
  for (std::int64_t tries = 0; tries < Restart::kTries; ++tries)
    CHECK(restarting.polled(kLeft, kGone) == Steps{destroy_at_source});
  CHECK(restarting.polled(kLeft, kGone) == Steps{give_up});
}
