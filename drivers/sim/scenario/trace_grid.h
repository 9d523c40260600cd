// Puts loads that have times into equal steps, and fills what is missing. Pure.
#pragma once

#include <variant>

#include "drivers/sim/scenario/csv.h"
#include "drivers/sim/scenario/trace.h"

namespace drivers::sim {

/// When a value was measured, and where the file says that.
struct TimeStamp {
  Duration at{};
  std::size_t line = 0;
};
using TimeStamps = std::vector<TimeStamp>;

/// Most values of all VMs together.
inline constexpr std::size_t kMaxTraceValues = 64'000'000;

/// `stamps` has one list for each row, or one for all rows. A missing value is NaN, and none is
/// afterwards. Sets `trace.every`, unless each VM has only one value.
std::optional<CsvFault> put_into_steps(Trace& trace, const std::vector<TimeStamps>& stamps);

/// Adds up rows with the same name. A VM that has migrated has a series for each of its hosts.
void merge_series(Trace& trace);

/// Replaces each NaN. A VM's last value continues for two steps, as after a missed measurement.
/// After that, the VM counts as shut off. Where no VM has a value, all last values continue.
void fill_gaps(Trace& trace);

}  // namespace drivers::sim
