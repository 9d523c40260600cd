// Wakes a host by its BMC, with ComputerSystem.Reset of Redfish.
//
// Some BMCs accept On but ignore it while the host is switching off. So nemuri reads the state
// back, and repeats On after each third of the time limit until the state is On. A BMC may need 11
// s to report it. The power button (for BMCs without On) is pushed only once in each call, because
// a second push could shut the host down. Source: docs/power.md, "Redfish".
#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>

#include "drivers/power/http_client.h"
#include "drivers/power/redfish.h"
#include "drivers/power/secret.h"
#include "drivers/power/threaded_driver.h"

namespace drivers::power {

namespace {

using reactor::Duration;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;
using std::chrono::steady_clock;
using Method = HttpRequest::Method;

constexpr const char* kSessions = "/redfish/v1/SessionService/Sessions";

bool is_login_refused(int status) {
  return status == 401 || status == 403;
}

bool has_no_sessions(const HttpAnswer& answer) {
  return answer.status == 404 || answer.status == 405 || answer.status == 501 ||
         redfish::is_session_limit(answer.body);
}

// True if the BMC may accept the same request a little later.
bool is_busy(int status) {
  return status == 409 || status == 429 || (status >= 500 && status != 501);
}

/// None: the BMC accepted the request.
std::optional<Error> fault_of(const Result<HttpAnswer>& result) {
  if (!result.ok()) return result.error();
  const HttpAnswer& answer = result.value();
  if (answer.good()) return std::nullopt;
  if (is_login_refused(answer.status))
    return Error{Errc::refused,
                 "login refused (HTTP status " + std::to_string(answer.status) +
                     "): check `user`, `password_file`, and that the account is enabled"};
  return Error{is_busy(answer.status) ? Errc::unreachable : Errc::refused,
               redfish::explain(answer.status, answer.body)};
}

// Turns outcome_unknown into unreachable, because a login or a read cannot change the host.
Error fault_of_a_look(Error error) {
  if (error.code == Errc::outcome_unknown) error.code = Errc::unreachable;
  return error;
}

/// One conversation with a BMC. It logs out at its end, because a BMC allows only a few sessions.
/// If the BMC has no free session, we use Basic authentication.
class Talk {
 public:
  Talk(const RedfishSettings& settings, HttpClient& http, const Stop& stop)
      : settings_(settings),
        stop_(stop),
        http_(http),
        deadline_(steady_clock::now() + settings.limit - logout_limit()) {}
  ~Talk() { log_out(); }
  Talk(const Talk&) = delete;
  Talk& operator=(const Talk&) = delete;

  /// Opens a session, or falls back to Basic authentication. Never retries a refused password.
  std::optional<Error> log_in();
  /// Sends the password with each request instead of taking a session.
  std::optional<Error> log_in_without_session();
  Result<HttpAnswer> ask(Method method, const std::string& path, const std::string& body = {});
  Result<redfish::System> look();
  /// The time until the deadline. Zero if a stop was requested.
  Duration time_left() const {
    if (stop_.stop_requested()) return {};
    return std::chrono::duration_cast<Duration>(deadline_ - steady_clock::now());
  }

 private:
  std::optional<Error> take_session(const Result<HttpAnswer>& result, const std::string& password);
  void log_out();
  Duration logout_limit() const { return settings_.limit / 10; }

