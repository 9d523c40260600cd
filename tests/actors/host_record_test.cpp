#include "actors/messages/host_record.h"

#include <doctest/doctest.h>

#include <chrono>

#include "tests/actors/snapshot.h"

using namespace actors;
using namespace std::chrono_literals;
using reactor::Instant;

namespace {

const HostPlan kPlan{.name = {"s1"}, .wake_ways = {"wol", "ipmi"}};

HostRecord with_wakes(int good, int bad, Duration took) {
  HostRecord out;
  for (int i = 0; i < good; ++i)
    out.woke(Instant{1h}, kPlan, 0, took, took, true);
  for (int i = 0; i < bad; ++i)
    out.failed(kPlan, 1);
  return out;
}

}  // namespace

TEST_CASE("wake record: proven by a wake, for proof_max_age") {
  const PowerSettings settings;
  HostRecord record;
  CHECK_FALSE(record.proven(Instant{1h}, settings));
  record.failed(kPlan, 1);
  CHECK_FALSE(record.proven(Instant{1h}, settings));
  record.woke(Instant{1h}, kPlan, 0, 5s, 5s, false);  // booted anew
  CHECK_FALSE(record.proven(Instant{1h}, settings));
  record.woke(Instant{1h}, kPlan, 0, 5s, 5s, true);
  CHECK(record.proven(Instant{1h} + settings.proof_max_age - 1ms, settings));
  CHECK_FALSE(record.proven(Instant{1h} + settings.proof_max_age, settings));
}

TEST_CASE(
    "wake record: each way by itself: those before the one that woke had their turns in vain") {
  HostRecord record;
  record.woke(Instant{1h}, kPlan, 1, 65s, 5s, true);
  REQUIRE(record.ways().size() == 2);
  CHECK(record.ways()[0].name == "wol");
  CHECK(record.ways()[0].tried == 1);
  CHECK(record.ways()[0].woke == 0);
  CHECK_FALSE(record.ways()[0].took.percentile(50));
  CHECK(record.ways()[1].woke == 1);
  CHECK(record.ways()[1].took.percentile(50) == 5s);
  CHECK(record.percentile(50) == 65s);
}

TEST_CASE("wake record: percentiles by nearest rank, of the last 32") {
  RecentTimes times;
  CHECK_FALSE(times.percentile(95));
  for (int i = 1; i <= 100; ++i)
    times.add(Duration{i});
  CHECK(times.percentile(50) == 84ms);  // of 69..100
  CHECK(times.percentile(95) == 99ms);
  CHECK(times.percentile(100) == 100ms);
}

TEST_CASE("wake record: grade: what fails is last; chance in the times changes nothing") {
  CHECK(HostRecord{}.grade() == with_wakes(5, 0, 4s).grade());
  CHECK(with_wakes(5, 0, 4s).grade() == with_wakes(5, 0, 14s).grade());
  CHECK(with_wakes(5, 0, 14s).grade() < with_wakes(5, 0, 16s).grade());
  CHECK(with_wakes(5, 0, 10min).grade() < with_wakes(8, 1, 4s).grade());
  CHECK(with_wakes(9, 1, 4s).grade() == 0);
  CHECK(with_wakes(9, 1, 4s).reliability_pct() == 90);
}

