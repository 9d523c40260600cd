// Carries out the steps of `nemuri recover`, with the definitions that the controller has cached.
#include "actors/controller/controller.h"
#include "actors/controller/tables.h"

namespace actors {

void Controller::carry_out(const effect::Create& effect) {
  const auto& repair = reconciler_.pool().repair;
  if (repair && repair->does(RepairAction::create, effect.vm))
    return cache_->use(*repair->current(), effect.host, ports::Definition::add, reporter(effect));
  ports_.hypervisor.start(effect.host, definitions_[effect.vm], ports::Definition::add,
                          reporter(effect));
}

// The repair does not change while it waits for the result of an effect.
void Controller::carry_out(const effect::CheckRepair& effect) {
  const RepairPlan& confirmed = reconciler_.pool().repair.value().saved().plan;
  repair::Findings again{confirmed.question};
  for (const VmRepair& vm : confirmed.vms)
    for (const RepairStep& step : vm.steps)
      if (step.defines()) again.rooms[vm.id] = step.host;
  collector_.look(std::move(again), [this, confirmed, done = reporter(effect)](
                                        const auto& plan, const auto& findings) {
    if (repair::does_the_same(plan, confirmed)) return done(cache_->prepare(findings));
    done(reactor::Error{reactor::Errc::refused,
                        "something has changed since nemuri showed its plan; try again"});
  });
}

void Controller::carry_out(const effect::RepairCall& effect) {
  const auto done = reporter(effect);
  const VmRepair& vm = *reconciler_.pool().repair.value().current();
  if (const auto lack = cache_->lacks_definition(vm)) return done(*lack);
  const auto act = [&](ports::DomainAct what) {
    ports_.hypervisor.act({effect.host, effect.vm, what}, done);
  };
  if (effect.action == RepairAction::destroy) return act(ports::DomainAct::destroy);
  if (effect.action == RepairAction::discard) return act(ports::DomainAct::discard);
  if (effect.action == RepairAction::undefine) return act(ports::DomainAct::undefine);
  if (effect.action == RepairAction::autostart)
    return ports_.hypervisor.restore_snapshots(
        effect.host, effect.vm, {{ports::SnapshotKind::autostart, "flag", {}}}, done);
  cache_->use(vm, effect.host, ports::Definition::only, done);
}

void Controller::carry_out(const effect::SaveRepair& /*effect*/) {
  save(tables::save_repair(saved_[ports::Table::pool], reconciler_.pool().repair, since_1970()));
}

}  // namespace actors
