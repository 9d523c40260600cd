// Measures how much CPU the VMs wanted but did not get. These are the two measures of Beloglazov
// and Buyya 2012 ("Optimal online deterministic algorithms and adaptive heuristics for energy and
// performance efficient dynamic consolidation of virtual machines in Cloud data centers"), so that
// a run can be compared with published ones.
#pragma once

#include <cstdint>
#include <optional>

#include "actors/base/units.h"
#include "reactor/time.h"

namespace drivers::sim {

/// The sums of one host or of many hosts. The `_ns` fields can hold 100 000 core-days.
struct Sla {
  reactor::Duration awake{};    ///< time in which hosts were awake
  reactor::Duration lacking{};  ///< part of `awake` in which a VM lacked CPU while not migrating
  std::int64_t asked_ns = 0;    ///< CPU time that VMs asked for
  std::int64_t lacked_migrating_ns = 0;  ///< part of `asked_ns` that migrating VMs did not get

  reactor::Duration guests{};        ///< time in which guests existed
  reactor::Duration guests_short{};  ///< part of `guests` in which one waited for memory
  reactor::Duration worst_hour{};    ///< the longest that one guest waited for swap within an hour
  actors::Kib swap_written{};
  std::int64_t shortages = 0;  ///< how often a guest began to wait for over a second
  std::int64_t killed = 0;     ///< VMs that a host without memory has killed

  Sla& operator+=(const Sla& other);

  /// `lacking` as percent of `awake` ("SLATAH"). None: no host was awake.
  std::optional<double> slatah_pct() const;
  /// `lacked_migrating_ns` as percent of `asked_ns` ("PDM"). None: the VMs asked for no CPU.
  std::optional<double> pdm_pct() const;
  /// `guests_short` as percent of `guests`.
  std::optional<double> memory_short_pct() const;
  /// `worst_hour` as percent of an hour.
  std::optional<double> worst_hour_pct() const;
};

}  // namespace drivers::sim
