// Wakes a host by its BMC, with ComputerSystem.Reset of Redfish.
//
// Some BMCs accept On but ignore it while the host is switching off. So nemuri reads the state
// back, and repeats On after each third of the time limit until the state is On. A BMC may need 11
// s to report it. The power button (for BMCs without On) is pushed only once in each call, because
// a second push could shut the host down. Source: docs/power.md, "Redfish".
#include "drivers/power/redfish_driver.h"

#include <algorithm>
#include <optional>

namespace drivers::power {

namespace {

using reactor::Duration;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;
using std::chrono::steady_clock;
using Method = HttpRequest::Method;

std::string still_reads(const std::string& said, redfish::Request request, int taken) {
  return std::string{request == redfish::Request::on ? "On" : "PushPowerButton"} + " was taken " +
         std::to_string(taken) + " times, but PowerState still reads '" + said + "'";
}

/// Sends `request` and waits until the BMC reports On. Repeats On, but never the power button. If
/// the BMC reports no state, one accepted request is enough.
Result<Unit> push(RedfishClient& bmc, const std::string& target, redfish::Request request,
                  const RedfishSettings& settings, const Stop& stop) {
  const Duration between_looks = settings.limit / 30, between_pushes = settings.limit / 3;
  // A second push could shut the host down, even if the BMC answered the first one with an error.
  const bool is_button = request != redfish::Request::on;
  steady_clock::time_point next_push;
  int taken = 0;  // requests that the BMC accepted, or may have accepted
  std::optional<Error> not_taken;
  std::optional<Result<redfish::System>> last;
  for (bool due = true;;) {
    if (due) {
      next_push = steady_clock::now() + between_pushes;
      not_taken = fault_of(bmc.ask(Method::post, target, redfish::reset_body(request)));
      if (not_taken && not_taken->code == Errc::refused) return *not_taken;
      if (!not_taken || not_taken->code == Errc::outcome_unknown) ++taken;
    }
    sleep_for(between_looks, stop);  // BMCs need up to 11 s to report a new state
    if (!last || bmc.time_left() >= between_looks) last = bmc.look();
    const auto& system = *last;
    const std::string said = system.ok() ? system.value().said : system.error().detail;
    const bool on = system.ok() && (said == "On" || said == "PoweringOn" || said.empty());
    if (on && (taken > 0 || (is_button && !said.empty()))) return Unit{};
    if (bmc.time_left() < 2 * between_looks) {
      if (taken == 0) return *not_taken;
      return Error{Errc::outcome_unknown, system.ok() ? still_reads(said, request, taken) : said};
    }
    due = system.ok() && !is_button && steady_clock::now() >= next_push;
  }
}

}  // namespace

Result<Unit> RedfishDriver::wake_host(const Stop& stop) {
  HttpClient http{stop};
  RedfishClient bmc{settings_, http, stop};
  if (const auto fault = bmc.log_in()) return *fault;
  auto looked = bmc.look();
  if (!looked.ok()) return looked.error();
  redfish::System system = std::move(looked).value();
  if (!system.allowed && !system.action_info.empty()) {
    const auto info = bmc.ask(Method::get, system.action_info);
    if (!fault_of(info)) system.allowed = redfish::read_action_info(info.value().body);
  }
  const auto request = redfish::choose(system);
  if (!request.ok()) return request.error();
  return push(bmc, system.target, request.value(), settings_, stop);
}

Result<Power> RedfishDriver::read_power(const Stop& stop) {
  HttpClient http{stop};
  RedfishClient bmc{settings_, http, stop};
  if (const auto fault = bmc.log_in()) return *fault;
  const auto system = bmc.look();
  if (!system.ok()) return system.error();
  if (system.value().power) return *system.value().power;
  return Error{Errc::malformed, "PowerState is '" + system.value().said +
                                    "', not On, PoweringOn, PoweringOff, Off or Paused"};
}

// New BMCs report the watts in EnvironmentMetrics, and old ones in Power. So we try both.
Result<Milliwatts> RedfishDriver::read_watts(const Stop& stop) {
  if (!meter_http_) meter_http_.emplace(stop);
  meter_http_->stop_by(stop);
  RedfishClient bmc{settings_, *meter_http_, stop};
  if (const auto fault = bmc.log_in_without_session()) return *fault;
  std::vector<std::string> resources{std::exchange(meter_, {})};
  if (resources[0].empty()) {
    const auto system = bmc.look();
    if (!system.ok()) return system.error();
    resources = {system.value().chassis + "/EnvironmentMetrics", system.value().chassis + "/Power"};
  }
  for (const std::string& resource : resources) {
    const auto answer = bmc.ask(Method::get, resource);
    if (!answer.ok()) return fault_of_a_look(answer.error());
    const auto reading = redfish::read_reading(answer.value().body);
    if (!reading) continue;
    meter_ = resource;
    return *reading;
  }
  return Error{Errc::unreachable, "the BMC does not measure power now"};
}

Error RedfishDriver::named(const Error& error) const {
  return {error.code, "Redfish " + settings_.url + settings_.system + ": " + error.detail};
}

// Reports a malformed answer as `refused`, because wake() has no error `malformed`.
void RedfishDriver::wake(Done<Unit> done) {
  call_.run(woken_, std::move(done), [this](const Stop& stop) -> Result<Unit> {
    auto woken = wake_host(stop);
    if (woken.ok()) return woken;
    Error error = named(woken.error());
    if (error.code == Errc::malformed) error.code = Errc::refused;
    return error;
  });
}

void RedfishDriver::read(Done<Power> done) {
  call_.run(power_, std::move(done), [this](const Stop& stop) {
    const auto power = read_power(stop);
    return power.ok() ? power : named(power.error());
  });
}

void RedfishDriver::measure(Done<Milliwatts> done) {
  call_.keep_thread();
  call_.run(reading_, std::move(done), [this](const Stop& stop) {
    const auto reading = read_watts(stop);
    return reading.ok() ? reading : named(reading.error());
  });
}

}  // namespace drivers::power
