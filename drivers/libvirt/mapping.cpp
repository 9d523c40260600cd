#include "drivers/libvirt/mapping.h"

#include <libvirt/virterror.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace drivers::libvirt {

using actors::ports::DomainEvent;
using actors::ports::DomainState;
using actors::ports::MigrationStats;
using actors::ports::ShutoffReason;

namespace {

DomainEvent started(int detail) {
  return detail == VIR_DOMAIN_EVENT_STARTED_MIGRATED ? DomainEvent::arriving : DomainEvent::started;
}

DomainEvent suspended(int detail) {
  switch (detail) {
    case VIR_DOMAIN_EVENT_SUSPENDED_MIGRATED: return DomainEvent::suspended_migrating;
    case VIR_DOMAIN_EVENT_SUSPENDED_POSTCOPY: return DomainEvent::suspended_postcopy;
    case VIR_DOMAIN_EVENT_SUSPENDED_POSTCOPY_FAILED: return DomainEvent::postcopy_failed_source;
    default: return DomainEvent::suspended;
  }
}

DomainEvent resumed(int detail) {
  switch (detail) {
    case VIR_DOMAIN_EVENT_RESUMED_MIGRATED: return DomainEvent::resumed_migrated;
    case VIR_DOMAIN_EVENT_RESUMED_POSTCOPY: return DomainEvent::resumed_postcopy;
    case VIR_DOMAIN_EVENT_RESUMED_POSTCOPY_FAILED: return DomainEvent::postcopy_failed_target;
    default: return DomainEvent::resumed;
  }
}

DomainEvent stopped(int detail) {
  switch (detail) {
    case VIR_DOMAIN_EVENT_STOPPED_MIGRATED: return DomainEvent::stopped_migrated;
    case VIR_DOMAIN_EVENT_STOPPED_FAILED: return DomainEvent::stopped_failed;
    case VIR_DOMAIN_EVENT_STOPPED_FROM_SNAPSHOT:  // `snapshot-create --halt`, `snapshot-revert`
    case VIR_DOMAIN_EVENT_STOPPED_SHUTDOWN: return DomainEvent::shut_down;
    case VIR_DOMAIN_EVENT_STOPPED_DESTROYED: return DomainEvent::destroyed;
    case VIR_DOMAIN_EVENT_STOPPED_SAVED: return DomainEvent::saved;
    case VIR_DOMAIN_EVENT_STOPPED_CRASHED: return DomainEvent::crashed;
    default: return DomainEvent::stopped;
  }
}

DomainState running(int reason) {
  switch (reason) {
    case VIR_DOMAIN_RUNNING_MIGRATION_CANCELED: return DomainState::running_canceled;
    case VIR_DOMAIN_RUNNING_MIGRATED: return DomainState::running_migrated;
    case VIR_DOMAIN_RUNNING_POSTCOPY: return DomainState::running_postcopy;
    case VIR_DOMAIN_RUNNING_POSTCOPY_FAILED: return DomainState::running_postcopy_failed;
    default: return DomainState::running;
  }
}

DomainState paused(int reason) {
  switch (reason) {
    case VIR_DOMAIN_PAUSED_STARTING_UP:  // also on a target before the migration begins
    case VIR_DOMAIN_PAUSED_MIGRATION: return DomainState::paused_migrating;
    case VIR_DOMAIN_PAUSED_POSTCOPY: return DomainState::paused_postcopy;
    case VIR_DOMAIN_PAUSED_POSTCOPY_FAILED: return DomainState::paused_postcopy_failed;
    default: return DomainState::paused;
  }
}

// Most values are unsigned long long, but the job's operation is an int.
std::int64_t number(const virTypedParameter& param) {
  switch (param.type) {
    case VIR_TYPED_PARAM_INT: return param.value.i;
    case VIR_TYPED_PARAM_UINT: return param.value.ui;
    case VIR_TYPED_PARAM_LLONG:
      return std::clamp<std::int64_t>(param.value.l, -1, actors::kMaxAmount);
    case VIR_TYPED_PARAM_ULLONG:
      return param.value.ul <= actors::kMaxAmount ? static_cast<std::int64_t>(param.value.ul) : -1;
    default: return -1;
  }
}

std::int64_t find(const virTypedParameter* params, int count, std::string_view field) {
  const auto* const end = params + count;
  const auto* const found = std::find_if(
      params, end, [&](const virTypedParameter& param) { return field == param.field; });
  return found == end ? -1 : number(*found);
}

}  // namespace

