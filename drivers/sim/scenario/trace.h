// Reads recorded loads of real VMs. Each line is one VM, with values at equal intervals.
// tests/scenarios/README.md explains the formats and where to get real traces.
#pragma once

#include <string>
#include <vector>

#include "drivers/sim/scenario.h"
#include "reactor/result.h"

namespace drivers::sim {

enum class TraceFormat {
  planetlab,   ///< name,v0,v1,...: percent of the VM's CPU
  bitbrains,   ///< name,cores,MHz,RAM_MB,v0,v1,...: tenths of a percent of all its cores
  memory_pct,  ///< the same columns, with percent of its memory
  memory_mb    ///< the same, with MB
};
constexpr auto names(TraceFormat) {
  using namespace std::string_view_literals;
  return std::array{"planetlab"sv, "bitbrains"sv, "memory_pct"sv, "memory_mb"sv};
}

struct TraceRow {
  std::string name;
  std::int64_t vcpus = 0;  ///< 0: the format does not say
  actors::Kib memory;      ///< 0: the format does not say
  std::vector<std::int16_t> per_mille;
};
using Trace = std::vector<TraceRow>;  ///< at least one row; all rows have the same number of values

/// Parses the text of a trace. `file` is its name in errors. Errors: malformed, with file, line,
/// value and what was expected.
reactor::Result<Trace> read_trace(const std::string& text, TraceFormat format,
                                  const std::string& file);

/// Returns the text of a plain file or a gzip file. Errors: unreachable (it cannot be opened),
/// malformed (it is empty, cut off or damaged, or has more than 256 MiB). `detail` begins with the
/// path.
reactor::Result<std::string> read_packed(const std::string& path);

}  // namespace drivers::sim
