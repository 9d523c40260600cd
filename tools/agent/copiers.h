// Passes the controller's orders about local disks on to the host's copier, and its reports back.
// systemd starts a copier for each connection to its socket. Source: design.md §18.
#pragma once

#include <functional>

#include "actors/agent/disk_jobs.h"
#include "actors/ports/facts.h"
#include "drivers/net/channel.h"
#include "tools/agent/agent_settings.h"

namespace tools::agent {

struct CopierEvents {
  std::function<void()> changed_record;  ///< a copier may have; comes before its reply
  std::function<void(actors::ports::Reply)> reply;
};

class Copiers {
 public:
  Copiers(reactor::Loop& loop, const AgentSettings& settings, CopierEvents events)
      : loop_(loop), settings_(settings), events_(std::move(events)) {}

  void follow(const actors::CommandId& command, const actors::ports::DiskOrder& order);
  bool is_busy() const { return jobs_.is_busy(); }

 private:
  using Key = actors::agent::DiskJobs::Key;
  struct Copier {
    actors::CommandId command;
    std::unique_ptr<drivers::net::Channel> channel{};  ///< its end calls a copy off
    std::string unread{};
  };

  void start(const actors::CommandId& command, const actors::ports::DiskOrder& order);
  void received(Key job, std::string_view bytes);
  void take(Key job, const actors::ports::DiskReport& report);
  void reply(const actors::CommandId& command, const Key& job,
             const actors::ports::DiskReport& report) const;

  reactor::Loop& loop_;
  const AgentSettings& settings_;
  CopierEvents events_;
  actors::agent::DiskJobs jobs_;
  std::map<Key, Copier> running_;
};

}  // namespace tools::agent
