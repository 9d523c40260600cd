#include "drivers/power/meters.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "actors/base/text.h"

namespace drivers::power {

using actors::HostId;
using reactor::Duration;
using reactor::Result;

class Meters::StateReader final : public PowerDriver {
 public:
  StateReader(Meters& meters, HostId host, Milliwatts below)
      : answer_(meters.loop_, [this, &meters, host = std::move(host), below] {
          done_(meters.state_of(host, below));
        }) {}

  void wake(Done<reactor::Unit> /*done*/) override { INVARIANT(false); }
  bool reads() const override { return true; }
  void read(Done<Power> done) override {
    done_ = std::move(done);
    answer_.start({});
  }

 private:
  Done<Power> done_;
  reactor::Timer answer_;
};

std::unique_ptr<PowerDriver> Meters::state_reader(const HostId& host, Milliwatts asleep_below) {
  return std::make_unique<StateReader>(*this, host, asleep_below);
}

// Uses only a fresh reading, because an old one may be from the host's last sleep. Also asks for a
// new reading. The next call uses it: nemuri calls this each second while a host falls asleep.
Result<Power> Meters::state_of(const HostId& host, Milliwatts asleep_below) {
  constexpr Duration kFresh{2'000};
  const reactor::Error none{reactor::Errc::unreachable, "its watt meter has no fresh reading"};
  const auto target = targets_.find(host.text);
  if (target == targets_.end()) return none;
  const auto& [source, last] = target->second;
  source->ask();
  if (!last.fault.empty() || last.power.count < 0 || loop_.now() - last.at > kFresh) return none;
  return last.power < asleep_below ? Power::asleep : Power::on;
}

void Meters::configure(const DriverSettings& settings) {
  const EnergySettings& energy = settings.energy;
  targets_.clear();
  sources_.clear();
  std::map<std::vector<std::string>, std::vector<MeterSettings>> by_source;
  for (const MeterSettings& meter : energy.meters) {
    const std::vector request{meter.url, meter.user, meter.password_file, meter.pin};
    by_source[meter.url.empty() ? meter.command : request].push_back(meter);
  }
  for (const auto& [source, sharing] : by_source)
    add(sharing, energy.meter_every);
  for (const auto& [host, power] : settings.wake.hosts)
    for (const WakeMethodSettings& method : power.wake)
      if (energy.bmc && !targets_.contains(host.text)) add_bmc(host, method, energy.meter_every);
  every_ = energy.meter_every;
  if (listener_ != nullptr) timer_.start({}, every_);
}

void Meters::watch(actors::ports::MeterListener& listener) {
  listener_ = &listener;
  timer_.start({}, every_);
}

void Meters::add(const std::vector<MeterSettings>& sharing, Duration every) {
  const bool http = !sharing[0].url.empty();
  const Duration limit = std::max(every * 3, Duration{10'000});
  const auto make = http ? http_source : exec_source;
  sources_.push_back(make(loop_, sharing, limit, std::bind_front(&Meters::take, this)));
  for (const MeterSettings& meter : sharing)
    add_target(meter.target(),
               {http ? "http" : "command", meter.accuracy_pct, every, meter.host.empty()});
}

void Meters::add_bmc(const HostId& host, const WakeMethodSettings& method, Duration every) {
  constexpr std::int64_t kAccuracyPct = 5;  // assumed: usual for the power supplies of servers
  constexpr Duration kFirstPause{30'000};
  auto bmc = make_driver(loop_, method, {});
  if (!bmc->measures()) return;
  every = std::max(every, bmc->min_measure_interval());
  sources_.push_back(bmc_source(loop_, host.text, std::move(bmc), kFirstPause,
                                std::bind_front(&Meters::take, this)));
  add_target(host.text, {std::string{kind_of(method)}, kAccuracyPct, every, false});
}

// The target belongs to the source that was added last.
void Meters::add_target(const std::string& name, actors::ports::MeterFacts facts) {
  targets_[name] = {sources_.back().get(), {{name}, {}, {}, std::move(facts), "no reading yet"}};
}

// Asks all sources for readings. First tells the listener which meters have not answered yet.
void Meters::ask() {
  for (const auto& [name, target] : targets_)
    if (target.last.at == reactor::Instant{}) listener_->read(target.last);
  for (const auto& source : sources_)
    source->ask();
}

void Meters::take(const std::string& target, const Result<Milliwatts>& reading) {
  actors::ports::MeterReading& last = targets_.at(target).last;
  last.at = loop_.now();
  last.power = reading.ok() ? reading.value() : Milliwatts{};
  last.fault = reading.ok() ? "" : actors::clean(reading.error().detail);
  listener_->read(last);
}

}  // namespace drivers::power
