#include "drivers/xml/amounts.h"

#include <algorithm>
#include <bitset>
#include <sstream>
#include <string>

#include "actors/base/text.h"

namespace drivers::xml {

actors::Kib kib(const pugi::xml_node& amount, const char* number) {
  using namespace std::string_view_literals;
  const std::string_view unit = amount.attribute("unit").as_string("KiB");
  const std::int64_t count = pugi::xml_text{amount.text()}.as_llong(0);
  const std::int64_t size = *number != '\0' ? amount.attribute(number).as_llong(0) : count;
  const std::size_t prefix = "kKmMgGtT"sv.find(unit.substr(0, 1));
  const bool is_bytes = prefix == std::string_view::npos;
  const std::int64_t factor = is_bytes ? 1 : std::int64_t{1} << (prefix / 2 * 10);
  const auto bounded = std::clamp(size, std::int64_t{0}, actors::kMaxAmount / factor) * factor;
  return {is_bytes ? bounded / 1024 : bounded};
}

// The syntax is that of libvirt's virBitmapParse().
std::set<std::int64_t> numbers_in(std::string_view set) {
  constexpr std::int64_t kHighest = 16'383;
  using Bits = std::bitset<kHighest + 1>;
  std::string text{set};
  std::erase(text, ' ');
  Bits chosen;
  std::int64_t end = 0;
  std::istringstream ranges{text};
  for (std::string range; std::getline(ranges, range, ',');) {
    const bool excludes = range.starts_with('^');
    if (excludes) range.erase(0, 1);
    const std::size_t dash = range.find('-');
    const auto first = actors::to_number(range.substr(0, dash), 0, kHighest);
    const auto last = actors::to_number(range.substr(dash + 1), 0, kHighest);
    if (!first || !last || *first > *last) continue;
    const Bits named = ~Bits{} >> static_cast<std::size_t>(kHighest - (*last - *first))
                                      << static_cast<std::size_t>(*first);
    chosen = excludes ? chosen & ~named : chosen | named;
    end = std::max(end, *last + 1);
  }
  std::set<std::int64_t> out;
  for (std::int64_t number = 0; number < end; ++number)
    if (chosen[static_cast<std::size_t>(number)]) out.insert(out.end(), number);
  return out;
}

}  // namespace drivers::xml
