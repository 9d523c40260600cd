#include "drivers/sim/sim_meter.h"

#include <algorithm>
#include <utility>

namespace drivers::sim {

namespace {

constexpr Duration kMeterInterval{1'000};

}  // namespace

SimMeter::SimMeter(reactor::Scheduler& loop, World& world, std::vector<SwitchModel> switches)
    : loop_(loop), world_(world), switches_(std::move(switches)) {}

void SimMeter::watch(actors::ports::MeterListener& listener) {
  listener_ = &listener;
  read_at_ = loop_.now();
  for (std::size_t host = 0; host < world_.hosts().size(); ++host)
    energy_uj_.push_back(world_.counted(host).energy_uj);
  loop_.after(kMeterInterval, [this] { read_again(); });
}

// In real time, the timer is late after a stall of the process.
void SimMeter::read_again() {
  loop_.after(kMeterInterval, [this] { read_again(); });
  const Duration time =
      std::max(loop_.now() - std::exchange(read_at_, loop_.now()), kMeterInterval);
  for (std::size_t host = 0; host < energy_uj_.size(); ++host) {
    const Host& there = world_.counted(host);
    const std::int64_t spent = there.energy_uj - std::exchange(energy_uj_[host], there.energy_uj);
    read(there.model.plan.name.text, spent / time.count(), false);
  }
  for (const SwitchModel& each : switches_)
    read(each.name, each.milliwatts, true);
}

void SimMeter::read(const std::string& target, std::int64_t milliwatts, bool of_switch) {
  listener_->read(
      {{target}, loop_.now(), {milliwatts}, {"simulated", 0, kMeterInterval, of_switch}});
}

}  // namespace drivers::sim
