// The steps that leave one copy and one definition of a VM. judge.cpp decides which copy that is.
#pragma once

#include <fmt/format.h>

#include "actors/repair/judge.h"

namespace actors::repair {

using Copies = std::vector<const Copy*>;

/// Null: none of the copies is on this host.
const Copy* find_on(const Copies& copies, const std::optional<HostId>& host);

class Planner {
 public:
  Planner(const VmFacts& vm, const RepairOptions& options) : vm_(vm), options_(options) {}

  Copies where(bool (*is_so)(DomainState)) const {
    Copies out;
    for (const Copy& copy : vm_.copies)
      if (is_so(copy.state)) out.push_back(&copy);
    return out;
  }

  template <class... Args>
  Verdict say(fmt::format_string<Args...> text, Args&&... args) const {
    return {vm_.name + " " + fmt::format(text, std::forward<Args>(args)...)};
  }
  template <class... Args>
  Verdict refuse(fmt::format_string<Args...> text, Args&&... args) const {
    return {say(text, std::forward<Args>(args)...).why, {}, true};
  }

  /// Removes all other copies and definitions.
  Verdict keep_only(const Copy& kept, Verdict out) const;
  /// Destroys all copies, and starts the VM from its current definition.
  Verdict boot(Verdict out) const;
  Verdict runs_nowhere() const;

 private:
  void destroy_all_but(const Copy* kept, Verdict& out) const;
  static bool is_stopped(const Copy& copy);
  /// `moved`: this copy gives its snapshots to another host first.
  Verdict undefine_all_but(const Copy* kept, Verdict out, const Copy* moved = nullptr) const;
  Verdict unread(const Copy& copy) const;
  /// The definitions that may be the current one. Those of a migration's source come first.
  Copies candidates() const;
  /// True if it does not matter which of these definitions stays.
  bool agree(const Copies& copies) const;
  Verdict settle(Verdict out, bool starts) const;
  Verdict use_own(const Copy& best, Verdict out, bool starts) const;
  /// `best`: null for the definition that nemuri keeps.
  std::optional<Verdict> why_not_new(const Copy* best, const std::optional<HostId>& to) const;
  Verdict use_new(const Copy* best, const std::optional<HostId>& to, Verdict out,
                  bool starts) const;
  std::optional<Verdict> why_state_stays(const Copy* best, const std::optional<HostId>& to) const;
  void take_state_along(const Copy& best, const HostId& to, std::vector<RepairStep>& steps) const;
  void use_kept_state(const HostId& to, Verdict& out) const;

  const VmFacts& vm_;
  const RepairOptions& options_;
  Copies all_ = where([](DomainState) { return true; });
  Copies senders_ = where(has_switched);
};

}  // namespace actors::repair
