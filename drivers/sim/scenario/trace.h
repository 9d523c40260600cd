// Reads recorded loads of VMs from a CSV file. docs/loads.md explains the forms that it may have.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "drivers/sim/scenario.h"
#include "reactor/result.h"

namespace drivers::sim {

enum class TraceFormat {
  planetlab,   ///< name,v0,v1,..., or any table with names and times: see TraceLayout
  bitbrains,   ///< name,cores,MHz,RAM_MB,v0,v1,...: tenths of a percent of all its cores
  memory_pct,  ///< the same columns, with percent of its memory
  memory_mb    ///< the same, with MB
};
constexpr auto names(TraceFormat) {
  using namespace std::string_view_literals;
  return std::array{"planetlab"sv, "bitbrains"sv, "memory_pct"sv, "memory_mb"sv};
}

/// What the values of a trace mean.
enum class LoadUnit {
  automatic,     ///< see unit_of()
  percent,       ///< 100 is all vCPUs of the VM
  share,         ///< 1 is all its vCPUs
  core_percent,  ///< 100 is one core
  cores          ///< 1 is one core
};
constexpr auto names(LoadUnit) {
  using namespace std::string_view_literals;
  return std::array{"auto"sv, "percent"sv, "share"sv, "core_percent"sv, "cores"sv};
}

struct TraceRow {
  /// The highest value that the file may have wrong, and where it is.
  struct Peak {
    float value = 0;
    std::size_t line = 0;
    friend auto operator<=>(const Peak&, const Peak&) = default;
  };
  std::string name{};
  std::int64_t vcpus = 0;  ///< 0: the format does not say
  actors::Kib memory{};    ///< 0: the format does not say
  std::vector<float> values{};
  Peak peak{};
  std::size_t idle_by_default = 0;  ///< steps that are 0 only because the file has no value
};

struct Trace {
  std::string file{};                   ///< its name in errors
  std::vector<TraceRow> rows{};         ///< at least one; all have the same number of values
  std::optional<Duration> every{};      ///< none: the file has no times
  LoadUnit unit = LoadUnit::automatic;  ///< as far as the file says it

  std::size_t length() const { return rows.front().values.size(); }
};

/// Parses the text of a trace. `file` is its name in errors. Errors: malformed, with file, line,
/// value and what was expected.
reactor::Result<Trace> read_trace(std::string_view text, TraceFormat format,
                                  const std::string& file);

/// Reads a plain file or a gzip file. Errors: unreachable (it cannot be opened), malformed (also if
/// it is empty, cut off or damaged, or has more than 256 MiB). `detail` begins with the path.
reactor::Result<Trace> load_trace(const std::string& path, TraceFormat format);

/// Returns the unit of the trace: the `given` one, else that of the file, else percent if some
/// value is too large to mean cores. `vcpus_of` gives 0 for a row that is not used. `option` tells
/// people where to give the unit. Errors: malformed (the unit is unclear, or a value is too large).
reactor::Result<LoadUnit> unit_of(const Trace& trace, LoadUnit given,
                                  const std::function<std::int64_t(const TraceRow&)>& vcpus_of,
                                  std::string_view option);

/// The row's values in thousandths of the VM. `unit` comes from unit_of().
std::vector<std::int16_t> per_mille_of(const TraceRow& row, LoadUnit unit, std::int64_t vcpus);

}  // namespace drivers::sim
