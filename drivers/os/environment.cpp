#include "drivers/os/environment.h"

#include <unistd.h>

#include <clocale>
#include <string_view>

namespace drivers::os {

namespace {

// Prefers UTF-8, so that an operator's alert command can still mail the name of any VM.
std::string plain_locale() {
  const locale_t utf8 = newlocale(LC_ALL_MASK, "C.UTF-8", nullptr);
  if (utf8 == nullptr) return "C";
  freelocale(utf8);
  return "C.UTF-8";
}

}  // namespace

// LC_ALL overrides LANG and all other LC_ variables. gettext prefers LANGUAGE even to LC_ALL.
std::vector<std::string> child_environment() {
  std::vector<std::string> out{"LC_ALL=" + plain_locale()};
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view variable{*entry};
    if (!variable.starts_with("LC_ALL=") && !variable.starts_with("LANGUAGE="))
      out.emplace_back(variable);
  }
  return out;
}

}  // namespace drivers::os
