// The live page of a running pool, and /metrics.
#pragma once

#include <deque>
#include <string>

#include "actors/views/metrics.h"
#include "drivers/web/http_server.h"
#include "tools/daemon/dry_run.h"
#include "tools/daemon/energy_recorder.h"
#include "tools/daemon/peers.h"

namespace tools::daemon {

class LivePage {
 public:
  LivePage(reactor::Loop& loop, const std::string& listen, const actors::Controller& controller,
           const EnergyRecorder& energy, const DryRun& dry_run, const Peers& peers, bool simulated);

  /// If the address cannot be used, the pool runs without a page.
  void open();
  /// Sends a line of the tail to all viewers, and keeps it for later ones.
  void publish(const std::string& line);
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
  std::optional<drivers::web::Page> answer(const std::string& path);
  std::optional<drivers::web::Page> explain(const std::string& name) const;
  const std::string& history();
  std::string view() const;

  reactor::Loop& loop_;
  const std::string listen_;
  const actors::Controller& controller_;
  const EnergyRecorder& energy_;
  const DryRun& dry_run_;
  const Peers& peers_;
  const bool simulated_;
  actors::TurnTimes turns_;
  std::deque<std::string> lines_;  ///< the last lines, for viewers that connect later
  std::string history_;            ///< built at most once a second, however many ask for it
  reactor::Instant history_at_{};
  std::optional<reactor::Instant> metrics_read_at_;
  drivers::web::HttpServer server_;
  reactor::Timer timer_;
};

}  // namespace tools::daemon
