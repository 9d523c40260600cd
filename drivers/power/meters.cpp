#include "drivers/power/meters.h"

#include <fmt/format.h>

#include <algorithm>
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
  for (const Gauge* gauge : target->second)
    gauge->source->ask();
  const actors::ports::MeterReading last = sum_of(target->second);
  if (!last.fault.empty() || last.power.count < 0 || loop_.now() - last.at > kFresh) return none;
  return last.power < asleep_below ? Power::asleep : Power::on;
}

void Meters::configure(const DriverSettings& settings) {
  const EnergySettings& energy = settings.energy;
  targets_.clear();
  std::list<Source> old = std::exchange(sources_, {});
  std::map<std::vector<std::string>, std::vector<MeterSettings>> by_source;
  for (const MeterSettings& meter : energy.meters) {
    const std::vector request{meter.url, meter.user, meter.password_file, meter.pin};
    by_source[meter.url.empty() ? meter.command : request].push_back(meter);
  }
  for (const auto& [source, sharing] : by_source)
    add({.meters = sharing, .every = energy.meter_every}, old);
  for (const auto& [host, power] : settings.wake.hosts)
    for (const WakeMethodSettings& method : power.wake)
      if (energy.bmc && !targets_.contains(host.text))
        add({.host = host.text, .bmc = method, .every = energy.meter_every}, old);
  every_ = energy.meter_every;
  if (listener_ != nullptr) timer_.start({}, every_);
}

void Meters::watch(actors::ports::MeterListener& listener) {
  listener_ = &listener;
  timer_.start({}, every_);
}

// A source with a fault begins anew, so that a reload ends its pause.
void Meters::add(const SourceSettings& settings, std::list<Source>& old) {
  const auto works = [](const Gauge& gauge) { return gauge.fault.empty(); };
  const auto same = std::ranges::find_if(old, [&](const Source& source) {
    return source.settings == settings && std::ranges::all_of(source.gauges, works);
  });
  if (same != old.end())
    sources_.splice(sources_.end(), old, same);
  else if (settings.bmc)
    open_bmc(sources_.emplace_back(Source{settings}));
  else
    open_meters(sources_.emplace_back(Source{settings}));
  if (sources_.back().reader == nullptr) return sources_.pop_back();
  for (Gauge& gauge : sources_.back().gauges)
    targets_[gauge.target].push_back(&gauge);
}

void Meters::open_meters(Source& source) {
  const std::vector<MeterSettings>& meters = source.settings.meters;
  const Duration every = source.settings.every;
  const bool http = !meters[0].url.empty();
  const Duration limit = std::max(every * 3, Duration{10'000});
  const auto make = http ? http_source : exec_source;
  source.reader = make(loop_, meters, limit, tell_of(source));
  for (const MeterSettings& meter : meters)
    source.gauges.push_back(
        {meter.target(),
         source.reader.get(),
         {http ? "http" : "command", meter.accuracy_pct, every, meter.host.empty()}});
}

// Leaves the source without a reader if its wake method cannot measure.
void Meters::open_bmc(Source& source) {
  constexpr std::int64_t kAccuracyPct = 5;  // assumed: usual for the power supplies of servers
  constexpr Duration kFirstPause{30'000};
  const WakeMethodSettings& method = *source.settings.bmc;
  auto bmc = make_driver(loop_, method, {});
  if (!bmc->measures()) return;
  const Duration every = std::max(source.settings.every, bmc->min_measure_interval());
  source.reader = bmc_source(loop_, std::move(bmc), kFirstPause, tell_of(source));
  source.gauges.push_back({source.settings.host,
                           source.reader.get(),
                           {std::string{kind_of(method)}, kAccuracyPct, every, false}});
}

MeterSource::Tell Meters::tell_of(Source& source) {
  return [this, &source](std::size_t place, const Result<Milliwatts>& reading) {
    take(source.gauges.at(place), reading);
  };
}

// Asks all sources for readings. First tells the listener which meters have not answered yet.
void Meters::ask() {
  const auto is_unread = [](const Gauge* gauge) { return gauge->at == reactor::Instant{}; };
  for (const auto& [name, gauges] : targets_)
    if (std::ranges::any_of(gauges, is_unread)) listener_->read(sum_of(gauges));
  for (const Source& source : sources_)
    source.reader->ask();
}

// Passes a fault on at once, but a sum only when each of its meters has a new reading. Otherwise
// one meter that works would keep the last watts of a silent one alive.
void Meters::take(Gauge& gauge, const Result<Milliwatts>& reading) {
  gauge.at = loop_.now();
  gauge.power = reading.ok() ? reading.value() : Milliwatts{};
  gauge.fault = reading.ok() ? "" : actors::clean(reading.error().detail);
  gauge.is_new = true;
  const std::vector<Gauge*>& gauges = targets_.at(gauge.target);
  const bool is_complete = std::ranges::all_of(gauges, &Gauge::is_new);
  if (is_complete || !reading.ok()) listener_->read(sum_of(gauges));
  if (!is_complete) return;
  for (Gauge* each : gauges)
    each->is_new = false;
}

// A sum is as old as its oldest part, and as inaccurate as its worst meter. It has a fault if one
// part has. A negative part is passed on instead of the sum, so that the accounts refuse it.
actors::ports::MeterReading Meters::sum_of(const std::vector<Gauge*>& gauges) {
  const Gauge& first = *gauges.front();
  actors::ports::MeterReading sum{{first.target}, first.at, {}, first.facts};
  Milliwatts lowest{};
  for (const Gauge* gauge : gauges) {
    sum.at = std::min(sum.at, gauge->at);
    sum.power.count += gauge->power.count;
    lowest = std::min(lowest, gauge->power);
    sum.meter.accuracy_pct = std::max(sum.meter.accuracy_pct, gauge->facts.accuracy_pct);
    if (gauge->facts.source != first.facts.source) sum.meter.source = "mixed";
    if (sum.fault.empty()) sum.fault = gauge->fault;
  }
  if (lowest.count < 0) sum.power = lowest;
  if (sum.fault.empty()) return sum;
  sum.power = {};
  if (gauges.size() > 1) sum.fault = fmt::format("one of {} meters: {}", gauges.size(), sum.fault);
  return sum;
}

}  // namespace drivers::power
