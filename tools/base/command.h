// What the commands of all programs share.
#pragma once

#include <cstdio>
#include <string>

#include "actors/api/protocol.h"
#include "actors/base/text.h"

namespace tools {

namespace api = actors::api;

inline constexpr int kFailed = 1;    ///< also if the pool has no host or VM of the given name
inline constexpr int kBadUsage = 2;  ///< wrong options or wrong settings

/// The default path of the pool's settings.
inline constexpr const char* kConfigFile = "/etc/nemuri/conf.yaml";

/// Prints on stderr why `nemuri COMMAND` failed, and returns the exit code.
inline int fail(const char* command, const std::string& why, int code = kFailed) {
  constexpr std::size_t kMaxLineBytes = 4'000;
  std::fprintf(stderr, "nemuri %s: %s\n", command, actors::clean(why, kMaxLineBytes).c_str());
  return code;
}

/// Prints the output of --json, and returns the exit code.
int print_answer(const auto& answer) {
  return std::puts(api::answer_line(answer).c_str()) < 0 ? kFailed : 0;
}

}  // namespace tools
