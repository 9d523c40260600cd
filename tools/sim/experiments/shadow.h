// A shadow: a simulated copy of the real pool, in which the real controller acts. A dry run has
// one, and so has `nemuri replay --what-if`.
//
// It has the hosts, VMs and settings of the real pool, and gets the real loads each second. It only
// reads the real pool, and has no port to a real host.
#pragma once

#include <functional>
#include <memory>

#include "actors/messages/change.h"
#include "actors/messages/input.h"
#include "actors/policy/policy.h"
#include "actors/ports/energy.h"
#include "drivers/sim/scenario.h"

namespace experiments {

/// Gives each host that has no swap what `nemuri doctor` advises. So a simulation shows what
/// `memory.reclaim` would save after its set-up.
void assume_swap(drivers::sim::Scenario& copy);

/// What acting would have meant since a dry run began.
struct Savings {
  /// A VM or a setting that keeps a host awake.
  struct Limit {
    std::string text;
    reactor::Duration lasted{};
    static void fields(auto& archive, auto& self) {
      archive("text", self.text)("lasted_ms", self.lasted);
    }
  };

  reactor::Duration since{};    ///< when the dry run began, since 1970
  reactor::Duration covered{};  ///< how much of that time was simulated
  std::int64_t all_awake_j = 0, used_j = 0;
  std::int64_t migrations = 0, sleeps = 0;
  std::map<actors::Id<Limit>, Limit> limits{};  ///< by a key that stays when the text changes
  std::vector<std::string> donors{};  ///< the VMs that can give most memory: "web1 8.0 GiB"
  // With these two, the next shadow continues where this one was.
  std::map<actors::VmId, actors::HostId> places{};
  std::set<actors::HostId> asleep{};

  std::int64_t saved_j() const { return all_awake_j - used_j; }
  /// The few limits that are worth showing, the longest first.
  std::vector<Limit> main_limits() const;

  static void fields(auto& archive, auto& self) {
    archive("since_ms", self.since)("covered_ms", self.covered);
    archive("all_awake_j", self.all_awake_j)("used_j", self.used_j);
    archive("migrations", self.migrations)("sleeps", self.sleeps)("limits", self.limits);
    archive("places", self.places)("asleep", self.asleep)("donors", self.donors);
  }
};

class Shadow {
 public:
  /// Gets a line for the tail for each migration, sleep and wake.
  using Tail = std::function<void(const actors::Change&)>;

  struct Setup {
    /// Changes the copy of the real pool before each run; may be empty.
    std::function<void(drivers::sim::Scenario&)> adjust{};
    /// For a VM that lacks CPU now: what it will use when it has enough; may be empty.
    std::function<std::optional<actors::Mcores>(const actors::VmId&)> load_after_lack{};
    actors::PolicyFactory policies = actors::make_policy;
    Tail changed{};  ///< gets each line of the shadow's own tail; may be empty
  };
  Shadow(Savings earlier, Setup setup);
  /// For a dry run. `reclaim` replaces `memory.reclaim` of the real pool.
  Shadow(Savings earlier, bool reclaim, Tail tail);
  ~Shadow();

  /// Simulates one second. `now` is on the clock of the real pool.
  void second(reactor::Instant now, const actors::Pool& real);
  const Savings& savings() const { return savings_; }
  /// Returns the energy of each host since the last call. `at`: the beginning of that minute.
  std::vector<actors::ports::EnergyEntry> close_minute(reactor::Duration at);
  /// Null: the shadow still waits for the real hosts.
  const actors::Pool* pool() const;
  /// The time on the clock of pool().
  reactor::Instant now() const;
  /// Gives an operator's command to the shadow's controller, if it runs.
  void command(actors::Input input);

 private:
  struct Run;

  void begin_run(reactor::Instant now, const actors::Pool& real);
  void warm_up(reactor::Instant now, const actors::Pool& real);
  bool awaits_reports(const actors::Pool& real) const;
  bool is_outdated(const actors::Pool& real) const;
  actors::Mcores wanted_cpu(const actors::HostLoad& load, const actors::VmId& vm) const;
  void follow_watts(const actors::Pool& real);
  void follow_vm(reactor::Instant now, const actors::Pool& real, const actors::VmId& id,
                 const actors::VmActor& actor);
  void start_vm(std::size_t vm, const actors::HostId& real_host);
  void end_vms(const actors::Pool& real);
  void book();
  void add_run_to_minute();
  void note_places();
  void note_donors();
  void note_limits(reactor::Instant now, const actors::Pool& real);
  void read(const actors::Change& line);

  Savings savings_;
  Setup setup_;
  Tail tail_;                   ///< only in a dry run
  reactor::Duration waited_{};  ///< for the real hosts to report
  std::unique_ptr<Run> run_;
  std::map<std::string, actors::ports::Joules> open_minute_;  ///< by host, of runs that have ended
};

/// The VMs and settings that keep hosts awake in the shadow: a sentence for each, by a key that
/// names its cause. `now` is on the clock of `real`.
std::map<std::string, std::string> saving_limits(reactor::Instant now, const actors::Pool& real,
                                                 const actors::Pool& shadow);

}  // namespace experiments
