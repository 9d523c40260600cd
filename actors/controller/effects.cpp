// Carries out the effects of a turn through the ports, and makes inputs of their results.
#include "actors/controller/controller.h"
#include "actors/controller/tables.h"
#include "reactor/overloaded.h"

namespace actors {

using ports::Table;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

template <class T>
std::optional<input::Failure> failure_of(const Result<T>& result) {
  if (result.ok()) return std::nullopt;
  return input::Failure{result.error().code, result.error().detail};
}

template <class T>
std::string detail_of(const Result<T>& result) {
  return result.ok() ? std::string{} : result.error().detail;
}

template <class T>
std::optional<T> value_of(const Result<T>& result) {
  return result.ok() ? std::optional{result.value()} : std::nullopt;
}

}  // namespace

void Controller::carry(const Effect& effect) {
  ports::Hypervisor& hypervisor = ports_.hypervisor;
  const reactor::Overloaded calls{
      [&](const effect::Connect& it) { hypervisor.open(it.host, it.uri); },
      [&](const effect::Disconnect& it) { hypervisor.close(it.host); },
      [&](const effect::Migrate& it) { ports_.migrator().migrate(it.call, reporter(it)); },
      [&](const effect::ResumePostcopy& it) { hypervisor.resume_postcopy(it.call, reporter(it)); },
      [&](const effect::Cordon& it) { ports_.cloud->cordon(it.host, it.on, reporter(it)); },
      [&](const effect::Probe& it) {
        ports_.commands.give(it.host, it.command, [](const auto&) {});
      },
      [&](const effect::WakeHost& it) {
        ports_.wake.wake(it.host, static_cast<int>(it.method), reporter(it));
      },
      [&](const effect::PowerOff& it) { ports_.wake.power_off(it.host, reporter(it)); },
      [&](const effect::SaveRecord& it) {
        commit(ports::Writes{{Table::hosts, it.host.text, it.record.to_text(since_1970())}});
      },
      [&](const effect::SaveInhibitor& it) {
        commit(tables::save_inhibitor(reconciler_.pool().inhibitors, it.id, since_1970()));
      },
      [&](const effect::SaveReboot&) {
        commit(tables::save_reboot(reconciler_.pool().reboot.plan()));
      },
      [&](const effect::UpdateMigration& it) {
        commit(tables::update_migration(saved_[Table::migrations], it.move), reporter(it));
      },
      [this](const auto& it) -> void { this->carry_out(it); }};
  std::visit(calls, effect);
}

void Controller::carry_out(const effect::ReadInfo& effect) {
  const auto done = [this, host = effect.host](const auto& result) {
    put(input::InfoRead{host, value_of(result)});
  };
  ports_.store.read_info(effect.host, done);
}

// Only one poll runs at a time for each VM and host. Requests that arrive meanwhile cause a single
// further poll, so that a flood of events does not cause a flood of polls.
void Controller::carry_out(const effect::ReadStatus& effect) {
  const auto [status, is_first] = status_reads_.try_emplace({effect.host, effect.vm}, false);
  status->second = !is_first;
  if (!is_first) return;
  const auto done = [this, effect](const auto& result) {
    put(input::StatusRead{effect.host, effect.vm, value_of(result)});
    if (status_reads_.extract({effect.host, effect.vm}).mapped()) carry_out(effect);
  };
  ports_.hypervisor.look_up(effect.host, effect.vm, done);
}

void Controller::carry_out(const effect::ReadProgress& effect) {
  const auto done = [this, effect](const auto& result) {
    put(input::ProgressRead{effect.host, effect.vm, value_of(result)});
  };
  ports_.hypervisor.read_progress(effect.host, effect.vm, done);
}

// Asks the hosts in turn. Searches are rare, and a host without a connection answers at once.
void Controller::carry_out(const effect::Search& effect) {
  const auto result = searches_.insert(searches_.end(), {effect.migration, {}});
  for (const HostId& host : effect.hosts)
    result->answers.push_back({host, std::nullopt});
  if (!effect.dead) return search(effect.vm, result, 0);
  ports_.wake.read(*effect.dead, [this, result, effect](const auto& power) {
    if (value_of(power) == ports::Power::on) result->on_again = effect.dead;
    search(effect.vm, result, 0);
  });
}

void Controller::search(const VmId& vm, std::list<input::Searched>::iterator result,
                        std::size_t next) {
  if (next == result->answers.size()) {
    put(std::move(*result));
    searches_.erase(result);
    return;
  }
  const auto done = [=, this](const auto& answer) {
    result->answers[next].status = value_of(answer);
    search(vm, result, next + 1);
  };
  ports_.hypervisor.look_up(result->answers[next].host, vm, done);
}

void Controller::carry_out(const effect::Inspection& effect) {
  const auto done = [this, host = effect.call.host](const auto& result) {
    put(input::Inspected{host, value_of(result)});
  };
  ports_.hypervisor.inspect(effect.call, done);
}

