#include "actors/migration/clearing.h"

#include <doctest/doctest.h>

using namespace actors;
using enum ClearingStep;
using ports::DomainAct;
using ports::DomainState;
using reactor::Errc;
using Steps = std::vector<ClearingStep>;

namespace {

Clearing ready_one() {
  Clearing clearing;
  clearing.found_definition();
  return clearing;
}

constexpr auto kGone = DomainState::absent;
constexpr auto kLeft = DomainState::paused_postcopy_failed;
constexpr auto kCame = DomainState::running_postcopy_failed;

}  // namespace

TEST_CASE("clearing: what is left at either end goes, then it is started; what comes up is let") {
  Clearing clearing = ready_one();
  CHECK(clearing.looked(kLeft, kCame) == Steps{destroy_at_source, destroy_at_target});
  CHECK(clearing.looked(kGone, kCame) == Steps{destroy_at_target});
  CHECK(clearing.looked(kGone, kGone) == Steps{start_at_source});
  CHECK(clearing.looked(DomainState::paused_migrating, kGone).empty());
}

TEST_CASE("clearing: it is started a second time only if libvirt did not answer") {
  Clearing clearing = ready_one();
  clearing.looked(kLeft, kGone);
  clearing.destroyed({});
  CHECK(clearing.looked(kGone, kGone) == Steps{start_at_source});
  clearing.failed({}, DomainAct::destroy, Errc::refused);  // a late answer to another call
  CHECK(clearing.looked(kGone, kGone).empty());
  Clearing refused = clearing;
  refused.failed({}, DomainAct::start, Errc::refused);
  CHECK(refused.looked(kGone, kGone) == Steps{give_up});
  clearing.failed({}, DomainAct::start, Errc::unreachable);
  CHECK(!clearing.may_be_meant(End::source, DomainState::shut_off, ports::Ending::destroyed));
  CHECK(clearing.looked(kGone, kGone) == Steps{start_at_source});
  clearing.failed({}, DomainAct::start,
                  Errc::outcome_unknown);  // it may have run, and its owner may have ended it
  CHECK(clearing.may_be_meant(End::source, DomainState::shut_off, ports::Ending::destroyed));
}

TEST_CASE("clearing: what runs whole is not destroyed") {
  for (const auto whole :
       {DomainState::running, DomainState::running_migrated, DomainState::paused})
    CHECK(ready_one().looked(whole, kCame) == Steps{destroy_at_target});
}

TEST_CASE("clearing: given up after so many tries, of which one that was never ordered is none") {
  Clearing clearing = ready_one();
  for (int look = 0; look < 20; ++look) {
    CHECK(clearing.looked(kLeft, kGone) == Steps{destroy_at_source});
    clearing.failed({}, DomainAct::destroy, Errc::busy);
    clearing.failed({}, DomainAct::destroy, Errc::busy);  // each part of it says so
  }
  for (std::int64_t tries = 0; tries < Clearing::kTries; ++tries)
    CHECK(clearing.looked(kLeft, kGone) == Steps{destroy_at_source});
  CHECK(clearing.looked(kLeft, kGone) == Steps{give_up});
}
