#include "tools/daemon/energy_recorder.h"

#include <ctime>
#include <utility>

#include "tools/base/wall_clock.h"

namespace tools::daemon {

using reactor::Duration;

namespace {

constexpr Duration kSecond{1'000}, kHour{3'600'000}, kBetweenPoints{10'000};
constexpr Duration kRecalled = 4 * 24 * kHour;  // a host may sleep for a long weekend
constexpr std::size_t kMaxPoints = 360;

/// When the current minute or hour began.
Duration start_of(Duration period) {
  return wall_clock() / period * period;
}

}  // namespace

Duration midnight_before(Duration now) {
  const std::time_t seconds = now / kSecond;
  tm parts{};
  localtime_r(&seconds, &parts);
  parts.tm_hour = parts.tm_min = parts.tm_sec = 0;
  parts.tm_isdst = -1;
  return std::mktime(&parts) * kSecond;
}

EnergyRecorder::EnergyRecorder(reactor::Loop& loop, const drivers::EnergySettings& settings,
                               EnergyLog& log, actors::ports::Meter& meter, Pool pool,
                               Calibrated calibrated)
    : loop_(loop),
      pool_(std::move(pool)),
      calibrated_(std::move(calibrated)),
      log_(log),
      accounts_(settings.watts.model()),
      minute_(start_of(kMinute)),
      hour_(start_of(kHour)),
      midnight_(midnight_before(minute_)),
      timer_(loop, [this] { second(); }) {
  log_.files(EnergyLog::Of::hosts).read(minute_ - kRecalled, [this](const auto& minute) {
    if (minute.at >= midnight_) earlier_ += minute.joules;
    fits_[minute.name].add(minute.joules);
  });
  meter.watch(accounts_);
  timer_.start(kSecond, kSecond);
}

void EnergyRecorder::stop() {
  timer_.stop();
  close_minute();
  close_hour();
}

void EnergyRecorder::configure(const drivers::EnergySettings& settings) {
  accounts_.configure(settings.watts.model());
  calibrate_at_ = {};
}

void EnergyRecorder::calibrate() {
  using actors::ports::Watts;
  calibrate_at_ = loop_.now() + kMinute;
  const auto near = [](std::int64_t a, std::int64_t b) { return std::abs(a - b) * 30 <= a; };
  for (const auto& [id, host] : pool_().hosts) {
    const Watts& assumed = host.actor.config().watts;
    actors::ports::PowerModel model = fits_[id.text].model(assumed.model());
    model.off = model.asleep == assumed.asleep ? assumed.off : model.asleep;  // a host has one mode
    const Watts watts = Watts::of(model), known = host.watts();
    accounts_.calibrate(id, std::move(model));
    if (!near(watts.idle, known.idle) || !near(watts.full, known.full) ||
        !near(watts.asleep, known.asleep))
      calibrated_(id, watts);
  }
}

actors::ports::Joules EnergyRecorder::today() const {
  actors::ports::Joules out = accounts_.sum();
  out -= at_midnight_;
  return out += earlier_;
}

void EnergyRecorder::second() {
  if (loop_.now() >= calibrate_at_) calibrate();
  accounts_.book(loop_.now(), pool_());
  const Duration now = wall_clock();
  const bool known = accounts_.power().all_awake > 0;
  if (known && (points_.empty() || now - points_.back().at >= kBetweenPoints)) {
    points_.push_back({now, accounts_.power()});
    if (points_.size() > kMaxPoints) points_.pop_front();
  }
  if (start_of(kMinute) != minute_) close_minute();
  if (start_of(kHour) != hour_) close_hour();
}

void EnergyRecorder::close_minute() {
  const auto minutes = accounts_.close(minute_);
  minute_ = start_of(kMinute);
  log_.append(EnergyLog::Of::hosts, minutes);
  for (const auto& minute : minutes)
    fits_[minute.name].add(minute.joules);
  if (const Duration midnight = midnight_before(minute_);
      std::exchange(midnight_, midnight) != midnight) {
    earlier_ = {};
    at_midnight_ = accounts_.sum();
  }
}

void EnergyRecorder::close_hour() {
  log_.append(EnergyLog::Of::vms, accounts_.close_vms(hour_, pool_()));
  hour_ = start_of(kHour);
}

}  // namespace tools::daemon
