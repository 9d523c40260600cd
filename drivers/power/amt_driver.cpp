// Wakes a host by Intel AMT: sends WS-Management requests over HTTP(S) to the management engine
// (ME) in its chipset.
//
// The ME may sleep. The first packets then only wake it, and get no answer. It refuses to switch on
// a host that is on. BmcDriver handles both. Source: docs/power.md, "AMT".
#include "drivers/http/client.h"
#include "drivers/power/bmc.h"
#include "drivers/power/secret.h"
#include "drivers/power/wsman.h"

namespace drivers::power {

using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

/// A number that no recent message had.
std::int64_t new_id() {
  return std::chrono::steady_clock::now().time_since_epoch().count();
}

// Parses the answer with `read`. A SOAP fault has HTTP status 400 or 500, but we report its text,
// which says more than the status.
template <class T>
Result<T> judge(const Result<http::Answer>& result, Result<T> (*read)(std::string_view)) {
  if (!result.ok()) return result.error();
  const http::Answer& answer = result.value();
  Result<T> said = read(answer.body);
  const bool is_fault = !said.ok() && said.error().code == Errc::refused;
  if (answer.good() || is_fault) return said;
  return Error{answer.is_overloaded() ? Errc::unreachable : Errc::refused,
               "HTTP status " + std::to_string(answer.status)};
}

class Amt final : public Bmc {
 public:
  explicit Amt(AmtSettings settings)
      : settings_(std::move(settings)), password_(settings_.password_file) {}

  std::string address() const override { return "amt " + settings_.url; }
  std::string label() const override { return "AMT " + settings_.url; }
  Result<Unit> power_on(const Deadline& deadline) override;
  Result<Power> read(const Deadline& deadline) override {
    return judge(ask(wsman::get_power_state(new_id()), deadline), wsman::read_power_state);
  }

 private:
  Result<http::Answer> ask(const std::string& message, const Deadline& deadline);

  const AmtSettings settings_;
  Password password_;
  http::Client http_{{}};
};

Result<Unit> Amt::power_on(const Deadline& deadline) {
  const auto message = wsman::request_power_state_change(wsman::AskedState::on, new_id());
  Result<Unit> sent = judge(ask(message, deadline), wsman::read_power_state_change);
  if (sent.ok() || sent.error().code != Errc::malformed) return sent;
  return Error{Errc::outcome_unknown, sent.error().detail};
}

Result<http::Answer> Amt::ask(const std::string& message, const Deadline& deadline) {
  const auto password = password_.read();
  if (!password.ok()) return password.error();
  http::Request request;
  request.method = http::Request::Method::post;
  request.url = settings_.url + "/wsman";
  request.body = message;
  request.headers = {"Content-Type: application/soap+xml;charset=UTF-8"};
  request.login = {http::Login::Kind::digest, settings_.user, password.value()};
  request.trust = {settings_.ca_file, settings_.pin};
  request.limit = deadline.left();
  request.connect_limit = deadline.connect_timeout();
  http_.stop_by(deadline.stop());
  auto answer = http_.ask(request);
  if (!answer.ok() || answer.value().status != http::kUnauthorized) return answer;
  return password_.refused(
      {Errc::refused,
       "login refused: check `user`, `password_file`, and that the user may see PC control"});
}

}  // namespace

std::unique_ptr<Bmc> make_bmc(reactor::Loop& /*loop*/, const AmtSettings& settings) {
  return std::make_unique<Amt>(settings);
}

}  // namespace drivers::power
