#include "tools/daemon/energy_recorder.h"

#include <utility>

#include "tools/base/wall_clock.h"

namespace tools::daemon {

using reactor::Duration;

namespace {

constexpr Duration kSecond{1'000}, kHour{3'600'000};
constexpr Duration kRecalled = 4 * 24 * kHour;  // a host may sleep for a long weekend

}  // namespace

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
      timer_(loop, [this] { second(); }) {
  log_.files(EnergyLog::Of::hosts)
      .read({.from = minute_ - kRecalled}, drivers::energy::MinuteFiles::Detail::minutes,
            [this](const auto& minute) { fits_[minute.name].add(minute.joules); });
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

void EnergyRecorder::second() {
  if (loop_.now() >= calibrate_at_) calibrate();
  accounts_.book(loop_.now(), pool_());
  if (start_of(kMinute) != minute_) close_minute();
  if (start_of(kHour) != hour_) close_hour();
}

void EnergyRecorder::close_minute() {
  const auto minutes = accounts_.close(minute_);
  minute_ = start_of(kMinute);
  log_.append(EnergyLog::Of::hosts, minutes);
  for (const auto& minute : minutes)
    fits_[minute.name].add(minute.joules);
}

void EnergyRecorder::close_hour() {
  log_.append(EnergyLog::Of::vms, accounts_.close_vms(hour_, pool_()));
  hour_ = start_of(kHour);
}

}  // namespace tools::daemon
