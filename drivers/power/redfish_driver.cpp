// Wakes a host by its BMC, with ComputerSystem.Reset of Redfish.
//
// The power state decides whether a wake has worked, not the answer to the request. Some BMCs
// accept On but ignore it while the host is switching off. Others refuse On because the host is on
// already. Source: docs/power.md, "Redfish".
#include "drivers/power/redfish_driver.h"

#include <fmt/format.h>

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
using Method = http::Request::Method;

/// Sends a request to a host that is not on, and reads the state until it is on.
class PowerOn {
 public:
  PowerOn(RedfishClient& bmc, std::string target, redfish::Request request, Duration limit)
      : bmc_(bmc),
        target_(std::move(target)),
        request_(request),
        between_looks_(limit / 30),
        between_requests_(limit / 3) {}  // a BMC may need 11 s to report a new state

  Result<Unit> run(const Stop& stop);

 private:
  void send();
  bool has_worked(const redfish::System& system) const;
  bool is_refused() const { return fault_ && fault_->code == Errc::refused; }
  bool is_hopeless() const;
  bool should_repeat() const;
  Error failure(const Result<redfish::System>& system) const;

  RedfishClient& bmc_;
  const std::string target_;
  const redfish::Request request_;
  const Duration between_looks_, between_requests_;
  steady_clock::time_point wait_until_;  ///< until then, the state may still change
  int taken_ = 0;                        ///< requests that the BMC accepted, or may have accepted
  std::optional<Error> fault_;           ///< of the last request
};

Result<Unit> PowerOn::run(const Stop& stop) {
  send();
  std::optional<Result<redfish::System>> system;
  for (;;) {
    sleep_for(between_looks_, stop);
    if (!system || bmc_.time_left() >= between_looks_) system = bmc_.look();
    if (system->ok() && has_worked(system->value())) return Unit{};
    if (is_hopeless() || bmc_.time_left() < 2 * between_looks_) return failure(*system);
    if (system->ok() && should_repeat()) send();
  }
}

// Status 400 may mean that the host is on already, although PowerState does not show it yet. After
// other refusals we do not wait, so that the next wake method starts soon.
void PowerOn::send() {
  wait_until_ = steady_clock::now() + between_requests_;
  const auto answer = bmc_.ask(Method::post, target_, redfish::reset_body(request_));
  fault_ = fault_of(answer);
  if (!fault_ || fault_->code == Errc::outcome_unknown) ++taken_;
  if (is_refused() && !(answer.ok() && answer.value().status == 400)) wait_until_ = {};
}

// If the BMC reports no state, one accepted request is enough.
bool PowerOn::has_worked(const redfish::System& system) const {
  return system.said == "On" || system.said == "PoweringOn" || (system.said.empty() && taken_ > 0);
}

bool PowerOn::is_hopeless() const {
  return is_refused() && taken_ == 0 && steady_clock::now() >= wait_until_;
}

// A second push of the button could shut the host down, even if the first one got an error.
bool PowerOn::should_repeat() const {
  return request_ == redfish::Request::on && !is_refused() && steady_clock::now() >= wait_until_;
}

Error PowerOn::failure(const Result<redfish::System>& system) const {
  if (taken_ == 0) return *fault_;
  if (!system.ok()) return {Errc::outcome_unknown, system.error().detail};
  return {Errc::outcome_unknown,
          fmt::format("{} was taken {} times, but PowerState still reads '{}'",
                      request_ == redfish::Request::on ? "On" : "PushPowerButton", taken_,
                      system.value().said)};
}

Result<redfish::Request> request_for(RedfishClient& bmc, redfish::System system) {
  if (!system.allowed && !system.action_info.empty()) {
    const auto info = bmc.ask(Method::get, system.action_info);
    if (!fault_of(info)) system.allowed = redfish::read_action_info(info.value().body);
  }
  return redfish::choose(system);
}

// Some boards report S3 as On. So a host that reads On gets one On, whose answer does not matter.
Unit wake_from_s3(RedfishClient& bmc, const redfish::System& system) {
  const auto request = request_for(bmc, system);
  if (request.ok() && request.value() == redfish::Request::on)
    static_cast<void>(bmc.ask(Method::post, system.target, redfish::reset_body(request.value())));
  return {};
}

/// As RedfishClient::ask(), but 401 is an error: more requests could lock the account.
Result<http::Answer> fetch(RedfishClient& bmc, const std::string& path) {
  auto answer = bmc.ask(Method::get, path);
  const auto fault = fault_of(answer);
  if (fault && (!answer.ok() || answer.value().status == 401)) return fault_of_a_look(*fault);
  return answer;
}

