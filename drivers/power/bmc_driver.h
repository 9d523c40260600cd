// The one rule for timeouts, retries and sessions, for IPMI, Redfish and AMT. docs/power.md
// explains it to users. A real BMC is slow, is busy at times, and has few sessions. Therefore:
//
// - Timeout. A call ends within the `timeout` of its settings. A single request may use all of it.
// - Retries. A wake or a read that fails in a way that may pass is tried up to six times, spread
//   evenly over the timeout. A power cut is tried once, because its reason may be gone a moment
//   later. A measurement is tried once, because the next one follows anyway.
// - Refusals. Many BMCs refuse to switch on a host that is on. So after a refusal, the power state
//   decides whether the wake has worked.
// - Sessions. The session, and what the protocol has learnt about the device, serve all calls. The
//   driver starts over after a refusal, and each hour, because firmware and its settings change.
//   It logs out when it is destroyed.
// - Passwords. A refused password is held back for a while (`Password` in secret.h).
//
// A wake succeeds as soon as the BMC accepts it. Some BMCs show the new state a minute later, and
// others drop the request. So the callers read the state and repeat the wake, as for Wake-on-LAN.
#pragma once

#include "drivers/power/bmc.h"
#include "drivers/power/threaded_driver.h"

namespace drivers::power {

class BmcDriver final : public PowerDriver {
 public:
  template <class Settings>
  BmcDriver(reactor::Loop& loop, const Settings& settings)
      : BmcDriver(loop, settings, make_bmc(loop, settings), settings.limit) {}
  BmcDriver(reactor::Loop& loop, WakeMethodSettings settings, std::unique_ptr<Bmc> bmc,
            reactor::Duration timeout);
  /// Returns at once. The logout runs in the background, and the loop's destructor waits for it.
  ~BmcDriver() override;

  bool is_same_as(const PowerDriver& other) const override;
  void wake(Done<reactor::Unit> done) override;
  bool powers_off() const override { return bmc_->features().power_off; }
  void power_off(Done<reactor::Unit> done) override;
  bool reads() const override { return true; }
  void read(Done<Power> done) override;
  std::string address() const override { return bmc_->address(); }
  bool reads_uuid() const override { return bmc_->features().uuid; }
  void read_uuid(Done<std::string> done) override;
  bool measures() const override { return bmc_->features().watts; }
  reactor::Duration min_measure_interval() const override {
    return bmc_->features().min_measure_interval;
  }
  void measure(Done<Milliwatts> done) override;

 private:
  /// Runs `function(Bmc&, const Deadline&)` in the thread, and then `done` on the loop.
  template <class T, class Function>
  void call(Done<T> done, Function function);

  reactor::Loop& loop_;
  const WakeMethodSettings settings_;
  const reactor::Duration timeout_;
  std::unique_ptr<Bmc> bmc_;
  std::chrono::steady_clock::time_point started_over_at_ = std::chrono::steady_clock::now();
  std::optional<ThreadCall> thread_;  ///< the destructor ends it first, because it uses `bmc_`
};

}  // namespace drivers::power
