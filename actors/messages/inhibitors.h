// The one way to say "wait". An inhibitor keeps VMs where they are, or hosts awake. The pause, the
// grace after manual work and `nemuri inhibit` are all inhibitors. Pure. Source: design.md §11.
#pragma once

#include <set>
#include <span>
#include <utility>

#include "actors/base/reason.h"
#include "actors/base/units.h"

namespace actors {

/// What an inhibitor forbids, the weakest first.
enum class Inhibit {
  nothing,  ///< it has expired, but its cause lasts
  minimum,  ///< only for the pool: a number of hosts are woken and stay awake, no matter which
  grace,    ///< a VM stays, or an awake host stays awake, unless an operator wants otherwise
  drain,    ///< no VM moves to save power
  sleep,    ///< hosts are woken and stay awake, and no VM moves to save power
  pause,    ///< only for the pool: no VM moves, and no host goes to sleep
  all       ///< hosts are woken and stay awake, and no VM moves
};
constexpr auto names(Inhibit) {
  return std::array{"nothing"sv, "minimum"sv, "grace"sv, "drain"sv, "sleep"sv, "pause"sv, "all"sv};
}

/// Who ends an inhibitor.
enum class Holder {
  person,   ///< its time, or `nemuri inhibit --end`
  command,  ///< `nemuri inhibit -- COMMAND`, which renews it
  call,     ///< a call on the pool's libvirt socket, which renews it
  agent,    ///< the host's agent, when it no longer sees the use
  nemuri,   ///< its time, or the end of `nemuri reboot`
  schedule  ///< the end of its entry of `schedule` in conf.yaml
};
constexpr auto names(Holder) {
  return std::array{"person"sv, "command"sv, "call"sv, "agent"sv, "nemuri"sv, "schedule"sv};
}

/// An inhibitor that must be renewed ends this long after its holder has died.
inline constexpr reactor::Duration kInhibitorLease{30'000}, kRenewInhibitor{5'000};
inline constexpr const char *kGraceName = "grace", *kPauseName = "pause",
                            *kScheduleName = "conf.yaml";

/// With neither `vm` nor `host`, the inhibitor is about the whole pool.
struct InhibitorId {
  std::optional<VmId> vm{};
  HostId host{};  ///< with `vm`: it counts only on this host; empty: wherever the VM is
  std::string name{};
  friend auto operator<=>(const InhibitorId&, const InhibitorId&) = default;
  static void fields(auto& archive, auto& self) {
    archive("vm", self.vm)("host", self.host)("name", self.name);
  }
};

struct Inhibitor {
  InhibitorId id{};
  Inhibit what = Inhibit::all;
  Holder holder = Holder::person;
  std::string why{};                        ///< for people
  std::optional<reactor::Instant> until{};  ///< none: until its holder ends it
  reactor::Instant since{};
  Kib memory{};            ///< of a new VM, which will probably start soon
  std::int64_t hosts = 0;  ///< for a `minimum`

  bool is_leased() const { return holder == Holder::command || holder == Holder::call; }
  /// True if an operator has asked for it, so that it may last long and is no passing work.
  bool is_deliberate() const { return holder == Holder::person || holder == Holder::schedule; }
  bool wakes() const { return what == Inhibit::sleep || what == Inhibit::all; }
  /// What waits for this inhibitor says so.
  Reason reason() const;
  static void fields(auto& archive, auto& self) {
    archive("id", self.id)("what", self.what)("holder", self.holder)("why", self.why);
    archive("until_ms", self.until)("since_ms", self.since)("memory_kib", self.memory);
    archive("hosts", self.hosts);
  }
};

class Inhibitors {
 public:
  using List = std::span<const Inhibitor>;

  List all() const { return all_; }
  List of_pool() const { return of(HostId{}); }
  List of(const HostId& host) const;
  List of(const VmId& vm) const;
  List of_vms() const;
  /// Null: there is none.
  const Inhibitor* find(const InhibitorId& id) const;

  /// Adds or replaces it.
  void put(Inhibitor inhibitor);
  void erase(const InhibitorId& id);
  /// Lets the grace of a VM or of a host last until this time at least.
  void give_grace(InhibitorId id, std::string why, reactor::Instant now, reactor::Instant until);
  /// The inhibitors that were put or erased since the last call.
  std::set<InhibitorId> take_changed() { return std::exchange(changed_, {}); }

  static void fields(auto& archive, auto& self) { archive("inhibitors", self.all_); }

 private:
  std::vector<Inhibitor> all_;  ///< sorted by id
  std::set<InhibitorId> changed_;
};

}  // namespace actors
