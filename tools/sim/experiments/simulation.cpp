#include "tools/sim/experiments/simulation.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tools/sim/experiments/chaos_faults.h"

namespace experiments {

using namespace drivers::sim;

namespace {

constexpr Duration kStatsKept{3'600'000};  // conf.yaml: redis.keep
constexpr Duration kLease{5'000};          // conf.yaml: redis.lease
constexpr Duration kRecordEvery{1'000};
constexpr Duration kOperatorTakes{30'000};  // to follow an advice, or to try it again

/// True if a new reconciler starts in this scenario. It then reads the last samples again.
bool started_again(const Scenario& scenario) {
  const auto replaces_controller = [](const Fault& fault) {
    return (fault.kind == FaultKind::controller_killed || fault.kind == FaultKind::lease_lost) &&
           fault.until < Duration::max();
  };
  return scenario.work_until > Duration{} ||
         std::ranges::any_of(scenario.faults, replaces_controller);
}

}  // namespace

Simulation::Simulation(const Scenario& scenario, SimulationOptions options)
    : settings_(scenario.settings),
      options_(std::move(options)),
      recover_until_(scenario.recover_until),
      reboot_until_(scenario.reboot_until),
      operator_until_(scenario.operator_until),
      redis_forgets_(
          std::ranges::contains(scenario.faults, FaultKind::redis_emptied, &Fault::kind)),
      models_(loop_, scenario),
      checker_(loop_, models_, scenario.settings) {
  if (options_.journal || started_again(scenario)) models_.store().keep_stats(kStatsKept);
  if (options_.observer) {
    recorder_.emplace(models_.world(), models_.migrator(), scenario.switches, *options_.observer);
    models_.migrator().on_end(
        [to = options_.observer](const auto& over) { to->migration_over(over); });
  }
  models_.on_controller([this] { kill_controller(); }, [this] { start_controller(); });
  if (std::max(scenario.recover_until, scenario.work_until) > Duration{} || options_.definitions ||
      redis_forgets_ || settings_.power.on_failure != actors::OnFailure::alert)
    definitions_.emplace();
  start_controller();
  models_.start(*this);
  tick();
  if (scenario.operator_until > Duration{})
    play_operator(reactor::Random{static_cast<std::uint64_t>(scenario.seed)});
  if (scenario.work_until > Duration{})
    workday_ = std::make_unique<Workday>(loop_, *this, scenario);
}

// A new controller knows only its settings and what it reads from Redis and libvirt.
void Simulation::start_controller() {
  broker_.reset();
  checker_.controller_starts();
  ports_ = std::make_unique<CheckedPorts>(
      loop_,
      actors::Ports{models_.hypervisor(), models_.wake(), models_.commands(), models_.store(),
                    nullptr, definitions_ ? &*definitions_ : nullptr},
      checker_);
  const auto if_current = [this, start = ++starts_](const auto& use) {
    return [this, start, use](const auto& line) {
      if (start == starts_) use(line);
    };
  };
  actors::ControllerSetup setup{.settings = settings_,
                                .version = "sim",
                                .wall_clock = [this] { return models_.store().wall_clock(); },
                                .tail = {},
                                .journaled = options_.journal,
                                .changed = if_current([this](const auto& line) { read(line); }),
                                .policies = options_.policies};
  if (options_.tail)
    setup.tail =
        if_current([this](const auto& line) { options_.tail(actors::api::answer_line(line)); });
  controller_ = std::make_unique<actors::Controller>(loop_, ports_->ports(), std::move(setup));
  broker_ = std::make_unique<actors::Broker>(loop_, *controller_);
  relay_.set(controller_.get(), controller_.get());
  running_ = true;
  models_.store().tell(relay_);
}

// If Redis has lost the record of a migration, a new controller asks the operator to repair it.
void Simulation::read(const actors::Change& line) {
  checker_.read(line);
  if (options_.changed) options_.changed(line);
  if (line.reason.code == actors::ReasonCode::incomplete_copy_left && redis_forgets_)
    remove_incomplete_copy(VmId::parse(line.id).value());
  if (line.reason.code != actors::ReasonCode::broken_by_owner) return;
  const VmId vm = VmId::parse(line.id).value();
  if (!models_.store().moves().contains(vm)) models_.hands().repair(*models_.world().find(vm));
}

// Types `nemuri recover VM`, as the tail advises, until the copy is gone.
void Simulation::remove_incomplete_copy(const VmId& vm) {
  loop_.after(kOperatorTakes, [this, vm] {
    if (!superseded_on(reconciler().pool().inventory.at(vm))) return;
    recover({{}, vm.text()});
    remove_incomplete_copy(vm);
  });
}

void Simulation::recover(const actors::api::Recover& request, Duration reads) {
  const auto question =
      actors::commands::question_of(reconciler().pool(), definitions_.value(), request);
  if (!leads() || !question.ok()) return;
  controller_->plan_repair(question.value(), [this, reads](const auto& plan, const auto&) {
    loop_.after(reads, [this, plan] {
      if (plan.acts) (void)command(actors::api::Repair{{}, plan});
    });
  });
}

std::string Simulation::reboot(const actors::api::Reboot& request) {
  const auto decision = command(request);
  return decision.ok() ? std::string{} : decision.error().detail;
}

void Simulation::reload(actors::Settings settings) {
  settings_ = std::move(settings);
  if (!running_) return;
  controller_->settings_changed(settings_, "conf.yaml has changed", {});
  controller_->end_turn();
}

void Simulation::restart(actors::Settings settings) {
  settings_ = std::move(settings);
  if (!running_) return;
  kill_controller();
  start_controller();
}

void Simulation::play_operator(reactor::Random random) {
  const Duration reads = ms(random, 0, 3'000), pause = ms(random, 500, 6'000);
  if (loop_.now() < recover_until_)
    recover(draw_recover(random, models_, reconciler().pool()), reads);
  if (loop_.now() < reboot_until_) play_reboot(random);
  if (loop_.now() >= operator_until_) clear_up();
  loop_.after(pause, [=, this] { play_operator(random); });
}

// One command in ten fails, and a few reboots are cancelled.
void Simulation::play_reboot(reactor::Random& random) {
  using enum actors::RebootAction;
  const actors::RebootPlan& plan = reconciler().pool().reboot.plan();
  actors::api::Reboot request{{}, begin, {}, "operator", plan.has_command};
  if (plan.step == actors::RebootStep::done) {
    request.has_command = random.chance(500);
    if (random.chance(600)) request.hosts = {random.pick(models_.world().hosts()).model.plan.name};
  } else if (random.chance(20)) {
    request.action = cancel;
  } else {
    request.hosts = {plan.left.front()};
    request.action = plan.step != actors::RebootStep::command ? resume
                     : random.chance(100)                     ? failed
                                                              : succeeded;
  }
  reboot(request);
}

// When the faults are over, the operator takes all hosts into use again.
void Simulation::clear_up() {
  const actors::Pool& pool = reconciler().pool();
  for (const auto& [id, host] : pool.hosts)
    if (models_.faults().now(FaultKind::host_dead, id)) models_.mend(FaultKind::host_dead, id);
  reboot({{}, actors::RebootAction::cancel});
  for (const auto& [id, host] : pool.hosts)
    if (host.actor.in_maintenance() && leads())
      controller_->command(actors::input::MaintenanceAsked{id, false});
}

void Simulation::kill_controller() {
  relay_.set(nullptr, nullptr);
  ports_.reset();
  running_ = false;
  models_.hypervisor().client_ended();
}

// The old leader ends as soon as it reaches Redis again, and sees that another one has led.
void Simulation::play_standby() {
  if (!models_.faults().now(FaultKind::lease_lost)) return old_.reset();
  if (!running_ || models_.store().gone() || models_.store().isolated_for() < kLease) return;
  ports_->isolate();
  old_ = {std::move(ports_), std::move(controller_), std::move(broker_)};
  models_.hypervisor().client_ended();
  start_controller();
}

void Simulation::connected(const HostId& host, actors::ports::HostDomains status) {
  if (old_) old_->controller->connected(host, status);
  relay_.connected(host, std::move(status));
}

void Simulation::disconnected(const HostId& host, std::string why) {
  if (old_) old_->controller->disconnected(host, why);
  relay_.disconnected(host, std::move(why));
}

void Simulation::domain_event(actors::ports::EventReport domain_event) {
  if (old_) old_->controller->domain_event(domain_event);
  relay_.domain_event(std::move(domain_event));
}

void Simulation::stats(actors::ports::MigrationStats stats) {
  relay_.stats(std::move(stats));
}

// Types `virsh domjobabort` if an alert advises it.
void Simulation::abort_long_migrations() {
  for (const actors::Alert& alert : reconciler().alerts().open())
    if (alert.reason.code == actors::ReasonCode::migrates_long)
      (void)models_.migrator().abort(models_.world().find(VmId::parse(alert.id).value()).value());
}

void Simulation::tick() {
  if (running_) abort_long_migrations();
  play_standby();
  if (old_) old_->controller->tick();
  if (running_) broker_->tick();
  if (running_) controller_->tick();
  loop_.after(reactor::kTickPeriod, [this] { tick(); });
}

// One turn contains everything that is due at the same moment, like one round of the real loop.
void Simulation::run_until(Instant end) {
  record();
  while (loop_.next() && *loop_.next() <= end) {
    loop_.run_until(*loop_.next());
    if (running_) controller_->end_turn();
    if (old_) old_->controller->end_turn();
    checker_.check(controller_->reconciler());
    record();
  }
}

// Recording needs no timer of its own, because there is a tick at each whole second.
void Simulation::record() {
  if (!recorder_ || loop_.now() < next_record_) return;
  recorder_->look(loop_.now());
  next_record_ = loop_.now() + kRecordEvery;
}

}  // namespace experiments