/// Moves the path that gives watts to the front. Forgets all paths if none of them answers.
Result<Milliwatts> ask_meters(RedfishClient& bmc, std::vector<std::string>& meters) {
  std::vector<std::string> paths = std::exchange(meters, {});
  std::optional<Error> forbidden;
  for (std::string& path : paths) {
    const auto answer = fetch(bmc, path);
    if (!answer.ok()) return answer.error();
    if (answer.value().status == 403) forbidden = fault_of(answer);
    if (!answer.value().good()) continue;
    const auto reading = redfish::read_reading(answer.value().body);
    if (reading) std::swap(path, paths.front());
    meters = paths;
    if (reading) return *reading;
  }
  return meters.empty() && forbidden ? *forbidden : Error{Errc::busy, kNoWatts};
}

// Asks only the host's first chassis. Another chassis may be a part of the host, such as one GPU.
Result<Milliwatts> find_meters(RedfishClient& bmc, std::vector<std::string>& meters) {
  const auto system = bmc.look();
  if (!system.ok()) return system.error();
  const Error no_meter{system.value().power == Power::off ? Errc::busy : Errc::unreachable,
                       kNoWatts};
  if (system.value().chassis.empty()) return no_meter;
  const auto answer = fetch(bmc, system.value().chassis);
  if (!answer.ok()) return answer.error();
  const auto chassis = redfish::read_chassis(system.value().chassis, answer.value().body);
  meters = chassis.meters;
  auto reading = ask_meters(bmc, meters);
  const bool has_none = meters.empty() && !chassis.links_a_meter;
  return has_none && reading.error().code == Errc::busy ? no_meter : reading;
}

}  // namespace

// Some BMCs answer a wrong password with 400, and Basic authentication then tries it a second time.
// To not lock the account faster, the next call repeats the error without asking the BMC.
Result<redfish::System> RedfishDriver::log_in_and_look(RedfishClient& bmc) {
  if (const auto refusal = std::exchange(refusal_, {})) return *refusal;
  if (const auto fault = bmc.log_in()) return *fault;
  auto system = bmc.look();
  if (!system.ok() && system.error().code == Errc::refused && bmc.sends_password_again())
    refusal_ = system.error();
  return system;
}

Result<Unit> RedfishDriver::wake_host(const Stop& stop) {
  http::Client http{stop};
  RedfishClient bmc{settings_, http, stop};
  const auto looked = log_in_and_look(bmc);
  if (!looked.ok()) return looked.error();
  const redfish::System& system = looked.value();
  if (system.said == "PoweringOn") return Unit{};
  if (system.said == "On") return wake_from_s3(bmc, system);
  const auto request = request_for(bmc, system);
  if (!request.ok()) return request.error();
  return PowerOn{bmc, system.target, request.value(), settings_.limit}.run(stop);
}

Result<Unit> RedfishDriver::force_off(const Stop& stop) {
  http::Client http{stop};
  RedfishClient bmc{settings_, http, stop};
  const auto system = log_in_and_look(bmc);
  if (!system.ok()) return system.error();
  if (system.value().target.empty())
    return Error{Errc::refused, "it offers no ComputerSystem.Reset"};
  const auto fault = fault_of(bmc.ask(Method::post, system.value().target,
                                      redfish::reset_body(redfish::Request::force_off)));
  return fault ? Result<Unit>{*fault} : Unit{};
}

Result<Power> RedfishDriver::read_power(const Stop& stop) {
  http::Client http{stop};
  RedfishClient bmc{settings_, http, stop};
  const auto system = log_in_and_look(bmc);
  if (!system.ok()) return system.error();
  if (system.value().power) return *system.value().power;
  return Error{Errc::malformed, "PowerState is '" + system.value().said +
                                    "', not On, PoweringOn, PoweringOff, Off or Paused"};
}

Result<Milliwatts> RedfishDriver::read_watts(const Stop& stop) {
  if (!meter_http_) meter_http_.emplace(stop);
  meter_http_->stop_by(stop);
  RedfishClient bmc{settings_, *meter_http_, stop};
  if (const auto fault = bmc.log_in_without_session()) return *fault;
  return meters_.empty() ? find_meters(bmc, meters_) : ask_meters(bmc, meters_);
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

void RedfishDriver::power_off(Done<Unit> done) {
  call_.run(woken_, std::move(done), [this](const Stop& stop) {
    const auto sent = force_off(stop);
    return sent.ok() ? sent : named(sent.error());
  });
}

void RedfishDriver::read(Done<Power> done) {
  call_.run(power_, std::move(done), [this](const Stop& stop) {
    const auto power = read_power(stop);
    return power.ok() ? power : named(power.error());
  });
}

void RedfishDriver::read_uuid(Done<std::string> done) {
  call_.run(uuid_, std::move(done), [this](const Stop& stop) -> Result<std::string> {
    http::Client http{stop};
    RedfishClient bmc{settings_, http, stop};
    const auto system = log_in_and_look(bmc);
    if (!system.ok()) return named(system.error());
    return system.value().uuid;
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
