// Finds out from the first records of a CSV file where its names, times and loads are. Pure.
#pragma once

#include <variant>

#include "drivers/sim/scenario/csv.h"
#include "drivers/sim/scenario/trace_cells.h"

namespace drivers::sim {

struct TraceLayout {
  enum class Lines {
    for_each_vm,    ///< a name, and then its loads
    for_each_time,  ///< a time, and then a load for each VM
    for_each_value  ///< a name, a time and a load, in any order
  };
  Lines lines = Lines::for_each_vm;
  std::vector<std::string> header{};         ///< empty: the file has none
  std::size_t name = 0, time = 0, load = 0;  ///< the columns of `for_each_value`
  /// Of the header for `for_each_vm`, and else of the column `time`. None: only the order is known.
  std::optional<TimeFormat> times{};
};

std::variant<TraceLayout, CsvFault> layout_of(std::string_view text);

}  // namespace drivers::sim
