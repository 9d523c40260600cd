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
      : meters_(std::move(meters)), limit_(limit), tell_(std::move(tell)), call_(loop) {
    call_.keep_thread();
  }

  void ask() override {
    if (std::exchange(busy_, true)) return;
    call_.run([this](const Stop& stop) { read_all(stop); },
              [this] {
                busy_ = false;
                for (const auto& [target, reading] : std::exchange(readings_, {}))
                  tell_(target, reading);
              });
  }

 private:
  void read_all(const Stop& stop) {
    http_.stop_by(stop);
    const Result<http::Answer> answer = fetch(meters_[0]);
    for (const MeterSettings& meter : meters_)
      readings_.emplace_back(meter.target(),
                             answer.ok() ? read(answer.value(), meter) : answer.error());
  }

  static Result<Milliwatts> read(const http::Answer& answer, const MeterSettings& meter) {
    if (!answer.good())
      return Error{Errc::refused, "HTTP status " + std::to_string(answer.status) +
                                      "; check url, user and password_file"};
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
    const auto password = read_secret(meter.password_file);
    if (!password.ok()) return password.error();
    request.login = {http::Login::Kind::either, meter.user, password.value()};
    return http_.ask(request);
  }

  const std::vector<MeterSettings> meters_;
  const reactor::Duration limit_;
  const Tell tell_;
  bool busy_ = false;
  http::Client http_{{}};
  std::vector<std::pair<std::string, Result<Milliwatts>>> readings_;
  ThreadCall call_;  ///< last member: its thread uses the others
};

}  // namespace

std::unique_ptr<MeterSource> http_source(reactor::Loop& loop, std::vector<MeterSettings> meters,
                                         reactor::Duration limit, MeterSource::Tell tell) {
  return std::make_unique<HttpSource>(loop, std::move(meters), limit, std::move(tell));
}

}  // namespace drivers::power
