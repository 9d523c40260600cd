#include "drivers/config/quantity.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <span>
#include <system_error>

namespace drivers::config {

namespace {

using namespace std::string_view_literals;

struct Unit {
  std::string_view suffix;
  std::int64_t factor;
};

// From the largest to the smallest: show_quantity() takes the first that fits.
constexpr Unit kMilliseconds[] = {
    {"d", 86'400'000}, {"h", 3'600'000}, {"m", 60'000}, {"s", 1'000}, {"ms", 1}};
constexpr Unit kPercent[] = {{"%", 1}};
constexpr Unit kBytes[] = {{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"B", 1}};
constexpr Unit kKibibytes[] = {{"TiB", 1 << 30}, {"GiB", 1 << 20}, {"MiB", 1 << 10}, {"KiB", 1}};
constexpr Unit kRate[] = {{"GiB/s", 1 << 10}, {"MiB/s", 1}};
constexpr Unit kMilliwatts[] = {{"kW", 1'000'000}, {"W", 1'000}, {"mW", 1}};
constexpr Unit kMicrocores[] = {{"%", 10'000}};
constexpr Unit kCount[] = {{"", 1}};

constexpr std::string_view kUnlimited = "unlimited";  // what 0 means for a rate

struct Kind {
  std::span<const Unit> units;
  std::string_view expected;
};

// In the order of Measure.
constexpr std::array<Kind, 8> kKinds{{{kMilliseconds, "a time such as 500ms, 10s, 5m or 1h"},
                                      {kPercent, "a share such as 90%"},
                                      {kBytes, "a size such as 512KiB, 4MiB or 1GiB"},
                                      {kKibibytes, "a size such as 512MiB or 4GiB"},
                                      {kRate, "a rate such as 100MiB/s, or 'unlimited'"},
                                      {kMilliwatts, "a power such as 90W"},
                                      {kMicrocores, "a share of a core such as 40% or 0.05%"},
                                      {kCount, "a whole number"}}};

std::span<const Unit> units(Measure measure) {
  return kKinds[static_cast<std::size_t>(measure)].units;
}

std::string quoted(std::string_view text) {
  return "'" + std::string{text.substr(0, 60)} + "'";
}

std::variant<std::int64_t, std::string> scaled(std::int64_t number, const Unit& unit) {
  std::int64_t product = 0;
  if (!__builtin_mul_overflow(number, unit.factor, &product)) return product;
  return std::to_string(number) + std::string{unit.suffix} + " is too large a number";
}

std::string wrong_unit(std::string_view text, std::string_view suffix, Measure measure) {
  std::string out = quoted(text);
  if (suffix.empty()) {
    out += " has no unit";
  } else if (suffix.front() == '.' || suffix.front() == ',') {
    out += " is not a whole number";
  } else {
    out += " ends in " + quoted(suffix) + ", which is not a unit here";
  }
  return out + "; expected " + std::string{expected(measure)};
}

}  // namespace

std::variant<std::int64_t, std::string> parse_quantity(std::string_view text, Measure measure) {
  if (measure == Measure::mebibytes_per_second && text == kUnlimited) return std::int64_t{0};
  // 89.4W is read as 894 of a unit that is ten times smaller.
  std::string digits{text};
  const std::size_t point =
      measure == Measure::milliwatts || measure == Measure::microcores ? text.find('.') : text.npos;
  if (point != text.npos) digits.erase(point, 1);
  std::int64_t number = 0;
  const auto [end, fault] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  const auto length = static_cast<std::size_t>(end - digits.data());
  if (fault == std::errc::result_out_of_range) return quoted(text) + " is too large a number";
  if (fault != std::errc{} || point == 0 || (point != text.npos && point >= length))
    return quoted(text) + " is not " + std::string{expected(measure)};
  std::string_view suffix = std::string_view{digits}.substr(length);
  suffix.remove_prefix(std::min(suffix.find_first_not_of(' '), suffix.size()));
  for (Unit unit : units(measure)) {
    if (suffix != unit.suffix) continue;
    for (std::size_t place = point; place < length; ++place)
      unit.factor /= 10;
    return unit.factor > 0 ? scaled(number, unit) : quoted(text) + " has too many decimals";
  }
  return wrong_unit(text, suffix, measure);
}

std::string show_quantity(std::int64_t number, Measure measure) {
  if (measure == Measure::mebibytes_per_second && number == 0) return std::string{kUnlimited};
  const std::span<const Unit> all = units(measure);
  if (number == 0 && measure == Measure::milliseconds) return "0s";
  for (const Unit& unit : all)
    if (number != 0 && number % unit.factor == 0)
      return std::to_string(number / unit.factor) + std::string{unit.suffix};
  const double part = static_cast<double>(number) / static_cast<double>(all.back().factor);
  return fmt::format("{}{}", part, all.back().suffix);  // such as 0.05%
}

std::string_view expected(Measure measure) {
  return kKinds[static_cast<std::size_t>(measure)].expected;
}

}  // namespace drivers::config
