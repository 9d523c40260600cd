// Reads the answers of a BMC that speaks IPMI 2.0. For the protocol itself, see make_bmc() in
// bmc.h.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "drivers/power/power_driver.h"

namespace drivers::power {

/// Reads the output of `ipmitool raw`, such as " 03 00\n".
std::vector<std::uint8_t> bytes_of(const std::string& raw_answer);
/// True if the first byte of the answer to Get ACPI Power State says S1, S2 or S3.
bool is_acpi_sleep(std::uint8_t system_state);

struct DcmiReading {
  Milliwatts power;
  bool is_active = false;  ///< the BMC says that it measures
};
/// Translates the answer to Get Power Reading. None: it has no watts.
std::optional<DcmiReading> reading_of_dcmi(std::span<const std::uint8_t> answer);

}  // namespace drivers::power
