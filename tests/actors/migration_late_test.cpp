// During a migration, a host does not answer, or its events come late or twice.
#include "tests/actors/migration_life.h"
#include "tests/actors/snapshot.h"

TEST_CASE("migration: on neither end, and another host is silent: not lost before it answers") {
  Life life = resumed_one();
  life.elsewhere.silent = HostId{"h9"};
  life.on(CallEnded{kBroken});
  look_twice(life, DomainState::absent, DomainState::absent);
  CHECK(life.phase() == stranded);
  CHECK(life.migration.reason().code == ReasonCode::may_run_elsewhere);
  life.migration = restored(life.migration);
  life.elsewhere = {};
  for (int i = 0; i < 20; ++i)
    look_twice(life, DomainState::absent, DomainState::absent);
  CHECK(life.phase() == lost);
}

TEST_CASE("migration: nobody answers for long before its switch: says where all of it is") {
  Life life = stranded_one(copying_one());
  CHECK(life.migration.reason().code == ReasonCode::in_doubt);
  CHECK(life.migration.reason().about == "wh1");
  CHECK(stranded_one(switched_one()).migration.reason().code == ReasonCode::broken_in_postcopy);
}

TEST_CASE("migration: nobody answered for long, and it has gone on copying: so does its record") {
  for (const auto whole : {DomainState::running, DomainState::running_migrated}) {
    Life life = stranded_one(copying_one());
    life.on(Looked{kSource, whole, true});
    life.on(Looked{kTarget, DomainState::paused_migrating});
    CHECK(life.phase() == copying);
    life.on(Heard{kSource, News::suspended_postcopy});
    CHECK(life.phase() == switched);
  }
}

TEST_CASE("migration: its last words come twice, and in any order: complete, once") {
  for (const bool source_first : {false, true}) {
    Life life = resumed_one();
    life.on(Counted{});
    int completed = 0;
    for (int i = 0; i < 4; ++i) {
      const bool of_source = (i % 2 == 0) == source_first;
      const auto out = of_source ? life.on(Heard{kSource, News::stopped_migrated})
                                 : life.on(Heard{kTarget, News::resumed_migrated});
      completed += static_cast<int>(out.changes.size());
    }
    CHECK(completed == 1);
    CHECK(life.phase() == complete);
  }
}

TEST_CASE("migration: words that come late do not undo what was heard since") {
  Life life = resumed_one();
  for (const News late : {News::suspended_migrating, News::suspended_postcopy})
    CHECK(life.on(Heard{kSource, late}).changes.empty());
  CHECK(life.on(Heard{kTarget, News::arriving}).changes.empty());
  CHECK(life.phase() == resumed);
  CHECK(life.migration.downtime() == 300ms);
}

TEST_CASE("migration: a word on an earlier VM of its name: looked at, and nothing comes of it") {
  for (const News old : {News::stopped, News::shut_down, News::destroyed}) {
    Life life = to_be_restarted(copying_one());
    life.on(Heard{kSource, old});
    CHECK(life.on(Tick{}).effects == kLooks);
    life.on(Looked{kSource, DomainState::running, true});
    life.on(Looked{kTarget, DomainState::paused_migrating});
    CHECK(life.phase() == copying);
    life.on(Heard{kSource, News::suspended_postcopy});
    life.on(CallEnded{kBroken});
    look_twice(life, DomainState::paused_postcopy_failed, DomainState::absent);
    CHECK(life.phase() == clearing);  // lost, and nobody meant it
  }
}

TEST_CASE(
    "migration: all of it has come, and its guest ends before the source says its last word") {
  for (const News news : {News::shut_down, News::destroyed}) {
    Life life = to_be_restarted(resumed_one());
    life.on(Heard{kTarget, News::resumed_migrated});
    life.on(Heard{kTarget, news});
    life.on(Heard{kSource, News::stopped_migrated});
    life.on(CallEnded{});
    CHECK(life.phase() == resumed);
    look_twice(life, DomainState::absent, DomainState::absent);
    CHECK(life.phase() == ended);
  }
}
