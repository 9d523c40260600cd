#include "tools/agent/pauses.h"

#include <cstdio>

#include "drivers/os/log.h"
#include "drivers/os/private_files.h"
#include "drivers/pause_mark.h"
#include "tools/agent/files.h"

namespace tools::agent {

using actors::agent::PauseAction;

namespace {

constexpr std::string_view kPausedMark = "paused-";

// The mark comes first, so that the controller finds it when it hears of the pause. Without it, the
// pause still saves the VM.
int pause_and_mark(virDomainPtr domain, const actors::HostId& host) {
  drivers::pause_mark::write(domain, host);
  if (virDomainSuspend(domain) == 0) return 0;
  drivers::pause_mark::remove(domain);
  return -1;
}

}  // namespace

int pause_or_resume(virDomainPtr domain, PauseAction::Kind kind, const actors::HostId& host) {
  switch (kind) {
    case PauseAction::Kind::pause: return pause_and_mark(domain, host);
    case PauseAction::Kind::end_pause:
      return drivers::pause_mark::runs(domain) ? drivers::pause_mark::remove(domain) : -1;
    case PauseAction::Kind::resume: break;
  }
  return drivers::pause_mark::resume_and_remove(domain);
}

Pauses::Pauses(reactor::Loop& loop, const AgentSettings& settings, LocalLibvirt& libvirt)
    : loop_(loop), libvirt_(libvirt), host_(settings.host), state_dir_(settings.state_dir) {
  for (const std::string& name : names_in(state_dir_))
    if (name.starts_with(kPausedMark))
      if (const auto vm = actors::VmId::parse(name.substr(kPausedMark.size()))) paused_.insert(*vm);
}

void Pauses::take(const actors::agent::HostMemory& host, const DomainList& domains,
                  actors::agent::GuestReadings guests) {
  for (const actors::VmId& vm : std::set{paused_}) {
    const auto domain = std::ranges::find(domains, vm, &DomainCounters::vm);
    if (domain == domains.end())
      mark_paused(vm, false);
    else if (domain->runs && !busy_.contains({vm, Action::Kind::pause}))
      carry_out({Action::Kind::end_pause, vm});
  }
  for (actors::agent::GuestReading& guest : guests)
    guest.paused_by_agent = paused_.contains(guest.vm);
  for (const Action& action : guard_.step(loop_.now(), host, guests)) {
    // A VM that its owner has paused still grows while its memory returns from swap. It must not
    // get our mark, or we would resume it.
    const bool runs = std::ranges::find(domains, action.vm, &DomainCounters::vm)->runs;
    if (runs || action.kind != Action::Kind::pause) carry_out(action);
  }
}

void Pauses::warn_of_paused() const {
  for (const actors::VmId& vm : paused_)
    drivers::log::warn(
        "VM {0} stays paused, because this host has no memory for it; the next agent resumes it "
        "when there is room; without an agent, type: virsh resume {0}",
        vm.text());
}

void Pauses::carry_out(const Action& action) {
  if (!busy_.emplace(action.vm, action.kind).second) return;
  if (action.kind == Action::Kind::pause) mark_paused(action.vm, true);
  const auto call = [kind = action.kind, host = host_](virDomainPtr domain) {
    return pause_or_resume(domain, kind, host);
  };
  libvirt_.change(action.vm, call, [this, action](const auto& result) { finish(action, result); });
}

void Pauses::finish(const Action& action, const reactor::Result<reactor::Unit>& result) {
  using enum Action::Kind;
  busy_.erase({action.vm, action.kind});
  const bool runs_again = (action.kind == resume || action.kind == end_pause) && result.ok();
  // A pause that reports an error may still have happened. If the VM runs, end_pause follows.
  if (runs_again) mark_paused(action.vm, false);
  if (action.kind == pause && result.ok())
    drivers::log::warn("paused VM {}, because this host has run out of memory", action.vm.text());
  if (action.kind == resume)
    drivers::log::warn("resuming VM {}: {}", action.vm.text(),
                       result.ok() ? "done" : result.error().detail);
}

void Pauses::mark_paused(const actors::VmId& vm, bool paused) {
  const std::string file = state_dir_ + '/' + std::string{kPausedMark} + vm.text();
  if (!paused) {
    paused_.erase(vm);
    (void)std::remove(file.c_str());
    return;
  }
  paused_.insert(vm);
  if (const auto written = drivers::os::write_private_file(file, ""); !written.ok())
    drivers::log::warn("{}", written.error().detail);
}

}  // namespace tools::agent
