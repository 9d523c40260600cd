// nemuri wake: wakes hosts straight from conf.yaml, without a controller and without Redis.
#include <algorithm>
#include <cstdio>
#include <list>
#include <map>
#include <memory>

#include "actors/base/json.h"
#include "actors/base/text.h"
#include "drivers/power/power_driver_factory.h"
#include "tools/base/load_config.h"
#include "tools/cli/commands.h"
#include "tools/cli/socket_client.h"

namespace tools::cli {

using actors::HostId;
using actors::ports::Power;
using drivers::HostPower;
using drivers::config::Loaded;
using reactor::Result;
using reactor::Unit;

namespace {

constexpr reactor::Duration kBetweenReads{1'000};
constexpr reactor::Duration kBetweenRequests{10'000};  // as the controller does
constexpr reactor::Duration kMaxUnreadable{10'000};    // then it is useless to watch the state

/// Wakes one host: tries its methods in order, then reads its power state. Prints one line at the
/// end.
class Waking {
 public:
  using Ended = std::function<void(bool sent)>;

  Waking(reactor::Loop& loop, drivers::power::Waker& waker, HostId host, const HostPower& power)
      : loop_(loop), waker_(waker), host_(std::move(host)), power_(power) {}

  void begin(reactor::Duration watch, Ended ended) {
    watch_ = watch;
    ended_ = std::move(ended);
    next();
  }

 private:
  void next();
  void answered(const Result<Unit>& result);
  bool readable() const;
  void read();
  void state(const Result<Power>& result);
  void repeat();
  void end();
  void say(const std::string& text) { said_ += (said_.empty() ? "" : "; ") + text; }

  reactor::Loop& loop_;
  drivers::power::Waker& waker_;
  HostId host_;
  const HostPower& power_;
  reactor::Duration watch_{};
  Ended ended_;
  std::size_t place_ = 0;
  std::optional<reactor::Instant> sent_at_;  ///< of the first request by the present method
  reactor::Instant repeat_at_, readable_at_;
  std::string said_;
};

void Waking::next() {
  if (place_ == power_.wake.size()) return end();
  waker_.wake(host_, static_cast<int>(place_),
              [this](const Result<Unit>& result) { answered(result); });
}

// Tries the next method after any error, even outcome_unknown: a second wake request does no harm.
void Waking::answered(const Result<Unit>& result) {
  const std::string kind{drivers::kind_of(power_.wake[place_++])};
  if (!result.ok()) {
    say(kind + " failed: " + actors::clean(result.error().detail));
    return next();
  }
  say("request sent by " + kind);
  sent_at_ = readable_at_ = loop_.now();
  repeat_at_ = loop_.now() + kBetweenRequests;
  if (!readable()) return end();
  read();
}

bool Waking::readable() const {
  return !power_.power_command.empty() || std::ranges::any_of(power_.wake, drivers::reads);
}

void Waking::read() {
  waker_.read(host_, [this](const Result<Power>& result) { state(result); });
}

// Reads again until the state is on, or `watch_` is over, because a BMC may show the new state a
// minute late. Repeats the request meanwhile, because a host that is still going down misses it.
void Waking::state(const Result<Power>& result) {
  const bool is_on = result.ok() && result.value() == Power::on;
  const bool still_off = result.ok() && !is_on;
  if (result.ok()) readable_at_ = loop_.now();
  const bool is_unreadable = loop_.now() - readable_at_ >= kMaxUnreadable;
  if (!is_on && !is_unreadable && loop_.now() - *sent_at_ < watch_) {
    if (still_off && loop_.now() >= repeat_at_) return repeat();
    return loop_.after(kBetweenReads, [this] { read(); });
  }
  if (result.ok())
    say("its power state reads " + std::string{actors::name_of(result.value())});
  else
    say("its power state could not be read: " + actors::clean(result.error().detail));
  if (still_off && place_ < power_.wake.size()) return next();
  end();
}

// The answer does not matter, because the first request was sent, and the power state decides.
void Waking::repeat() {
  repeat_at_ = loop_.now() + kBetweenRequests;
  waker_.wake(host_, static_cast<int>(place_ - 1), [this](const Result<Unit>&) { read(); });
}

void Waking::end() {
  std::printf("%s: %s\n", host_.text.c_str(), said_.c_str());
  std::fflush(stdout);
  ended_(sent_at_.has_value());
}

/// The hosts that were named. With --all: every host that has `wake` in conf.yaml.
std::vector<HostId> chosen(const WakeOptions& options, const Loaded& config) {
  std::vector<HostId> out;
  for (const auto& [host, power] : config.drivers.wake.hosts) {
    const bool named = std::ranges::find(options.hosts, host.text) != options.hosts.end();
    if (named || (options.all && !power.wake.empty())) out.push_back(host);
  }
  return out;
}

/// Says why a named host cannot be woken, and returns the exit code. 0: all can be woken.
int check_named_hosts(const WakeOptions& options, const Loaded& config) {
  for (const std::string& name : options.hosts) {
    const auto found = config.drivers.wake.hosts.find(HostId{name});
    if (found == config.drivers.wake.hosts.end())
      return fail("wake", "there is no host '" + name + "' in " + options.config);
    if (found->second.wake.empty())
      return fail("wake", "host " + name + " has no `wake:` in " + options.config + "; add it",
                  kBadUsage);
  }
  return 0;
}

/// Wakes the hosts. Returns the number of hosts for which every method failed.
std::size_t wake(const drivers::WakeSettings& settings, const std::vector<HostId>& hosts,
                 reactor::Duration watch) {
  reactor::Loop loop;
  drivers::power::Waker waker{loop, drivers::power::make_drivers(loop, settings),
                              settings.operations};
  std::list<Waking> wakings;
  std::size_t left = hosts.size(), failed = 0;
  for (const HostId& host : hosts)
    wakings.emplace_back(loop, waker, host, settings.hosts.at(host)).begin(watch, [&](bool sent) {
      failed += sent ? 0 : 1;
      if (--left == 0) loop.stop();
    });
  if (left > 0) loop.run();
  return failed;
}

constexpr std::chrono::seconds kAnswerTimeout{2};  // the controller may hang

void skip_maintenances(const std::string& socket, std::vector<HostId>& hosts) {
  const auto status = ask(socket, api::GetStatus{}, kAnswerTimeout);
  if (!status.ok()) return;
  for (const api::HostStatus& host : status.value().hosts)
    if (host.maintenance && std::erase(hosts, host.name) > 0)
      std::printf("%s: not woken, because it is in maintenance; name it to wake it\n",
                  host.name.text.c_str());
}

}  // namespace

int wake_them(const WakeOptions& options) {
  if (options.all != options.hosts.empty())
    return fail("wake", "give the names of hosts, or --all", kBadUsage);
  auto config = load_config_as_service(options.config);
  if (!config) config = load_last_good(options.config);
  if (!config) return kBadUsage;
  if (const int code = check_named_hosts(options, *config); code != 0) return code;
  const std::string socket = config->drivers.tail_socket();
  const auto role = ask(socket, api::GetControllers{}, kAnswerTimeout);
  if (role.ok() && role.value().state == api::ControllerRole::standby)
    return fail("wake", "type this on the leader; " + role.value().why);
  auto hosts = chosen(options, *config);
  // The controller may be about to put one of them to sleep.
  const bool told = ask(command_socket(socket), api::Wake{{}, hosts}, kAnswerTimeout).ok();
  if (options.all && told) skip_maintenances(socket, hosts);
  const std::size_t failed = wake(config->drivers.wake, hosts, reactor::Duration{options.watch_ms});
  std::printf("%zu of %zu requests sent. `nemuri status` shows when a host is awake.\n",
              hosts.size() - failed, hosts.size());
  if (!told)
    std::puts(
        "No controller answers. Repeat this command when the controller runs. Otherwise it will "
        "put empty hosts to sleep again.");
  if (!told && config->settings.manager)
    std::puts(
        "Without a controller, Nova starts no servers on these hosts. When a host is up, type: "
        "openstack compute service set --enable HOST nova-compute");
  return failed == 0 ? 0 : kFailed;
}

}  // namespace tools::cli
