#include "drivers/os/log.h"

#include <spdlog/sinks/stdout_color_sinks.h>
#include <spdlog/spdlog.h>

#include "actors/base/text.h"

namespace drivers::log {

void write(Level level, const std::string& text) {
  constexpr std::size_t kMaxLineBytes = 4'000;
  const auto problem = level == Level::warning ? spdlog::level::warn : spdlog::level::err;
  spdlog::log(level == Level::info ? spdlog::level::info : problem,
              spdlog::string_view_t{actors::clean(text, kMaxLineBytes)});
}

void to_stderr(const std::string& name) {
  spdlog::set_default_logger(spdlog::stderr_color_mt(name));
}

void silence() {
  spdlog::set_level(spdlog::level::off);
}

}  // namespace drivers::log
