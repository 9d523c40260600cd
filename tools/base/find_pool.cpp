#include "tools/base/find_pool.h"

#include <unistd.h>

#include <cstdlib>
#include <filesystem>

#include "drivers/os/private_files.h"
#include "reactor/fd.h"
#include "tools/base/command.h"

namespace tools {

using reactor::Errc;
using reactor::Error;
using reactor::Result;

namespace {

constexpr const char* kNoteEnd = ".pool";  // the note's path is the socket's path plus this
constexpr std::string_view kNoteOfConfig = "config ", kNoteOfSimulation = "simulation ";

PoolAddress address_in_environment() {
  const auto variable = [](const char* name) {
    const char* value = std::getenv(name);
    return std::string{value != nullptr ? value : ""};
  };
  return {variable("NEMURI_CONFIG"), variable("NEMURI_STATE_DIR"), variable("NEMURI_SOCKET")};
}

bool names_no_pool(const PoolAddress& pool) {
  return pool.config.empty() && pool.state_dir.empty() && pool.socket.empty();
}

std::string socket_in(const std::string& state_dir) {
  drivers::DriverSettings settings;
  settings.state_dir = state_dir;
  return settings.tail_socket();
}

// Ignores the note of another user. Otherwise the user `nemuri` could lead root to a conf.yaml
// with commands of its choice.
std::optional<std::string> read_note(const std::string& socket, std::string_view kind) {
  constexpr std::size_t kMaxNoteBytes = 5'000;
  const auto note = reactor::read_secret_file(socket + kNoteEnd, 022, kMaxNoteBytes);
  if (!note.ok() || note.value().owner != geteuid()) return std::nullopt;
  const std::string& text = note.value().text;
  return text.starts_with(kind) ? std::optional{text.substr(kind.size())} : std::nullopt;
}

std::optional<drivers::DriverSettings> default_pool() {
  const auto config = drivers::config::load_leniently(kConfigFile);
  return config ? std::optional{config->drivers} : std::nullopt;
}

bool is_default_pool(const PoolAddress& pool) {
  const auto settings = default_pool();
  std::error_code missing;
  return settings && (pool.socket == settings->tail_socket() ||
                      std::filesystem::equivalent(pool.state_dir, settings->state_dir, missing));
}

// `nemuri status` must work while the default conf.yaml has faults, and for users who may not read
// that file.
std::string socket_without_config(const PoolAddress& pool) {
  if (!pool.state_dir.empty() && !is_default_pool(pool)) return socket_in(pool.state_dir);
  return default_pool().value_or(drivers::DriverSettings{}).tail_socket();
}

Result<PoolAddress> with_socket(PoolAddress pool) {
  if (pool.socket.empty() && pool.config.empty()) pool.socket = socket_without_config(pool);
  if (!pool.socket.empty()) return pool;
  const auto config = drivers::config::load_leniently(pool.config);
  if (!config) return Error{Errc::malformed, pool.config + ": cannot be read"};
  pool.socket = config->drivers.tail_socket();
  return pool;
}

// Sets `config`, or else `state_dir`.
PoolAddress with_config(PoolAddress pool) {
  if (names_no_pool(pool)) pool.config = kConfigFile;
  if (!pool.config.empty()) return pool;
  if (pool.state_dir.empty()) pool.state_dir = std::filesystem::absolute(pool.socket).parent_path();
  if (pool.socket.empty()) pool.socket = socket_in(pool.state_dir);
  pool.config = read_note(pool.socket, kNoteOfConfig).value_or("");
  if (pool.config.empty() && is_default_pool(pool)) pool.config = kConfigFile;
  if (!pool.config.empty()) pool.state_dir.clear();
  return pool;
}

Error no_real_hosts(const PoolAddress& pool) {
  if (simulated_pool(pool.state_dir))
    return {Errc::refused, "the pool in " + pool.state_dir +
                               " is a simulation, and this command needs real hosts; name a real "
                               "pool with --config"};
  return {Errc::refused,
          "cannot tell which conf.yaml belongs to " + pool.socket + "; name it with --config"};
}

}  // namespace

Result<PoolAddress> find_pool(PoolAddress given, Needs needs) {
  if (names_no_pool(given)) given = address_in_environment();
  if (needs == Needs::controller) return with_socket(std::move(given));
  const PoolAddress pool = with_config(std::move(given));
  if (needs == Needs::hosts && pool.config.empty()) return no_real_hosts(pool);
  return pool;
}

Result<reactor::Unit> leave_pool_note(const drivers::config::Loaded& config,
                                      const std::string& config_file) {
  std::error_code ignored;
  const std::string text =
      config_file.empty()
          ? std::string{kNoteOfSimulation} + config.settings.pool
          : std::string{kNoteOfConfig} + std::filesystem::absolute(config_file, ignored).string();
  return drivers::os::write_private_file(config.drivers.tail_socket() + kNoteEnd, text);
}

std::optional<std::string> simulated_pool(const std::string& state_dir) {
  return read_note(socket_in(state_dir), kNoteOfSimulation);
}

}  // namespace tools
