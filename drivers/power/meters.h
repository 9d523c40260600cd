// All watt meters of the pool: those in `meters` of conf.yaml, and the BMCs of the other hosts.
// A host or a switch is a *target*. If a target has several meters, its reading is their sum.
#pragma once

#include <list>
#include <map>
#include <optional>

#include "actors/ports/meter.h"
#include "drivers/power/meter_source.h"
#include "drivers/power/power_driver_factory.h"
#include "reactor/timer.h"

namespace drivers::power {

class Meters final : public actors::ports::Meter {
 public:
  explicit Meters(reactor::Loop& loop) : loop_(loop), timer_(loop, [this] { ask(); }) {}

  /// No meter is asked before this call, so a standby leaves the BMCs alone.
  void watch(actors::ports::MeterListener& listener) override;
  /// Sources that work and have not changed keep their sessions, and their commands keep running.
  void configure(const DriverSettings& settings);

  /// Reads the power state of a host from its watts (`suspend.verify: watts`).
  std::unique_ptr<PowerDriver> state_reader(const actors::HostId& host, Milliwatts asleep_below);

 private:
  class StateReader;
  /// The last reading of one meter.
  struct Gauge {
    std::string target;
    MeterSource* source = nullptr;
    actors::ports::MeterFacts facts;
    reactor::Instant at{};  ///< the default: there is no reading yet
    Milliwatts power{};
    std::string fault = "no reading yet";
    bool is_new = false;  ///< the listener has not got this reading yet
  };
  /// What conf.yaml says about a source: the meters that share it, or a host and its BMC.
  struct SourceSettings {
    std::vector<MeterSettings> meters{};
    std::string host{};
    std::optional<WakeMethodSettings> bmc{};
    reactor::Duration every{};
    bool operator==(const SourceSettings&) const = default;
  };
  struct Source {
    SourceSettings settings;
    std::vector<Gauge> gauges{};
    std::unique_ptr<MeterSource> reader{};
  };

  void add(const SourceSettings& settings, std::list<Source>& old);
  void open_meters(Source& source);
  void open_bmc(Source& source);
  MeterSource::Tell tell_of(Source& source);
  void ask();
  void take(Gauge& gauge, const reactor::Result<Milliwatts>& reading);
  static actors::ports::MeterReading sum_of(const std::vector<Gauge*>& gauges);
  reactor::Result<Power> state_of(const actors::HostId& host, Milliwatts asleep_below);

  reactor::Loop& loop_;
  actors::ports::MeterListener* listener_ = nullptr;
  std::list<Source> sources_;
  std::map<std::string, std::vector<Gauge*>> targets_;
  reactor::Duration every_{};
  reactor::Timer timer_;
};

}  // namespace drivers::power
