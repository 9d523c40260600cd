#include "drivers/libvirt/mapping.h"

#include <doctest/doctest.h>
#include <libvirt/virterror.h>

#include <array>
#include <utility>
#include <vector>

#include "tests/vm_id.h"

using actors::ports::DomainEvent;
using actors::ports::DomainState;
using drivers::libvirt::to_event;
using drivers::libvirt::to_state;

namespace {

struct EventRow {
  int event, detail;
  std::optional<DomainEvent> domain_event;
};

const std::vector<EventRow> kEvents{
    {VIR_DOMAIN_EVENT_DEFINED, VIR_DOMAIN_EVENT_DEFINED_ADDED, DomainEvent::changed},
    {VIR_DOMAIN_EVENT_DEFINED, VIR_DOMAIN_EVENT_DEFINED_UPDATED, DomainEvent::changed},
    {VIR_DOMAIN_EVENT_DEFINED, VIR_DOMAIN_EVENT_DEFINED_RENAMED, DomainEvent::changed},
    {VIR_DOMAIN_EVENT_UNDEFINED, VIR_DOMAIN_EVENT_UNDEFINED_REMOVED, DomainEvent::changed},
    {VIR_DOMAIN_EVENT_STARTED, VIR_DOMAIN_EVENT_STARTED_BOOTED, DomainEvent::started},
    {VIR_DOMAIN_EVENT_STARTED, VIR_DOMAIN_EVENT_STARTED_MIGRATED, DomainEvent::arriving},
    {VIR_DOMAIN_EVENT_STARTED, VIR_DOMAIN_EVENT_STARTED_RESTORED, DomainEvent::started},
    {VIR_DOMAIN_EVENT_STARTED, VIR_DOMAIN_EVENT_STARTED_FROM_SNAPSHOT, DomainEvent::started},
    {VIR_DOMAIN_EVENT_STARTED, VIR_DOMAIN_EVENT_STARTED_WAKEUP, DomainEvent::started},
    {VIR_DOMAIN_EVENT_SUSPENDED, VIR_DOMAIN_EVENT_SUSPENDED_PAUSED, DomainEvent::suspended},
    {VIR_DOMAIN_EVENT_SUSPENDED, VIR_DOMAIN_EVENT_SUSPENDED_MIGRATED,
     DomainEvent::suspended_migrating},
    {VIR_DOMAIN_EVENT_SUSPENDED, VIR_DOMAIN_EVENT_SUSPENDED_IOERROR, DomainEvent::suspended},
    {VIR_DOMAIN_EVENT_SUSPENDED, VIR_DOMAIN_EVENT_SUSPENDED_WATCHDOG, DomainEvent::suspended},
    {VIR_DOMAIN_EVENT_SUSPENDED, VIR_DOMAIN_EVENT_SUSPENDED_API_ERROR, DomainEvent::suspended},
    {VIR_DOMAIN_EVENT_SUSPENDED, VIR_DOMAIN_EVENT_SUSPENDED_POSTCOPY,
     DomainEvent::suspended_postcopy},
    {VIR_DOMAIN_EVENT_SUSPENDED, VIR_DOMAIN_EVENT_SUSPENDED_POSTCOPY_FAILED,
     DomainEvent::postcopy_failed_source},
    {VIR_DOMAIN_EVENT_RESUMED, VIR_DOMAIN_EVENT_RESUMED_UNPAUSED, DomainEvent::resumed},
    {VIR_DOMAIN_EVENT_RESUMED, VIR_DOMAIN_EVENT_RESUMED_MIGRATED, DomainEvent::resumed_migrated},
    {VIR_DOMAIN_EVENT_RESUMED, VIR_DOMAIN_EVENT_RESUMED_FROM_SNAPSHOT, DomainEvent::resumed},
    {VIR_DOMAIN_EVENT_RESUMED, VIR_DOMAIN_EVENT_RESUMED_POSTCOPY, DomainEvent::resumed_postcopy},
    {VIR_DOMAIN_EVENT_RESUMED, VIR_DOMAIN_EVENT_RESUMED_POSTCOPY_FAILED,
     DomainEvent::postcopy_failed_target},
    {VIR_DOMAIN_EVENT_STOPPED, VIR_DOMAIN_EVENT_STOPPED_SHUTDOWN, DomainEvent::shut_down},
    {VIR_DOMAIN_EVENT_STOPPED, VIR_DOMAIN_EVENT_STOPPED_FROM_SNAPSHOT, DomainEvent::shut_down},
    {VIR_DOMAIN_EVENT_STOPPED, VIR_DOMAIN_EVENT_STOPPED_DESTROYED, DomainEvent::destroyed},
    {VIR_DOMAIN_EVENT_STOPPED, VIR_DOMAIN_EVENT_STOPPED_CRASHED, DomainEvent::crashed},
    {VIR_DOMAIN_EVENT_STOPPED, VIR_DOMAIN_EVENT_STOPPED_MIGRATED, DomainEvent::stopped_migrated},
    {VIR_DOMAIN_EVENT_STOPPED, VIR_DOMAIN_EVENT_STOPPED_SAVED, DomainEvent::saved},
    {VIR_DOMAIN_EVENT_STOPPED, VIR_DOMAIN_EVENT_STOPPED_FAILED, DomainEvent::stopped_failed},
    {VIR_DOMAIN_EVENT_SHUTDOWN, VIR_DOMAIN_EVENT_SHUTDOWN_FINISHED, std::nullopt},
    {VIR_DOMAIN_EVENT_PMSUSPENDED, VIR_DOMAIN_EVENT_PMSUSPENDED_MEMORY, DomainEvent::suspended},
    {VIR_DOMAIN_EVENT_CRASHED, VIR_DOMAIN_EVENT_CRASHED_PANICKED, DomainEvent::suspended},
    {VIR_DOMAIN_EVENT_CRASHED + 100, 0, DomainEvent::changed},
};

struct StateRow {
  int state, reason;
  DomainState is;
  bool job;
};

const std::vector<StateRow> kStates{
    {VIR_DOMAIN_NOSTATE, VIR_DOMAIN_NOSTATE_UNKNOWN, DomainState::running, false},
    {VIR_DOMAIN_RUNNING, VIR_DOMAIN_RUNNING_BOOTED, DomainState::running, false},
    {VIR_DOMAIN_RUNNING, VIR_DOMAIN_RUNNING_MIGRATED, DomainState::running_migrated, false},
    {VIR_DOMAIN_RUNNING, VIR_DOMAIN_RUNNING_UNPAUSED, DomainState::running, false},
    {VIR_DOMAIN_RUNNING, VIR_DOMAIN_RUNNING_MIGRATION_CANCELED, DomainState::running_canceled,
     false},
    {VIR_DOMAIN_RUNNING, VIR_DOMAIN_RUNNING_POSTCOPY, DomainState::running_postcopy, true},
    {VIR_DOMAIN_RUNNING, VIR_DOMAIN_RUNNING_POSTCOPY_FAILED, DomainState::running_postcopy_failed,
     true},
    {VIR_DOMAIN_BLOCKED, VIR_DOMAIN_BLOCKED_UNKNOWN, DomainState::running, false},
    {VIR_DOMAIN_PAUSED, VIR_DOMAIN_PAUSED_USER, DomainState::paused, false},
    {VIR_DOMAIN_PAUSED, VIR_DOMAIN_PAUSED_MIGRATION, DomainState::paused_migrating, true},
    {VIR_DOMAIN_PAUSED, VIR_DOMAIN_PAUSED_STARTING_UP, DomainState::paused_migrating, true},
    {VIR_DOMAIN_PAUSED, VIR_DOMAIN_PAUSED_IOERROR, DomainState::paused, false},
    {VIR_DOMAIN_PAUSED, VIR_DOMAIN_PAUSED_POSTCOPY, DomainState::paused_postcopy, true},
    {VIR_DOMAIN_PAUSED, VIR_DOMAIN_PAUSED_POSTCOPY_FAILED, DomainState::paused_postcopy_failed,
     true},
    {VIR_DOMAIN_SHUTDOWN, VIR_DOMAIN_SHUTDOWN_USER, DomainState::shutting_down, false},
    {VIR_DOMAIN_SHUTOFF, VIR_DOMAIN_SHUTOFF_MIGRATED, DomainState::shut_off, false},
    {VIR_DOMAIN_CRASHED, VIR_DOMAIN_CRASHED_PANICKED, DomainState::paused, false},
    {VIR_DOMAIN_PMSUSPENDED, VIR_DOMAIN_PMSUSPENDED_UNKNOWN, DomainState::paused, false},
};

}  // namespace

