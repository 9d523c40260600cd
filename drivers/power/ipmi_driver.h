// Wakes a host by its BMC, with "chassis power up" of IPMI 2.0. This does nothing if the host is
// on. Each request is one run of `ipmitool`, and so one login.
//
// In cipher suites 3 and 17, the BMC proves that it knows the password. ipmitool refuses a BMC that
// answers with another suite. This matters, because `nemuri recover` believes a BMC that says
// "off".
//
// Only Get ACPI Power State can report S3, and few BMCs know it. The others report a host in S3 as
// off or as on. Source: IPMI 2.0 §20.7, §28.2, §28.3; power.md.
#pragma once

#include <optional>
#include <span>

#include "drivers/os/child.h"
#include "drivers/power/power_driver.h"
#include "drivers/settings.h"
#include "reactor/timer.h"

namespace drivers::power {

/// Reads the output of `ipmitool raw`, such as " 03 00\n".
std::vector<std::uint8_t> bytes_of(const std::string& raw_answer);
/// Translates the first byte of the answer to Get ACPI Power State. None: the state is unknown.
std::optional<Power> power_of_acpi(std::uint8_t system_state);
/// Translates the answer to Get Power Reading. None: the BMC does not measure, at least not now.
std::optional<Milliwatts> reading_of_dcmi(std::span<const std::uint8_t> answer);

class IpmiDriver final : public PowerDriver {
 public:
  IpmiDriver(reactor::Loop& loop, IpmiSettings settings)
      : loop_(loop), settings_(std::move(settings)), children_(loop) {}

  void wake(Done<reactor::Unit> done) override;
  bool powers_off() const override { return true; }
  void power_off(Done<reactor::Unit> done) override;
  bool reads() const override { return true; }
  /// Needs two requests if the BMC does not know its ACPI power state. Each has the full timeout.
  void read(Done<Power> done) override;
  std::string address() const override;
  bool reads_uuid() const override { return true; }
  /// The UUID has the byte order of the BMC's answer.
  void read_uuid(Done<std::string> done) override;
  bool measures() const override { return true; }
  /// More logins would fill the BMC's log.
  reactor::Duration min_measure_interval() const override { return std::chrono::minutes{1}; }
  void measure(Done<Milliwatts> done) override;

 private:
  struct Reply {
    std::uint8_t code = 0;  ///< the completion code (IPMI 2.0 table 5-2); 0: success
    std::vector<std::uint8_t> data{};
  };

  /// `bytes`: network function, command and data. `unanswered`: the error if the BMC accepts the
  /// login, but does not answer the request. Other errors: refused, unreachable.
  void request(std::initializer_list<int> bytes, reactor::Errc unanswered, Done<Reply> done);
  reactor::Result<Reply> reply_of(const os::ChildResult& run, reactor::Errc unanswered) const;
  void read_chassis(const Done<Power>& done);
  reactor::Error error(reactor::Errc code, const std::string& what) const;
  reactor::Error refusal(const Reply& reply) const;

  reactor::Loop& loop_;
  IpmiSettings settings_;
  os::Children children_;
  std::optional<reactor::Timer> refuse_;  ///< reports a bad password file from the loop
};

}  // namespace drivers::power
