// The commands that clients wait for. If a client goes away, its command still takes effect.
#pragma once

#include <list>

#include "actors/commands/commands.h"

namespace actors::commands {

class Operations {
 public:
  /// Call this before the command's turn. Returns the operation's id. If there are too many
  /// operations, forgets the one that nobody has asked for since the longest time.
  std::string add(const Context& context, const Accepted& command);
  /// Call this with each line of the tail.
  void note(const api::TailLine& line);
  /// Forgets the operation when it is done. Errors: refused (no such operation).
  reactor::Result<api::Progress> progress(const Context& context, const std::string& id);

 private:
  static constexpr std::size_t kMaxOperations = 256, kMaxLines = 1'000;

  struct Operation {
    std::string id;
    std::set<std::string> subjects;
    Watch watch;
    std::vector<api::TailLine> lines{};  ///< since the last progress()
  };
  std::list<Operation> all_;  ///< in the order in which they were last asked for
  std::int64_t added_ = 0;
};

}  // namespace actors::commands
