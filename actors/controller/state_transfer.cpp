// The steps of a repair that give a VM's UEFI variables, TPM state and snapshots to its new host.
// Each step reads its source anew, so the next controller can repeat it. Source: design.md §7.
#include <algorithm>

#include "actors/base/text.h"
#include "actors/controller/controller.h"

namespace actors {

using ports::KeptDefinition;
using ports::StateFile;
using ports::StateFiles;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

// A VM that has never run has no files. Writing "no file" would delete those of the new host.
StateFiles those_that_exist(StateFiles files) {
  std::erase_if(files, [](const StateFile& file) { return file.content.empty(); });
  return files;
}

std::vector<ports::Resource> questions_about(const StateFiles& files) {
  std::vector<ports::Resource> out;
  for (const StateFile& file : files)
    out.push_back(as_resource(file.path));
  return out;
}

/// Null: the agent has not answered.
const ports::ResourceStatus* answer_about(const StateFile& file, const Survey& survey,
                                          const HostId& host) {
  const ports::ResourceStatus* status = status_in(survey, host, as_resource(file.path));
  return status && status->condition != ports::Condition::timeout ? status : nullptr;
}

// Removes the snapshots' metadata and then the definition, because libvirt undefines no VM that has
// snapshots. If the definition stays, as when the VM has just started, it gets the metadata back.
void undefine_with_snapshots(ports::Hypervisor& hypervisor, const HostId& host, const VmId& vm,
                             const ports::VmSnapshots& snapshots, const ports::Done<Unit>& done) {
  const auto undefined = [=, &hypervisor](const Result<Unit>& result) {
    if (result.ok()) return done(result);
    hypervisor.restore_snapshots(host, vm, snapshots, [=](const Result<Unit>&) { done(result); });
  };
  hypervisor.remove_snapshots(host, vm, snapshots, [=, &hypervisor](const Result<Unit>& removed) {
    if (!removed.ok()) return done(removed);
    hypervisor.act({host, vm, ports::DomainAct::undefine}, undefined);
  });
}

}  // namespace

// A later step defines the VM, so its definition is kept; see DefinitionCache::lacks_definition().
void Controller::copy_files(const VmId& vm, const RepairStep& step, const ports::Done<Unit>& done) {
  const KeptDefinition& kept = *definitions().find(vm);
  for (const std::string& path : kept.summary.state_files)
    if (const KeptDefinition* other = definitions().other_user_of(vm, step.host, path))
      return done(Error{Errc::refused, as_name(other->name) + " keeps its own UEFI variables in " +
                                           in_quotes(path) +
                                           " there; give one of the two VMs another path"});
  if (step.from.text.empty()) return restore_files(kept, step.host, done);
  ports_.hypervisor.read_files(step.from, kept.summary.state_files,
                               [this, to = step.host, done](const Result<StateFiles>& files) {
                                 if (!files.ok()) return done(files.error());
                                 ports_.hypervisor.write_files(to, those_that_exist(files.value()),
                                                               {}, done);
                               });
}

// The copy must replace no newer file, such as one that the operator has rescued. Whatever the
// clocks say, it never replaces the file from which it was made. The host has that very file if it
// is the VM's last host, or if all hosts share the folder.
void Controller::restore_files(const KeptDefinition& kept, const HostId& host,
                               const ports::Done<Unit>& done) {
  const StateFiles files = kept.copied_files();
  if (files.empty())
    return done(Error{Errc::refused, "this controller lacks the copy of these files"});
  const bool is_last_host = kept.host == host;
  const Duration read_at = kept.state->read_at;
  surveyor_.ask(questions_about(files), host, [=, this](const Survey& survey) {
    StateFiles to_write;
    for (const StateFile& file : files) {
      const ports::ResourceStatus* there = answer_about(file, survey, host);
      if (!there) return done(Error{Errc::busy, "the agent of " + host.text + " has not answered"});
      const bool exists = there->condition != ports::Condition::missing;
      if (!exists || (!is_last_host && !is_shared_file(*there))) to_write.push_back(file);
    }
    ports_.hypervisor.write_files(host, to_write, read_at, done);
  });
}

// Copies the snapshots' metadata to the new host, and then removes it and the VM's definition from
// the old one. Both go in one step, or somebody could start the VM there without its snapshots.
void Controller::move_snapshots(const VmId& vm, const RepairStep& step,
                                const ports::Done<Unit>& done) {
  if (step.from.text.empty()) {
    const KeptDefinition* kept = definitions().find(vm);
    return ports_.hypervisor.restore_snapshots(step.host, vm,
                                               kept ? kept->snapshots : ports::VmSnapshots{}, done);
  }
  ports_.hypervisor.describe(step.from, vm, [=, this](const Result<ports::Description>& read) {
    if (!read.ok()) return done(read.error());
    const ports::VmSnapshots snapshots = read.value().snapshots;
    ports_.hypervisor.restore_snapshots(
        step.host, vm, snapshots, [=, this](const Result<Unit>& restored) {
          if (!restored.ok()) return done(restored);
          undefine_with_snapshots(ports_.hypervisor, step.from, vm, snapshots, done);
        });
  });
}

// In a folder that hosts share, the old state is the new one. So only a file that the agent calls
// local is deleted. A file that stays does no harm to the VM, so this step never fails.
void Controller::wipe_files(const VmId& vm, const HostId& host, const ports::Done<Unit>& done) {
  StateFiles files;
  if (const KeptDefinition* kept = definitions().find(vm))
    for (const std::string& path : kept->summary.state_files)
      if (!definitions().other_user_of(vm, host, path)) files.push_back({path});
  surveyor_.ask(questions_about(files), host, [=, this](const Survey& survey) {
    StateFiles to_delete = files;
    std::erase_if(to_delete, [&](const StateFile& file) {
      const ports::ResourceStatus* there = answer_about(file, survey, host);
      return !there || there->condition != ports::Condition::local_file;
    });
    ports_.hypervisor.write_files(host, to_delete, {}, [done](const auto&) { done(Unit{}); });
  });
}

}  // namespace actors
