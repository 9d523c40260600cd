#include "actors/ports/preflight.h"

#include <strings.h>

#include <algorithm>

#include "actors/base/text.h"

namespace actors::ports {

namespace {

std::optional<Kib> to_memory(std::string_view value, Kib size) {
  const auto number_before = [&](std::string_view unit, std::int64_t max) {
    return value.ends_with(unit) ? to_number(value.substr(0, value.size() - unit.size()), 1, max)
                                 : std::nullopt;
  };
  if (const auto pct = number_before("%", 100)) return size * *pct / 100;
  if (const auto mib = number_before("MiB", INT32_MAX)) return kMib * *mib;
  if (const auto gib = number_before("GiB", INT16_MAX)) return kMib * (*gib << 10);
  return std::nullopt;
}

// Such as `managed=no` and `post-copy=off`. `manager=anna` is the owner's own label.
bool is_misspelled_ban(std::string_view label) {
  std::string letters;
  for (const char c : label)
    if (c != '-' && c != '_')
      letters += c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  const std::string value = letters.substr(letters.find_first_of("=:") + 1);
  return letters.starts_with("unmanage") || letters.starts_with("minmem") ||
         ((letters.starts_with("manag") || letters.starts_with("postc") ||
           letters.starts_with("recla")) &&
          (value == "no" || value == "false" || value == "off"));
}

}  // namespace

bool is_faulty_label(std::string_view label) {
  constexpr std::size_t kMaxBytes = 80;
  constexpr auto kLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-="sv;
  constexpr std::array kKeys{"manage", "postcopy", "apart",     "together",
                             "hosts",  "reclaim",  "min_memory"};
  const std::string written{label.substr(0, label.find_first_of("=:"))};
  const auto* key = std::ranges::find_if(
      kKeys, [&](const char* one) { return strcasecmp(one, written.c_str()) == 0; });
  if (key == kKeys.end()) return is_misspelled_ban(label);
  if (!label.starts_with(*key + std::string{"="})) return true;
  const std::string_view value = label.substr(written.size() + 1);
  if (written == "min_memory") return !to_memory(value, {});
  if (written == "manage" || written == "postcopy" || written == "reclaim")
    return value != "no" && value != "yes";
  return value.empty() || label.size() > kMaxBytes ||
         value.find_first_not_of(kLetters) != value.npos;
}

Kib minimum_by_labels(const std::vector<std::string>& labels, Kib size) {
  constexpr auto kKey = "min_memory="sv;
  std::optional<Kib> out;
  for (const std::string_view label : labels) {
    if (label == "reclaim=no" || is_faulty_label(label)) return size;
    if (label.starts_with(kKey)) out = std::max(out, to_memory(label.substr(kKey.size()), size));
  }
  return std::min(out.value_or(size / 2), size);
}

}  // namespace actors::ports