TEST_CASE("libvirt: a lifecycle event: put in our words") {
  for (const EventRow& row : kEvents) {
    CAPTURE(row.event);
    CAPTURE(row.detail);
    CHECK(to_event(row.event, row.detail) == row.domain_event);
  }
}

TEST_CASE("libvirt: a domain that fails after SIGTERM was destroyed") {
  drivers::libvirt::EventReader reader;
  const auto fails = [&](const char* vm) {
    return reader.read(vm_id(vm), VIR_DOMAIN_EVENT_STOPPED, VIR_DOMAIN_EVENT_STOPPED_FAILED);
  };
  for (const char* vm : {"a", "c", "d"})
    CHECK_FALSE(reader.read(vm_id(vm), VIR_DOMAIN_EVENT_SHUTDOWN, VIR_DOMAIN_EVENT_SHUTDOWN_HOST));
  CHECK(fails("b") == DomainEvent::stopped_failed);
  CHECK(fails("a") == DomainEvent::destroyed);
  CHECK(fails("a") == DomainEvent::stopped_failed);
  CHECK(fails("c") == DomainEvent::destroyed);
  reader.read(vm_id("d"), VIR_DOMAIN_EVENT_STARTED, 0);  // its STOPPED was missed
  CHECK(fails("d") == DomainEvent::stopped_failed);
}

