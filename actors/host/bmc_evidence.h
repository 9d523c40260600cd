// What nemuri has seen of a host's BMC: whether it belongs to this host, and for how long it has
// said "off". The host's record keeps the proof for the next controller. Pure. Source: design.md
// §15.
#pragma once

#include "actors/ports/host_wake.h"

namespace actors {

/// True if the UUID that a BMC reports is that of this machine. BMCs use three byte orders. The
/// placeholders that some boards have instead of a UUID name no machine.
bool names_machine(std::string_view bmc_uuid, std::string_view machine);

class BmcEvidence {
 public:
  /// How long a BMC must say "off" until nemuri believes it. A BMC that resets says so briefly.
  static constexpr std::chrono::seconds kSteadyOff{60};
  /// The same wait after nemuri's own power cut. It is shorter, because "off" is then expected.
  static constexpr std::chrono::seconds kSteadyAfterCut{10};

  /// Call this in each turn that concerns the host. True: the host answers, and it is time to
  /// compare its BMC with it. `has_passed`: the BMC said "on" the last time.
  bool begins_check(reactor::Instant now, bool answers, bool has_passed);
  /// Takes a reading from a time when the host does not answer. None: the reading has failed.
  void read_while_silent(reactor::Instant now, std::optional<ports::Power> power);
  /// The BMC says "off" at a time when the host seems to answer.
  void doubt(reactor::Instant now) { doubted_at_ = doubted_at_.value_or(now); }
  /// True, once, if the host was heard well after its BMC said "off". A host that has lost its
  /// power still seems to answer for some seconds, so the reading alone shows no fault of the BMC.
  bool is_refuted(reactor::Instant heard_at);
  void note_power_cut() { was_cut_ = true; }
  /// The BMC said "on" before the host's wake test, and says "off" now that the host is down.
  void note_off_in_wake_test() { was_off_in_test_ = true; }
  /// Takes the BMC's identity, just after it has said "on" while the host answers. True: the BMC
  /// has followed the host through a wake test.
  bool identified(const ports::BmcIdentity& identity);

  bool says_off() const { return off_since_.has_value(); }
  /// How much longer the BMC must say "off" until nemuri believes it. 0: nemuri does.
  reactor::Duration steady_in(reactor::Instant now) const;
  /// The BMC's identity in the last check. None: there was no check yet, or the BMC did not answer.
  const std::optional<ports::BmcIdentity>& identity() const { return identity_; }

  static void fields(auto& archive, auto& self) {
    archive("checked_at", self.checked_at_)("off_since", self.off_since_)("was_cut", self.was_cut_);
    archive("was_off_in_test", self.was_off_in_test_)("identity", self.identity_);
    archive("doubted_at", self.doubted_at_);
  }

 private:
  std::optional<reactor::Instant> checked_at_;  ///< none: not since the host answers
  std::optional<reactor::Instant> off_since_;   ///< all readings since then have said "off"
  std::optional<reactor::Instant> doubted_at_;  ///< it said "off" while the host seemed to answer
  bool was_cut_ = false, was_off_in_test_ = false;
  std::optional<ports::BmcIdentity> identity_;
};

}  // namespace actors
