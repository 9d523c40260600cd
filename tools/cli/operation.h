// Sends a command to the controller, and prints what the controller says until it is done.
#pragma once

#include <functional>

#include "tools/cli/socket_client.h"

namespace tools::cli {

using Sender = std::function<reactor::Result<api::Progress>(SocketClient&)>;

/// Returns the last answer. Errors: those of SocketClient, and refused (the command has failed).
reactor::Result<api::Progress> follow(const std::string& tail_socket, const Sender& send);

/// Returns the exit code of `nemuri WORDS`.
int run_command(const std::string& words, const std::string& tail_socket, const auto& request) {
  const auto done = follow(tail_socket, [&](SocketClient& client) { return client.ask(request); });
  return done.ok() ? 0 : fail(words.c_str(), done.error().detail);
}

// These commands do more than that.
struct DefinitionOptions {
  std::string socket, file;
  api::Place request;
  bool json = false;
};
int place(const DefinitionOptions& options);
int create(const DefinitionOptions& options);

struct InhibitOptions {
  std::string socket;
  api::Inhibit request;
  bool all = false;
};
/// With a `command`, this returns only if it fails.
int inhibit(const InhibitOptions& options, const std::vector<std::string>& command);

struct RebootOptions {
  std::string socket;
  std::vector<actors::HostId> hosts;
  bool all = false, resumes = false, cancels = false, dry_run = false;
  std::int64_t timeout_ms = 3'600'000;  ///< of each run of the command
};
int reboot(const RebootOptions& options, const std::vector<std::string>& command);

struct RecoverOptions {
  std::string socket;
  api::Recover request{{.wait = true}};
  bool yes = false, dry_run = false, json = false;
};
int run_recover(const RecoverOptions& options);

}  // namespace tools::cli
