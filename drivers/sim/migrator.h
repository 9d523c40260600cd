// Simulates live migrations of QEMU and libvirt: the states of the domains on both hosts, the order
// of the events, and the time that each step takes. Sources: libvirt.md §1 (order of events,
// states), paper §III-A.
//
// Postcopy switches at once. Then the memory follows, and the VM waits for missing pages. Precopy
// copies the memory in passes, and each pass sends the pages that changed during the one before. It
// ends when the rest can be sent within the downtime limit. For a busy VM this may never happen,
// unless QEMU slows it down.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "actors/ports/hypervisor.h"
#include "drivers/sim/network.h"
#include "drivers/sim/world.h"

namespace drivers::sim {

/// A migration that has ended, with or without success.
struct MigrationRecord {
  std::size_t vm = 0, source = 0, target = 0;
  Duration began{}, ended{};   ///< when the call began, and when it returned
  Duration postcopy{};         ///< how long its memory was on two hosts
  Duration downtime{};         ///< from the stop on the source until the VM runs on the target
  std::int64_t missed_ns = 0;  ///< CPU time that the VM would have used during the downtime
  bool completed = false;
};

class Migrator {
 public:
  using Done = actors::ports::Done<reactor::Unit>;
  using OnStats = std::function<void(std::size_t source, actors::ports::MigrationStats)>;

  Migrator(reactor::Scheduler& loop, World& world, const LinkModel& link);

  /// `told` gets libvirt's job-completed events.
  void on_stats(OnStats told) { on_stats_ = std::move(told); }
  /// `told` gets a record of each migration when it ends.
  void on_end(std::function<void(const MigrationRecord&)> told) { on_end_ = std::move(told); }

  /// Starts a migration. `done` gets what libvirt's call returns. Errors: busy (the VM migrates
  /// already), refused, outcome_unknown (the caller cannot know whether the migration has begun).
  /// `bare`: the VM stays defined on the source, and is not defined on the target.
  void begin(std::size_t vm, std::size_t source, std::size_t target,
             const actors::ports::MigrationMethod& method, Done done, bool bare = false);
  /// Lets the migration that has just begun mirror local disks, so that the VM arrives paused. If
  /// the target's last answer gets lost, the source lets the guest go on.
  void mirror_disks(std::size_t vm, bool loses_last_answer);
  /// Errors: refused (the VM does not migrate, or its migration has switched).
  reactor::Result<reactor::Unit> abort(std::size_t vm);

  /// Errors of these two: refused (the VM does not migrate, or nothing was sent yet).
  reactor::Result<actors::ports::MigrationProgress> progress(std::size_t vm) const;
  reactor::Result<reactor::Unit> set_downtime(std::size_t vm, Duration downtime);

  /// Switches a running precopy to postcopy. Errors: refused (the VM does not migrate, its first
  /// pass has not begun, its mode allows no postcopy, or the migration has switched).
  reactor::Result<reactor::Unit> switch_over(std::size_t vm);

  /// Stops a postcopy on the source, after the switch. Both ends then report a failure, the target
  /// some time later. Errors: refused (the VM does not migrate, has not switched, or is complete on
  /// the target).
  reactor::Result<reactor::Unit> pause(std::size_t vm);
  /// Resumes a postcopy that has failed on both ends. `done` gets the errors: refused (one end has
  /// not failed), outcome_unknown (no connection between the hosts).
  void resume(std::size_t vm, Done done);

  /// The kernel of the target closes the migration's connection, so that its QEMU notices the break
  /// at once. Errors: refused (no such connection, or pages still arrive over it).
  reactor::Result<reactor::Unit> end_incoming(std::size_t vm, std::size_t host);

  // Failures (drivers/sim/migrator_breaks.cpp).
  /// The connections of the host's postcopies break, and both ends notice it (libvirt.md §2 C4).
  void break_postcopies(std::size_t host);
  /// The host's libvirtd was killed. Its guests continue to run.
  void daemon_died(std::size_t host);
  /// Somebody destroyed a domain of this VM. This also ends the VM's migration.
  void domain_destroyed(std::size_t vm);
  /// The guest shut down on this host, or somebody ended it. Its domain is already gone.
  void guest_ended(std::size_t vm, std::size_t host);
  /// The host lost power. Its domains are already gone.
  void host_died(std::size_t host);
  /// Which programs on the target notice that a postcopy has failed on the source: QEMU and
  /// libvirt, only libvirt, or neither.
  enum class Notices { both, libvirt, neither };
  void deafen(std::size_t host, Notices notices);
  /// While `held` or `cut` is true, no migration data moves to or from the host. Only with `cut`,
  /// both ends notice this after a while.
  void hold(std::size_t host, bool held, bool cut);

