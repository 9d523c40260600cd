// The log of the controller and of the agent. Control characters are escaped, because many lines
// contain texts from other machines.
//
// Only log.cpp includes spdlog, which takes seconds to compile in each file.
#pragma once

#include <fmt/core.h>

#include <string>
#include <utility>

namespace drivers::log {

enum class Level { info, warning, error };
void write(Level level, const std::string& text);

/// Writes all later lines to stderr, with this name. The default is stdout.
void to_stderr(const std::string& name);
/// Drops all later lines.
void silence();

template <class... Args>
void info(fmt::format_string<Args...> text, Args&&... args) {
  write(Level::info, fmt::format(text, std::forward<Args>(args)...));
}
template <class... Args>
void warn(fmt::format_string<Args...> text, Args&&... args) {
  write(Level::warning, fmt::format(text, std::forward<Args>(args)...));
}
template <class... Args>
void error(fmt::format_string<Args...> text, Args&&... args) {
  write(Level::error, fmt::format(text, std::forward<Args>(args)...));
}

}  // namespace drivers::log
