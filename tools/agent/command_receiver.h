// Reads the commands for this host. It has its own connection, because the read blocks.
//
// At the agent's start and after each sleep it begins at the end of the stream, because older
// commands no longer count. After a mere reconnect, it continues after the last command that
// it has read. Source: design.md §5.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "actors/ports/agent_commands.h"
#include "drivers/redis/connection.h"

namespace tools::agent {

struct ReceivedCommand {
  actors::CommandId id;
  actors::ports::AgentCommand command;
  reactor::Duration age{};  ///< on Redis's clock
};

struct CommandEvents {
  /// Called once no new command can be missed. `epoch` is the number of the newest controller
  /// that has sent commands. With it, a restarted agent can refuse commands of older controllers.
  std::function<void(std::int64_t epoch)> listening;
  std::function<void(ReceivedCommand)> command;
};

class CommandReceiver {
 public:
  /// Uses the same server as `guide`.
  CommandReceiver(reactor::Loop& loop, drivers::redis::Connection& guide, std::string stream,
                  CommandEvents events);

  /// Call this after a sleep. It connects again, because the old connection may be dead, and begins
  /// at the end of the stream.
  void begin_anew();

 private:
  void find_end();
  void read();
  void ask_time(drivers::redis::Value entries);
  void deliver(const drivers::redis::Value& entries, std::int64_t now_ms);
  void failed(const reactor::Error& error);

  /// Calls `then` with the answer, unless begin_anew() came in between.
  void command(const drivers::redis::Words& words,
               void (CommandReceiver::*then)(const drivers::redis::Value&),
               reactor::Duration may_block = {});
  void found_end(const drivers::redis::Value& newest);
  void have_read(const drivers::redis::Value& streams);

  reactor::Loop& loop_;
  const std::string stream_;
  CommandEvents events_;
  std::optional<actors::StreamId> from_;   ///< the last entry that was read
  int run_ = 0;                            ///< answers to commands of an earlier run are ignored
  std::string said_;                       ///< the last error of Redis, so that it is logged once
  drivers::redis::Connection connection_;  ///< the last member: its events use the others
};

}  // namespace tools::agent
