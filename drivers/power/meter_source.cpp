#include "drivers/power/meter_source.h"

#include <charconv>
#include <cmath>
#include <nlohmann/json.hpp>
#include <sstream>

#include "actors/base/text.h"

namespace drivers::power {

namespace {

std::optional<std::string> at_pointer(std::string_view text, const std::string& pointer) try {
  const auto all = nlohmann::json::parse(text);
  const auto& found = all.at(nlohmann::json::json_pointer{pointer});
  return found.is_number() ? found.dump() : found.get<std::string>();
} catch (const nlohmann::json::exception&) {
  return std::nullopt;
}

// In the format of Prometheus, a time may follow the number.
std::optional<std::string> in_last_line(std::string_view text, const std::string& metric) {
  std::optional<std::string> out;
  std::istringstream lines{std::string{text}};
  for (std::string line; std::getline(lines >> std::ws, line);) {
    line.erase(line.find_last_not_of(" \t\r") + 1);
    if (metric.empty())
      out = line;
    else if (line.starts_with(metric) && line.find_first_of(" \t", metric.size()) == metric.size())
      std::istringstream{line.substr(metric.size())} >> out.emplace();
  }
  return out;
}

}  // namespace

std::optional<reactor::Result<Milliwatts>> reading_in(std::string_view text,
                                                      const MeterSettings& meter) {
  const auto word =
      meter.json.empty() ? in_last_line(text, meter.metric) : at_pointer(text, meter.json);
  if (!word) return std::nullopt;
  double value = 0;
  const auto [end, fault] = std::from_chars(word->data(), word->data() + word->size(), value);
  value *= static_cast<double>(meter.unit_mw);
  const bool whole = fault == std::errc{} && end == word->data() + word->size();
  if (whole && std::abs(value) < actors::kMaxAmount) return Milliwatts{std::llround(value)};
  return reactor::Error{reactor::Errc::malformed, "expected a number of watts, but got " +
                                                      actors::in_quotes(actors::clean(*word, 60))};
}

}  // namespace drivers::power
