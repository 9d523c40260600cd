// Reads watts from a URL: of a smart plug, a PDU, or an exporter for Prometheus.
#include <utility>

#include "drivers/http/client.h"
#include "drivers/power/meter_source.h"
#include "drivers/power/secret.h"
#include "drivers/power/threaded_driver.h"

namespace drivers::power {

namespace {

using reactor::Errc;
using reactor::Error;
using reactor::Result;

class HttpSource final : public MeterSource {
 public:
  HttpSource(reactor::Loop& loop, std::vector<MeterSettings> meters, reactor::Duration limit,
             Tell tell)
      : meters_(std::move(meters)),
        limit_(limit),
        tell_(std::move(tell)),
        password_(meters_[0].password_file),
        call_(loop) {
    call_.keep_thread();
  }

  void ask() override {
    if (std::exchange(busy_, true)) return;
    call_.run([this](const Stop& stop) { read_all(stop); },
              [this] {
                busy_ = false;
                const auto readings = std::exchange(readings_, {});
                for (std::size_t place = 0; place < readings.size(); ++place)
                  tell_(place, readings[place]);
              });
  }

 private:
  void read_all(const Stop& stop) {
    http_.stop_by(stop);
    const Result<http::Answer> answer = fetch(meters_[0]);
    for (const MeterSettings& meter : meters_)
      readings_.push_back(answer.ok() ? read(answer.value(), meter) : answer.error());
  }

  static Result<Milliwatts> read(const http::Answer& answer, const MeterSettings& meter) {
    const std::string status = "HTTP status " + std::to_string(answer.status);
    if (answer.is_overloaded())
      return Error{Errc::unreachable, status + "; the meter is overloaded or has a fault"};
    if (!answer.good()) return Error{Errc::refused, status + "; check url, user and password_file"};
    return reading_in(answer.body, meter)
        .value_or(Error{Errc::malformed,
                        "the answer has no number at '" + meter.json + meter.metric + "'"});
  }

  Result<http::Answer> fetch(const MeterSettings& meter) {
    http::Request request;
    request.url = meter.url;
    request.trust.pin = meter.pin;
    request.limit = limit_;
    if (!meter.metric.empty()) request.max_answer_bytes = 1UL << 20;  // exporters list many metrics
    if (meter.user.empty()) return http_.ask(request);
    const auto password = password_.read();
    if (!password.ok()) return password.error();
    request.login = {http::Login::Kind::either, meter.user, password.value()};
    auto answer = http_.ask(request);
    if (!answer.ok() || answer.value().status != http::kUnauthorized) return answer;
    return password_.refused(
        {Errc::refused, "login refused (HTTP status 401); check user and password_file"});
  }

  const std::vector<MeterSettings> meters_;
  const reactor::Duration limit_;
  const Tell tell_;
  Password password_;
  bool busy_ = false;
  http::Client http_{{}};
  std::vector<Result<Milliwatts>> readings_;  ///< in the order of `meters_`
  ThreadCall call_;                           ///< last member: its thread uses the others
};

}  // namespace

std::unique_ptr<MeterSource> http_source(reactor::Loop& loop, std::vector<MeterSettings> meters,
                                         reactor::Duration limit, MeterSource::Tell tell) {
  return std::make_unique<HttpSource>(loop, std::move(meters), limit, std::move(tell));
}

}  // namespace drivers::power
