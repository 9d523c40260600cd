#include "actors/ports/preflight.h"

#include <strings.h>

#include <algorithm>

namespace actors::ports {

namespace {

// Such as `managed=no` and `post-copy=off`. `manager=anna` is the owner's own label.
bool is_misspelled_ban(std::string_view label) {
  std::string letters;
  for (const char c : label)
    if (c != '-' && c != '_')
      letters += c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  const std::string value = letters.substr(letters.find_first_of("=:") + 1);
  return letters.starts_with("unmanage") ||
         ((letters.starts_with("manag") || letters.starts_with("postc")) &&
          (value == "no" || value == "false" || value == "off"));
}

}  // namespace

bool is_faulty_label(std::string_view label) {
  constexpr std::size_t kMaxBytes = 80;
  constexpr auto kLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-="sv;
  constexpr std::array kKeys{"manage", "postcopy", "apart", "together", "hosts"};
  const std::string written{label.substr(0, label.find_first_of("=:"))};
  const auto* key = std::ranges::find_if(
      kKeys, [&](const char* one) { return strcasecmp(one, written.c_str()) == 0; });
  if (key == kKeys.end()) return is_misspelled_ban(label);
  if (!label.starts_with(*key + std::string{"="})) return true;
  const std::string_view value = label.substr(written.size() + 1);
  if (written == "manage" || written == "postcopy") return value != "no" && value != "yes";
  return value.empty() || label.size() > kMaxBytes ||
         value.find_first_not_of(kLetters) != value.npos;
}

}  // namespace actors::ports
