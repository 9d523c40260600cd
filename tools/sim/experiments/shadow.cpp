#include "tools/sim/experiments/shadow.h"

#include <algorithm>
#include <utility>

#include "actors/energy/accounts.h"
#include "tools/sim/experiments/pool_copy.h"
#include "tools/sim/experiments/simulation.h"

namespace experiments {

namespace {

constexpr reactor::Duration kShadowStep{1'000}, kBetweenReviews{10'000};
constexpr reactor::Duration kMaxWait{60'000};  // for the first reports of a host or a VM
constexpr reactor::Duration kShadowKnowsHosts{15'000};
// A new run forgets the VMs that have ended, so the memory of a shadow stays limited.
constexpr reactor::Duration kMaxRun = std::chrono::days{1};

// A VM's model costs a preflight for each host. So a large pool renews it less often.
std::size_t steps_between_models(const actors::Pool& real) {
  return std::max<std::size_t>(60, 6 * real.hosts.size());
}

/// Completes "nemuri would". Empty: the line is not worth showing.
std::string action_of(const actors::Change& line, const actors::Pool& pool) {
  if (line.kind == actors::ActorKind::host && line.to == name_of(actors::HostState::waking))
    return "wake it";
  if (line.kind == actors::ActorKind::host && line.to == name_of(actors::HostState::suspending))
    return "put it to sleep by " +
           std::string{actors::name_of(pool.hosts.at({line.id}).actor.profile().mode)};
  if (line.kind != actors::ActorKind::vm || line.to != name_of(actors::VmState::pending)) return {};
  const auto vm = pool.vms.find(actors::VmId::parse(line.id).value());
  if (vm == pool.vms.end() || vm->second.actor.target().text.empty()) return {};
  return "migrate it from " + line.host + " to " + vm->second.actor.target().text;
}

}  // namespace

void assume_swap(sim::Scenario& copy) {
  for (sim::HostModel& host : copy.hosts)
    if (host.swap == actors::Kib{}) host.swap = actors::ports::advised_swap(host.memory);
}

std::vector<Savings::Limit> Savings::main_limits() const {
  constexpr std::size_t kMax = 10;
  std::vector<Limit> out;
  for (const auto& [key, limit] : limits)
    if (limit.lasted * 20 >= covered) out.push_back(limit);
  std::ranges::stable_sort(out, std::ranges::greater{}, &Limit::lasted);
  out.resize(std::min(out.size(), kMax));
  return out;
}

/// One simulation. Its hosts and settings are fixed, so a change of them needs a new run.
struct Shadow::Run {
  PoolCopy copy;
  std::optional<Simulation> simulation{};
  std::map<actors::VmId, std::size_t> vms{};  ///< the index of each VM in the world
  actors::EnergyAccounts accounts{{}};
  actors::ports::Joules booked{};
  reactor::Duration age{};

  const actors::Pool& pool() const { return simulation->reconciler().pool(); }
  sim::World& world() { return simulation->models().world(); }
};

Shadow::Shadow(Savings earlier, bool reclaim, Tail tail)
    : Shadow(std::move(earlier), {.adjust = [reclaim](sim::Scenario& copy) {
               copy.settings.reclaim = reclaim;
               if (reclaim) assume_swap(copy);
             }}) {
  tail_ = std::move(tail);
}
Shadow::Shadow(Savings earlier, Setup setup)
    : savings_(std::move(earlier)), setup_(std::move(setup)) {}
Shadow::~Shadow() = default;

const actors::Pool* Shadow::pool() const {
  return run_ ? &run_->pool() : nullptr;
}

reactor::Instant Shadow::now() const {
  return reactor::Instant{run_ ? run_->age : reactor::Duration{}};
}

void Shadow::command(actors::Input input) {
  if (run_) run_->simulation->controller().command(std::move(input));
}

void Shadow::second(reactor::Instant now, const actors::Pool& real) {
  if (!run_ && awaits_reports(real) && (waited_ += kShadowStep) < kMaxWait) return;
  if (hosts_to_copy(real).empty()) return;
  if (!run_ || is_outdated(real)) begin_run(now, real);
  follow_watts(real);
  for (const auto& [id, vm] : real.vms)
    follow_vm(now, real, id, vm.actor);
  end_vms(real);
  run_->simulation->run_until(reactor::Instant{run_->age += kShadowStep});
  book();
  if (run_->age % kBetweenReviews != reactor::Duration{}) return;
  note_places();
  if (!tail_) return;
  note_donors();
  note_limits(now, real);
}

// A replay begins when the real controller has stopped waiting for its hosts.
bool Shadow::awaits_reports(const actors::Pool& real) const {
  const bool lacks_a_host = hosts_to_copy(real).size() < real.in_order().size();
  return (tail_ && lacks_a_host) || !real.in_state(actors::VmState::unknown).empty();
}

bool Shadow::is_outdated(const actors::Pool& real) const {
  return run_->age % kBetweenReviews == reactor::Duration{} &&
         (run_->age >= kMaxRun || run_->copy.is_outdated(real));
}

// If a host has joined with its VMs, all VMs begin where they really are.
void Shadow::begin_run(reactor::Instant now, const actors::Pool& real) {
  std::set<actors::HostId> known = savings_.asleep;
  for (const auto& [vm, host] : savings_.places)
    known.insert(host);
  const auto has_joined = [&](const auto& vm) {
    return !savings_.places.contains(vm.first) && !known.contains(vm.second.actor.host());
  };
  if (std::ranges::any_of(real.vms, has_joined)) {
    savings_.places.clear();
    savings_.asleep.clear();
  }
  add_run_to_minute();
  run_.reset(new Run{PoolCopy{real}});
  sim::Scenario scenario = run_->copy.scenario(now, real, savings_.places, savings_.asleep);
  if (setup_.adjust) setup_.adjust(scenario);
  run_->simulation.emplace(scenario,
                           SimulationOptions{.journal = false,
                                             .policies = setup_.policies,
                                             .changed = [this](const auto& line) { read(line); }});
  run_->simulation->models().store().apply(PoolCopy::knowledge_of(real));
  for (const sim::VmModel& vm : scenario.vms)
    run_->vms.emplace(*vm.id, run_->vms.size());
  if (!tail_) warm_up(now, real);
}

// The real controller knows the loads already. So the shadow's gets the samples that it needs for
// its first decision, before its time counts.
void Shadow::warm_up(reactor::Instant now, const actors::Pool& real) {
  for (const auto& [id, vm] : real.vms)
    follow_vm(now, real, id, vm.actor);
  const reactor::Duration needs = run_->pool().settings.window * actors::kWindowCoverPct / 100;
  run_->age = std::max(needs / kShadowStep * kShadowStep - kShadowStep, {});
  run_->simulation->run_until(reactor::Instant{run_->age});
}

// On a saturated host, a VM wants more than it gets, but at most what it has waited for. Within
// that range, its load after the overload tells how much. If that load is below the range, or
// unknown, the middle between the planner's guess and the upper limit counts. A dry run has no
// later loads, and takes the planner's guess.
actors::Mcores Shadow::wanted_cpu(const actors::HostLoad& load, const actors::VmId& vm) const {
  const actors::Mcores gets = load.latest(vm), guess = load.demand(vm).lack;
  if (guess == actors::Mcores{} || !setup_.load_after_lack) return gets + guess;
  const actors::Mcores at_most = gets + std::max(guess, load.cpu_wait(vm));
  const auto later = setup_.load_after_lack(vm);
  return later > gets ? std::min(*later, at_most) : (gets + guess + at_most) / 2;
}

void Shadow::follow_watts(const actors::Pool& real) {
  for (const auto& [id, copy] : run_->pool().hosts) {
    const auto host = real.hosts.find(id);
    if (host == real.hosts.end() || copy.metered == host->second.watts()) continue;
    run_->accounts.calibrate(id, host->second.watts().model());
    run_->simulation->controller().calibrated(id, host->second.watts());
  }
}

// A new VM waits until the real pool knows whether it can migrate.
void Shadow::follow_vm(reactor::Instant now, const actors::Pool& real, const actors::VmId& id,
                       const actors::VmActor& actor) {
  sim::World& world = run_->world();
  const auto host = real.hosts.find(actor.host());
  if (host == real.hosts.end()) return;
  const bool known = actor.state() != actors::VmState::unknown || now - actor.since() > kMaxWait;
  auto index = run_->vms.find(id);
  if (index == run_->vms.end() && !known) return;
  if (index == run_->vms.end())
    index = run_->vms.emplace(id, world.add_vm(id, run_->copy.model_of(now, real, id))).first;
  const std::size_t vm = index->second;
  const auto step = static_cast<std::size_t>(run_->age / kShadowStep);
  const bool was_pinned =
      std::ranges::count(world.vms()[vm].model.labels, actors::ports::kLeaveAlone) > 0;
  if ((vm + step) % steps_between_models(real) == 0 || was_pinned != stays_in_copy(now, real, id))
    world.remodel(vm, run_->copy.model_of(now, real, id));
  // A VM that really migrates runs slowly, and on two hosts. So its last load continues.
  if (actor.state() != actors::VmState::moving && host->second.load.names(id))
    world.want(vm, std::clamp<std::int64_t>(wanted_cpu(host->second.load, id).count, 0,
                                            world.vms()[vm].model.vcpus * 1'000) *
                       sim::kUcoresPerMcore);
  if (run_->pool().settings.reclaim && run_->age % kBetweenReviews == reactor::Duration{})
    world.need(vm, {.need = need_in_copy(real, id)});
  if (known && world.vms()[vm].on.empty()) start_vm(vm, actor.host());
}

// The VM's real host may sleep in the shadow, or be full. So the VM starts as by `nemuri create`.
// If that fails, we try again.
void Shadow::start_vm(std::size_t vm, const actors::HostId& real_host) {
  const actors::VmId id = run_->world().vms()[vm].id;
  const sim::VmModel& model = run_->world().vms()[vm].model;
  if (run_->age < kShadowKnowsHosts || run_->pool().host_of_start(id)) return;
  actors::ClusterView cluster{reactor::Instant{run_->age}, run_->pool()};
  const bool pinned = std::ranges::count(model.labels, actors::ports::kLeaveAlone) > 0;
  const actors::HostView* best = pinned ? nullptr : cluster.place(sim::requirements_of(id, model));
  run_->world().wish(vm, sim::Wish::runs);
  actors::Controller& controller = run_->simulation->controller();
  controller.keep_definition(sim::summary_of(id, model), sim::definition_of(id));
  controller.command(actors::input::CreateAsked{id, best ? best->host->name() : real_host,
                                                model.name, model.memory});
}

// A VM that migrates in the shadow ends when it has arrived.
void Shadow::end_vms(const actors::Pool& real) {
  sim::Models& models = run_->simulation->models();
  for (const auto& [id, vm] : run_->vms) {
    const std::vector<std::size_t>& on = models.world().vms()[vm].on;
    if (on.empty() || real.vms.contains(id) || models.migrator().migrating(vm)) continue;
    models.world().undefine(on.front(), vm);
    models.hands().end(vm, on.front(), actors::ports::ShutoffReason::shut_down);
  }
}

void Shadow::book() {
  run_->accounts.book(reactor::Instant{run_->age}, run_->pool());
  const actors::ports::Joules before = std::exchange(run_->booked, run_->accounts.sum());
  savings_.all_awake_j += run_->booked.all_awake - before.all_awake;
  savings_.used_j += run_->booked.total() - before.total();
  savings_.covered += kShadowStep;
}

void Shadow::add_run_to_minute() {
  if (!run_) return;
  for (const actors::ports::EnergyEntry& host : run_->accounts.close({}))
    open_minute_[host.name] += host.joules;
}

std::vector<actors::ports::EnergyEntry> Shadow::close_minute(reactor::Duration at) {
  add_run_to_minute();
  std::vector<actors::ports::EnergyEntry> out;
  for (const auto& [host, joules] : std::exchange(open_minute_, {}))
    out.push_back({at, host, joules});
  return out;
}

void Shadow::note_places() {
  const sim::World& world = run_->world();
  savings_.places.clear();
  savings_.asleep.clear();
  for (const sim::Vm& vm : world.vms())
    if (!vm.on.empty()) savings_.places[vm.id] = world.hosts()[vm.on.front()].model.plan.name;
  for (const sim::Host& host : world.hosts())
    if (host.power == sim::HostPower::asleep) savings_.asleep.insert(host.model.plan.name);
}

void Shadow::note_donors() {
  constexpr std::size_t kMax = 5;
  std::set<std::pair<actors::Kib, std::string>> largest;
  for (const auto& [id, vm] : run_->pool().vms) {
    if (vm.reclaimable > actors::Kib{}) largest.emplace(-vm.reclaimable, vm.name);
    if (largest.size() > kMax) largest.erase(std::prev(largest.end()));
  }
  savings_.donors.clear();
  for (const auto& [less, name] : largest)
    savings_.donors.push_back(fmt::format("{} {:.1f} GiB", actors::as_name(name),
                                          static_cast<double>(-less.count) / (1 << 20)));
}

// Forgets the limits that have ended and were rare, so that VMs that come and go do not pile up.
void Shadow::note_limits(reactor::Instant now, const actors::Pool& real) {
  const auto present = saving_limits(now, real, run_->pool());
  for (const auto& [key, text] : present) {
    savings_.limits[{key}].text = text;
    savings_.limits[{key}].lasted += kBetweenReviews;
  }
  std::erase_if(savings_.limits, [&](const auto& limit) {
    return !present.contains(limit.first.text) && limit.second.lasted * 1'000 < savings_.covered;
  });
}

void Shadow::read(const actors::Change& line) {
  if (setup_.changed) setup_.changed(line);
  run_->accounts.note(line);
  if (line.from == line.to) return;
  if (line.kind == actors::ActorKind::migration && line.to == name_of(actors::Phase::complete))
    ++savings_.migrations;
  if (line.kind == actors::ActorKind::host && line.to == name_of(actors::HostState::suspending))
    ++savings_.sleeps;
  const std::string action = action_of(line, run_->pool());
  if (action.empty() || !tail_) return;
  actors::Change out = line;
  out.from = out.to = "simulated";
  out.reason = {.code = actors::ReasonCode::dry_run_only,
                .detail = action + ": " + to_text(line.reason)};
  tail_(out);
}

}  // namespace experiments
