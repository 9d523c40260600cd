// One guest's balloon, as its host's agent knows it: who has set it, whether the guest obeys, and
// how much the guest needs. Pure. Source: design.md §13; libvirt.md §7.
#pragma once

#include <optional>

#include "actors/ports/memory.h"

namespace actors::agent {

/// What libvirt says about the memory of one active domain.
struct GuestReading {
  VmId vm{};
  Kib size{};                   ///< its maximum
  Kib actual{};                 ///< `size` without the balloon; up to a second old
  Kib resident{};               ///< of its QEMU; 0: not known
  std::optional<Kib> usable{};  ///< free or cache, as the guest says
  reactor::Duration age{};      ///< of `usable`
  bool paused_by_agent = false;
};

/// What a guest should have if its host has more and more room. Each level includes the one before.
struct Levels {
  Kib floor;   ///< its minimum, or its need with half its margin; nobody takes from this
  Kib needed;  ///< its need with its margin
  Kib reserved;
  Kib all;
};

/// From a change in a guest until the agent's answer takes effect.
inline constexpr std::int64_t kSecondsToReact = 3;

class Balloon {
 public:
  Balloon(reactor::Instant now, const GuestReading& first);
  /// Call this each second, before all else.
  void read(reactor::Instant now, const GuestReading& reading,
            const ports::Reservation* reservation);

  /// The need of a guest that does not obey is not known.
  ports::GuestMemory report() const;
  Levels levels() const;
  Kib size() const { return last_.size; }
  /// What the guest has, or was promised.
  Kib held() const { return state_ == State::foreign ? size() : std::max(last_.actual, asked_); }
  /// The last known figure.
  Kib resident() const { return last_.resident; }
  /// What its QEMU uses beyond held() and its overhead. May be negative.
  Kib excess() const { return resident() - ports::kQemuOverhead - held(); }
  /// How much more memory the VM can take from its host without a command.
  Kib exposure() const;
  /// What a guest with autodeflate is about to take from its host in each second.
  Kib deflation() const;
  /// What a VM that counts in full has not used yet.
  Kib untouched() const;

  /// The next size on the way to `goal`, which then counts as set. None: it is within `tolerance`,
  /// or must wait.
  std::optional<Kib> step_to(Kib goal, Kib tolerance);
  /// libvirt has not taken the last step, because the VM migrates, for example.
  void refused();
  /// How often the guest should report. None: it does so, or was told a moment ago.
  std::optional<reactor::Duration> take_period();

 private:
  enum class State {
    resting,    ///< at its maximum, or at the size that we have set
    following,  ///< on its way there
    drifting,   ///< it moves elsewhere, so we wait until it stops
    foreign,    ///< at a size that a person has set
    stalled     ///< it has stopped on its way, so we ask again
  };

  void take(const GuestReading& reading);
  void adopt();
  void moved(Kib before);
  void stopped();
  std::optional<Kib> ask(Kib about);
  void learn_need();
  void check_resident();
  bool is_fresh() const;
  bool knows_need() const;
  bool may_change() const;
  bool may_deflate() const;
  Kib margin() const;

  reactor::Instant seen_at_, now_{};
  GuestReading last_;
  std::optional<ports::Reservation> reservation_;
  State state_ = State::resting;
  Kib asked_, asked_before_;  ///< the last two sizes that we have set
  std::int64_t stalls_ = 0;   ///< since it last arrived
  Kib need_;
  Kib rise_;                     ///< of `need_`, with the last report
  std::array<Kib, 3> recent_{};  ///< the last values of `actual`
  std::optional<reactor::Instant> reported_at_, changed_at_, excess_since_;
  reactor::Instant retry_at_{}, pressed_until_{}, distrusted_until_{}, period_at_{};
};

}  // namespace actors::agent
