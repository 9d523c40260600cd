// The live page of a running pool, and /metrics. The page asks for these paths:
//
//   /pool                the whole pool now; a standby answers with the status 503
//   /leads               nothing, but another controller's page can tell it from a standby's 503
//   /explain/NAME        what `nemuri explain` says of a host or VM
//   /past, /past/NAME    the moves and other lines of the tail, of the pool or of a host or VM
//   /energy/PERIOD       the energy of the last hour, day, week or month
//   /energy/PERIOD/HOST  the same for one host, with its load
//
// They are no stable interface. Source: design.md §16.
#pragma once

#include <map>
#include <string>

#include "actors/views/activity.h"
#include "actors/views/metrics.h"
#include "drivers/web/http_server.h"
#include "reactor/thread_pool.h"
#include "tools/daemon/daemon.h"
#include "tools/daemon/dry_run.h"

namespace tools::daemon {

class LivePage {
 public:
  LivePage(reactor::Loop& loop, Daemon& daemon, const actors::Controller& controller,
           const actors::EnergyAccounts& accounts, const DryRun& dry_run, bool simulated);

  /// If the address cannot be used, the pool runs without a page.
  void open();
  void count_turn(std::chrono::nanoseconds took) {
    ++turns_.count;
    if (took >= std::chrono::milliseconds{50}) ++turns_.slow;
    turns_.nanoseconds += took.count();
  }
  /// None: nobody has read /metrics yet.
  std::optional<reactor::Duration> metrics_read_ago() const {
    return metrics_read_at_ ? std::optional{loop_.now() - *metrics_read_at_} : std::nullopt;
  }

 private:
  using Page = drivers::web::Page;
  struct KeptAnswer {
    std::string json;
    reactor::Instant made_at;
  };

  reactor::Result<std::string> listen_as_before();
  Page answer(const std::string& path);
  Page pool();
  Page explanation(const std::string& name) const;
  Page past_of_pool();
  Page past_of(const std::string& name) const;
  Page energy(const std::string& question);
  actors::TailSource tail() const;

  reactor::Loop& loop_;
  Daemon& daemon_;
  const actors::Controller& controller_;
  const actors::EnergyAccounts& accounts_;
  const DryRun& dry_run_;
  const bool simulated_;
  const std::string page_version_;
  actors::TurnTimes turns_;
  std::optional<reactor::Instant> metrics_read_at_;
  std::optional<KeptAnswer> pool_;
  std::string past_of_pool_;
  std::int64_t tail_of_past_ = -1;  ///< the size of the tail when `past_of_pool_` was made
  std::map<std::string, std::optional<KeptAnswer>> energy_;  ///< none: it is being read
  drivers::web::HttpServer server_;
  reactor::ThreadPool reader_;  ///< of the energy files
};

/// What a controller that does not lead has at this path. `why`: for people.
drivers::web::Page page_of_standby(Daemon& daemon, const std::string& path, const std::string& why);

}  // namespace tools::daemon
