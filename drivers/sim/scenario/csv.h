// Splits the text of a CSV file into records, with libcsv.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace drivers::sim {

struct CsvRecord {
  std::size_t line = 0;                       ///< where it begins, from 1
  std::span<const std::string_view> cells{};  ///< without their quotes, and the spaces around them
};

struct CsvFault {
  std::size_t line = 0;  ///< 0: the file as a whole
  std::string what{};
};

inline constexpr std::size_t kAllRecords = SIZE_MAX;

/// Passes the first `max` records to `take`, until that returns a fault. Skips records in which all
/// cells are empty, and titles above the table. Its first line decides whether commas, semicolons
/// or tabs separate the cells.
std::optional<CsvFault> read_csv(
    std::string_view text, std::size_t max,
    const std::function<std::optional<std::string>(const CsvRecord&)>& take);

}  // namespace drivers::sim
