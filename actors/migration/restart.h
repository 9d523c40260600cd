// Starts a lost VM again on its source: checks that Redis has its definition, destroys the
// remains on both hosts, and starts the VM. The states of both hosts decide the next step. Only the
// answer to our call tells who destroyed the remains. No step is saved for the next controller,
// because that controller cannot know what people did meanwhile.
//
// Pure. Source: design.md §7 (`on_lost: restart`); libvirt.md §2 C1.
#pragma once

#include <cstdint>
#include <vector>

#include "actors/migration/events.h"

namespace actors {

enum class RestartStep {
  check_definition,  ///< the remains of a transient VM may have its only definition
  destroy_at_source,
  destroy_at_target,
  start_at_source,
  give_up  ///< all allowed attempts failed
};

class Restart {
 public:
  /// Limit of attempts, because some failures are permanent, such as a missing definition.
  static constexpr std::int64_t kTries = 5;
  /// libvirt delays other commands for the VM until our destroy is over. They get this time to run.
  static constexpr reactor::Duration kForDelayedCommands{1'000};

  void found_definition() { has_definition_ = true; }
  bool has_definition() const { return has_definition_; }
  /// Returns the next steps, in order, when both hosts answered and neither has a complete copy.
  /// Waits for a host that does not answer, because it may have remains. Never destroys a complete
  /// VM, or one that has just been started.
  std::vector<RestartStep> polled(ports::DomainState source, ports::DomainState target);
  /// Records a failed call. If it was never sent (`busy`), the attempt does not count. A start that
  /// libvirt refused is not repeated: a second start could undo the owner's `virsh destroy`.
  void failed(reactor::Instant now, ports::DomainAct act, reactor::Errc why);
  /// A start has failed, because the storage still has the lock of a dead host.
  bool has_met_lock() const { return lock_tries_ > 0; }
  /// Records that libvirt has confirmed our call to destroy the remains.
  void destroyed(reactor::Instant now);
  /// The VM may have run on this host without nemuri's knowledge.
  void unheard(End end);

  /// True if the host once had no remains. Whatever appears there later belongs to somebody else.
  bool was_empty(End end) const { return at(end).was_empty; }
  /// True if it is too early to decide: we do not know yet whether our call destroyed the remains,
  /// or the call has just ended.
  bool must_wait(reactor::Instant now, ports::DomainState source, ports::DomainState target) const;
  /// True if somebody removed the VM's definition from its source, or may have destroyed the VM or
  /// its remains on this host. `how`: why the domain is shut off there.
  bool may_be_intentional(End end, ports::DomainState state, ports::ShutoffReason how) const;

  static void fields(auto& archive, auto& self) {
    archive("source", self.source_)("target", self.target_)("start", self.start_);
    archive("has_definition", self.has_definition_)("wait_until", self.wait_until_);
    archive("tries", self.tries_)("counts", self.counts_)("destroyed", self.destroyed_);
    archive("lock_tries", self.lock_tries_);
  }

 private:
  /// Progress in destroying the remains of a VM that has switched. libvirt never destroys them.
  enum class Remains { none, seen, destroying, destroyed };
  friend constexpr auto names(Remains) {
    return std::array{"none"sv, "seen"sv, "destroying"sv, "destroyed"sv};
  }
  struct Side {
    Remains remains = Remains::none;
    bool was_empty = false;
    bool unheard = false;  ///< events may have been missed since the remains were last seen
    void shows_remains();
    void advance(Remains from, Remains to) { remains = remains == from ? to : remains; }
    static void fields(auto& archive, auto& self) {
      archive("remains", self.remains)("was_empty", self.was_empty)("unheard", self.unheard);
    }
  };
  enum class Start { due, sent, refused };
  friend constexpr auto names(Start) { return std::array{"due"sv, "sent"sv, "refused"sv}; }

  const Side& at(End end) const { return end == End::source ? source_ : target_; }

  Side source_, target_;
  bool has_definition_ = false;
  reactor::Instant wait_until_{};
  Start start_ = Start::due;     ///< the VM's restart; `due` again if libvirt did not answer
  std::int64_t tries_ = 0;       ///< attempts to remove the remains and start the VM
  std::int64_t lock_tries_ = 0;  ///< starts that met the lock of the dead target; not in `tries_`
  bool counts_ = false;          ///< the last attempt is included in `tries_`
  bool destroyed_ = false;       ///< the source's remains were destroyed; nothing seen there since
};

}  // namespace actors
