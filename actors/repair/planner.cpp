#include "actors/repair/planner.h"

#include <algorithm>

#include "actors/base/text.h"

namespace actors::repair {

namespace {

// Says how the operator brings the files that nemuri cannot bring to another host. rsync keeps the
// owners, and skips a file that both hosts share. Without --no-implied-dirs, it would replace a
// link to a folder on the target by a folder (rsync(1), --relative).
std::string how_to_bring(const std::vector<std::string>& paths, const HostId& from, bool is_dead) {
  std::string files;
  for (const std::string& file : paths)
    files += " " + shell_word(clean(file));
  if (is_dead)
    return "Restore" + files +
           " from your backup on a HOST that has its disks and devices, unless the VM has never "
           "run.";
  return fmt::format(
      "Choose an awake HOST that has its disks and devices, and type on {}: `rsync -aR "
      "--no-implied-dirs{} HOST:/`.",
      from.text, files);
}

std::vector<RepairStep>::iterator step_that_defines(std::vector<RepairStep>& steps) {
  return std::ranges::find_if(steps, &RepairStep::defines);
}

}  // namespace

const Copy* find_on(const Copies& copies, const std::optional<HostId>& host) {
  const auto found = std::ranges::find_if(copies, [&](auto* copy) { return copy->host == host; });
  return found == copies.end() ? nullptr : *found;
}

// A copy that nemuri could not describe may be transient. Its other definitions must then stay.
Verdict Planner::keep_only(const Copy& kept, Verdict out) const {
  destroy_all_but(&kept, out);
  if (!kept.definition) return out.steps.empty() ? unread(kept) : out;
  if (!kept.persistent) out.steps.push_back({RepairAction::persist, kept.host, kept.host});
  return undefine_all_but(&kept, std::move(out));
}

// The target goes first. libvirt on the source then knows that its migration has failed.
void Planner::destroy_all_but(const Copy* kept, Verdict& out) const {
  for (const bool sends : {false, true})
    for (const Copy* copy : all_)
      if (copy != kept && !is_gone(copy->state) && has_switched(copy->state) == sends)
        out.steps.push_back({is_part(copy->state) && !is_stopped(*copy) ? RepairAction::destroy
                                                                        : RepairAction::discard,
                             copy->host});
}

bool Planner::is_stopped(const Copy& copy) {
  return copy.state == DomainState::paused_migrating && !copy.migrates;
}

// A second copy must go in any case. But its definition stays, if snapshots would go with it.
Verdict Planner::undefine_all_but(const Copy* kept, Verdict out, const Copy* moved) const {
  for (const Copy* copy : all_) {
    if (copy == kept || !copy->persistent) continue;
    const bool keeps_snapshots = copy->has_snapshots && copy != moved;
    if (keeps_snapshots && (out.steps.empty() || !kept || !runs_here(kept->state)))
      return refuse(
          "has snapshots or checkpoints on {0}, which nemuri does not delete. Remove "
          "them or that definition with virsh on {0}, and try again.",
          copy->host.text);
    if (!keeps_snapshots) out.steps.push_back({RepairAction::undefine, copy->host});
  }
  return out;
}

Verdict Planner::unread(const Copy& copy) const {
  if (is_part(copy.state) && options_.keep)
    return refuse(
        "has only an incomplete copy on {}, whose definition nemuri cannot read. Leave out --keep, "
        "or name another host.",
        copy.host.text);
  return refuse(
      "has a definition on {0} that nemuri cannot read now. Type `nemuri wake {0}`, "
      "and try again.",
      copy.host.text);
}

Verdict Planner::runs_nowhere() const {
  if (vm_.interrupted) return boot(say("runs nowhere, although nobody has stopped it."));
  return settle(say("runs nowhere."), false);
}

Verdict Planner::boot(Verdict out) const {
  return settle(std::move(out), true);
}

Copies Planner::candidates() const {
  if (options_.keep) return {find_on(all_, options_.keep)};
  if (senders_.size() == 1) return {senders_.front()};
  Copies out;
  for (const Copy* copy : all_)
    if (!copy->old && (is_gone(copy->state) || copy->definition)) out.push_back(copy);
  std::stable_partition(out.begin(), out.end(),
                        [&](auto* copy) { return copy->host == vm_.kept_from; });
  std::stable_partition(out.begin(), out.end(),
                        [&](auto* copy) { return copy->host != vm_.leaving; });
  return out;
}

bool Planner::agree(const Copies& copies) const {
  const bool with_kept = vm_.kept_from_dead && !options_.keep && senders_.empty();
  if (copies.size() + (with_kept ? 1 : 0) < 2) return true;
  const auto& first = with_kept ? vm_.kept : copies[0]->definition;
  return std::ranges::all_of(copies, [&](const Copy* copy) {
    return first && copy->definition && copy->definition->disks == first->disks && !copy->saved;
  });
}

// Leaves exactly one definition of a VM that has no usable memory.
Verdict Planner::settle(Verdict out, bool starts) const {
  const Copies current = candidates();
  if (!agree(current) && !(vm_.kept_from_dead && options_.on))
    return refuse(
        "has several definitions, and nemuri cannot tell which one names its current "
        "disks. Add --keep HOST.{}",
        vm_.kept_from_dead ? " For the one of the dead host, add --on HOST." : "");
  const bool from_dead = vm_.kept_from_dead && !options_.keep && senders_.empty();
  const Copy* best = current.empty() || from_dead ? nullptr : current[0];
  destroy_all_but(nullptr, out);
  const bool stays = best && best->host == options_.on.value_or(best->host) &&
                     best->host != vm_.leaving && !(starts && best->in_maintenance);
  const bool is_defined = best && best->persistent && (best->definition || is_gone(best->state));
  if (stays && is_defined && !best->old) return use_own(*best, std::move(out), starts);
  return use_new(best,
                 stays         ? best->host
                 : options_.on ? options_.on
                               : vm_.room,
                 std::move(out), starts);
}

Verdict Planner::use_own(const Copy& best, Verdict out, bool starts) const {
  const std::string& host = best.host.text;
  if (best.saved)
    out.why += fmt::format(" {} has its definition and saved memory; see nemuri status.", host);
  else if (!starts)
    out.why += fmt::format(" {} has its {}definition; `nemuri start {}` starts it.", host,
                           all_.size() > 1 ? "current " : "", vm_.name);
  out = undefine_all_but(&best, std::move(out));
  if (starts && !best.saved && !out.refused) out.steps.push_back({RepairAction::start, best.host});
  return out;
}

std::optional<Verdict> Planner::why_not_new(const Copy* best,
                                            const std::optional<HostId>& to) const {
  const auto& definition = best ? best->definition : vm_.kept;
  const HostId& from = best ? best->host : vm_.kept_from;
  if (!definition && best) return unread(*best);
  if (!definition)
    return refuse("has no current definition, and nemuri keeps none. {}",
                  all_.empty() ? "Type `nemuri create FILE` with one from your backup."
                               : "If a host's definition names its disks, add --keep HOST.");
  if (best && best->saved && !best->old)
    return refuse("has saved memory on {}, which cannot move. Start it there first.", from.text);
  if (!definition->tie.empty() && to != from && !options_.on)
    return refuse(
        "is not moved from {}, because it {}. Once another host has all that it needs, type "
        "`nemuri "
        "recover {} --on HOST`.",
        from.text, definition->tie, vm_.name);
  if (auto no = why_state_stays(best, to)) return no;
  if (to) return std::nullopt;
  if (!vm_.why_no_room.empty())
    return refuse("fits on no host: {}. Then type `nemuri recover {}`.", vm_.why_no_room, vm_.name);
  if (const auto& binding = definition->needs.binding; binding && !binding->memory.empty())
    return refuse(
        "fits on no host, because it needs huge pages or certain NUMA nodes. `nemuri explain HOST` "
        "shows what is booked there. Make room, and type `nemuri recover {}`.",
        vm_.name);
  return refuse(
      "fits on no host. Stop another VM, end a maintenance, or type `nemuri recover {} --on HOST`.",
      vm_.name);
}

// With an empty TPM, encrypted disks stay locked. An older state may lack a new key, so only an
// operator may choose the copy.
std::optional<Verdict> Planner::why_state_stays(const Copy* best,
                                                const std::optional<HostId>& to) const {
  const DefinitionSummary& definition = best ? *best->definition : *vm_.kept;
  const HostId& from = best ? best->host : vm_.kept_from;
  if (to == from) return std::nullopt;
  if (!best && vm_.kept_state.home_is_unasked && !options_.host_is_off)
    return refuse(
        "may have left its UEFI variables or TPM state on {0}, which does not answer. Type `nemuri "
        "wake {0}`, and try again. If {0} is off for good, add --host-is-off.",
        from.text);
  if (options_.on) return std::nullopt;
  std::vector<std::string> lacking = definition.foreign_files;
  if (!best) lacking.append_range(vm_.lost_state());
  if (!lacking.empty())
    return refuse(
        "is not moved from {}, because nemuri cannot bring its UEFI variables or TPM state. {} "
        "Then type `nemuri recover {} --on HOST`.",
        from.text, how_to_bring(lacking, from, !best && vm_.kept_from_dead), vm_.name);
  if (best || !vm_.is_failover || definition.state_files.empty()) return std::nullopt;
  return refuse(
      "has UEFI variables or TPM state on {0}. To use nemuri's copy of them, type `nemuri recover "
      "{0}`.",
      from.text);
}

// The files come before the definition, so that no definition lacks them. The snapshots need both
// definitions. The old host keeps no file, because a later VM of this name would use it.
void Planner::take_state_along(const Copy& best, const HostId& to,
                               std::vector<RepairStep>& steps) const {
  if (!best.definition->state_files.empty())
    steps.insert(step_that_defines(steps), {RepairAction::copy_files, to, best.host});
  if (best.has_snapshots && best.persistent)
    steps.insert(std::next(step_that_defines(steps)),
                 {RepairAction::move_snapshots, to, best.host});
  const auto removal = std::ranges::find_if(steps, [&](const RepairStep& step) {
    return step.action == RepairAction::undefine && step.host == best.host;
  });
  if (removal != steps.end() && !best.definition->state_files.empty())
    steps.insert(std::next(removal), {RepairAction::wipe_files, best.host});
}

// The files of the last host come after the copy, because they are newer.
// The snapshots come last, so that they cannot keep the VM from booting.
void Planner::use_kept_state(const HostId& to, Verdict& out) const {
  const KeptState& state = vm_.kept_state;
  if (!state.copied.empty()) {
    out.steps.insert(step_that_defines(out.steps), {RepairAction::copy_files, to});
    out.why += fmt::format(
        " nemuri's copy of its UEFI variables or TPM state is {} old. nemuri renews such a copy "
        "about a minute after each change. It replaces no newer file on {}.",
        age_text(state.age), to.text);
  }
  if (!state.at_home.empty() && to != vm_.kept_from) {
    out.steps.insert(step_that_defines(out.steps), {RepairAction::copy_files, to, vm_.kept_from});
    if (const auto step = step_that_defines(out.steps); !step->boots())
      out.steps.insert(std::next(step), {RepairAction::wipe_files, vm_.kept_from});
  }
  if (vm_.kept_snapshots && vm_.kept_from_dead)
    out.steps.push_back({RepairAction::move_snapshots, to});
}

// A VM starts only when its other definitions are gone. But it gets its new definition first, so
// that a failure loses nothing.
Verdict Planner::use_new(const Copy* best, const std::optional<HostId>& to, Verdict out,
                         bool starts) const {
  if (const auto no = why_not_new(best, to)) return *no;
  const HostId from = best ? best->host : HostId{};
  const Copy* moved = best && to != from ? best : nullptr;
  out = undefine_all_but(nullptr, std::move(out), moved);
  if (out.refused) return out;
  const auto others =
      std::stable_partition(out.steps.begin(), out.steps.end(), [&](const RepairStep& step) {
        return step.action != RepairAction::undefine || step.host == to;
      });
  const bool creates = starts && others == out.steps.end();
  out.steps.insert(others, {creates ? RepairAction::create : RepairAction::define, *to, from});
  if (starts && !creates) out.steps.push_back({RepairAction::start, *to});
  if (moved) take_state_along(*moved, *to, out.steps);
  if (moved && vm_.copies_disks)
    out.steps.insert(out.steps.begin(), {RepairAction::copy_disks, *to, from});
  if (moved && from == vm_.leaving && !options_.on)  // the target may have slept so far
    out.steps.insert(out.steps.begin(), {RepairAction::check_target, *to, from});
  if (!best) use_kept_state(*to, out);
  return out;
}

}  // namespace actors::repair