std::int64_t to_figure(unsigned long long value) {
  return static_cast<std::int64_t>(std::min(value, 1ULL << 36U));
}

std::optional<DomainEvent> to_event(int event, int detail) {
  switch (event) {
    case VIR_DOMAIN_EVENT_STARTED: return started(detail);
    case VIR_DOMAIN_EVENT_SUSPENDED: return suspended(detail);
    case VIR_DOMAIN_EVENT_RESUMED: return resumed(detail);
    case VIR_DOMAIN_EVENT_STOPPED: return stopped(detail);
    case VIR_DOMAIN_EVENT_PMSUSPENDED:
    case VIR_DOMAIN_EVENT_CRASHED:
      return DomainEvent::suspended;                      // does not run, but is still there
    case VIR_DOMAIN_EVENT_SHUTDOWN: return std::nullopt;  // libvirt sends STOPPED next
    default: return DomainEvent::changed;
  }
}

std::optional<DomainEvent> EventReader::read(const actors::VmId& vm, int event, int detail) {
  constexpr std::size_t kMax = 256;  // a compromised host can name any number of VMs
  if (event == VIR_DOMAIN_EVENT_SHUTDOWN && detail == VIR_DOMAIN_EVENT_SHUTDOWN_HOST)
    terminated_.push_back(vm);
  if (terminated_.size() > kMax) terminated_.pop_front();
  const bool is_over = event == VIR_DOMAIN_EVENT_STOPPED || event == VIR_DOMAIN_EVENT_STARTED;
  const bool terminated = is_over && std::erase(terminated_, vm) > 0;
  const auto domain_event = to_event(event, detail);
  return terminated && domain_event == DomainEvent::stopped_failed ? DomainEvent::destroyed
                                                                   : domain_event;
}

DomainState to_state(int state, int reason) {
  switch (state) {
    case VIR_DOMAIN_PAUSED: return paused(reason);
    case VIR_DOMAIN_PMSUSPENDED:
    case VIR_DOMAIN_CRASHED: return DomainState::paused;
    case VIR_DOMAIN_SHUTDOWN: return DomainState::shutting_down;
    case VIR_DOMAIN_SHUTOFF: return DomainState::shut_off;
    case VIR_DOMAIN_RUNNING: return running(reason);
    default: return DomainState::running;
  }
}

ShutoffReason to_shutoff(int reason) {
  switch (reason) {
    case VIR_DOMAIN_SHUTOFF_FROM_SNAPSHOT:
    case VIR_DOMAIN_SHUTOFF_SHUTDOWN: return ShutoffReason::shut_down;
    case VIR_DOMAIN_SHUTOFF_DESTROYED: return ShutoffReason::destroyed;
    case VIR_DOMAIN_SHUTOFF_CRASHED: return ShutoffReason::crashed;
    case VIR_DOMAIN_SHUTOFF_SAVED: return ShutoffReason::saved;
    case VIR_DOMAIN_SHUTOFF_MIGRATED: return ShutoffReason::migrated;
    default: return ShutoffReason::unknown;
  }
}

