#include "drivers/power/redfish_client.h"

#include <algorithm>
#include <nlohmann/json.hpp>

namespace drivers::power {

namespace {

using reactor::Errc;
using reactor::Error;
using reactor::Result;
using Method = http::Request::Method;

constexpr const char* kRoot = "/redfish/v1/";
constexpr int kMaxRedirects = 3;

bool has_no_sessions(const http::Answer& answer) {
  return answer.status == 404 || answer.status == 405 || answer.status == 501 ||
         redfish::is_session_limit(answer.body);
}

bool refuses_login(const http::Answer& answer) {
  return (answer.status == http::kUnauthorized || answer.status == 403) && !has_no_sessions(answer);
}

bool is_unauthorized(const Result<http::Answer>& result) {
  return result.ok() && result.value().status == http::kUnauthorized;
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
  if (answer.status == http::kUnauthorized)  // 403 has other causes too, such as a missing licence
    return Error{Errc::refused,
                 "login refused (HTTP status 401): check `user`, `password_file`, and that the "
                 "account is enabled"};
  const std::string text = redfish::explain(answer.status, answer.body);
  if (answer.status == 409) return Error{Errc::busy, text};
  return Error{answer.is_overloaded() ? Errc::unreachable : Errc::refused, text};
}

// A BMC ends a session that was idle, and all sessions when it restarts. It has then not carried
// out the request that it answers with 401 (DSP0266, "Session lifetime").
Result<http::Answer> RedfishClient::ask(const Deadline& deadline, Method method,
                                        const std::string& path, const std::string& body) {
  const auto password = password_.read();
  if (!password.ok()) return password.error();
  if (login_ && login_->password != password.value()) log_out(deadline);
  if (login_ && !login_->token.empty()) {
    auto result = send(deadline, method, path, body);
    if (!is_unauthorized(result)) return result;
    login_.reset();
  }
  if (!login_)
    if (const auto fault = log_in(deadline, password.value())) return *fault;
  auto result = send(deadline, method, path, body);
  const bool is_stopgap = login_->is_stopgap;
  if (is_stopgap || is_unauthorized(result)) log_out(deadline);
  if (!is_unauthorized(result)) return result;
  if (is_stopgap) return Error{Errc::unreachable, "the BMC is too busy for a login"};
  return password_.refused(*fault_of(result));
}

// If the BMC gives no session but does not refuse the password either, Basic authentication is
// used. iDRAC 7 and 8 answer 400 here. Huawei's iBMC names a new session only in the body.
std::optional<Error> RedfishClient::log_in(const Deadline& deadline, const std::string& password) {
  const auto links = root(deadline);
  if (!links.ok()) return links.error();
  const nlohmann::json login{{"UserName", settings_.user}, {"Password", password}};
  constexpr auto kReplace = nlohmann::json::error_handler_t::replace;
  const auto result =
      send(deadline, Method::post, links.value().sessions, login.dump(-1, ' ', false, kReplace));
  if (!result.ok()) {
    Error error = result.error();
    if (error.code == Errc::outcome_unknown) error.code = Errc::unreachable;  // for the host
    return error;
  }
  const http::Answer& answer = result.value();
  if (refuses_login(answer)) return password_.refused(*fault_of(answer));
  login_ =
      Login{.password = password, .is_stopgap = answer.is_overloaded() && !has_no_sessions(answer)};
  if (!answer.good() || answer.auth_token.empty()) return std::nullopt;
  login_->token = answer.auth_token;
  login_->session = redfish::path_of(answer.location);
  if (login_->session.empty()) login_->session = redfish::read_own_path(answer.body);
  return std::nullopt;
}

void RedfishClient::log_out(const Deadline& deadline) {
  if (has_session()) static_cast<void>(send(deadline, Method::del, login_->session));
  login_.reset();
}

void RedfishClient::start_over(const Deadline& deadline) {
  log_out(deadline);
  root_.reset();
  system_ = settings_.system;
}

// The root is public, and is read before the login. Some iDRACs answer 401 all the same, and
// read_root() then gives the usual paths.
Result<redfish::Root> RedfishClient::root(const Deadline& deadline) {
  if (root_) return *root_;
  const auto answer = send(deadline, Method::get, kRoot);
  if (!answer.ok()) return answer.error();
  return root_.emplace(redfish::read_root(answer.value().body));
}

Result<std::string> RedfishClient::find_system(const Deadline& deadline) {
  if (const auto password = password_.read(); !password.ok()) return password.error();
  const auto links = root(deadline);
  if (!links.ok()) return links.error();
  const auto answer = ask(deadline, Method::get, links.value().systems);
  if (const auto fault = fault_of(answer)) return *fault;
  return redfish::only_system(answer.value().body);
}

Result<redfish::System> RedfishClient::look(const Deadline& deadline) {
  if (system_.empty()) {
    const auto found = find_system(deadline);
    if (!found.ok()) return found.error();
    system_ = found.value();
  }
  const auto result = ask(deadline, Method::get, system_);
  if (const auto fault = fault_of(result)) return *fault;
  return redfish::read_system(result.value().body);
}

Result<http::Answer> RedfishClient::send(const Deadline& deadline, Method method,
                                         const std::string& path, const std::string& body) {
  http_.stop_by(deadline.stop());
  std::string at = path;
  for (int redirects = 0;; ++redirects) {
    http::Request request = request_for(method, at, body);
    request.limit = deadline.left();
    request.connect_limit = deadline.connect_timeout();
    auto result = http_.ask(request);
    if (!result.ok() || redirects == kMaxRedirects) return result;
    at = redirected(method, settings_.url, at, result.value());
    if (at.empty()) return result;
  }
}

http::Request RedfishClient::request_for(Method method, const std::string& path,
                                         const std::string& body) const {
  http::Request request;
  request.method = method;
  request.url = settings_.url + path;
  request.body = body;
  request.headers = {"Accept: application/json", "OData-Version: 4.0"};
  request.trust = {settings_.ca_file, settings_.pin};
  if (method == Method::post) request.headers.emplace_back("Content-Type: application/json");
  if (login_ && login_->token.empty())
    request.login = {http::Login::Kind::basic, settings_.user, login_->password};
  else if (login_)
    request.headers.push_back("X-Auth-Token: " + login_->token);
  return request;
}

}  // namespace drivers::power
