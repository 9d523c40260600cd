#include "tools/sim/experiments/workday.h"

#include <algorithm>
#include <utility>

#include "tools/sim/experiments/chaos_faults.h"
#include "tools/sim/experiments/simulation.h"

namespace experiments {

namespace {

using actors::ports::Claim;

constexpr reactor::Duration kPollEvery{100};  // no fault is shorter
/// A backup that begins after the target check is not seen, so the migration may still begin.
constexpr reactor::Duration kBackupIsSeen{10'000};
constexpr std::uint64_t kOfWorkday = 20;  // branch of the random generator

}  // namespace

Workday::Workday(reactor::Scheduler& loop, Simulation& run, const sim::Scenario& scenario)
    : loop_(loop),
      run_(run),
      random_(reactor::Random{static_cast<std::uint64_t>(scenario.seed)}.branch(kOfWorkday)),
      until_(scenario.work_until),
      usual_(scenario.settings),
      settings_(scenario.settings) {
  for (std::size_t vm = 0; vm < scenario.vms.size(); ++vm) {
    const bool has_deeds = std::ranges::count(scenario.deeds, vm, &sim::ManualAction::vm) > 0;
    if (!has_deeds && !scenario.vms[vm].autostart) stoppable_.insert(vm);
  }
  loop_.after(ms(random_, 0, 10'000), [this] { begin_next(); });
}

void Workday::begin_next() {
  if (loop_.now() >= until_) return;
  const sim::World& world = run_.models().world();
  const auto below = [this](std::size_t count) {
    return static_cast<std::size_t>(random_.between(0, static_cast<std::int64_t>(count) - 1));
  };
  begin({.task = static_cast<Task>(below(kTasks)),
         .name = "job-" + std::to_string(++jobs_),
         .vm = below(world.vms().size()),
         .host = below(world.hosts().size()),
         .lasts = std::min(ms(random_, 500, 25'000), until_ - loop_.now()),
         .coin = random_.chance(500)});
  loop_.after(ms(random_, 100, 12'000), [this] { begin_next(); });
}

void Workday::begin(const Job& job) {
  using actors::Inhibit;
  const Promise of_vm{.vm = job.vm};
  const Promise stays_awake{.host = job.host, .no_migration = false, .no_sleep = true};
  switch (job.task) {
    case Task::inhibit_vm: return inhibit(job, {{}, id_of(job.vm).text(), job.name}, of_vm);
    case Task::inhibit_host:
      if (job.coin)
        return inhibit(
            job, {{}, name_of(job.host).text, job.name, Inhibit::sleep},
            {.host = job.host, .no_migration = false, .no_sleep = true, .allows_reboot = true});
      return inhibit(job, {{}, name_of(job.host).text, job.name},
                     {.host = job.host, .no_sleep = true});
    case Task::pause: return inhibit(job, {{}, {}, job.name, Inhibit::pause}, {.no_sleep = true});
    case Task::migrate: return migrate(job);
    case Task::stop_and_start: return stop_and_start(job);
    case Task::call_on_vm: return call(job, {.vm = id_of(job.vm), .who = job.name}, of_vm);
    case Task::call_on_host:
      return call(job, {.kind = Claim::Kind::host, .host = name_of(job.host), .who = job.name},
                  stays_awake);
    case Task::backup: return back_up(job);
    case Task::reload: return reload(job);
    case Task::dry_run: return dry_run(job);
  }
}

// The client waits until Redis has the inhibitor, and then until the command is done. If Redis
// loses its data, the inhibitor may be gone.
void Workday::inhibit(const Job& job, actors::api::Inhibit request, Promise promise) {
  const auto decision = run_.command(request);
  if (!decision.ok()) return;
  request.end = true;
  const auto saved = std::make_shared<std::optional<bool>>();
  run_.controller().confirm([saved](const auto& result) { *saved = result.ok(); });
  const auto loses_data = [this] {
    return run_.models().faults().now(sim::FaultKind::redis_emptied);
  };
  repeat([=, this, watch = decision.value().watch, controller = run_.controller_number(),
          give_up_at = loop_.now() + job.lasts] {
    actors::api::Progress progress;
    const bool goes_on = run_.controller_number() == controller && *saved != false &&
                         !loses_data() && loop_.now() < give_up_at;
    const reactor::Result<bool> is_ready =
        goes_on && *saved ? watch({loop_.now(), run_.reconciler()}, progress) : false;
    if (goes_on && is_ready.ok() && !is_ready.value()) return false;
    if (!goes_on || !is_ready.ok()) {
      end_inhibitor(request);
      return true;
    }
    ++accepted_[job.task];
    hold_to(job.name, promise, job.lasts, loses_data, [=, this] { end_inhibitor(request); });
    return true;
  });
}

// The client repeats the request until a controller has confirmed it.
void Workday::end_inhibitor(const actors::api::Inhibit& request) {
  constexpr Duration kAnswers{1'000};
  const auto has_ended = std::make_shared<bool>(false);
  const auto decision = run_.command(request);
  if (decision.ok())
    run_.controller().confirm([has_ended](const auto& result) { *has_ended = result.ok(); });
  else if (decision.error().code != reactor::Errc::busy)
    return;
  loop_.after(kAnswers, [=, this] {
    if (!*has_ended) end_inhibitor(request);
  });
}

void Workday::migrate(const Job& job) {
  const actors::HostId target = job.coin ? name_of(job.host) : actors::HostId{};
  if (!run_.command(actors::api::Migrate{{}, id_of(job.vm).text(), target}).ok()) return;
  run_.checker().expect_move(job.vm);
  ++accepted_[job.task];
}

void Workday::stop_and_start(const Job& job) {
  if (!stoppable_.contains(job.vm)) return;
  const std::string vm = id_of(job.vm).text();
  const bool at_once = job.host % 2 == 0;
  if (!run_.command(actors::api::Stop{{}, vm, at_once}).ok()) return;
  run_.checker().expect_stop(job.vm);
  loop_.after(job.lasts, [=, this] {
    if (job.coin) return start_by_call(job);
    if (!run_.command(actors::api::Start{{}, vm}).ok()) return;
    run_.checker().expect_start(job.vm);
    ++accepted_[job.task];
  });
}

void Workday::start_by_call(const Job& job) {
  const Claim claim{.kind = Claim::Kind::start, .vm = id_of(job.vm), .who = job.name};
  with_grant(claim, [=, this](const actors::ports::Grant& grant, const Release& release) {
    run_.checker().expect_start(job.vm);
    ++accepted_[job.task];
    const actors::ports::ActCall start{
        .host = grant.host, .vm = grant.vm, .act = actors::ports::DomainAct::start};
    run_.models().hypervisor().act(start, [release](const auto& result) {
      release(result.ok() ? std::nullopt : std::optional{result.error()});
    });
  });
}

void Workday::call(const Job& job, const Claim& claim, Promise promise) {
  with_grant(claim, [=, this](const actors::ports::Grant& /*grant*/, const Release& release) {
    ++accepted_[job.task];
    const auto has_lapsed = [this, controller = run_.controller_number()] {
      return run_.controller_number() != controller;
    };
    hold_to(job.name, promise, job.lasts, has_lapsed, [release] { release(std::nullopt); });
  });
}

// A client gives up when the workday ends.
void Workday::with_grant(const Claim& claim, const Granted& granted) {
  if (!run_.leads() || !run_.broker().is_ready()) return;
  const auto ticket = run_.broker().claim(claim);
  const std::int64_t controller = run_.controller_number();
  const Release release = [=, this](std::optional<reactor::Error> error) {
    if (run_.controller_number() == controller) run_.broker().release(ticket, std::move(error));
  };
  repeat([=, this] {
    if (run_.controller_number() != controller) return true;
    const auto grant = run_.broker().poll(ticket);
    if (!grant && loop_.now() < until_) return false;
    if (grant && grant->ok())
      granted(grant->value(), release);
    else
      release(reactor::Error{reactor::Errc::refused, "the call did not go out"});
    return true;
  });
}

void Workday::back_up(const Job& job) {
  sim::World& world = run_.models().world();
  const std::vector<std::size_t>& on = world.vms()[job.vm].on;
  if (on.size() != 1 || world.domain(on.front(), job.vm)->backed_up) return;
  const std::size_t host = on.front();
  const auto set = [=, this](bool backed_up) {
    run_.models().world().set_backed_up(host, job.vm, backed_up);
    run_.models().agents().uses_changed(host);
  };
  const auto has_lapsed = [=, this] {
    const sim::Domain* domain = run_.models().world().domain(host, job.vm);
    return !domain || !domain->backed_up;
  };
  set(true);
  ++accepted_[job.task];
  loop_.after(kBackupIsSeen, [=, this] {
    hold_to(job.name, {.vm = job.vm}, job.lasts, has_lapsed, [set] { set(false); });
  });
}

void Workday::reload(const Job& job) {
  settings_.power.idle_before_sleep = job.lasts / 2;
  settings_.power.reserve = job.coin ? 1 : 0;
  settings_.power.rotate = !settings_.power.rotate;
  run_.reload(settings_);
  ++accepted_[job.task];
  loop_.after(job.lasts, [this] {
    settings_.power = usual_.power;
    run_.reload(settings_);
  });
}

// `nemuri pool dry-run` restarts the controller, and so does the end of the dry run.
void Workday::dry_run(const Job& job) {
  if (settings_.dry_run || !job.coin || !run_.leads()) return;
  const auto set = [this](bool on) {
    settings_.dry_run = on;
    run_.restart(settings_);
  };
  set(true);
  ++accepted_[job.task];
  hold_to(job.name, {.no_sleep = true}, job.lasts, [] { return false; }, [set] { set(false); });
}

void Workday::hold_to(const std::string& name, Promise promise, Duration time,
                      std::function<bool()> has_lapsed, std::function<void()> then) {
  run_.checker().promises()[name] = promise;
  repeat([this, name, end = loop_.now() + time, has_lapsed = std::move(has_lapsed),
          then = std::move(then)] {
    if (loop_.now() < end && !has_lapsed()) return false;
    run_.checker().promises().erase(name);
    then();
    return true;
  });
}

void Workday::repeat(std::function<bool()> step) {
  if (!step()) loop_.after(kPollEvery, [this, step = std::move(step)] { repeat(step); });
}

const actors::VmId& Workday::id_of(std::size_t vm) const {
  return run_.models().world().vms()[vm].id;
}

const actors::HostId& Workday::name_of(std::size_t host) const {
  return run_.models().world().hosts()[host].model.plan.name;
}

}  // namespace experiments
