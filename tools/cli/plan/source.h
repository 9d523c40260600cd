// Gets the picture for `nemuri plan`: from hosts that have never joined, or from a running pool.
#pragma once

#include "drivers/settings.h"
#include "drivers/sim/scenario/trace.h"
#include "tools/cli/plan/plan.h"
#include "tools/sim/plan/picture.h"

namespace tools::cli {

enum class LoadSource { watch, history, file };

struct PlanSource {
  planning::Picture picture;
  bool has_joined = false;  ///< the picture is of a running pool
  LoadSource loads = LoadSource::watch;
  drivers::EnergySettings energy{};  ///< only its price and its CO2 count
  std::string common_model{};        ///< a CPU model that all hosts can run; empty: none is known
  std::optional<drivers::sim::LoadUnit> unit{};  ///< of the file with the loads
  std::vector<std::string> in_maintenance{};
  std::map<actors::HostId, std::string> duties{};     ///< what other machines need of a host
  std::map<actors::HostId, std::int64_t> shut_off{};  ///< the number of such VMs on a host
  /// Only before the join: the folders of the disks, each with its number of disks.
  std::map<std::string, std::int64_t> shared_folders{}, local_folders{};
  std::vector<std::string> unused_shared{};  ///< the values of --shared that hold no disk
  std::vector<std::string> warnings{};       ///< sentences about what is missing
};

/// Checks `--set` without the hosts, and so without the rules that name them.
std::optional<std::string> fault_of_settings(const PlanOptions& options);

/// Errors: malformed (an option or the file of loads is wrong), and others if no host or no
/// controller answers.
reactor::Result<PlanSource> read_source(const PlanOptions& options);

}  // namespace tools::cli
