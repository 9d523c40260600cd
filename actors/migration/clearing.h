// Starts a lost VM again on its source: checks that Redis has its definition, destroys the
// remains on both hosts, and starts the VM. Only the state of both hosts counts: whatever a call
// returned, the next look shows what is still to be done. No step is saved for the next controller,
// because it cannot know what people did meanwhile.
//
// Pure. Source: design.md §7 (`on_lost: restart`); libvirt.md §2 C1.
#pragma once

#include <cstdint>
#include <vector>

#include "actors/migration/events.h"

namespace actors {

enum class ClearingStep {
  check_definition,  ///< the remains of a transient VM may have its only definition
  destroy_at_source,
  destroy_at_target,
  start_at_source,
  give_up  ///< all allowed attempts failed
};

class Clearing {
 public:
  /// More attempts do not help, for example if the definition is missing.
  static constexpr std::int64_t kTries = 5;

  void found_definition() { has_definition_ = true; }
  bool has_definition() const { return has_definition_; }
  /// Returns the next steps, in order, when both hosts answered and neither has a complete copy.
  /// Waits for a host that does not answer, because it may have remains. Never destroys a complete
  /// VM, or one that has just been started.
  std::vector<ClearingStep> looked(ports::DomainState source, ports::DomainState target);
  /// A call failed. If it was never sent (`busy`), the attempt does not count. A start is repeated
  /// only if libvirt did not answer: else a second start could undo the owner's `virsh destroy`.
  void failed(ports::DomainAct act, reactor::Errc why);
  /// The VM may have run on this host without nemuri's knowledge.
  void unheard(End end);

  /// True if the host once had no remains. Whatever appears there later belongs to somebody else.
  bool was_empty(End end) const { return at(end).was_empty; }
  /// Somebody removed the VM's definition from its source, or may have destroyed the VM on this
  /// host unnoticed. `how`: the end that the host shows.
  bool may_be_meant(End end, ports::DomainState state, ports::Ending how) const;

  template <class Archive, class Self>
  static void fields(Archive& archive, Self& self) {
    archive("source", self.source_)("target", self.target_)("start", self.start_);
    archive("has_definition", self.has_definition_);
    archive("tries", self.tries_)("counts", self.counts_)("destroyed", self.destroyed_);
  }

 private:
  struct Side {
    bool was_empty = false;
    bool unheard = false;  ///< events may have been missed since the remains were last seen
    template <class Archive, class Self>
    static void fields(Archive& archive, Self& self) {
      archive("was_empty", self.was_empty)("unheard", self.unheard);
    }
  };
  enum class Start { due, sent, refused };
  friend constexpr auto names(Start) { return std::array{"due"sv, "sent"sv, "refused"sv}; }

  const Side& at(End end) const { return end == End::source ? source_ : target_; }

  Side source_, target_;
  bool has_definition_ = false;
  Start start_ = Start::due;  ///< `due` again if libvirt did not answer
  std::int64_t tries_ = 0;    ///< attempts to remove the remains and start the VM
  bool counts_ = false;       ///< the last attempt counts
  bool destroyed_ = false;    ///< the source's remains were destroyed; nothing seen there since
};

}  // namespace actors
