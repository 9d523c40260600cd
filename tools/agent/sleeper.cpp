#include "tools/agent/sleeper.h"

#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <fstream>
#include <optional>
#include <thread>
#include <utility>

#include "tools/agent/membership.h"

namespace tools::agent {

namespace {

using actors::ports::SleepMode;
using reactor::Duration;

constexpr std::size_t kMaxWaiting = 8;  ///< checks that wait for the thread
constexpr Duration kCarrierAgain{50};
constexpr Duration kShortestSleep{500};  ///< a shorter sleep counts as failed

constexpr const char* kWayOut = " (fix it, or set power.max_sleep: 0s)";

std::string folder_of(const std::string& sys, const std::string& name) {
  return sys + "/class/net/" + name;
}

bool call_ethtool(const std::string& name, ethtool_wolinfo& wol) {
  const int file = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (file < 0) return false;
  ifreq request{};
  name.copy(request.ifr_name, IFNAMSIZ - 1);
  request.ifr_data = reinterpret_cast<char*>(&wol);
  const int failed = ioctl(file, SIOCETHTOOL, &request);
  close(file);
  return failed == 0;
}

// Many virtual devices do not report their settings. That is no failure.
bool wait_for_magic_packets(const std::string& name) {
  ethtool_wolinfo wol{};
  wol.cmd = ETHTOOL_GWOL;
  if (!call_ethtool(name, wol) || wol.supported == 0) return true;
  if ((wol.wolopts & (WAKE_MAGIC | WAKE_MAGICSECURE)) != 0) return true;
  wol.cmd = ETHTOOL_SWOL;
  wol.wolopts |= WAKE_MAGIC;
  return call_ethtool(name, wol);
}

/// Arms the network device that must wake the host. The device loses its Wake-on-LAN setting at a
/// boot, and after some resumes. Failure: the device would not wake the host. `sys`: /sys, or a
/// folder of a test.
Failure arm_wake_device(const std::string& sys, const std::string& name) {
  if (!wait_for_magic_packets(name))
    return name + " would not wake this host: it refuses ethtool -s " + name + " wol g";
  const std::string path = folder_of(sys, name) + "/device/power/wakeup";
  const std::string said = first_word(path);
  if (said.empty()) return name + " cannot wake this host: there is no " + path;
  if (said != "enabled")
    return name + " would not wake this host: " + path + " is " + said + "; ethtool -s " + name +
           " wol g, or echo enabled >" + path;
  return std::nullopt;
}

/// The alarm of the host's real-time clock. It wakes the host even if the controller, the network
/// and the BMC are gone.
///
/// The file `wakealarm` takes seconds since 1970. 0 switches the alarm off, and the file is empty
/// while it is off (Linux, Documentation/ABI/testing/sysfs-class-rtc).
class RtcAlarm {
 public:
  explicit RtcAlarm(const std::string& sys) : folder_(sys + "/class/rtc/rtc0") {}

  /// Sets the alarm and checks it. If somebody else has set an earlier alarm, that one stays,
  /// because it also wakes the host. Some clocks look only a month or a day ahead, and get an
  /// earlier alarm. Failure: the host has no such clock, or it refuses every alarm.
  Failure set(Duration after) {
    Failure failure = set_exactly(after);
    for (const Duration longest : {std::chrono::hours{27 * 24}, std::chrono::hours{23}})
      if (failure && longest < after) failure = set_exactly(longest);
    return failure;
  }

  /// Switches the alarm off if we have set it.
  void clear() const {
    if (ours_) (void)write_file(folder_ + "/wakealarm", "0");
  }

 private:
  Failure set_exactly(Duration after) {
    const auto now = read_number(folder_ + "/since_epoch");
    if (!now) return "no clock that could wake this host: " + folder_ + " is missing" + kWayOut;
    const auto at = *now + std::chrono::duration_cast<std::chrono::seconds>(after).count();
    const auto before = read_number(folder_ + "/wakealarm");
    if (before && *before > *now && *before <= at) return std::nullopt;
    ours_ = true;
    auto failure = write(at);
    if (failure) *failure += kWayOut;
    return failure;
  }

  Failure write(std::int64_t at_s) const {
    const std::string path = folder_ + "/wakealarm", seconds = std::to_string(at_s);
    if (auto failure = write_file(path, "0")) return failure;
    if (auto failure = write_file(path, seconds)) return failure;
    const auto taken = read_number(path);
    if (taken == at_s) return std::nullopt;
    return path + " has " + (taken ? std::to_string(*taken) : "nothing") + " after " + seconds +
           " was written into it";
  }

  const std::string folder_;
  bool ours_ = false;
};

/// Finds out whether this host really slept. Create it just before the sleep.
///
/// The kernel can accept a suspend that then does not happen, because a device refuses or a wakeup
/// is pending. There are two proofs of a sleep. During a sleep, BOOTTIME continues and MONOTONIC
/// stops. And the kernel counts successful suspends (from version 5.8 on).
class SleepProof {
 public:
  SleepProof(const std::string& sys, const Clocks& clocks)
      : stats_(sys + "/power/suspend_stats/"),
        clocks_(clocks),
        before_(apart()),
        successes_(read_number(stats_ + "success")) {}

