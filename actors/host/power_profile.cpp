#include "actors/host/power_profile.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "actors/base/text.h"

namespace actors {

using ports::SleepMode;
using namespace std::chrono_literals;

namespace {

// Rack servers boot in two to seven minutes. systemd gives each service 90 s to stop.
constexpr Duration kUsualShutdown = 1min, kUsualBoot = 4min;
constexpr Duration kFirstShutdownTimeout = 5min, kFirstBootTimeout = 15min;
constexpr Duration kSlowService = 100s;
constexpr std::int64_t kCyclesOfPoweroff = 4;
constexpr Duration kAlarmOfSuspend = 12h, kAlarmOfPoweroff = std::chrono::days{7};

// Twice the usual time, and room for one service that hangs until systemd gives up. One
// measurement may be too short, for example if the controller has started during that boot.
Duration timeout_for(const RecentTimes& times, bool powers_off, Duration first) {
  const auto slowest = times.percentile(95);
  if (!powers_off) return 2 * slowest.value_or(Duration{});
  const Duration measured = slowest ? 2 * *slowest + kSlowService : Duration{};
  return times.size() < 3 ? std::max(measured, first) : measured;
}

}  // namespace

bool PowerProfile::is_slow() const {
  return up_takes >= kSlowWake;
}

SleepMode sleep_mode(const HostConfig& config, const ports::HostFacts& facts) {
  const bool by_default = config.sleep == SleepChoice::automatic && facts.can_suspend == false;
  return by_default || config.sleep == SleepChoice::poweroff ? SleepMode::poweroff
                                                             : SleepMode::suspend;
}

std::string how_it_sleeps(const HostConfig& config, const PowerSettings& settings,
                          const ports::HostFacts& facts) {
  if (!config.may_sleep && config.wake_methods.empty())
    return "never sleeps, because nemuri has no way to wake it";
  if (!config.may_sleep || never_sleeps(config, settings)) return "never sleeps, as conf.yaml says";
  if (config.sleeps_on_duty ? std::ranges::count(facts.duties, ports::kControllerDuty) > 0
                            : !facts.duties.empty())
    return "never sleeps, because other machines need it";
  if (config.sleep == SleepChoice::suspend && facts.can_suspend == false)
    return "cannot sleep, because it has no S3; remove its sleep_mode from conf.yaml";
  const char* why = config.sleep != SleepChoice::automatic ? ", as conf.yaml says"
                    : facts.can_suspend == false           ? ", because it has no S3"
                                                           : " to RAM";
  return fmt::format("sleeps by {}{}{}", name_of(sleep_mode(config, facts)), why,
                     facts.services.empty() ? "" : "; " + what_sleep_stops(facts));
}

std::string what_sleep_stops(const ports::HostFacts& facts) {
  return "its sleep also stops " + in_quotes(fmt::format("{}", fmt::join(facts.services, ", "))) +
         "; if others need that, give the host `may_sleep: false`";
}

// A host in maintenance gets no wake methods, because its operator may have switched it off.
PowerProfile power_profile(reactor::Instant now, const HostConfig& config, const HostRecord& record,
                           const PowerSettings& settings) {
  PowerProfile out;
  out.mode = record.sleep_mode();
  const bool off = out.powers_off();
  out.may_sleep = config.may_sleep && record.duties().empty() && !never_sleeps(config, settings);
  const bool by_bmc = off && config.reads_power && config.verify == SuspendCheck::none;
  out.verify = by_bmc ? SuspendCheck::s3 : config.verify;
  if (!record.in_maintenance()) out.wake_methods = config.wake_methods;

  const RecentTimes &down = record.sleep_times(), &up = record.wake_times();
  out.down_takes = down.percentile(50).value_or(off ? kUsualShutdown : Duration{});
  out.up_takes = up.percentile(50).value_or(off ? kUsualBoot : Duration{});
  out.down_timeout =
      std::max(settings.suspend_timeout, timeout_for(down, off, kFirstShutdownTimeout));
  out.up_timeout = std::max(settings.wake_timeout, timeout_for(up, off, kFirstBootTimeout));
  // A failed wake measures nothing, so a timeout that is too short would never grow.
  if (off && record.failed_last()) out.up_timeout = std::max(out.up_timeout, kFirstBootTimeout);
  out.max_sleep = settings.max_sleep.value_or(off ? kAlarmOfPoweroff : kAlarmOfSuspend);
  // A host uses at least its idle power while it shuts down and boots. The first sleep measures.
  if (up.percentile(50) && out.is_slow()) out.pays_after = out.down_takes + out.up_takes;
  out.next_cycle_at =
      record.next_cycle_at(now, settings.max_cycles.value_or(off ? kCyclesOfPoweroff : 0));
  return out;
}

}  // namespace actors
