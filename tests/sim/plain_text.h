// The tail as people read it.
#pragma once

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <string>

#include "actors/base/json.h"

namespace tests {

/// Formats a line of the tail (JSON) as "12.300 vm vm0 running -> waiting: ...".
inline std::string plain_text(const std::string& tail_line) {
  const actors::Json line = actors::Json::parse(tail_line);
  const auto text = [&](const char* key) { return line[key].get<std::string>(); };
  const auto ms = line["t_ms"].get<std::int64_t>();
  return fmt::format("{:3}.{:03} {} {} {} -> {}: {}", ms / 1'000, ms % 1'000, text("actor"),
                     text("name"), text("from"), text("to"), text("text"));
}

}  // namespace tests
