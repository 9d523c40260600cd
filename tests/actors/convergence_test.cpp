// How a precopy is brought to its end, from the figures that QEMU reports.
#include "tests/actors/migration_fixture.h"

namespace {

using ports::MigrationMode;
using Effects = std::vector<MigrationEffect>;

Kib mib(std::int64_t count) {
  return {count << 10};
}

/// A VM of 2 GiB, whose link sends 100 MiB each second.
struct Precopy : MigrationFixture {
  explicit Precopy(MigrationMode mode) {
    migration = Migration{plan(mode)};
    on(Begin{});
    on(DefinitionSaved{});
    for (int second = 0; second < 3; ++second)
      REQUIRE(report(1, 1'700, 0).empty());
  }
  /// One second later.
  Effects report(std::int64_t pass, std::int64_t remaining_mib, std::int64_t dirty_mib_s,
                 std::int64_t throttle_pct = 0) {
    sent += mib(100);
    return after(1s, Progressed{{{pass, sent, mib(remaining_mib), mib(dirty_mib_s), throttle_pct}}})
        .effects;
  }
  std::string failure() {
    on(CallEnded{kBroken});
    look(DomainState::running_canceled, DomainState::absent);
    REQUIRE(phase() == failed);
    return migration.reason().detail;
  }
  Kib sent;
};

}  // namespace

TEST_CASE("convergence: passes that shrink need no help, and give the time that is left") {
  Precopy copy{MigrationMode::automatic};
  CHECK(copy.report(2, 1'000, 50).empty());
  CHECK(copy.migration.time_left(copy.now) == 20s);
  CHECK(copy.migration.precopy()->downtime() == 300ms);
}

TEST_CASE(
    "convergence: a large rest that does not shrink switches at once, and no cancel follows") {
  Precopy copy{MigrationMode::automatic};
  CHECK(copy.report(2, 1'000, 80) == Effects{MigrationEffect::switch_over});
  CHECK(copy.migration.reason().code == ReasonCode::switched_late);
  CHECK(copy.on(Cancel{"too late"}).effects.empty());
}

TEST_CASE("convergence: a small rest gets a longer downtime before a postcopy") {
  Precopy copy{MigrationMode::automatic};
  CHECK(copy.report(3, 90, 100) == Effects{MigrationEffect::set_downtime});
  CHECK(copy.migration.precopy()->downtime() == 600ms);
  CHECK(copy.report(4, 90, 100) == Effects{MigrationEffect::set_downtime});
  CHECK(copy.migration.precopy()->downtime() == 1s);
  CHECK(copy.report(5, 90, 100).empty());
  CHECK(copy.report(6, 90, 100) == Effects{MigrationEffect::switch_over});
}

TEST_CASE(
    "convergence: without postcopy, it goes on while the throttle rises, and is then given up") {
  Precopy copy{MigrationMode::precopy};
  std::int64_t pass = 2;
  CHECK(copy.report(pass, 500, 100) == Effects{MigrationEffect::set_downtime});
  CHECK(copy.report(pass, 400, 100) == Effects{MigrationEffect::set_downtime});
  for (const std::int64_t throttle_pct : {20, 40, 60, 80, 99}) {
    for (int second = 0; second < 10; ++second)
      CHECK(copy.report(second % 5 == 0 ? ++pass : pass, 300, 100, throttle_pct).empty());
    CHECK(copy.migration.reason().code == ReasonCode::guest_throttled);
  }
  CHECK(copy.report(pass + 2, 300, 100, 99).empty());
  CHECK(copy.report(pass + 3, 300, 100, 99) == Effects{MigrationEffect::abort});
  CHECK(copy.report(pass + 3, 200, 100, 99) == Effects{MigrationEffect::abort});  // it may get lost
  CHECK(copy.failure().contains("the passes do not shrink"));
}

TEST_CASE("convergence: a guest whose reported rate is always low cannot go on for ever") {
  for (const MigrationMode mode : {MigrationMode::automatic, MigrationMode::precopy}) {
    Precopy copy{mode};
    const auto end = may_be_postcopy(mode) ? MigrationEffect::switch_over : MigrationEffect::abort;
    for (std::int64_t second = 0; copy.report(2 + second / 5, 500, 10) != Effects{end}; ++second)
      REQUIRE(second < 2'000);
    CHECK(copy.sent / 2'048 / 1'024 == Kib{may_be_postcopy(mode) ? 3 : 64});
  }
}

TEST_CASE("convergence: one read at a time, and a copy that sends nothing is given up") {
  Precopy copy{MigrationMode::automatic};
  CHECK(copy.after(1s, Tick{}).effects == Effects{MigrationEffect::read_progress});
  CHECK(copy.after(58s, Tick{}).effects.empty());
  CHECK(copy.after(1s, Tick{}).effects == Effects{MigrationEffect::abort});
  CHECK(copy.after(9s, Tick{}).effects.empty());
  CHECK(copy.after(1s, Tick{}).effects == Effects{MigrationEffect::abort});
  CHECK(copy.failure().contains("no memory was sent"));
}

TEST_CASE("cancel: it stops a copy, and keeps a postcopy from beginning, but not from going on") {
  Precopy copy{MigrationMode::automatic};
  CHECK(copy.on(Cancel{"you said so"}).effects == Effects{MigrationEffect::abort});
  CHECK(copy.report(2, 1'000, 100) == Effects{MigrationEffect::abort});
  CHECK(copy.failure() == "you said so");

  MigrationFixture early;
  early.on(Begin{});
  early.on(Cancel{"you said so"});
  CHECK(early.on(DefinitionSaved{}).effects.empty());
  CHECK(early.phase() == failed);

  CHECK(copying_one().on(Cancel{"too late"}).effects.empty());
  CHECK(resumed_one().on(Cancel{"too late"}).effects.empty());
}
