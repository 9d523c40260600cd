#include "drivers/sim/scenario/decimals.h"

#include "actors/base/text.h"

namespace drivers::sim {

namespace {

struct Kind {
  std::string_view unit;
  std::size_t places;  ///< most digits after the point
  std::int64_t scale;  ///< result for the text "1"
  std::int64_t max;    ///< largest number before the point
};
constexpr Kind kPercent{"%", 4, 10'000, 100'000};
constexpr Kind kWatts{"W", 3, 1'000, 1'000'000};

std::optional<std::int64_t> parse(std::string_view text, const Kind& kind) {
  if (!text.ends_with(kind.unit)) return std::nullopt;
  text.remove_suffix(kind.unit.size());
  const std::size_t point = std::min(text.find('.'), text.size());
  const auto whole = actors::to_number(text.substr(0, point), 0, kind.max);
  if (!whole) return std::nullopt;
  if (point == text.size()) return *whole * kind.scale;
  std::string places{text.substr(point + 1)};
  if (places.empty() || places.size() > kind.places) return std::nullopt;
  const auto parts = actors::to_number(places.append(kind.places - places.size(), '0'));
  return parts ? std::optional{*whole * kind.scale + *parts} : std::nullopt;
}

}  // namespace

std::optional<Ucores> parse_percent(std::string_view text) {
  return parse(text, kPercent);
}

std::optional<std::int64_t> parse_watts(std::string_view text) {
  return parse(text, kWatts);
}

std::optional<std::string> bad_percent(const std::string& text) {
  if (parse_percent(text)) return std::nullopt;
  return "'" + text + "' is not a share of a core; expected 40% or 0.05%, up to 100000%";
}

std::optional<std::string> bad_watts(const std::string& text) {
  if (parse_watts(text)) return std::nullopt;
  return "'" + text + "' is not a power in watts; expected 53W or 89.4W, up to 1000000W";
}

}  // namespace drivers::sim
