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
using Method = http::Request::Method;

constexpr const char* kRoot = "/redfish/v1/";
constexpr int kMaxRedirects = 3;

bool is_login_refused(int status) {
  return status == 401 || status == 403;
}

bool has_no_sessions(const http::Answer& answer) {
  return answer.status == 404 || answer.status == 405 || answer.status == 501 ||
         redfish::is_session_limit(answer.body);
}

// True if the BMC may accept the same request a little later.
bool is_busy(int status) {
  return status == 409 || status == 429 || (status >= 500 && status != 501);
}

/// The path at which to repeat a request. Empty: the answer is no redirect that we follow.
std::string redirected(Method method, const std::string& url, const std::string& path,
                       const http::Answer& answer) {
  const bool keeps_method = answer.status == 307 || answer.status == 308;
  if (!keeps_method && answer.status != 301 && answer.status != 302) return {};
  std::string to = redfish::path_of(answer.location);
  if (to == path || !to.starts_with("/redfish/")) return {};
  if (to == path + "/" || to + "/" == path) return to;
  // After a POST, another path may be the result of the request, which must not run twice.
  const bool is_same_bmc = answer.location == to || answer.location == url + to;
  return is_same_bmc && (keeps_method || method == Method::get) ? to : "";
}

}  // namespace

std::optional<Error> fault_of(const Result<http::Answer>& result) {
  if (!result.ok()) return result.error();
  const http::Answer& answer = result.value();
  if (answer.good()) return std::nullopt;
  if (answer.status / 100 == 3)
    return Error{Errc::refused, "the BMC redirects to '" + answer.location.substr(0, 200) +
                                    "'; check the scheme, host and port in `url`"};
  if (answer.status == 401)  // 403 has other causes too, such as a missing licence
    return Error{Errc::refused,
                 "login refused (HTTP status 401): check `user`, `password_file`, and that the "
                 "account is enabled"};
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
  const auto links = root();
  if (!links.ok()) return links.error();
  const nlohmann::json login{{"UserName", settings_.user}, {"Password", password.value()}};
  constexpr auto kReplace = nlohmann::json::error_handler_t::replace;
  const auto result =
      ask(Method::post, links.value().sessions, login.dump(-1, ' ', false, kReplace));
  if (!result.ok()) return fault_of_a_look(result.error());
  return take_session(result.value(), password.value());
}

std::optional<Error> RedfishClient::log_in_without_session() {
  const auto password = read_secret(settings_.password_file);
  if (!password.ok()) return password.error();
  login_ = {http::Login::Kind::basic, settings_.user, password.value()};
  return std::nullopt;
}

std::optional<Error> RedfishClient::take_session(const http::Answer& answer,
                                                 const std::string& password) {
  if (is_login_refused(answer.status) && !has_no_sessions(answer)) return fault_of(answer);
  if (answer.good() && !answer.auth_token.empty()) {
    token_ = answer.auth_token;
    session_ = redfish::path_of(answer.location);
  } else {
    login_ = {http::Login::Kind::basic, settings_.user, password};
    sends_password_again_ = !answer.good() && !has_no_sessions(answer);
  }
  return std::nullopt;
}

Result<redfish::Root> RedfishClient::root() {
  if (root_) return *root_;
  const auto answer = ask(Method::get, kRoot);
  if (!answer.ok()) return fault_of_a_look(answer.error());
  return root_.emplace(redfish::read_root(answer.value().body));
}

Result<std::string> RedfishClient::find_system() {
  const auto links = root();
  if (!links.ok()) return links.error();
  const auto answer = ask(Method::get, links.value().systems);
  if (const auto fault = fault_of(answer)) return fault_of_a_look(*fault);
  return redfish::only_system(answer.value().body);
}

void RedfishClient::log_out() {
  if (session_.empty()) return;
  deadline_ = steady_clock::now() + logout_limit();
  static_cast<void>(ask(Method::del, session_));
}

Result<http::Answer> RedfishClient::ask(Method method, const std::string& path,
                                        const std::string& body) {
  std::string at = path;
  for (int redirects = 0;; ++redirects) {
    auto result = ask_once(method, at, body);
    if (!result.ok() || redirects == kMaxRedirects) return result;
    at = redirected(method, settings_.url, at, result.value());
    if (at.empty()) return result;
  }
}

Result<http::Answer> RedfishClient::ask_once(Method method, const std::string& path,
                                             const std::string& body) {
  http::Request request;
  request.method = method;
  request.url = settings_.url + path;
  request.body = body;
  request.headers = {"Accept: application/json", "OData-Version: 4.0"};
  if (method == Method::post) request.headers.emplace_back("Content-Type: application/json");
  if (!token_.empty()) request.headers.push_back("X-Auth-Token: " + token_);
  if (path != kRoot) request.login = login_;  // the root is public, and wrong passwords are counted
  request.trust = {settings_.ca_file, settings_.pin};
  request.limit = std::min(settings_.limit / 3, time_left());
  return http_.ask(request);
}

Result<redfish::System> RedfishClient::look() {
  if (system_.empty()) {
    const auto found = find_system();
    if (!found.ok()) return found.error();
    system_ = found.value();
  }
  const auto result = ask(Method::get, system_);
  if (const auto fault = fault_of(result)) return fault_of_a_look(*fault);
  return redfish::read_system(result.value().body);
}

Duration RedfishClient::time_left() const {
  if (stop_.stop_requested()) return {};
  return std::chrono::duration_cast<Duration>(deadline_ - steady_clock::now());
}

}  // namespace drivers::power