bool refused_before_start(int error_code) {
  // NO_DOMAIN is not listed: a target also returns it late in a migration if its copy has died.
  constexpr std::array<int, 8> kCodes{VIR_ERR_NO_SUPPORT,
                                      VIR_ERR_INVALID_ARG,
                                      VIR_ERR_OPERATION_DENIED,
                                      VIR_ERR_MIGRATE_UNSAFE,
                                      VIR_ERR_CONFIG_UNSUPPORTED,
                                      VIR_ERR_ACCESS_DENIED,
                                      VIR_ERR_OPERATION_UNSUPPORTED,
                                      VIR_ERR_ARGUMENT_UNSUPPORTED};
  return std::ranges::find(kCodes, error_code) != kCodes.end();
}

actors::ports::Job to_job(const virTypedParameter* params, int count) {
  switch (find(params, count, VIR_DOMAIN_JOB_OPERATION)) {
    case VIR_DOMAIN_JOB_OPERATION_MIGRATION_IN:
    case VIR_DOMAIN_JOB_OPERATION_MIGRATION_OUT: return actors::ports::Job::migration;
    default: return actors::ports::Job::other;
  }
}

// If libvirt has not asked QEMU, all figures are 0.
bool is_about_to_end(const virTypedParameter* params, int count) {
  const std::int64_t rest = find(params, count, VIR_DOMAIN_JOB_DATA_REMAINING);
  if (rest < 0 || find(params, count, VIR_DOMAIN_JOB_DATA_PROCESSED) <= 0) return false;
  return rest == 0 || rest <= find(params, count, VIR_DOMAIN_JOB_MEMORY_BPS);
}

std::optional<actors::ports::MigrationProgress> to_progress(const virTypedParameter* params,
                                                            int count) {
  constexpr std::int64_t kMaxPageKib = 1 << 20;
  const auto figure = [&](std::string_view field) {
    return std::max<std::int64_t>(find(params, count, field), 0);
  };
  if (figure(VIR_DOMAIN_JOB_OPERATION) != VIR_DOMAIN_JOB_OPERATION_MIGRATION_OUT)
    return std::nullopt;
  if (figure(VIR_DOMAIN_JOB_MEMORY_PROCESSED) == 0) {
    const actors::Kib mirrored{figure(VIR_DOMAIN_JOB_DISK_PROCESSED) / 1'024};
    if (mirrored == actors::Kib{}) return std::nullopt;
    return actors::ports::MigrationProgress{.mirrored = mirrored};
  }
  const std::int64_t page_kib =
      std::min(figure(VIR_DOMAIN_JOB_MEMORY_PAGE_SIZE) / 1'024, kMaxPageKib);
  return actors::ports::MigrationProgress{
      figure(VIR_DOMAIN_JOB_MEMORY_ITERATION),
      {figure(VIR_DOMAIN_JOB_MEMORY_PROCESSED) / 1'024},
      {figure(VIR_DOMAIN_JOB_MEMORY_REMAINING) / 1'024},
      {std::min(figure(VIR_DOMAIN_JOB_MEMORY_DIRTY_RATE), actors::kMaxAmount / kMaxPageKib) *
       page_kib},
      std::min(figure(VIR_DOMAIN_JOB_AUTO_CONVERGE_THROTTLE), actors::ports::kMaxThrottlePct)};
}

std::optional<MigrationStats> to_stats(const virTypedParameter* params, int count) {
  if (find(params, count, VIR_DOMAIN_JOB_OPERATION) != VIR_DOMAIN_JOB_OPERATION_MIGRATION_OUT)
    return std::nullopt;
  MigrationStats stats;
  stats.total = reactor::Duration{
      std::max<std::int64_t>(find(params, count, VIR_DOMAIN_JOB_TIME_ELAPSED), 0)};
  stats.bytes = find(params, count, VIR_DOMAIN_JOB_DATA_PROCESSED);
  stats.page_requests = find(params, count, VIR_DOMAIN_JOB_MEMORY_POSTCOPY_REQS);
  stats.dirty_pages_s = find(params, count, VIR_DOMAIN_JOB_MEMORY_DIRTY_RATE);
  stats.passes = find(params, count, VIR_DOMAIN_JOB_MEMORY_ITERATION);
  return stats;
}

}  // namespace drivers::libvirt
