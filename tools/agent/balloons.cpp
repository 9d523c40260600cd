#include "tools/agent/balloons.h"

#include <libvirt/virterror.h>

#include <cstdio>

#include "drivers/libvirt_objects.h"
#include "drivers/os/log.h"
#include "drivers/os/private_files.h"
#include "drivers/pause_mark.h"
#include "tools/agent/files.h"
#include "tools/agent/hardware.h"
#include "tools/agent/host_reader.h"

namespace tools::agent {

using actors::agent::MemoryAction;

namespace {

constexpr std::string_view kPausedMark = "paused-";
constexpr const char* kMaxPtesNone = "/kernel/mm/transparent_hugepage/khugepaged/max_ptes_none";

// The mark comes first, so that the controller finds it when it hears of the pause. Without it, the
// pause still saves the VM.
int pause_and_mark(virDomainPtr domain, const actors::HostId& host) {
  drivers::pause_mark::write(domain, host);
  if (virDomainSuspend(domain) == 0) return 0;
  drivers::pause_mark::remove(domain);
  return -1;
}

int call_libvirt(virDomainPtr domain, const MemoryAction& action, const actors::HostId& host) {
  using enum MemoryAction::Kind;
  switch (action.kind) {
    case set_size:
      return virDomainSetMemoryFlags(domain, static_cast<unsigned long>(action.size.count),
                                     VIR_DOMAIN_AFFECT_LIVE);
    case set_period:
      return virDomainSetMemoryStatsPeriod(domain, static_cast<int>(action.period.count() / 1'000),
                                           VIR_DOMAIN_AFFECT_LIVE);
    case pause: return pause_and_mark(domain, host);
    case end_pause:
      return drivers::pause_mark::runs(domain) ? drivers::pause_mark::remove(domain) : -1;
    case resume: break;
  }
  return drivers::pause_mark::resume_and_remove(domain);
}

}  // namespace

// During most jobs, a change would wait for 30 s and then fail. libvirt allows a client only five
// open calls.
bool allows_changes(virDomainPtr domain) {
  virDomainControlInfo control{};
  if (virDomainGetControlInfo(domain, &control, 0) < 0 || control.state == VIR_DOMAIN_CONTROL_OK)
    return true;
  constexpr unsigned long long kMonitorHangsMs = 1'000;
  if (control.state != VIR_DOMAIN_CONTROL_JOB && control.stateTime > kMonitorHangsMs) return false;
  virTypedParameterPtr figures = nullptr;
  int type = 0, count = 0, operation = 0;
  if (virDomainGetJobStats(domain, &type, &figures, &count, 0) < 0) return false;
  virTypedParamsGetInt(figures, count, VIR_DOMAIN_JOB_OPERATION, &operation);
  virTypedParamsFree(figures, count);
  return type == VIR_DOMAIN_JOB_NONE || operation == VIR_DOMAIN_JOB_OPERATION_BACKUP;
}

reactor::Result<reactor::Unit> change_memory(virDomainPtr domain, const MemoryAction& action,
                                             const actors::HostId& host) {
  if (!allows_changes(domain)) return reactor::Error{reactor::Errc::refused, "it has a job"};
  if (call_libvirt(domain, action, host) == 0) return reactor::Unit{};
  return reactor::Error{reactor::Errc::refused, virGetLastErrorMessage()};
}

Balloons::Balloons(reactor::Loop& loop, const AgentSettings& settings, LocalLibvirt& libvirt,
                   std::function<void(const actors::VmId&)> changed)
    : loop_(loop),
      libvirt_(libvirt),
      changed_(std::move(changed)),
      state_dir_(settings.state_dir),
      khugepaged_(settings.cgroup.empty() ? settings.sys + kMaxPtesNone : ""),
      ram_(read_size(settings).memory),
      huge_pages_(
          read_memory_layout(settings).value_or(actors::ports::MemoryLayout{}).huge_pages()) {
  for (const std::string& name : names_in(state_dir_))
    if (name.starts_with(kPausedMark))
      if (const auto vm = actors::VmId::parse(name.substr(kPausedMark.size()))) paused_.insert(*vm);
}

void Balloons::take(const HostCounters& host, const DomainList& domains) {
  for (const actors::VmId& vm : std::set{paused_})
    if (std::ranges::count(domains, vm, &DomainCounters::vm) == 0) mark_paused(vm, false);
  std::vector<actors::agent::GuestReading> guests;
  for (const DomainCounters& domain : domains) {
    const bool is_marked = paused_.contains(domain.vm);
    guests.emplace_back(domain.guest).paused_by_agent = is_marked;
    if (is_marked && domain.runs && !busy_.contains({domain.vm, MemoryAction::Kind::pause}))
      carry_out({{MemoryAction::Kind::end_pause, domain.vm}});
  }
  carry_out(
      manager_.step(loop_.now(), {ram_ - huge_pages_, ram_ - host.memory, host.free_swap}, guests));
  if (!khugepaged_.empty() && manager_.had_a_plan() && manager_.has_balloons()) keep_holes_open();
}

// By default, Linux joins small pages into huge ones even across holes. That refills balloons.
void Balloons::keep_holes_open() {
  const std::string file = std::exchange(khugepaged_, {});
  if (read_number(file) <= 0) return;
  drivers::log::info("setting {} to 0, for the balloons: {}", file,
                     write_file(file, "0").value_or("done"));
}

void Balloons::hand_back() {
  carry_out(manager_.hand_back());
  for (const actors::VmId& vm : paused_)
    drivers::log::warn(
        "VM {0} stays paused, because this host has no memory for it; the next agent resumes it "
        "when there is room; without an agent, type: virsh resume {0}",
        vm.text());
  if (manager_.has_balloons())
    drivers::log::warn(
        "this host has too little memory to release all balloons; without an agent, use virsh "
        "dommemstat and virsh setmem");
}

void Balloons::complete(actors::ports::HostSample& sample) const {
  for (actors::ports::VmSample& vm : sample.vms)
    vm.guest = manager_.report(vm.vm);
  if (manager_.has_paused_a_vm()) sample.pressure = actors::ports::MemoryPressure::exhausted;
}

void Balloons::carry_out(const actors::agent::MemoryActions& actions) {
  for (const MemoryAction& action : actions) {
    if (!busy_.emplace(action.vm, action.kind).second) {
      if (action.kind == MemoryAction::Kind::set_size) manager_.refused(action.vm);
      continue;
    }
    if (action.kind == MemoryAction::Kind::pause) mark_paused(action.vm, true);
    libvirt_.change_memory(action, [this, action](const auto& result) { finish(action, result); });
  }
}

void Balloons::finish(const MemoryAction& action, const reactor::Result<reactor::Unit>& result) {
  using enum MemoryAction::Kind;
  busy_.erase({action.vm, action.kind});
  changed_(action.vm);
  if (action.kind == set_size && !result.ok()) manager_.refused(action.vm);
  const bool runs_again = (action.kind == resume || action.kind == end_pause) && result.ok();
  // A pause that reports an error may still have happened. If the VM runs, end_pause follows.
  if (runs_again) mark_paused(action.vm, false);
  if (action.kind == pause && result.ok())
    drivers::log::warn("paused VM {}, because this host has run out of memory", action.vm.text());
  if (action.kind == resume)
    drivers::log::warn("resuming VM {}: {}", action.vm.text(),
                       result.ok() ? "done" : result.error().detail);
}

void Balloons::mark_paused(const actors::VmId& vm, bool paused) {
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
