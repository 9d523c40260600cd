// The target check for a VM that does not run: which hosts suit a new VM, and whether the host of a
// start or a move has all that its VM needs. Source: design.md §7 "The target check".
#include <algorithm>

#include "actors/controller/controller.h"

namespace actors {

using ports::DefinitionSummary;
using ports::KeptDefinition;

namespace {

// Terraform changes a VM by removing its definition, but not its state files, and defining it
// again. Returns the files of `earlier` that the new VM would use. The path of a TPM's state has
// the VM's UUID, and by default that of the UEFI variables has its name.
std::vector<ports::Resource> state_in_common(const DefinitionSummary& new_vm,
                                             const DefinitionSummary& earlier) {
  std::vector<ports::Resource> out;
  for (const auto* files : {&earlier.state_files, &earlier.foreign_files})
    for (const std::string& file : *files)
      if (new_vm.needs.vm == earlier.needs.vm || std::ranges::contains(new_vm.state_files, file) ||
          std::ranges::contains(new_vm.foreign_files, file))
        out.push_back(as_resource(file));
  return out;
}

// Of several such VMs, the same UUID counts first, and then the one that was deleted last.
const KeptDefinition* predecessor_of(const Pool& pool, const ports::Definitions& kept,
                                     const DefinitionSummary& new_vm) {
  const KeptDefinition* best = nullptr;
  const auto rank = [&](const KeptDefinition& one) {
    return std::pair{one.summary.needs.vm == new_vm.needs.vm,
                     one.gone_at.value_or(Duration::max())};
  };
  for (const auto& [id, one] : kept.all())
    if (pool.hosts.contains(one.host) && !state_in_common(new_vm, one.summary).empty() &&
        (!best || rank(one) > rank(*best)))
      best = &one;
  return best;
}

// Files that were deleted with the VM, or that all hosts share, tie it to no host. Another VM than
// the earlier one follows only files that are known to exist, and only to a host that suits it.
bool must_go_to(const HostId& host, bool is_same_vm, const std::vector<ports::Resource>& state,
                const Survey& survey, const Suitability& hosts) {
  const auto has_own = [&](const ports::Resource& file) {
    const ports::ResourceStatus* status = status_in(survey, host, file);
    return status ? status->condition != ports::Condition::missing && !is_shared_file(*status)
                  : is_same_vm;
  };
  return std::ranges::any_of(state, has_own) && (is_same_vm || hosts.is_possible(host));
}

// Without an answer, a resource may still be on a mount that the host is known to lack.
std::vector<ports::ResourceStatus> answers_of(const HostId& host,
                                              const std::vector<ports::Resource>& resources,
                                              const Survey& survey) {
  std::vector<ports::ResourceStatus> out;
  for (const ports::Resource& resource : with_backing_files(resources, survey)) {
    const ports::ResourceStatus* answer = status_in(survey, host, resource);
    out.push_back(answer ? *answer
                         : ports::ResourceStatus{.resource = resource,
                                                 .condition = ports::Condition::timeout});
  }
  return out;
}

}  // namespace

void Controller::check_hosts(const DefinitionSummary& new_vm,
                             std::function<void(const Suitability&)> done) {
  const KeptDefinition* earlier =
      ports_.definitions ? predecessor_of(reconciler_.pool(), definitions(), new_vm) : nullptr;
  const auto state =
      earlier ? state_in_common(new_vm, earlier->summary) : std::vector<ports::Resource>{};
  const HostId home = earlier ? earlier->host : HostId{};
  const bool is_same_vm = earlier && earlier->summary.needs.vm == new_vm.needs.vm;
  std::vector<ports::Resource> asked = new_vm.resources;
  asked.append_range(state);
  surveyor_.ask(
      std::move(asked), {},
      [=, this, resources = new_vm.resources, done = std::move(done)](const Survey& survey) {
        Suitability out{reconciler_.pool(), survey, resources};
        if (must_go_to(home, is_same_vm, state, survey, out)) out.has_state = home;
        done(out);
      });
}

// The host's own definition counts, because somebody may have just changed it there. A VM that is
// about to be created has none yet.
void Controller::carry_out(const effect::CheckStart& effect) {
  ports_.hypervisor.describe(effect.host, effect.vm, [=, this](const auto& read) {
    const KeptDefinition* kept = ports_.definitions ? definitions().find(effect.vm) : nullptr;
    std::vector<ports::Resource> resources;
    if (read.ok() && read.value().summary)
      resources = read.value().summary->resources;
    else if (kept && reconciler_.pool().is_in_repair(effect.vm))
      resources = kept->summary.resources;
    else if (new_vms_.contains(effect.vm))
      resources = new_vms_.at(effect.vm).summary->resources;
    surveyor_.ask(resources, effect.host, [=, this](const Survey& survey) {
      put(input::StartChecked{effect.host, effect.vm, answers_of(effect.host, resources, survey)});
    });
  });
}

// After a wake, storage and networks get as long as for a start. The repair repeats a busy step.
void Controller::check_target(const VmId& vm, const RepairStep& step,
                              const ports::Done<reactor::Unit>& done) {
  using reactor::Errc;
  const std::vector<ports::Resource> resources = definitions().find(vm)->summary.resources;
  if (resources.empty()) return done(reactor::Unit{});
  const bool with_disks = std::ranges::contains(reconciler_.pool().repair->current()->steps,
                                                RepairAction::copy_disks, &RepairStep::action);
  surveyor_.ask(resources, {}, [=, this](const Survey& survey) {
    const Pool& pool = reconciler_.pool();
    const Suitability hosts{
        pool, survey, with_disks ? without_local_disks(resources, survey, step.from) : resources,
        step.from};
    const auto suits = hosts.is_as_good_as_home(step.host);
    if (!suits)
      return done(
          reactor::Error{Errc::busy, "the agent of " + step.host.text + " has not answered"});
    if (*suits) return done(reactor::Unit{});
    const bool has_just_woken =
        loop_.now() < pool.hosts.at(step.host).actor.since() + pool.settings.backends_come_within();
    done(reactor::Error{has_just_woken ? Errc::busy : Errc::refused,
                        hosts.lack_on(step.host).value_or("")});
  });
}

}  // namespace actors