  Duration slept() const { return apart() - before_; }

  /// Why the host did not sleep. None: it slept.
  Failure verdict() const {
    const auto successes = read_number(stats_ + "success");
    const bool counted = !successes_ || successes > successes_;
    if (counted && slept() > kShortestSleep) return std::nullopt;
    if (counted && successes_)
      return "the host slept for " + std::to_string(slept().count()) +
             " ms only: something woke it at once (look into /sys/kernel/debug/wakeup_sources)";
    return "the suspend request was accepted, but the host did not sleep: " + last_fault();
  }

 private:
  Duration apart() const { return clocks_.boottime() - clocks_.steady(); }

  std::string last_fault() const {
    std::string text = "clocks apart by " + std::to_string(slept().count()) + " ms";
    for (const char* name : {"success", "fail", "last_failed_dev", "last_failed_step"})
      if (const std::string word = first_word(stats_ + name); !word.empty())
        text += std::string{", "} + name + " " + word;
    return text;
  }

  const std::string stats_;
  const Clocks& clocks_;
  const Duration before_;
  const std::optional<std::int64_t> successes_;
};

// While this file exists, the next boot starts no VM (tools/dist/hold-autostart).
std::string poweroff_mark(const AgentSettings& settings) {
  return settings.state_dir + "/powered-off";
}

// Waits for the network link, so that the first attempt to reach Redis succeeds.
void wait_for_carrier(const AgentSettings& settings) {
  if (settings.wake_device.empty()) return;
  for (Duration waited{}; waited < settings.carrier_limit; waited += kCarrierAgain) {
    if (read_number(folder_of(settings.sys, settings.wake_device) + "/carrier") == 1) return;
    std::this_thread::sleep_for(kCarrierAgain);
  }
}

}  // namespace

Sleeper::Sleeper(reactor::Loop& loop, const AgentSettings& settings, Clocks clocks)
    : loop_(loop), settings_(settings), clocks_(std::move(clocks)), pool_(loop, 1, kMaxWaiting) {
  unlink(
      poweroff_mark(settings_).c_str());  // an earlier agent may have asked for a shutdown in vain
}

void Sleeper::check(const actors::agent::SleepPlan& plan, std::function<void(Failure)> done) {
  run<Failure>([this, plan] { return check_now(plan); }, std::move(done));
}

void Sleeper::sleep(const actors::agent::SleepPlan& plan, std::function<void(SleepOutcome)> done) {
  if (plan.mode == SleepMode::suspend)
    return run<SleepOutcome>([this, plan] { return suspend_now(plan); }, std::move(done));
  run<Failure>([this, plan] { return power_off_now(plan); },
               [done = std::move(done)](Failure failure) {
                 if (failure) done({std::move(failure)});
               });
}

template <class Result>
void Sleeper::run(std::function<Result()> work, std::function<void(Result)> done) {
  if (pool_.submit(std::move(work), done)) return;
  loop_.post([done = std::move(done)] {
    done(Result{"earlier checks of whether this host can sleep still run"});
  });
}

Failure Sleeper::check_now(const actors::agent::SleepPlan& plan) {
  if (!settings_.wake_device.empty() && plan.mode != SleepMode::reboot)
    if (auto failure = arm_wake_device(settings_.sys, settings_.wake_device)) return failure;
  if (plan.mode != SleepMode::suspend) return shut_down(settings_, plan.mode, true);
  RtcAlarm alarm{settings_.sys};
  const Failure failure = plan.wake_after ? alarm.set(*plan.wake_after) : std::nullopt;
  alarm.clear();
  return failure ? failure : suspend(settings_, true);
}

// Many servers accept the alarm and then ignore it. So only the wake test judges the clock.
Failure Sleeper::power_off_now(const actors::agent::SleepPlan& plan) {
  const std::string mark = poweroff_mark(settings_);
  if (!std::ofstream{mark})
    return "cannot create " + mark + ", so the next boot could start VMs; install the package " +
           "nemuri-agent, or see --state-dir";
  RtcAlarm alarm{settings_.sys};
  if (plan.wake_after) (void)alarm.set(*plan.wake_after);
  Failure failure = shut_down(settings_, plan.mode, false);
  if (!failure) return std::nullopt;
  alarm.clear();
  unlink(mark.c_str());
  return failure;
}

// Without a suspend command, SleepProof decides whether the host slept. If it slept, an error of
// logind or of /sys/power/state is ignored.
SleepOutcome Sleeper::suspend_now(const actors::agent::SleepPlan& plan) {
  const Duration began = clocks_.boottime();
  const SleepProof proof{settings_.sys, clocks_};
  RtcAlarm alarm{settings_.sys};
  close_ports_to_hosts();
  Failure failure = plan.wake_after ? alarm.set(*plan.wake_after) : std::nullopt;
  if (!failure) failure = suspend(settings_, false);
  Duration slept = clocks_.boottime() - began;
  if (settings_.suspend_command.empty()) {
    slept = proof.slept();
    const Failure verdict = proof.verdict();
    if (!verdict || !failure) failure = verdict;
  }
  alarm.clear();
  if (!failure) wait_for_carrier(settings_);
  return {std::move(failure), slept};
}

}  // namespace tools::agent
