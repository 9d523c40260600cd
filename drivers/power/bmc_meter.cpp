// Reads watts from the BMC that wakes a host.
#include <algorithm>
#include <utility>

#include "drivers/power/meter_source.h"

namespace drivers::power {

namespace {

class BmcSource final : public MeterSource {
 public:
  BmcSource(reactor::Loop& loop, std::unique_ptr<PowerDriver> bmc, reactor::Duration pause,
            Tell tell)
      : loop_(loop), bmc_(std::move(bmc)), first_pause_(pause), tell_(std::move(tell)) {}

  void ask() override {
    if (loop_.now() < not_before_) return;
    not_before_ = reactor::Instant::max();
    const reactor::Instant next = loop_.now() + bmc_->min_measure_interval();
    bmc_->measure([this, next](const reactor::Result<Milliwatts>& reading) {
      pause_ = reading.ok() ? reactor::Duration{} : pause_after(reading.error());
      not_before_ = std::max(next, loop_.now() + pause_);
      tell_(0, reading);
    });
  }

 private:
  // With a wrong password, many attempts could lock the account that also wakes the host.
  reactor::Duration pause_after(const reactor::Error& fault) const {
    constexpr reactor::Duration kMax{600'000};
    if (fault.code == reactor::Errc::busy) return {};
    if (fault.code == reactor::Errc::refused) return kMax;
    return std::clamp(pause_ * 4, first_pause_, kMax);
  }

  reactor::Loop& loop_;
  const std::unique_ptr<PowerDriver> bmc_;
  const reactor::Duration first_pause_;
  const Tell tell_;
  reactor::Duration pause_{};
  reactor::Instant not_before_{};
};

}  // namespace

std::unique_ptr<MeterSource> bmc_source(reactor::Loop& loop, std::unique_ptr<PowerDriver> bmc,
                                        reactor::Duration pause, MeterSource::Tell tell) {
  return std::make_unique<BmcSource>(loop, std::move(bmc), pause, std::move(tell));
}

}  // namespace drivers::power
