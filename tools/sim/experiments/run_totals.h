// Sums up a run while it lasts: energy by cause, migrations, lost CPU.
#pragma once

#include <deque>

#include "tools/sim/experiments/observer.h"

namespace experiments {

namespace sim = drivers::sim;

class RunTotals final : public Observer {
 public:
  void second_over(const Second& second) override;
  void migration_over(const sim::MigrationRecord& migration) override;

  /// The sums of all seconds so far. The caller sets seed, policy and kind.
  RunSummary summary() const;

 private:
  struct Cycles {
    sim::HostPower power;                    ///< in the last second
    bool unused = false;                     ///< the host has woken, and has had no VM since
    std::deque<reactor::Duration> sleeps{};  ///< in the last day
  };

  void count_cycles(Cycles& cycles, const HostSecond& host, reactor::Duration at);
  void book_sleep(actors::Account& account) const;
  void open(const Second& first);
  void book(actors::Account& account, const HostSecond& host, sim::HostPower before,
            sim::Instant t);

  std::vector<actors::Account> hosts_, switches_;  ///< in the order of the scenario
  std::vector<Cycles> cycles_;
  sim::Instant last_second_{};
  std::int64_t wakes_ = 0, useless_wakes_ = 0, max_cycles_ = 0;
  std::int64_t seconds_ = 0, hosts_on_ = 0, lost_ns_ = 0, completed_ = 0;
  std::int64_t postcopies_ = 0;
  reactor::Duration postcopy_{};
  std::vector<reactor::Duration> downtimes_;
  sim::Sla sla_;                ///< the sums up to the latest second
  std::int64_t missed_ns_ = 0;  ///< CPU time that VMs missed during the downtime of migrations
};

}  // namespace experiments
