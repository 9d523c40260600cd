#include "tools/commands/options.h"

#include <cstdint>
#include <cstdio>
#include <map>

#include "actors/ports/text.h"
#include "drivers/redis/text.h"

namespace commands {

int fail(const char* command, const std::string& why, int code) {
  constexpr std::size_t kLongestLine = 4'000;
  std::fprintf(stderr, "nemuri %s: %s\n", command, actors::clean(why, kLongestLine).c_str());
  return code;
}

std::string no_address(const std::string& text) {
  return drivers::redis::is_address(text) ? "" : text + " is neither an IP address nor a host name";
}

CLI::AsNumberWithUnit time_with_unit() {
  const std::map<std::string, std::int64_t> units{
      {"ms", 1}, {"s", 1'000}, {"m", 60'000}, {"h", 3'600'000}};
  return CLI::AsNumberWithUnit(units, CLI::AsNumberWithUnit::UNIT_REQUIRED);
}

}  // namespace commands