  const LinkModel& link() const { return link_; }
  Network& network() { return network_; }
  std::size_t under_way() const { return moves_.size(); }
  bool migrating(std::size_t vm) const { return moves_.contains(vm); }
  /// True if the host is source or target of a running migration. False for a host that crashed,
  /// even if the other host has not noticed the crash yet.
  bool involves(std::size_t host) const;

 private:
  /// QEMU judges passes that together have taken a second or more.
  struct Period {
    Duration time{};
    std::int64_t sent = 0, changed = 0;  ///< bytes
  };
  struct Move {
    std::size_t vm, source, target;
    actors::ports::MigrationMethod method;
    Done done;
    Instant began{}, stopped{}, resumed{};
    std::int64_t missed_ns = 0;
    bool postcopy = false;  ///< the memory follows after the switch; switch_over() sets it, too
    bool switched = false, arrived = false;
    bool broken = false;   ///< one host is dead, and the other has not noticed it yet
    bool failed = false;   ///< stopped after the switch, until it is resumed
    bool unaware = false;  ///< the target's libvirt reports a failure, but its QEMU still waits
    bool bare = false;     ///< the target does not define the VM
    bool stays_defined = false;  ///< the definition stays on the source
    bool paused = false;         ///< the VM was paused before the migration, and stays paused
    bool mirrors = false, loses_last_answer = false;  ///< see mirror_disks()
    bool over = false;  ///< nothing is left to copy; only the call has not returned yet
    std::int64_t passes = 0, bytes = 0;
    Duration downtime_limit = actors::ports::kDefaultDowntime;
    Period period{};
    std::int64_t dirty_bytes_s = 0;  ///< how fast the VM changed its memory in the last period
    std::int64_t slow_periods = 0, throttle_pct = 0;  ///< auto-converge
    std::int64_t missing_at_switch = 0;
    std::int64_t cpu_ns = 0;  ///< CPU time of the source's domain when this pass began
    std::int64_t rest = 0;    ///< bytes to send in this pass, or after the switch
    Instant pass_began{};
    Network::FlowId flow = 0;
    int serial = 0;  ///< changes when the planned next steps are cancelled
  };
  enum class Stage { before_switch, switched, resumed, arrived };
  using Step = void (Migrator::*)(Move&);

  void after(Duration delay, const Move& move, Step step);
  void send(Move& move, std::int64_t bytes, Step then);
  Move* find(std::size_t vm, int serial);

  void accepted(Move& move);
  void paused_meanwhile(Move& move);
  void pass(Move& move, std::int64_t bytes);
  void pass_ended(Move& move);
  void end_period(Move& move);
  void slow_source(const Move& move, std::int64_t loss_pct);
  void stop_source(Move& move);
  void run_on_target(Move& move);
  void fault_pages(Move& move);
  void resumed(Move& move);
  void all_arrived(Move& move);
  void arrives_paused(Move& move);
  void source_goes_on(Move& move);
  void source_gone(Move& move);
  void report(Move& move);
  void call_returns(Move& move);
  void finish(Move& move, const reactor::Result<reactor::Unit>& result);
  void answer(Move& move, const reactor::Result<reactor::Unit>& result);
  static Stage stage_of(const Move& move);
  std::vector<std::size_t> moves_at(std::size_t host) const;
  void stop(Move& move);
  void give_up(Move& move, const std::string& why);
  void fail_source(Move& move, const std::string& why);
  void lose(Move& move);
  void fail(Move& move, const std::string& why);
  void fail_target(Move& move);
  void target_failed(Move& move);
  reactor::Result<reactor::Unit> end_before_resume(Move& move);
  reactor::Result<reactor::Unit> end_old(Move& move);
  void daemon_of_target_died(Move& move);
  void target_gave_up(Move& move);
  void target_noticed(Move& move);
  void source_noticed(Move& move);
  void ends_noticed(Move& move);
  MigrationRecord record_of(const Move& move, bool completed) const;
  std::int64_t memory_of(const Move& move) const;
  std::int64_t updated_since_pass_began(Move& move);

  reactor::Scheduler& loop_;
  World& world_;
  const LinkModel link_;
  Network network_;
  OnStats on_stats_;
  std::function<void(const MigrationRecord&)> on_end_;
  std::map<std::size_t, Move> moves_;
  std::set<std::size_t> cut_;              ///< hosts without a migration network
  std::map<std::size_t, Notices> notice_;  ///< only hosts with another value than `both`
  int serial_ = 0;
};

}  // namespace drivers::sim
