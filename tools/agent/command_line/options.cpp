#include "tools/agent/command_line/options.h"

#include <cstdint>
#include <map>

#include "drivers/redis/text.h"

namespace tools::agent {

std::string no_address(const std::string& text) {
  return drivers::redis::is_address(text) ? "" : text + " is neither an IP address nor a host name";
}

CLI::Validator time_with_unit() {
  const std::map<std::string, std::int64_t> units{
      {"ms", 1}, {"s", 1'000}, {"m", 60'000}, {"h", 3'600'000}, {"d", 86'400'000}};
  const CLI::Validator not_negative{
      [](const std::string& text) { return text.starts_with('-') ? "must not be negative" : ""; },
      ""};
  return CLI::AsNumberWithUnit(units, CLI::AsNumberWithUnit::UNIT_REQUIRED) & not_negative;
}

}  // namespace tools::agent
