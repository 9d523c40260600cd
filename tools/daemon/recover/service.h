// The controller's side of `nemuri recover`. The command asks a question, polls until the plan is
// there, confirms it, and polls until it is carried out.
#pragma once

#include "actors/commands/commands.h"
#include "tools/daemon/recover/executor.h"
#include "tools/daemon/recover/keeper.h"

namespace recover {

class Service {
 public:
  /// `folder`: for the definitions of the VMs.
  Service(reactor::Scheduler& loop, actors::Controller& controller, actors::Ports ports,
          std::string folder);
  Service(Service&&) = delete;  // its parts refer to each other

  /// `wall`: the time since 1970.
  void tick(reactor::Duration wall);
  void note(const actors::Change& change) { executor_.note(change); }
  actors::commands::Decision accept(const actors::api::Recover& request);
  actors::commands::Decision accept(const actors::api::Repair& request);
  /// The VMs that ran on a dead host, and that no host has since.
  std::vector<actors::api::InactiveVmStatus> unrecovered() const;

 private:
  struct Job {
    Question question;
    std::optional<Findings> findings{};
    std::optional<Progress> progress{};
  };

  Definitions definitions_;
  Tools tools_;
  DefinitionCache keeper_{tools_.ports.hypervisor, definitions_};
  FactCollector surveyor_{tools_};
  Executor executor_{tools_, surveyor_};
  std::map<std::int64_t, Job> jobs_;
  std::int64_t last_job_ = 0;
};

}  // namespace recover
