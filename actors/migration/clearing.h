// Starts a lost VM again on its source: first saves a mark in Redis, then destroys the remains on
// both hosts, then saves a second mark and starts the VM. Only the state of both hosts counts:
// whatever a call returned, the next look shows what is still to be done.
//
// Pure. Source: design.md §7 (`on_lost: restart`); libvirt.md §2 C1.
#pragma once

#include <cstdint>
#include <vector>

#include "actors/migration/events.h"

namespace actors {

enum class ClearingStep {
  mark,        ///< saves a mark first; without it nothing is destroyed
  mark_start,  ///< saves the second mark; without it nothing is started
  destroy_at_source,
  destroy_at_target,
  start_at_source,
  give_up  ///< all allowed attempts failed
};

class Clearing {
 public:
  /// More attempts do not help, for example if the definition is missing.
  static constexpr std::int64_t kTries = 5;

  /// Returns the next steps, in order, when both hosts answered and neither has a complete copy.
  /// Waits for a host that does not answer, because it may have remains. Never destroys a complete
  /// VM, or one that has just been started.
  std::vector<ClearingStep> looked(ports::DomainState source, ports::DomainState target);
  /// Continues after the marks of an earlier controller.
  void go_on(bool may_have_started);
  /// Somebody removed the VM's definition from its source, or destroyed it after a start
  /// whose outcome is not known. `how`: the end that the source shows.
  bool may_be_meant(ports::DomainState source, ports::Ending how) const;
  /// Whether the last mark was saved. If not, each look tries again.
  void marked(bool is_saved);
  bool is_marked() const { return saved_ != Mark::none; }
  /// True if this or an earlier controller saw that the host had no remains. Whatever appears there
  /// later belongs to somebody else.
  bool was_empty(End end) const { return end == End::source ? source_empty_ : target_empty_; }
  /// A call failed. If it was never sent (`busy`), the attempt does not count. A start is repeated
  /// only if libvirt did not answer: else a second start could undo the owner's `virsh destroy`.
  void failed(ports::DomainAct act, reactor::Errc why);

  template <class Archive, class Self>
  static void fields(Archive& archive, Self& self) {
    archive("asked", self.asked_)("saved", self.saved_)("tries", self.tries_);
    archive("counts", self.counts_)("destroyed", self.destroyed_);
    archive("start", self.start_)("may_have_run", self.may_have_run_);
    archive("source_empty", self.source_empty_)("target_empty", self.target_empty_);
  }

 private:
  enum class Mark { none, clearing, starting };
  friend constexpr auto names(Mark) { return std::array{"none"sv, "clearing"sv, "starting"sv}; }
  enum class Start { due, sent, refused };
  friend constexpr auto names(Start) { return std::array{"due"sv, "sent"sv, "refused"sv}; }

  void do_not_count();

  Mark asked_ = Mark::none, saved_ = Mark::none;
  std::int64_t tries_ = 0;     ///< attempts to remove the remains and start the VM
  bool counts_ = false;        ///< the last attempt counts
  bool destroyed_ = false;     ///< the source's remains were destroyed; nothing seen there since
  Start start_ = Start::due;   ///< `due` again if libvirt did not answer
  bool may_have_run_ = false;  ///< the outcome of a start is not known
  bool source_empty_ = false, target_empty_ = false;
};

}  // namespace actors
