// Wakes a host by its BMC, with "chassis power up" of IPMI 2.0. This does nothing if the host is
// on. Each call has its own session and closes it, because a BMC has few sessions. Only measure()
// leaves its session open: it is called every few seconds, and logins would fill the BMC's log.
//
// Only Get ACPI Power State can report S3, and few BMCs know it. The others report a host in S3 as
// off or as on. Source: IPMI 2.0 §20.7, §28.2, §28.3; power.md.
#pragma once

#include <optional>
#include <span>

#include "drivers/power/ipmi_session.h"
#include "drivers/power/power_driver.h"
#include "drivers/settings.h"
#include "reactor/resolver.h"

namespace drivers::power {

/// Translates the first byte of the answer to Get ACPI Power State. None: the state is unknown.
std::optional<Power> power_of_acpi(std::uint8_t system_state);
/// Translates the answer to Get Power Reading. None: the BMC does not measure, at least not now.
std::optional<Milliwatts> reading_of_dcmi(std::span<const std::uint8_t> answer);
/// True if this completion code of Get Power Reading says that it is useless to ask again soon.
bool never_measures(std::uint8_t code);

class IpmiDriver final : public PowerDriver {
 public:
  IpmiDriver(reactor::Loop& loop, IpmiLibrary& library, IpmiSettings settings);

  void wake(Done<reactor::Unit> done) override;
  bool reads() const override { return true; }
  void read(Done<Power> done) override;
  bool measures() const override { return true; }
  void measure(Done<Milliwatts> done) override;

 private:
  /// Only the field that belongs to the request is valid.
  struct Answer {
    Power power = Power::on;
    Milliwatts reading{};
  };
  using Outcome = reactor::Result<Answer>;

  void begin(IpmiRequest request, Done<Answer> done);
  void look_up();
  void log_in(const std::string& address);
  void ask(IpmiRequest request);
  void replied(const IpmiReply& reply);
  void fail(reactor::Error error);
  reactor::Error named(const reactor::Error& error) const;
  void end(const Outcome& outcome);

  reactor::Loop& loop_;
  IpmiLibrary& library_;
  IpmiSettings settings_;
  Done<Answer> done_;
  IpmiRequest request_{};
  std::string password_;
  bool sent_ = false;                      ///< the request was sent, not only the login
  std::optional<reactor::Error> refusal_;  ///< of "power up" in this call
  std::optional<reactor::Resolver> resolver_;
  std::optional<IpmiSession> session_;
  reactor::Timer begin_, deadline_;
};

}  // namespace drivers::power
