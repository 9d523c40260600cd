// Reads single cells of a trace, as Prometheus, Grafana and spreadsheets write them. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "reactor/time.h"

namespace drivers::sim {

/// A finite number with a decimal point.
std::optional<double> plain_number(std::string_view cell);
/// The same, but it may also have a decimal comma, and end with a percent sign.
std::optional<double> load_number(std::string_view cell);
/// True if the cell says that nothing was measured: it is empty, "NaN", "null", or the like.
bool is_missing(std::string_view cell);
/// Returns "web" for the name of a series such as cpu{domain="web",job="kvm"}, and else the cell.
std::string vm_of_series(std::string_view cell);

/// What a cell of a header says about its column.
enum class Title { other, vm, time, load };
Title title_of(std::string_view cell);

/// One way to write times.
struct TimeFormat {
  const char* date = nullptr;  ///< for strptime(); empty: only a time of day; null: a number
  reactor::Duration unit{};    ///< of a number

  bool has_date() const { return date == nullptr || *date != '\0'; }
  /// A time without a zone counts as UTC. None: the cell is not in this format.
  std::optional<reactor::Duration> read(std::string_view cell) const;
};

/// The formats in which the cell is a time. There are two for 4/1/2027. A number counts if it is
/// seconds or milliseconds since 1970, or if `title` names its unit.
std::vector<TimeFormat> time_formats_of(std::string_view cell, std::string_view title = {});

}  // namespace drivers::sim
