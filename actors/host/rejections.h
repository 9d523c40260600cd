// The VMs that a host could not run at their last target check. A policy sends them elsewhere.
//
// If a rejection names a backend (a mount, a storage server or a network), the host is not ready.
// The rejection then counts for all VMs on that backend. Source: design.md §7 "The target check".
#pragma once

#include "actors/base/fields.h"

namespace actors {

struct Rejection {
  VmId vm;
  std::string why;      ///< the problem and its fix, for people
  std::string backend;  ///< as in ports::ResourceStatus; empty: only this VM is concerned
  reactor::Instant since{}, checked_at{};  ///< the first and the last check that failed

  /// When to check again. The pause grows with the age of the rejection.
  reactor::Instant due() const;
  /// When to forget the rejection, if no check is possible because a host sleeps.
  reactor::Instant expires() const;
  static void fields(auto& archive, auto& self) {
    archive("vm", self.vm)("why", self.why)("backend", self.backend)("since", self.since);
    archive("checked_at", self.checked_at);
  }
};

class Rejections {
 public:
  /// Replaces an earlier rejection of the same VM or backend, but keeps its `since`.
  void add(Rejection next);
  /// The host has passed the check for this VM, which uses these backends.
  void remove(const VmId& vm, const std::vector<std::string>& backends = {});

  const std::vector<Rejection>& all() const { return all_; }
  /// Null: nothing is known against this VM.
  const Rejection* against(const VmId& vm, const std::vector<std::string>& backends) const;
  /// The oldest rejection with a backend. Null: the host is ready.
  const Rejection* why_not_ready() const;
  /// A host that is not ready stays awake until this time, so that it can be repaired and checked.
  reactor::Instant awake_until(reactor::Instant awake_since) const;

  static void fields(auto& archive, auto& self) { archive("rejections", self.all_); }

 private:
  std::vector<Rejection> all_;  ///< oldest first
};

}  // namespace actors
