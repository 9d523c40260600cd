#include "tools/daemon/recover/resumer.h"

#include "actors/pool/migration_facts.h"

namespace recover {

using actors::ResumeStep;
using actors::ports::DomainStatus;

// An operator waits, so there are few attempts and short pauses.
void Resumer::resume(const VmId& vm, const HostId& source, const HostId& target,
                     actors::ports::Done<reactor::Unit> done) {
  plan_ = {{}, vm, source, target, actors::ports::MigrationMode::postcopy, {}};
  settings_ = tools_.pool().settings.migration;
  settings_.resume_tries = 3;
  settings_.half_open_timeout = std::min(settings_.half_open_timeout, reactor::Duration{10'000});
  recovery_ = {};
  last_error_.clear();
  done_ = std::move(done);
  poll();
}

void Resumer::poll() {
  const auto with_source = [this](const reactor::Result<DomainStatus>& source) {
    const auto with_both = [this, source](const reactor::Result<DomainStatus>& target) {
      if (!source.ok() || !target.ok()) return end((source.ok() ? target : source).error());
      tools_.loop.after(reactor::Duration{1'000}, current([this] { poll(); }));
      polled(source.value(), target.value());
    };
    tools_.ports.hypervisor.look_up(plan_.target, plan_.vm, current(with_both));
  };
  tools_.ports.hypervisor.look_up(plan_.source, plan_.vm, current(with_source));
}

void Resumer::polled(const DomainStatus& source, const DomainStatus& target) {
  if (runs_here(target.state) && is_gone(source.state)) return end(reactor::Unit{});
  if (!tools_.pool().hosts.contains(plan_.target)) return fail("its target has left conf.yaml");
  if (!recovery_.resuming() && actors::nothing_left(source.state, target.state))
    return fail("a host has lost its part of the VM");
  const bool job = source.job == actors::ports::Job::migration && recovery_.resuming();
  take(recovery_.polled(tools_.loop.now(), settings_, {source.state, target.state, job, true}));
}

// The next poll shows whether the source has stopped, and whether the connection is closed.
void Resumer::take(ResumeStep step) {
  using enum ResumeStep;
  const auto ignore = [](const auto&) {};
  if (step == end_incoming || step == pause_and_end)
    tools_.ports.commands.give(plan_.target, closing_command(), ignore);
  if (step == pause_source || step == pause_and_end)
    tools_.ports.hypervisor.act({plan_.source, plan_.vm, actors::ports::DomainAct::pause_postcopy},
                                ignore);
  if (step == ResumeStep::resume) call_libvirt();
  if (step == tell_half_open)
    fail("the agent of " + plan_.target.text + " has not closed the broken connection");
  if (step == tell_stuck || step == tell_waits) fail("QEMU hangs");
  if (step == give_up) fail(last_error_);
}

// The command must expire before our next step, which comes sooner than the controller's would.
actors::ports::AgentCommand Resumer::closing_command() const {
  auto out = actors::closing_command(tools_.pool(), plan_, tools_.controller.reconciler().epoch());
  out.ttl = actors::PostcopyResume::command_ttl(settings_);
  return out;
}

void Resumer::call_libvirt() {
  const auto returned = [this](const reactor::Result<reactor::Unit>& result) {
    if (result.ok()) return end(result);
    last_error_ = result.error().detail;
    recovery_.failed(tools_.loop.now(), settings_, true);
  };
  tools_.ports.hypervisor.resume_postcopy(call_of(tools_.pool(), plan_), current(returned));
}

void Resumer::fail(const std::string& why) {
  end(reactor::Error{reactor::Errc::refused,
                     why + ". Check both hosts and their network, and try again. If nothing "
                           "helps, --give-up boots the VM from its disks"});
}

void Resumer::end(const reactor::Result<reactor::Unit>& result) {
  ++runs_;
  std::exchange(done_, {})(result);
}

}  // namespace recover
