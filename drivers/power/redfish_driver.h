// Wakes a host, reads its power state and measures its watts by Redfish. Each call runs in a
// thread.
#pragma once

#include "drivers/power/redfish_client.h"
#include "drivers/power/threaded_driver.h"

namespace drivers::power {

class RedfishDriver final : public PowerDriver {
 public:
  RedfishDriver(reactor::Loop& loop, RedfishSettings settings)
      : settings_(std::move(settings)), call_(loop) {}

  void wake(Done<reactor::Unit> done) override;
  bool powers_off() const override { return true; }
  void power_off(Done<reactor::Unit> done) override;
  bool reads() const override { return true; }
  void read(Done<Power> done) override;
  std::string address() const override { return "redfish " + settings_.url + settings_.system; }
  bool reads_uuid() const override { return true; }
  void read_uuid(Done<std::string> done) override;
  bool measures() const override { return true; }
  void measure(Done<Milliwatts> done) override;

 private:
  reactor::Result<redfish::System> log_in_and_look(RedfishClient& bmc);
  reactor::Result<reactor::Unit> wake_host(const Stop& stop);
  reactor::Result<reactor::Unit> force_off(const Stop& stop);
  reactor::Result<Power> read_power(const Stop& stop);
  reactor::Result<Milliwatts> read_watts(const Stop& stop);
  reactor::Error named(const reactor::Error& error) const;

  const RedfishSettings settings_;
  std::optional<reactor::Error> refusal_;  ///< the answer to the next wake or read
  /// This connection stays open, because a TLS handshake costs much more than a reading.
  std::optional<http::Client> meter_http_;
  std::vector<std::string> meters_;  ///< paths that may give watts, best first; empty: not known
  reactor::Result<reactor::Unit> woken_ = no_thread();
  reactor::Result<Power> power_ = no_thread();
  reactor::Result<std::string> uuid_ = no_thread();
  reactor::Result<Milliwatts> reading_ = no_thread();
  ThreadCall call_;  ///< last member: its thread uses the others
};

}  // namespace drivers::power
