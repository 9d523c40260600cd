// The two requests of `nemuri recover`: the question, and the confirmed plan.
#include "actors/commands/commands.h"
#include "actors/policy/filters.h"
#include "actors/policy/repair_plans.h"
#include "actors/pool/vm_lookup.h"

namespace actors::commands {

using reactor::Result;

namespace {

// A deleted VM counts only if no other VM has its name.
Result<VmId> vm_to_repair(const Pool& pool, const ports::Definitions& kept,
                          const std::string& name) {
  VmNames known, deleted;
  for (const auto& [id, vm] : pool.inventory.all()) {
    known.emplace_back(id, vm.operation ? vm.operation->saved.name : id.text());
    for (const auto& [host, copy] : vm.copies)
      known.emplace_back(id, copy.name);
  }
  for (const auto& [id, definition] : kept.all())
    (definition.gone_at ? deleted : known).emplace_back(id, definition.name);
  for (const VmNames* names : {&known, &deleted})
    if (auto vm = find_vm(*names, name); vm.ok() || vm.error().code != reactor::Errc::vanished)
      return vm;
  return refusal("no host or VM is called " + in_quotes(name));
}

Result<bool> is_repaired(const Context& /*context*/, api::Progress& out) {
  for (const api::TailLine& line : out.changes) {
    if (line.reason.code == ReasonCode::repair_failed) return refusal(line.reason.detail);
    if (line.reason.code == ReasonCode::repair_done) return true;
  }
  return false;
}

}  // namespace

Result<RepairQuestion> question_of(const Pool& pool, const ports::Definitions& kept,
                                   const api::Recover& request) {
  const RepairOptions& options = request.options;
  if (options.on && (!pool.hosts.contains(*options.on) || !takes_vms(pool.hosts.at(*options.on))))
    return refusal(as_name(options.on->text) + " is not in the pool, or cannot take VMs now");
  if (const HostId host{request.name}; pool.hosts.contains(host)) {
    if (!options.keep && !options.on && !options.give_up) return RepairQuestion{host, {}, options};
    return refusal(host.text + " is a host, but --keep, --on and --give-up are for one VM");
  }
  const auto vm = vm_to_repair(pool, kept, request.name);
  if (!vm.ok()) return vm.error();
  return RepairQuestion{{}, vm.value(), options};
}

// A repair would stop the work that nemuri has begun on one of its VMs since the plan.
Decision accept(const Context& context, const api::Repair& request) {
  const RepairPlan& plan = request.plan;
  const std::optional<HostId>& host = plan.question.host;
  if (!plan.acts) return refusal("this plan has nothing to do");
  if (const auto& other = context.pool.repair; !context.pool.may_begin_recovery())
    return refusal(other->saved().plan.question.is_move()
                       ? "nemuri is moving a VM that is shut off; try again in a moment"
                       : "another `nemuri recover` is at work; see nemuri tail");
  if (auto unknown = host ? unknown_host(context.pool, {*host}) : std::nullopt) return *unknown;
  Accepted out{{input::RepairAsked{plan}}, {}, {context.pool.settings.pool}, is_repaired};
  out.answer.messages = {"The controller does this now. Ctrl-C does not stop it."};
  if (host) out.subjects.insert(host->text);
  for (const VmRepair& vm : plan.vms) {
    if (vm.steps.empty()) continue;
    if (repair::work_on(context.pool, vm.id, plan.declares_dead ? host : std::nullopt) !=
        repair::Work::none)
      return refusal("nemuri has begun to move or start " + as_name(vm.name) + "; try again");
    out.subjects.insert(vm.id.text());
  }
  return out;
}

}  // namespace actors::commands