void Controller::carry_out(const effect::ReadPower& effect) {
  const auto done = [this, host = effect.host](const auto& result) {
    put(input::PowerDone{host, value_of(result), detail_of(result)});
  };
  ports_.wake.read(effect.host, done);
}

void Controller::carry_out(const effect::Ping& effect) {
  ports_.hypervisor.ping(effect.host, effect.uri, [this, host = effect.host](const auto& result) {
    put(input::Pinged{host, value_of(result), detail_of(result)});
  });
}

void Controller::carry_out(const effect::PingWitness& effect) {
  ports_.hypervisor.ping(effect.witness, [this, host = effect.host](const auto& result) {
    if (value_of(result).value_or(false)) put(input::WitnessAnswered{host});
  });
}

void Controller::carry_out(const effect::IdentifyBmc& effect) {
  ports_.wake.identify(effect.host, [this, host = effect.host](const auto& result) {
    put(input::BmcIdentified{host, value_of(result), detail_of(result)});
  });
}

void Controller::carry_out(const effect::PlanRepair& effect) {
  if (!ports_.definitions) return;
  collector_.look({.question = {.host = effect.host, .cause = RepairCause::failover},
                   .as_if_off = effect.as_if_off},
                  [this, effect](const auto& plan, const auto&) {
                    put(input::RepairPlanned{effect.host, effect.as_if_off, plan});
                  });
}

void Controller::carry_out(const effect::PlanMove& effect) {
  const auto done = [this, effect](RepairPlan plan, const auto&) {
    plan.question = effect.question;
    put(input::MovePlanned{std::move(plan)});
  };
  if (!ports_.definitions) return done({}, repair::Findings{});
  collector_.look({effect.question}, done);
}

void Controller::carry_out(const effect::ReadCloud& /*effect*/) {
  if (!ports_.cloud)
    return put(input::CloudRead{{}, input::Failure{Errc::refused, "it is not simulated"}});
  const auto done = [this](const Result<ports::CloudReading>& result) {
    put(result.ok() ? reconciler().cloud().changes_in(result.value())
                    : input::CloudRead{{}, failure_of(result)});
  };
  std::vector<HostId> names;
  for (const auto& [id, host] : reconciler().pool().hosts)
    names.push_back(id);
  ports_.cloud->read(std::move(names), done);
}

void Controller::carry_out(const effect::Act& effect) {
  if (effect.act == ports::DomainAct::abort)
    return ports_.migrator().abort(effect.host, effect.vm, reporter(effect));
  if (effect.act == ports::DomainAct::switch_over)
    return ports_.migrator().switch_over(effect.host, effect.vm, reporter(effect));
  ports_.hypervisor.act(effect, reporter(effect));
}

// A failure of libvirt is never final: `refused` would mean that the VM has no definition, but
// somebody may just have destroyed the domain. The next poll of the host tells.
void Controller::carry_out(const effect::SaveDefinition& effect) {
  const auto finish = reporter(effect);
  const auto keep = [this, effect, finish](const Result<ports::Description>& read) {
    if (!read.ok()) return finish(reactor::Error{reactor::Errc::busy, read.error().detail});
    const auto kept = [=, this, snapshots = read.value().snapshots](const Result<Unit>& result) {
      if (!result.ok() || snapshots.empty() || !prepares(effect.migration)) return finish(result);
      save_snapshots(effect, snapshots, finish);
    };
    // Save the definition only if the migration is not over. Otherwise it would stay in Redis.
    if (!reconciler().pool().migrations.contains(effect.migration)) return;
    to_drop_.erase(effect.move.vm);
    commit(tables::save_migration(effect.move, read.value().xml), kept);
  };
  ports_.hypervisor.describe(effect.move.source, effect.move.vm, keep);
}

void Controller::carry_out(const effect::DropDefinition& effect) {
  to_drop_.insert(effect.vm);
  commit(tables::drop_migration(effect.vm), [this, effect](const Result<Unit>& result) {
    if (result.ok()) to_drop_.erase(effect.vm);
  });
}

void Controller::carry_out(const effect::RestartVm& effect) {
  const auto start = [this, effect, finish = reporter(effect)](const auto& xml) {
    if (!xml.ok()) return finish(Error{Errc::busy, xml.error().detail});
    if (!xml.value()) return finish(Error{Errc::refused, "no definition is saved"});
    ports_.hypervisor.start(effect.host, *xml.value(), ports::Definition::leave, finish);
  };
  ports_.store.read(Table::definitions, effect.vm.text(), start);
}

void Controller::carry_out(const effect::SendCommand& effect) {
  const auto done = [this, effect](const Result<CommandId>& result) {
    put(input::CommandSent{effect.host, effect.command.kind, value_of(result), detail_of(result),
                           effect.command.vm});
  };
  ports_.commands.give(effect.host, effect.command, done);
}