TEST_CASE("libvirt: a domain's state and reason: a state in our words") {
  for (const StateRow& row : kStates) {
    CAPTURE(row.state);
    CAPTURE(row.reason);
    CHECK(to_state(row.state, row.reason) == row.is);
    CHECK(is_part(row.is) == row.job);
  }
}

TEST_CASE("libvirt: an error of a migration: refused only if nothing was begun") {
  using drivers::libvirt::refused_before_start;
  CHECK(refused_before_start(VIR_ERR_MIGRATE_UNSAFE));
  CHECK(refused_before_start(VIR_ERR_CONFIG_UNSUPPORTED));
  CHECK_FALSE(refused_before_start(VIR_ERR_NO_DOMAIN));  // a target's word after it lost its half
  CHECK_FALSE(refused_before_start(VIR_ERR_OPERATION_FAILED));
  CHECK_FALSE(refused_before_start(VIR_ERR_OPERATION_ABORTED));
  CHECK_FALSE(refused_before_start(VIR_ERR_RPC));
  CHECK_FALSE(refused_before_start(VIR_ERR_INTERNAL_ERROR));
}

TEST_CASE("libvirt: a migration is about to end if QEMU sends the rest within a second") {
  using Bytes = unsigned long long;
  const auto ends = [](Bytes sent, Bytes rest, Bytes per_second) {
    const std::array<virTypedParameter, 3> params{
        {{VIR_DOMAIN_JOB_DATA_PROCESSED, VIR_TYPED_PARAM_ULLONG, {.ul = sent}},
         {VIR_DOMAIN_JOB_DATA_REMAINING, VIR_TYPED_PARAM_ULLONG, {.ul = rest}},
         {VIR_DOMAIN_JOB_MEMORY_BPS, VIR_TYPED_PARAM_ULLONG, {.ul = per_second}}}};
    return drivers::libvirt::is_about_to_end(params.data(), params.size());
  };
  CHECK(ends(74'000'000, 0, 0));
  CHECK(ends(74'000'000, 2'000'000, 3'000'000));
  CHECK_FALSE(ends(74'000'000, 4'000'000, 3'000'000));
  CHECK_FALSE(ends(0, 0, 0));  // libvirt has not asked QEMU
  CHECK_FALSE(drivers::libvirt::is_about_to_end(nullptr, 0));
}

TEST_CASE("libvirt: a completed job: statistics of migrations only, -1 where nothing is told") {
  virTypedParameterPtr params = nullptr;
  int count = 0;
  int room = 0;
  const auto add = [&](const char* name, unsigned long long value) {
    REQUIRE(virTypedParamsAddULLong(&params, &count, &room, name, value) == 0);
  };
  add(VIR_DOMAIN_JOB_TIME_ELAPSED, 2'100);
  add(VIR_DOMAIN_JOB_DATA_PROCESSED, 26'000'000);
  add(VIR_DOMAIN_JOB_MEMORY_POSTCOPY_REQS, 268);
  CHECK_FALSE(drivers::libvirt::to_stats(params, count));
  REQUIRE(virTypedParamsAddInt(&params, &count, &room, VIR_DOMAIN_JOB_OPERATION,
                               VIR_DOMAIN_JOB_OPERATION_MIGRATION_OUT) == 0);
  const auto stats = drivers::libvirt::to_stats(params, count);
  virTypedParamsFree(params, count);
  REQUIRE(stats);
  CHECK(stats->total.count() == 2'100);
  CHECK(stats->bytes == 26'000'000);
  CHECK(stats->page_requests == 268);
  CHECK(stats->dirty_pages_s == -1);
  CHECK(stats->passes == -1);
}

TEST_CASE("libvirt: an absurd size stays positive, and the sum of a host's VMs fits the journal") {
  using drivers::libvirt::to_figure;
  CHECK(to_figure(2'097'152) == 2'097'152);
  CHECK(to_figure(~0ULL) > 0);
  CHECK(to_figure(~0ULL) * 4'096 <= actors::kMaxAmount);
}
