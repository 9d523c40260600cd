// How every command finds its pool. A user names conf.yaml, the state folder or the socket, and
// each of them leads to the others.
#pragma once

#include <optional>
#include <string>

#include "drivers/config/config.h"
#include "reactor/result.h"

namespace tools {

/// The options --config, --state-dir and --socket. An empty text is not known.
struct PoolAddress {
  std::string config, state_dir, socket;
};

/// What a command needs of its pool.
enum class Needs {
  controller,  ///< `socket`
  records,     ///< `config`, or `state_dir` if the pool has no conf.yaml; see load_config()
  hosts        ///< `config` of a pool with real hosts
};

/// Completes what the user gave. Without any option, uses NEMURI_CONFIG, NEMURI_STATE_DIR and
/// NEMURI_SOCKET, and without them the default conf.yaml. Errors: refused, malformed.
reactor::Result<PoolAddress> find_pool(PoolAddress given, Needs needs);

/// Leaves a note beside the controller's socket that leads find_pool() to `config_file`. The note
/// stays after the controller has ended. An empty `config_file` means a simulation. Errors:
/// refused.
reactor::Result<reactor::Unit> leave_pool_note(const drivers::config::Loaded& config,
                                               const std::string& config_file);

/// The name of the pool that is or was simulated in this folder. None: there was no simulation.
std::optional<std::string> simulated_pool(const std::string& state_dir);

}  // namespace tools