  const RedfishSettings& settings_;
  const Stop& stop_;
  HttpClient& http_;
  steady_clock::time_point deadline_;  ///< only the logout may end later
  std::string token_, session_;        ///< token and path of the session
  HttpLogin login_;                    ///< for BMCs without a free session
};

std::optional<Error> Talk::log_in() {
  const auto password = read_secret(settings_.password_file);
  if (!password.ok()) return password.error();
  const nlohmann::json login{{"UserName", settings_.user}, {"Password", password.value()}};
  constexpr auto kReplace = nlohmann::json::error_handler_t::replace;
  const auto result = ask(Method::post, kSessions, login.dump(-1, ' ', false, kReplace));
  const auto fault = take_session(result, password.value());
  return fault ? std::optional{fault_of_a_look(*fault)} : fault;
}

std::optional<Error> Talk::log_in_without_session() {
  const auto password = read_secret(settings_.password_file);
  if (!password.ok()) return password.error();
  login_ = {HttpLogin::Kind::basic, settings_.user, password.value()};
  return std::nullopt;
}

std::optional<Error> Talk::take_session(const Result<HttpAnswer>& result,
                                        const std::string& password) {
  auto fault = fault_of(result);
  if (!result.ok() || is_login_refused(result.value().status)) return fault;
  const HttpAnswer& answer = result.value();
  if (answer.status / 100 == 3)
    return Error{Errc::refused, "it sends us to '" + answer.location.substr(0, 200) +
                                    "': if that is right, put it into `url`"};
  if (fault && !has_no_sessions(answer)) return Error{Errc::unreachable, "login: " + fault->detail};
  if (!fault && !answer.auth_token.empty()) {
    token_ = answer.auth_token;
    session_ = redfish::path_of(answer.location);
  } else {
    login_ = {HttpLogin::Kind::basic, settings_.user, password};
  }
  return std::nullopt;
}

void Talk::log_out() {
  if (session_.empty()) return;
  deadline_ = steady_clock::now() + logout_limit();
  static_cast<void>(ask(Method::del, session_));
}

Result<HttpAnswer> Talk::ask(Method method, const std::string& path, const std::string& body) {
  HttpRequest request;
  request.method = method;
  request.url = settings_.url + path;
  request.body = body;
  request.headers = {"Accept: application/json", "OData-Version: 4.0"};
  if (method == Method::post) request.headers.emplace_back("Content-Type: application/json");
  if (!token_.empty()) request.headers.push_back("X-Auth-Token: " + token_);
  request.login = login_;
  request.trust = {settings_.ca_file, settings_.pin};
  request.limit = std::min(settings_.limit / 3, time_left());
  return http_.ask(request);
}

Result<redfish::System> Talk::look() {
  const auto result = ask(Method::get, settings_.system);
  if (const auto fault = fault_of(result)) return fault_of_a_look(*fault);
  return redfish::read_system(result.value().body);
}

std::string still_reads(const std::string& said, redfish::Request request, int taken) {
  return std::string{request == redfish::Request::on ? "On" : "PushPowerButton"} + " was taken " +
         std::to_string(taken) + " times, but PowerState still reads '" + said + "'";
}

/// Sends `request` and waits until the BMC reports On. Repeats On, but never the power button. If
/// the BMC reports no state, one accepted request is enough.
Result<Unit> push(Talk& talk, const std::string& target, redfish::Request request,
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
      not_taken = fault_of(talk.ask(Method::post, target, redfish::reset_body(request)));
      if (not_taken && not_taken->code == Errc::refused) return *not_taken;
      if (!not_taken || not_taken->code == Errc::outcome_unknown) ++taken;
    }
    sleep_for(between_looks, stop);  // BMCs need up to 11 s to report a new state
    if (!last || talk.time_left() >= between_looks) last = talk.look();
    const auto& system = *last;
    const std::string said = system.ok() ? system.value().said : system.error().detail;
    const bool on = system.ok() && (said == "On" || said == "PoweringOn" || said.empty());
    if (on && (taken > 0 || (is_button && !said.empty()))) return Unit{};
    if (talk.time_left() < 2 * between_looks) {
      if (taken == 0) return *not_taken;
      return Error{Errc::outcome_unknown, system.ok() ? still_reads(said, request, taken) : said};
    }
    due = system.ok() && !is_button && steady_clock::now() >= next_push;
  }
}

Result<Unit> wake_host(const RedfishSettings& settings, const Stop& stop) {
  HttpClient http{stop};
  Talk talk{settings, http, stop};
  if (const auto fault = talk.log_in()) return *fault;
  auto looked = talk.look();
  if (!looked.ok()) return looked.error();
  redfish::System system = std::move(looked).value();
  if (!system.allowed && !system.action_info.empty()) {
    const auto info = talk.ask(Method::get, system.action_info);
    if (!fault_of(info)) system.allowed = redfish::read_action_info(info.value().body);
  }
  const auto request = redfish::choose(system);
  if (!request.ok()) return request.error();
  return push(talk, system.target, request.value(), settings, stop);
}

Result<Power> read_power(const RedfishSettings& settings, const Stop& stop) {
  HttpClient http{stop};
  Talk talk{settings, http, stop};
  if (const auto fault = talk.log_in()) return *fault;
  const auto system = talk.look();
  if (!system.ok()) return system.error();
  if (system.value().power) return *system.value().power;
  return Error{Errc::malformed, "PowerState is '" + system.value().said +
                                    "', not On, PoweringOn, PoweringOff, Off or Paused"};
}

// New BMCs report the watts in EnvironmentMetrics, and old ones in Power. So we try both.
Result<Milliwatts> measure(const RedfishSettings& settings, RedfishConnection& link,
                           const Stop& stop) {
  link.http.stop_by(stop);
  Talk talk{settings, link.http, stop};
  if (const auto fault = talk.log_in_without_session()) return *fault;
  std::vector<std::string> resources{std::exchange(link.resource, {})};
  if (resources[0].empty()) {
    const auto system = talk.look();
    if (!system.ok()) return system.error();
    resources = {system.value().chassis + "/EnvironmentMetrics", system.value().chassis + "/Power"};
  }
  for (const std::string& resource : resources) {
    const auto answer = talk.ask(Method::get, resource);
    if (!answer.ok()) return fault_of_a_look(answer.error());
    const auto reading = redfish::read_reading(answer.value().body);
    if (!reading) continue;
    link.resource = resource;
    return *reading;
  }
  return Error{Errc::unreachable, "the BMC does not measure power now"};
}

Error named(const RedfishSettings& settings, const Error& error) {
  return {error.code, "Redfish " + settings.url + settings.system + ": " + error.detail};
}

}  // namespace

// Reports a malformed answer as `refused`, because wake() has no error `malformed`.
Result<Unit> wake_by(const RedfishSettings& settings, const Stop& stop) {
  auto woken = wake_host(settings, stop);
  if (woken.ok()) return woken;
  Error error = named(settings, woken.error());
  if (error.code == Errc::malformed) error.code = Errc::refused;
  return error;
}

Result<Power> read_by(const RedfishSettings& settings, const Stop& stop) {
  const auto power = read_power(settings, stop);
  return power.ok() ? power : named(settings, power.error());
}

Result<Milliwatts> measure_by(const RedfishSettings& settings, RedfishConnection& link,
                              const Stop& stop) {
  const auto reading = measure(settings, link, stop);
  return reading.ok() ? reading : named(settings, reading.error());
}

}  // namespace drivers::power
