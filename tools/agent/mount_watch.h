// Notices that a shared mount has never come, is gone or hangs, also if no VM of this host needs
// it.
//
// Nothing can interrupt a call to a hung mount. So each mount is asked on a thread of its own, and
// is asked again only when that thread has ended.
#pragma once

#include <future>
#include <map>

#include "tools/agent/probes.h"

namespace tools::agent {

class MountWatch {
 public:
  /// The cause for each mount point.
  using Lost = std::map<std::string, std::string>;

  explicit MountWatch(AgentSettings settings) : settings_(std::move(settings)) {}

  /// Takes the answers to the last call, and asks again. Never blocks. A mount that has not
  /// answered since the last call counts as lost.
  Lost look();

 private:
  /// Returns why the last statfs() of this mount failed or still hangs; empty if it worked. Begins
  /// the next one on a thread, because a dead NFS server blocks the call.
  std::string ask(const std::string& point);

  const AgentSettings settings_;
  /// Each shared mount since the agent's start, with the last question to it.
  std::map<std::string, std::shared_future<Probed>> seen_;
};

}  // namespace tools::agent
