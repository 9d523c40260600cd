// Wakes a host by its BMC, like ipmi_driver.h, but with `ipmitool`. This is for BMCs that
// accept only cipher suite 17 (SHA-256), because libOpenIPMI does not support it.
//
// ipmitool reads the password from its file (-f), because every user can see its arguments.
#pragma once

#include "drivers/power/power_driver.h"
#include "drivers/process/child.h"
#include "drivers/settings.h"

namespace drivers::power {

/// Reads the output of `ipmitool raw`, such as " 03 00\n".
std::vector<std::uint8_t> bytes_of(const std::string& raw_answer);

class IpmitoolDriver final : public PowerDriver {
 public:
  IpmitoolDriver(reactor::Loop& loop, IpmiSettings settings);

  void wake(Done<reactor::Unit> done) override;
  bool reads() const override { return true; }
  /// Runs ipmitool twice if the BMC does not know its ACPI power state. The timeout is per run.
  void read(Done<Power> done) override;
  bool measures() const override { return true; }
  void measure(Done<Milliwatts> done) override;

 private:
  using Argv = std::vector<std::string>;
  using Judge = std::function<void(const process::ChildResult&)>;

  /// `asked`: the words for ipmitool after its options.
  void run(const Argv& asked, std::function<void(reactor::Error)> fail, Judge judge);
  void read_chassis(const Done<Power>& done);
  reactor::Error error_of(const process::ChildResult& result) const;

  reactor::Loop& loop_;
  IpmiSettings settings_;
  process::Children children_;
};

}  // namespace drivers::power
