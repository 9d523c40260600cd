#include "drivers/power/redfish_client.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "drivers/power/secret.h"

namespace drivers::power {

namespace {

using reactor::Duration;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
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

}  // namespace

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

Error fault_of_a_look(Error error) {
  if (error.code == Errc::outcome_unknown) error.code = Errc::unreachable;
  return error;
}

std::optional<Error> RedfishClient::log_in() {
  const auto password = read_secret(settings_.password_file);
  if (!password.ok()) return password.error();
  const nlohmann::json login{{"UserName", settings_.user}, {"Password", password.value()}};
  constexpr auto kReplace = nlohmann::json::error_handler_t::replace;
  const auto result = ask(Method::post, kSessions, login.dump(-1, ' ', false, kReplace));
  const auto fault = take_session(result, password.value());
  return fault ? std::optional{fault_of_a_look(*fault)} : fault;
}

std::optional<Error> RedfishClient::log_in_without_session() {
  const auto password = read_secret(settings_.password_file);
  if (!password.ok()) return password.error();
  login_ = {HttpLogin::Kind::basic, settings_.user, password.value()};
  return std::nullopt;
}

std::optional<Error> RedfishClient::take_session(const Result<HttpAnswer>& result,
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

void RedfishClient::log_out() {
  if (session_.empty()) return;
  deadline_ = steady_clock::now() + logout_limit();
  static_cast<void>(ask(Method::del, session_));
}

Result<HttpAnswer> RedfishClient::ask(Method method, const std::string& path,
                                      const std::string& body) {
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

Result<redfish::System> RedfishClient::look() {
  const auto result = ask(Method::get, settings_.system);
  if (const auto fault = fault_of(result)) return fault_of_a_look(*fault);
  return redfish::read_system(result.value().body);
}

Duration RedfishClient::time_left() const {
  if (stop_.stop_requested()) return {};
  return std::chrono::duration_cast<Duration>(deadline_ - steady_clock::now());
}

}  // namespace drivers::power