void Controller::carry_out(const effect::SendAlert& effect) {
  if (!setup_.alert) return;
  const Duration wall = setup_.wall_clock();
  const Duration since = wall - (loop_.now() - effect.alert.since);
  setup_.alert(alert_line(effect.alert, reconciler().pool().settings.pool, since, wall),
               reporter(effect));
}

ports::Done<Unit> Controller::reporter(const Effect& effect) {
  return [this, effect](const Result<Unit>& result) { report(effect, failure_of(result)); };
}

// Tells the reconciler how a call ended, or that it was not made. Of an Act, it hears only the
// result of a start or a destroy, and the failure of a stop. The next poll shows the
// rest.
void Controller::report(const Effect& effect, const std::optional<input::Failure>& failure) {
  if (const auto* keep = std::get_if<effect::SaveDefinition>(&effect)) {
    put(input::DefinitionDone{keep->migration, failure});
  } else if (const auto* mark = std::get_if<effect::UpdateMigration>(&effect)) {
    put(input::DefinitionDone{mark->migration, failure});
  } else if (const auto* restore = std::get_if<effect::RestoreSnapshots>(&effect)) {
    put(input::SnapshotsRestored{restore->host, restore->vm, failure});
  } else if (const auto* migrate = std::get_if<effect::Migrate>(&effect)) {
    put(input::MigrateDone{{migrate->migration, failure},
                           ports_.cloud ? std::optional{migrate->call.vm} : std::nullopt});
  } else if (const auto* resume = std::get_if<effect::ResumePostcopy>(&effect)) {
    put(input::ResumeDone{resume->migration, failure});
  } else if (const auto* act = std::get_if<effect::Act>(&effect)) {
    const bool always =
        act->act == ports::DomainAct::start || act->act == ports::DomainAct::destroy;
    if (always || (failure && stops(act->act)))
      put(input::ActDone{act->host, act->vm, act->act, failure});
  } else if (const auto* anew = std::get_if<effect::RestartVm>(&effect)) {
    if (failure) put(input::ActDone{anew->host, anew->vm, ports::DomainAct::start, failure});
  } else if (const auto* create = std::get_if<effect::Create>(&effect)) {
    put(input::ActDone{create->host, create->vm, ports::DomainAct::start, failure});
  } else if (const auto* wake = std::get_if<effect::WakeHost>(&effect)) {
    put(input::WakeDone{wake->host, wake->attempt, failure});
  } else if (const auto* off = std::get_if<effect::PowerOff>(&effect)) {
    if (failure) put(input::PowerOffFailed{off->host, failure->detail});
  } else if (const auto* cordon = std::get_if<effect::Cordon>(&effect)) {
    put(input::CordonDone{cordon->host, failure});
  } else if (std::holds_alternative<effect::CheckRepair>(effect) ||
             std::holds_alternative<effect::RepairCall>(effect)) {
    put(input::RepairCallDone{failure});
  } else if (std::holds_alternative<effect::SendAlert>(effect)) {
    put(input::AlertDone{failure});
  } else if (const auto* command = std::get_if<effect::SendCommand>(&effect); command && failure) {
    put(input::CommandSent{command->host, command->command.kind, std::nullopt, failure->detail,
                           command->command.vm});
  }
}

void Controller::carry_out(const effect::Create& effect) {
  const auto& repair = reconciler_.pool().repair;
  if (repair && repair->does(RepairAction::create, effect.vm))
    return cache_->use(*repair->current(), effect.host, ports::Definition::add, reporter(effect));
  if (!new_vms_.contains(effect.vm))
    return reporter(effect)(
        reactor::Error{reactor::Errc::refused, "this controller lacks its definition"});
  const ports::Description& vm = new_vms_.at(effect.vm);
  if (cache_) return cache_->create(effect.host, vm, reporter(effect));
  ports_.hypervisor.start(effect.host, vm.xml, ports::Definition::add, reporter(effect));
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
    if (repair::does_the_same(plan, confirmed)) return cache_->prepare(findings, done);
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
  const RepairStep& step = vm.steps.front();
  if (effect.action == RepairAction::check_target) return check_target(vm.id, step, done);
  if (effect.action == RepairAction::copy_files) return copy_files(vm.id, step, done);
  if (effect.action == RepairAction::move_snapshots) return move_snapshots(vm.id, step, done);
  if (effect.action == RepairAction::wipe_files) return wipe_files(vm.id, effect.host, done);
  cache_->use(vm, effect.host, ports::Definition::only, done);
}

void Controller::carry_out(const effect::SaveRepair& /*effect*/) {
  save(tables::save_repair(saved_[ports::Table::pool], reconciler_.pool().repair, since_1970()));
}

}  // namespace actors
