// Wakes a host by its BMC, with ComputerSystem.Reset of Redfish. Also reads the host's power state
// and its watts. Source: DSP0266; docs/power.md, "Redfish".
#include <algorithm>
#include <optional>
#include <utility>

#include "drivers/power/bmc.h"
#include "drivers/power/redfish_client.h"

namespace drivers::power {

using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

using Method = http::Request::Method;

class Redfish final : public Bmc {
 public:
  explicit Redfish(const RedfishSettings& settings)
      : url_(settings.url + settings.system), client_(settings) {}

  Features features() const override { return {.power_off = true, .uuid = true, .watts = true}; }
  std::string address() const override { return "redfish " + url_; }
  std::string label() const override { return "Redfish " + url_; }
  Result<Unit> power_on(const Deadline& deadline) override;
  Result<Unit> power_off(const Deadline& deadline) override;
  Result<Power> read(const Deadline& deadline) override;
  bool stays_on(const Deadline& deadline) override;
  Result<std::string> read_uuid(const Deadline& deadline) override;
  Result<Milliwatts> measure(const Deadline& deadline) override {
    return meters_.empty() ? find_meters(deadline) : ask_meters(deadline);
  }
  bool has_session() const override { return client_.has_session(); }
  void start_over(const Deadline& deadline) override {
    client_.start_over(deadline);
    meters_.clear();
  }

 private:
  /// A push of the power button that the power state does not show yet.
  struct Push {
    std::chrono::steady_clock::time_point at;
    Result<Unit> result;
  };

  Result<redfish::System> look(const Deadline& deadline);
  Result<redfish::Request> choose_request(redfish::System system, const Deadline& deadline);
  Result<Unit> reset(const redfish::System& system, redfish::Request request,
                     const Deadline& deadline);
  Result<Unit> push_button(const redfish::System& system, const Deadline& deadline);
  Result<Milliwatts> find_meters(const Deadline& deadline);
  Result<Milliwatts> ask_meters(const Deadline& deadline);