TEST_CASE("wake record: kept and read by a controller on another clock: as old as it is") {
  HostRecord record = with_wakes(3, 1, 4s);
  record.slept();
  const auto again = SavedHost::read(record.kept(1'000h), 998h);
  REQUIRE(again);
  CHECK(again->woke_at() == Instant{3h});
  CHECK(again->woken() == 3);
  CHECK(again->sleeps() == 1);
  CHECK_FALSE(SavedHost::read("{}", 0h));
  CHECK_FALSE(SavedHost::read("not JSON", 0h));
}

TEST_CASE("host record: saved memory of a VM: when a start would lose it, or load an old one") {
  using ports::DomainState, ports::Ending;
  const VmId vm = vm_id("a");
  const auto off = [&](Ending how) {
    return ports::DomainLook{.vm = vm, .state = DomainState::shut_off, .ending = how, .name = "a"};
  };
  HostRecord record;
  record.listed({off(Ending::shut_down)});
  CHECK_FALSE(record.saved_memory(vm));
  record.listed({off(Ending::saved)});
  CHECK(record.saved_memory(vm) == SavedMemory::fresh);

  SUBCASE("libvirtd restarts, and no longer knows whether the VM ran after the save") {
    auto forgotten = off(Ending::unknown);
    forgotten.has_memory = true;
    HostRecord first;
    for (HostRecord* each : {&record, &first}) {
      each->listed({forgotten});
      CHECK(each->saved_memory(vm) == SavedMemory::outdated);
      CHECK(each->last_end(vm) == kSavedUnseen);
    }
  }
  SUBCASE("libvirtd restarts, and has forgotten that somebody saved it to a file") {
    record.listed({off(Ending::unknown)});
    CHECK(record.saved_memory(vm) == SavedMemory::in_file);
    record.listed({off(Ending::unknown)});
    CHECK(record.saved_memory(vm) == SavedMemory::in_file);
  }
  SUBCASE("the next controller has its own first look, and the record of the last one") {
    record.listed({off(Ending::unknown)});
    CHECK(record.saved_memory(vm) == SavedMemory::in_file);
    record.listed({off(Ending::destroyed)});
    CHECK_FALSE(record.saved_memory(vm));
  }
  SUBCASE("it migrated away while no controller ran: its definition is old") {
    record.ended(vm, kSavedUnseen + 1);
    CHECK(record.listed({off(Ending::migrated)}));
    CHECK(record.last_end(vm) == kOldDefinition);
  }
  SUBCASE("somebody started it without this memory, and ended it") {
    record.looked({.vm = vm, .state = DomainState::running, .name = "a"});
    auto again = off(Ending::destroyed);
    again.has_memory = true;
    HostRecord seen;
    seen.listed({again});
    record.looked(again);
    for (const HostRecord& each : {record, seen})
      CHECK(each.saved_memory(vm) == SavedMemory::outdated);
    record.listed({off(Ending::unknown)});  // libvirtd has restarted
    CHECK(record.saved_memory(vm) == SavedMemory::outdated);
  }
  SUBCASE("it was saved to a file, which is too old once it ran elsewhere") {
    auto file = off(Ending::saved);
    file.has_memory = false;
    record.looked({.vm = vm, .state = DomainState::running, .name = "a"});
    for (int look = 0; look < 2; ++look) {
      record.looked(file);
      CHECK(record.saved_memory(vm) == SavedMemory::in_file);
    }
    record.ran_elsewhere(vm);
    record.looked(file);
    CHECK(record.saved_memory(vm) == SavedMemory::old_file);
    file.has_memory = true;  // started and saved again, unseen
    record.looked(file);
    CHECK(record.saved_memory(vm) == SavedMemory::outdated);
  }
  SUBCASE("it ran elsewhere since then, so the memory is too old") {
    record.ran_elsewhere(vm);
    record.looked(off(Ending::saved));
    CHECK(record.saved_memory(vm) == SavedMemory::outdated);
    auto removed = off(Ending::saved);  // by `virsh managedsave-remove`
    removed.has_memory = false;
    HostRecord later = record;
    later.looked(removed);
    CHECK(later.saved_memory(vm) == SavedMemory::old_file);
    CHECK(record.last_end(vm) < HostRecord{}.last_end(vm));
    record.looked({.vm = vm, .state = DomainState::running, .name = "a"});
    CHECK_FALSE(record.saved_memory(vm));
  }
}

TEST_CASE("record: its length counts ended VMs that are no longer defined there") {
  HostRecord record;
  for (const char* name : {"a", "b", "c"})
    record.ended(vm_id(name), 1);
  CHECK(record.shut_off().empty());
  CHECK(record.length() == 3);
}
