// Shows a survey to a reconciler, as agents and libvirt would show the hosts to a controller in a
// dry run. So the same code judges the hosts before and after they have joined.
#pragma once

#include "actors/reconciler/reconciler.h"
#include "tools/cli/plan/watch.h"

namespace tools::cli {

/// Removes the hosts that have never answered or were named twice, and the second copy of a VM
/// that migrates. Returns a sentence for each host that the user should know about.
std::vector<std::string> drop_unusable(Survey& survey);

/// The settings of a new pool with these hosts, each of which can be powered off and woken.
actors::Settings settings_for(const Survey& survey);

struct SurveyedPool {
  std::unique_ptr<actors::Reconciler> reconciler;
  reactor::Instant now{};
  /// The folders of the disks that count as shared or local, each with its number of disks.
  std::map<std::string, std::int64_t> shared_folders{}, local_folders{};
};
/// `settings` are from settings_for(), perhaps changed. `shared`: see SharedDisks.
SurveyedPool pool_of(const Survey& survey, actors::Settings settings,
                     const std::vector<std::string>& shared);

}  // namespace tools::cli
