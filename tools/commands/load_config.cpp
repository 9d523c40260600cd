#include "tools/commands/load_config.h"

#include <cstdio>

#include "drivers/process/service.h"

namespace commands {

using drivers::config::Loaded;

std::optional<Loaded> load_config(const std::string& path, const std::string& state_dir) {
  if (!state_dir.empty()) {
    Loaded out;
    out.drivers.state_dir = state_dir;
    return out;
  }
  auto read = drivers::config::load(path);
  if (auto* loaded = std::get_if<Loaded>(&read)) return std::move(*loaded);
  const auto& faults = std::get<drivers::config::Faults>(read);
  std::fprintf(stderr, "%s\n", drivers::config::to_text(faults, path).c_str());
  return std::nullopt;
}

std::optional<Loaded> load_config_as_service(const std::string& path) {
  auto config = load_config(path);
  if (!config) return config;
  const auto changed = drivers::process::become_service_user(config->drivers.state_dir);
  if (changed.ok()) return config;
  std::fprintf(stderr, "%s\n", changed.error().detail.c_str());
  return std::nullopt;
}

}  // namespace commands