  const std::string url_;
  RedfishClient client_;
  std::vector<std::string> meters_;  ///< paths that may give watts, best first; empty: not known
  std::optional<Push> push_;
};

Result<redfish::System> Redfish::look(const Deadline& deadline) {
  auto system = client_.look(deadline);
  if (system.ok() && system.value().power == Power::on) push_.reset();
  return system;
}

// Some boards report S3 as On. So a host that reads On gets one On, whose answer does not matter.
// While a host goes down, a BMC may accept On and ignore it. The callers cannot notice that,
// because such a host still reads as on. So the request has to be repeated here.
Result<Unit> Redfish::power_on(const Deadline& deadline) {
  const auto looked = look(deadline);
  if (!looked.ok()) return looked.error();
  const redfish::System& system = looked.value();
  if (system.said == "PoweringOn") return Unit{};
  const auto request = choose_request(system, deadline);
  const bool offers_on = request.ok() && request.value() == redfish::Request::on;
  if (system.said == "On") {
    if (offers_on) static_cast<void>(reset(system, redfish::Request::on, deadline));
    return Unit{};
  }
  if (!request.ok()) return request.error();
  if (!offers_on) return push_button(system, deadline);
  Result<Unit> sent = reset(system, redfish::Request::on, deadline);
  if (!sent.ok() || system.said != "PoweringOff") return sent;
  return Error{Errc::outcome_unknown, "On was accepted, but PowerState still reads 'PoweringOff'"};
}

Result<redfish::Request> Redfish::choose_request(redfish::System system, const Deadline& deadline) {
  if (!system.allowed && !system.action_info.empty()) {
    const auto info = client_.ask(deadline, Method::get, system.action_info);
    if (!fault_of(info)) system.allowed = redfish::read_action_info(info.value().body);
  }
  return redfish::choose(system);
}

// A second push could shut the host down while its BMC still says Off. That also holds if the first
// push got an error. So a push counts for a minute, or until the host has been seen on.
Result<Unit> Redfish::push_button(const redfish::System& system, const Deadline& deadline) {
  constexpr std::chrono::minutes kStateMayLag{1};
  const bool is_pending = push_ && std::chrono::steady_clock::now() - push_->at < kStateMayLag;
  if (is_pending) return push_->result;
  Result<Unit> result = reset(system, redfish::Request::push_power_button, deadline);
  push_ = Push{std::chrono::steady_clock::now(), result};
  return result;
}

// While the host changes its state, iDRAC refuses a reset with the status 409, and iLO with 400.
Result<Unit> Redfish::reset(const redfish::System& system, redfish::Request request,
                            const Deadline& deadline) {
  const auto answer =
      client_.ask(deadline, Method::post, system.target, redfish::reset_body(request));
  auto fault = fault_of(answer);
  if (!fault) return Unit{};
  if (answer.ok() && answer.value().status == 400) fault->code = Errc::busy;
  return *fault;
}

Result<Unit> Redfish::power_off(const Deadline& deadline) {
  const auto system = look(deadline);
  if (!system.ok()) return system.error();
  if (system.value().target.empty())
    return Error{Errc::refused, "it offers no ComputerSystem.Reset"};
  return reset(system.value(), redfish::Request::force_off, deadline);
}

Result<Power> Redfish::read(const Deadline& deadline) {
  const auto system = look(deadline);
  if (!system.ok()) return system.error();
  if (system.value().power) return *system.value().power;
  return Error{Errc::malformed, "PowerState is '" + system.value().said +
                                    "', not On, PoweringOn, PoweringOff, Off or Paused"};
}

bool Redfish::stays_on(const Deadline& deadline) {
  const auto system = look(deadline);
  return system.ok() && (system.value().said == "On" || system.value().said == "PoweringOn");
}

Result<std::string> Redfish::read_uuid(const Deadline& deadline) {
  const auto system = look(deadline);
  if (!system.ok()) return system.error();
  return system.value().uuid;
}

// Asks only the host's first chassis. Another chassis may be a part of the host, such as one GPU.
Result<Milliwatts> Redfish::find_meters(const Deadline& deadline) {
  const auto system = look(deadline);
  if (!system.ok()) return system.error();
  const Error no_meter{system.value().power == Power::off ? Errc::busy : Errc::unreachable,
                       kNoWatts};
  if (system.value().chassis.empty()) return no_meter;
  const auto answer = client_.ask(deadline, Method::get, system.value().chassis);
  if (!answer.ok()) return answer.error();
  const auto chassis = redfish::read_chassis(system.value().chassis, answer.value().body);
  meters_ = chassis.meters;
  auto reading = ask_meters(deadline);
  const bool has_none = meters_.empty() && !chassis.links_a_meter;
  return has_none && reading.error().code == Errc::busy ? no_meter : reading;
}

// Moves the path that gives watts to the front. Forgets all paths if none of them answers.
Result<Milliwatts> Redfish::ask_meters(const Deadline& deadline) {
  std::vector<std::string> paths = std::exchange(meters_, {});
  std::optional<Error> forbidden;
  for (std::string& path : paths) {
    const auto answer = client_.ask(deadline, Method::get, path);
    if (!answer.ok()) return answer.error();
    if (answer.value().status == 403) forbidden = fault_of(answer);
    if (!answer.value().good()) continue;
    const auto reading = redfish::read_reading(answer.value().body);
    if (reading) std::swap(path, paths.front());
    meters_ = paths;
    if (reading) return *reading;
  }
  return meters_.empty() && forbidden ? *forbidden : Error{Errc::busy, kNoWatts};
}

}  // namespace

std::unique_ptr<Bmc> make_bmc(reactor::Loop& /*loop*/, const RedfishSettings& settings) {
  return std::make_unique<Redfish>(settings);
}

}  // namespace drivers::power
