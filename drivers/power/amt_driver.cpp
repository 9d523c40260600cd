// Wakes a host by Intel AMT: sends WS-Management requests over HTTP(S) to the management engine
// (ME) in its chipset.
//
// The ME may sleep. The first packets then only wake it and get no answer. So a call makes
// kAttempts attempts, spread evenly over the driver's time limit. After a refused login there is no
// other attempt, so that the log of the ME does not fill. Source: docs/power.md, "AMT".
#include "drivers/http/client.h"
#include "drivers/power/secret.h"
#include "drivers/power/threaded_driver.h"
#include "drivers/power/wsman.h"

namespace drivers::power {

namespace {

using reactor::Duration;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;
using std::chrono::steady_clock;

constexpr int kAttempts = 6;
constexpr int kUnauthorized = 401, kBusy = 503;

bool worth_another(const Result<http::Answer>& result) {
  if (result.ok()) return result.value().status == kBusy;
  return result.error().code == Errc::unreachable || result.error().code == Errc::outcome_unknown;
}

/// Sends the message, with retries, and returns the last result. Sets `may_have_worked` if an
/// attempt was sent and got no answer.
Result<http::Answer> ask(const AmtSettings& settings, const std::string& message, const Stop& stop,
                         bool& may_have_worked) {
  const auto password = read_secret(settings.password_file);
  if (!password.ok()) return password.error();
  http::Request request;
  request.method = http::Request::Method::post;
  request.url = settings.url + "/wsman";
  request.body = message;
  request.headers = {"Content-Type: application/soap+xml;charset=UTF-8"};
  request.login = {http::Login::Kind::digest, settings.user, password.value()};
  request.trust = {settings.ca_file, settings.pin};
  request.limit = settings.limit / kAttempts;
  for (int attempt = 1;; ++attempt) {
    const auto next = steady_clock::now() + request.limit;
    auto result = http::Client{stop}.ask(request);
    if (!result.ok() && result.error().code == Errc::outcome_unknown) may_have_worked = true;
    if (!worth_another(result) || attempt == kAttempts || stop.stop_requested()) return result;
    sleep_for(std::chrono::ceil<Duration>(next - steady_clock::now()), stop);
  }
}

Error error_of_status(int status) {
  if (status == kUnauthorized)
    return {Errc::refused,
            "login refused: check `user`, `password_file`, and that the user may see PC control"};
  return {status == kBusy ? Errc::unreachable : Errc::refused,
          "HTTP status " + std::to_string(status)};
}

// Parses the answer with `read`. A SOAP fault has HTTP status 400 or 500, but we report its text,
// which says more than the status.
template <class T>
Result<T> judge(const std::string& url, const Result<http::Answer>& result,
                Result<T> (*read)(std::string_view)) {
  const auto named = [&](const Error& error) {
    return Error{error.code, "AMT " + url + ": " + error.detail};
  };
  if (!result.ok()) return named(result.error());
  const http::Answer& answer = result.value();
  const Result<T> said = read(answer.body);
  if (answer.good() || (!said.ok() && said.error().code == Errc::refused))
    return said.ok() ? said : Result<T>{named(said.error())};
  return named(error_of_status(answer.status));
}

/// A number that no recent message had.
std::int64_t new_id() {
  return steady_clock::now().time_since_epoch().count();
}

/// Reads the power state within what is left of the time limit.
bool reads_on(AmtSettings settings, steady_clock::time_point began, const Stop& stop) {
  settings.limit -= std::chrono::ceil<Duration>(steady_clock::now() - began);
  const auto power = read_by(settings, stop);
  return power.ok() && power.value() == Power::on;
}

}  // namespace

// The ME refuses to switch on a host that is on, so the power state decides after a refusal. If an
// answer was lost or is malformed, the host may already be waking.
Result<Unit> wake_by(const AmtSettings& settings, const Stop& stop) {
  const auto began = steady_clock::now();
  const auto message = wsman::request_power_state_change(wsman::AskedState::on, new_id());
  bool may_have_worked = false;
  const auto answer = ask(settings, message, stop, may_have_worked);
  auto woken = judge(settings.url, answer, wsman::read_power_state_change);
  const bool is_logged_in = answer.ok() && answer.value().status != kUnauthorized;
  if (woken.ok() || (is_logged_in && reads_on(settings, began, stop))) return Unit{};
  if (!may_have_worked && woken.error().code != Errc::malformed) return woken;
  return Error{Errc::outcome_unknown, woken.error().detail};
}

Result<Power> read_by(const AmtSettings& settings, const Stop& stop) {
  bool unanswered = false;
  const auto answer = ask(settings, wsman::get_power_state(new_id()), stop, unanswered);
  auto power = judge(settings.url, answer, wsman::read_power_state);
  if (power.ok() || power.error().code != Errc::outcome_unknown) return power;
  return Error{Errc::unreachable, power.error().detail};
}

}  // namespace drivers::power
