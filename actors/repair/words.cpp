// Copies and steps, in words for the operator.
#include <fmt/format.h>

#include <algorithm>

#include "actors/repair/judge.h"

namespace actors::repair {

namespace {

const char* state_in_words(const Copy& copy) {
  using enum DomainState;
  switch (copy.state) {
    case running:
    case running_canceled:
    case running_migrated: return "complete, runs";
    case paused: return "complete, paused";
    case running_postcopy: return "incomplete, target of a migration";
    case running_postcopy_failed: return "incomplete, target of a broken migration";
    case paused_postcopy: return "incomplete, source of a migration";
    case paused_postcopy_failed: return "incomplete, source of a broken migration";
    case paused_migrating: return "paused for a migration or a start";
    case shutting_down: return "shuts down";
    case absent:
    case shut_off: break;
  }
  return copy.old ? "shut off, outdated definition" : "shut off";
}

const Copy* copy_on(const VmFacts& vm, const HostId& host) {
  const auto found = std::ranges::find(vm.copies, host, &Copy::host);
  return found == vm.copies.end() ? nullptr : &*found;
}

// The operator must see the disks, because a host may have lied about them.
std::string with_definition(const RepairStep& step, const VmFacts& vm) {
  const Copy* copy = copy_on(vm, step.from);
  const DefinitionSummary definition =
      (copy ? copy->definition : vm.kept).value_or(DefinitionSummary{});
  const HostId& from = copy ? copy->host : vm.kept_from;
  std::string note = definition.tie;
  if (!definition.foreign_files.empty() || (!copy && !vm.lost_state().empty()))
    note += (note.empty() ? "" : ", and ") +
            std::string{"has UEFI variables or TPM state that nemuri does not bring"};
  const bool warns = !note.empty() && from != step.host;
  return fmt::format("as {} last defined it (disks: {}){}", from.text, definition.disks,
                     warns ? "; note that it " + note : "");
}

std::string undefine_in_words(const RepairStep& step, const VmFacts& vm) {
  const Copy* copy = copy_on(vm, step.host);
  return fmt::format("remove its definition{} on {}{}", copy->saved ? " and saved memory" : "",
                     step.host.text, is_part(copy->state) ? ", if there is one" : "");
}

}  // namespace

std::string to_text(const Copy& copy) {
  return fmt::format("{}{}{}", state_in_words(copy), copy.saved ? ", saved memory" : "",
                     copy.definition ? " (disks: " + copy.definition->disks + ")" : "");
}

std::string to_text(const RepairStep& step, const VmFacts& vm) {
  const std::string& host = step.host.text;
  const std::string origin = step.from.text.empty() ? "nemuri's copy" : step.from.text;
  switch (step.action) {
    case RepairAction::resume: return "resume the migration from " + step.from.text + " to " + host;
    case RepairAction::destroy: return "destroy the incomplete copy on " + host;
    case RepairAction::discard: return "destroy the copy on " + host + ", with its memory";
    case RepairAction::undefine: return undefine_in_words(step, vm);
    case RepairAction::persist: return "give it a permanent definition on " + host;
    case RepairAction::define: return "define it on " + host + " " + with_definition(step, vm);
    case RepairAction::create: return "boot it on " + host + " " + with_definition(step, vm);
    case RepairAction::autostart: return "mark it for autostart on " + host;
    case RepairAction::check_target:
      return "check that " + host + " has the disks and networks of " + origin;
    case RepairAction::copy_disks: return "copy its local disks from " + origin + " to " + host;
    case RepairAction::copy_files:
      return "copy its UEFI variables and TPM state from " + origin + " to " + host;
    case RepairAction::move_snapshots:
      return "move the metadata of its snapshots from " + origin + " to " + host;
    case RepairAction::wipe_files: return "delete its old UEFI variables and TPM state on " + host;
    case RepairAction::start: break;
  }
  return "boot it on " + host;
}

}  // namespace actors::repair
