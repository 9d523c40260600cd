#include "tools/sim/experiments/simulation.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace experiments {

using namespace drivers::sim;

namespace {

constexpr Duration kStatsKept{3'600'000};  // conf.yaml: redis.keep
constexpr Duration kLease{5'000};          // conf.yaml: redis.lease
constexpr Duration kRecordEvery{1'000};

/// True if a new reconciler starts in this scenario. It then reads the last samples again.
bool started_again(const Scenario& scenario) {
  return std::ranges::any_of(scenario.faults, [](const Fault& fault) {
    return (fault.kind == FaultKind::controller_killed || fault.kind == FaultKind::lease_lost) &&
           fault.until < Duration::max();
  });
}

}  // namespace

Simulation::Simulation(const Scenario& scenario, SimulationOptions options)
    : settings_(scenario.settings),
      options_(std::move(options)),
      models_(loop_, scenario),
      checker_(loop_, models_, scenario.settings) {
  if (options_.journal || started_again(scenario)) models_.store().keep_stats(kStatsKept);
  if (options_.observer) {
    recorder_.emplace(models_.world(), models_.migrator(), scenario.switches, *options_.observer);
    models_.migrator().on_end(
        [to = options_.observer](const auto& over) { to->migration_over(over); });
  }
  models_.on_controller([this] { kill_controller(); }, [this] { start_controller(); });
  start_controller();
  models_.start(*this);
  tick();
}

// A new controller knows only its settings and what it reads from Redis and libvirt.
void Simulation::start_controller() {
  checker_.controller_starts();
  ports_ = std::make_unique<CheckedPorts>(
      loop_,
      actors::Ports{models_.hypervisor(), models_.wake(), models_.commands(), models_.store()},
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
  relay_.set(controller_.get(), controller_.get());
  running_ = true;
  models_.store().tell(relay_);
}

// If Redis has lost the record of a migration, a new controller asks the operator to repair it.
void Simulation::read(const actors::Change& line) {
  checker_.read(line);
  if (options_.changed) options_.changed(line);
  if (line.reason.code != actors::ReasonCode::broken_by_owner) return;
  const VmId vm = VmId::parse(line.id).value();
  if (!models_.store().moves().contains(vm)) models_.hands().repair(*models_.world().find(vm));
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
  old_ = {std::move(ports_), std::move(controller_)};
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

void Simulation::tick() {
  play_standby();
  if (old_) old_->controller->tick();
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
