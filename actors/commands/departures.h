// Says where the VMs of a host would go, before a maintenance or a reboot empties it. Pure.
#pragma once

#include "actors/commands/commands.h"
#include "actors/policy/cluster_view.h"

namespace actors::commands {

struct Departures {
  std::vector<std::string> moves{};    ///< for people: "web1 -> srv2"
  std::vector<std::string> staying{};  ///< for people: "db1 on srv1: why"
  std::set<HostId> wakes{};            ///< the targets that are not awake
  Duration takes{};                    ///< about; without the wakes
};

/// Tries the moves in `cluster`, whose `usable` hosts may get the VMs.
Departures departures_from(const Context& context, ClusterView& cluster, const Host& host);

/// For people: "3 VMs would move, in about 2m 10s, after the wake of srv4".
std::string summary_of(const Departures& departures);

}  // namespace actors::commands
