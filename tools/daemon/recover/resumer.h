// Resumes a broken postcopy for `nemuri recover`, with the same steps as the controller.
#pragma once

#include "tools/daemon/recover/survey.h"

namespace recover {

class Resumer {
 public:
  explicit Resumer(const Tools& tools) : tools_(tools) {}

  /// One migration at a time. `done` runs once: when the VM has arrived, or when nothing helped.
  void resume(const VmId& vm, const HostId& source, const HostId& target,
              actors::ports::Done<reactor::Unit> done);

 private:
  /// Drops the answers to an earlier migration.
  auto current(const auto& work) {
    return [this, run = runs_, work](const auto&... result) {
      if (run == runs_) work(result...);
    };
  }
  void poll();
  void polled(const actors::ports::DomainStatus& source, const actors::ports::DomainStatus& target);
  void take(actors::ResumeStep step);
  actors::ports::AgentCommand closing_command() const;
  void call_libvirt();
  void fail(const std::string& why);
  void end(const reactor::Result<reactor::Unit>& result);

  const Tools& tools_;
  std::int64_t runs_ = 0;
  actors::MigrationPlan plan_;
  actors::MigrationSettings settings_;
  actors::PostcopyResume recovery_;
  std::string last_error_;
  actors::ports::Done<reactor::Unit> done_;
};

}  // namespace recover
