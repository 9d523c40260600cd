// Numbers with a unit, as people write them in conf.yaml: 500ms, 90%, 512MiB, 100MiB/s.
//
// A unit is always required, also for 0. The actors calculate with integers, so only watts and
// shares of a core may have a fraction.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

namespace drivers::config {

/// The kind of a quantity, and its unit inside the program.
enum class Measure {
  milliseconds,
  percent,
  bytes,
  kibibytes,
  mebibytes_per_second,
  milliwatts,
  microcores,
  count
};

/// The number, or an error that says what is wrong and what to write.
std::variant<std::int64_t, std::string> parse_quantity(std::string_view text, Measure measure);

/// Text in the largest unit without a fraction. parse_quantity() reads it.
std::string show_quantity(std::int64_t number, Measure measure);

/// Describes valid input, for messages: "a time such as 500ms, 10s, 5m or 1h".
std::string_view expected(Measure measure);

}  // namespace drivers::config
