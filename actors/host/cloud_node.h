// One host as the cloud sees it. The host is cordoned before it sleeps, and uncordoned when it is
// needed again. Only the cloud remembers the cordon, so a new controller continues any step.
//
// Pure. Source: design.md §10.
#pragma once

#include "actors/base/reason.h"
#include "actors/host/host_limits.h"
#include "actors/ports/cloud.h"

namespace actors {

/// The room that a zone needs for new VMs. A cloud does not wait for a wake: a new VM fails if no
/// awake host has room for it.
struct Headroom {
  ports::Allocation largest{};  ///< the largest VM that users can start
  std::int64_t burst = 0;       ///< how many VMs they may start before a host can boot
  ports::Allocation each{};     ///< the mean size of these
  std::int64_t spares = 0;  ///< empty hosts, for the next try of VMs that have just found no host
  friend bool operator==(const Headroom&, const Headroom&) = default;
  static void fields(auto& archive, auto& self) {
    archive("largest", self.largest)("burst", self.burst)("each", self.each)("spares", self.spares);
  }
};

class CloudNode {
 public:
  /// Before the first reading, the host is `closed`.
  const ports::CloudHost& last() const { return last_; }
  bool was_read() const { return read_began_.has_value(); }
  /// Null: the cloud does not have this VM here.
  const ports::CloudVm* find(const VmId& vm) const;

  /// True if the cloud would migrate a VM here now.
  bool is_open() const { return is_current() && last_.scheduling == ports::Scheduling::open; }
  /// Why the host gets no VMs, even if it wakes. None: it is open, or nemuri can open it.
  std::optional<Reason> why_closed() const;
  HostLimits limits() const;

  /// A reading of the cloud has ended. No `changed`: it says the same about this host as before.
  void read(reactor::Instant began, reactor::Instant now, const ports::CloudHost* changed);
  /// Sets whether the host should be cordoned. Returns true if that begins a call, which the caller
  /// must make.
  [[nodiscard]] bool want(bool cordon);
  /// Returns the line for the tail, if there is something new.
  std::optional<Reason> call_ended(reactor::Instant now, std::optional<std::string> error);

  /// Of its zone.
  const Headroom& headroom() const { return headroom_; }
  /// False: it is the same as before.
  bool set_headroom(const Headroom& next) { return std::exchange(headroom_, next) != next; }

  static void fields(auto& archive, auto& self) {
    archive("last", self.last_)("read_began", self.read_began_)("call", self.call_);
    archive("call_ended", self.call_ended_)("empty_since", self.empty_since_);
    archive("failures", self.failures_)("error", self.error_)("headroom", self.headroom_);
  }

 private:
  /// False from a call until a reading that began after it.
  bool is_current() const { return !call_ && read_began_ >= call_ended_; }
  bool is_stuck() const;
  bool may_sleep() const;

  ports::CloudHost last_{.host = {}, .why_closed = "it has not answered yet"};
  std::optional<reactor::Instant> read_began_;  ///< of the last reading that has succeeded
  reactor::Instant call_ended_{};
  std::optional<bool> call_;                     ///< the cordon that the running call asks for
  std::optional<reactor::Instant> empty_since_;  ///< first seen cordoned, and not needed
  std::int64_t failures_ = 0;                    ///< to end the cordon, in a row
  std::string error_;                            ///< of the last call
  Headroom headroom_;
};

}  // namespace actors
