#include "actors/ports/preflight.h"

#include <strings.h>

#include <algorithm>

namespace actors::ports {

bool is_faulty_label(std::string_view label) {
  constexpr std::size_t kMaxBytes = 80;
  constexpr auto kLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-="sv;
  constexpr std::array kKeys{"manage", "postcopy", "apart", "together", "hosts"};
  const std::string written{label.substr(0, label.find_first_of("=:"))};
  const auto* key = std::ranges::find_if(
      kKeys, [&](const char* one) { return strcasecmp(one, written.c_str()) == 0; });
  if (key == kKeys.end()) return false;
  if (!label.starts_with(*key + std::string{"="})) return true;
  const std::string_view value = label.substr(written.size() + 1);
  if (written == "manage" || written == "postcopy") return value != "no" && value != "yes";
  return value.empty() || label.size() > kMaxBytes ||
         value.find_first_not_of(kLetters) != value.npos;
}

}  // namespace actors::ports
