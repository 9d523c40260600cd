#include "drivers/sim/sim_hypervisor.h"

#include <algorithm>
#include <utility>

#include "actors/base/text.h"
#include "reactor/invariant.h"

namespace drivers::sim {

using actors::ports::Description;
using actors::ports::DomainAct;
using actors::ports::DomainStatus;
using actors::ports::Done;
using actors::ports::InspectCall;
using actors::ports::Inspection;
using actors::ports::MigrateCall;
using actors::ports::MigrationProgress;
using actors::ports::VmSnapshots;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

constexpr Duration kConnects{50};
constexpr Duration kLibvirtAnswers{5};
constexpr Duration kEventArrives{2};
constexpr Duration kKeepaliveGivesUp{6'000};  // libvirt's keepalive
constexpr Duration kRefuses{50};
constexpr Duration kStarts{500};
constexpr Duration kGuestShutsDown{3'000};

constexpr std::string_view kHead = "<domain><uuid>", kTail = "</uuid></domain>";

VmId vm_of(const std::string& definition) {
  const std::size_t length = definition.size() - kHead.size() - kTail.size();
  return VmId::parse(definition.substr(kHead.size(), length)).value_or(VmId{});
}

Error not_found(const VmId& vm) {
  return {Errc::refused, "Domain not found: " + vm.text()};
}

// Returns why the VM must not be migrated now. The real driver checks this before it calls libvirt.
std::optional<std::string> somebody_at_work(const Domain* domain, std::size_t source,
                                            const actors::ports::MigrationMethod& method) {
  if (!domain) return std::nullopt;
  if (method.paused == true && domain->paused_on != source) return "it no longer waits for memory";
  if (method.paused != true && domain->state == actors::ports::DomainState::paused)
    return "it is paused";
  if (domain->job) return "you or another program migrates it";
  if (domain->busy) return "somebody saves, copies or backs it up";
  return std::nullopt;
}

bool may_change_snapshots(const DomainStatus& look) {
  return look.state != actors::ports::DomainState::absent && look.job == actors::ports::Job::none;
}

// The XML of a simulated CPU is the number of its generation.
actors::ports::GuestCpu cpu_of(std::int64_t generation, CpuMode mode) {
  const bool of_host = mode == CpuMode::host_passthrough;
  const std::string xml = std::to_string(generation);
  return {{(of_host ? "host-" : "model-") + xml}, "kvm", "x86_64", xml, of_host};
}

actors::ports::CpuVerdict verdict_on(const actors::ports::GuestCpu& cpu, const HostModel& host) {
  using actors::ports::CpuFit;
  const std::int64_t needed = actors::to_number(cpu.xml).value_or(0);
  if (host.cpu_generation < needed)
    return {cpu.id, CpuFit::incompatible, "Host CPU does not provide required features"};
  return {cpu.id, host.cpu_generation == needed ? CpuFit::identical : CpuFit::superset, {}};
}

std::vector<actors::ports::FreePages> page_sizes_of(const HostModel& host) {
  if (!host.layout) return {};
  const actors::Kib size = host.layout->default_page_size;
  return {{size, host.huge_pages().count / std::max<std::int64_t>(size.count, 1)}};
}

}  // namespace

std::string definition_of(const VmId& vm) {
  return std::string{kHead} + vm.text() + std::string{kTail};
}

actors::ports::VmRequirements requirements_of(const VmId& vm, const VmModel& model) {
  return {.vm = vm,
          .name = model.name,
          .memory = model.memory,
          .virt = "kvm",
          .arch = "x86_64",
          .machine = "pc",
          .cpu = {},
          .binding = model.binding,
          .blockers = {},
          .labels = model.labels,
          .pins_memory = model.pins_memory ? std::optional{true} : std::nullopt};
}

actors::ports::DefinitionSummary summary_of(const VmId& vm, const VmModel& model) {
  const bool is_left_alone = std::ranges::contains(model.labels, actors::ports::kLeaveAlone);
  actors::ports::DefinitionSummary out{.disks = "none",
                                       .tie = is_left_alone ? "has the label manage=no" : "",
                                       .needs = requirements_of(vm, model),
                                       .resources = {disk_of(vm, model)}};
  if (model.has_tpm) out.state_files = {std::string{actors::ports::kTpmFolder} + vm.text()};
  return out;
}

SimHypervisor::SimHypervisor(reactor::Scheduler& loop, World& world, sim::Migrator& migrator,
                             const Faults& faults)
    : loop_(loop), world_(world), migrator_(migrator), faults_(faults) {
  world.add(*this);
  migrator.on_stats([this](std::size_t source, const actors::ports::MigrationStats& stats) {
    send(source, [this, stats] { listener_->stats(stats); });
  });
}

bool SimHypervisor::daemon_runs(std::size_t host) const {
  const Host& there = world_.hosts()[host];
  return there.power == HostPower::awake &&
         !faults_.now(FaultKind::libvirtd_killed, there.model.plan.name);
}

bool SimHypervisor::answers(std::size_t host) const {
  return daemon_runs(host) &&
         !faults_.now(FaultKind::link_lost, world_.hosts()[host].model.plan.name);
}

void SimHypervisor::open(const HostId& host, const std::string& /*uri*/) {
  const auto place = world_.find(host);
  if (!place) return;
  wanted_.insert(*place);
  connect(*place);
}

void SimHypervisor::close(const HostId& host) {
  const auto place = world_.find(host);
  if (!place) return;
  wanted_.erase(*place);
  connected_.erase(*place);
  delayed_.erase(*place);
}

bool SimHypervisor::is_pingable(std::size_t host) const {
  const Host& there = world_.hosts()[host];
  return there.power == HostPower::awake &&
         !faults_.now(FaultKind::address_silent, there.model.plan.name);
}

bool SimHypervisor::gateway_answers() const {
  const auto cut_off = std::ranges::count_if(world_.hosts(), [this](const Host& host) {
    return faults_.now(FaultKind::address_silent, host.model.plan.name);
  });
  return !faults_.now(FaultKind::gateway_silent) && 2 * cut_off <= std::ssize(world_.hosts());
}

void SimHypervisor::ping(const HostId& host, const std::string& /*uri*/, Done<bool> done) {
  const bool answers = is_pingable(world_.find(host).value());
  loop_.after(answers ? kConnects : kKeepaliveGivesUp,
              [answers, done = std::move(done)] { done(answers); });
}

void SimHypervisor::ping(const actors::ports::Witness& /*witness*/, Done<bool> done) {
  const bool answers = gateway_answers();
  loop_.after(answers ? kConnects : actors::ports::kWitnessTimeout,
              [answers, done = std::move(done)] { done(answers); });
}

void SimHypervisor::connect(std::size_t host) {
  loop_.after(kConnects, [this, host] {
    if (!wanted_.contains(host) || !answers(host) || !connected_.insert(host).second) return;
    const HostId& name = world_.hosts()[host].model.plan.name;
    actors::ports::HostDomains look{name.text, {}};
    for (const std::size_t vm : world_.known_on(host))
      look.domains.push_back(world_.look(host, vm));
    listener_->connected(name, std::move(look));
  });
}

void SimHypervisor::lose(std::size_t host) {
  loop_.after(kKeepaliveGivesUp, [this, host] {
    if (!answers(host)) unlink(host, "did not answer 3 keepalives in 6 s");
  });
}

void SimHypervisor::client_ended() {
  wanted_.clear();
  connected_.clear();
  delayed_.clear();
  calls_.clear();
}

void SimHypervisor::reset(std::size_t host) {
  unlink(host, "closed the connection");
  power_changed(host);
}

// Migrations that were started over this connection may continue. Their results are unknown.
void SimHypervisor::unlink(std::size_t host, const std::string& why) {
  const HostId& name = world_.hosts()[host].model.plan.name;
  delayed_.erase(host);
  if (connected_.erase(host) > 0) listener_->disconnected(name, name.text + " " + why);
  std::vector<int> lost;
  for (const auto& [number, call] : calls_)
    if (call.source == host) lost.push_back(number);
  for (const int number : lost)
    call_ended(number, Error{Errc::outcome_unknown, "libvirt of " + name.text + " " + why});
}

// While the source does not answer, the result waits. If the connection ends meanwhile, the result
// is lost.
void SimHypervisor::call_ends(int call, std::size_t source, const Result<Unit>& result) {
  if (!calls_.contains(call)) return;
  if (answers(source)) return call_ended(call, result);
  loop_.after(kKeepaliveGivesUp, [=, this] { call_ends(call, source, result); });
}

void SimHypervisor::call_ended(int call, const Result<Unit>& result) {
  const auto found = calls_.find(call);
  if (found == calls_.end()) return;
  const Done<Unit> done = std::move(found->second.done);
  calls_.erase(found);
  done(result);
}

void SimHypervisor::check_links() {
  for (std::size_t host = 0; host < world_.hosts().size(); ++host)
    power_changed(host);
}

void SimHypervisor::power_changed(std::size_t host) {
  if (!wanted_.contains(host)) return;
  if (!answers(host)) return lose(host);
  if (const auto late = delayed_.extract(host))
    for (const Event& event : late.mapped())
      event();
  connect(host);
}

void SimHypervisor::happened(std::size_t host, std::size_t vm,
                             actors::ports::DomainEvent domain_event) {
  send(host, [this, host, vm, domain_event] {
    listener_->domain_event(
        {world_.hosts()[host].model.plan.name, world_.vms()[vm].id, domain_event});
  });
}

void SimHypervisor::send(std::size_t host, Event event) {
  if (!daemon_runs(host)) return;
  loop_.after(kEventArrives, [this, host, event = std::move(event)] { arrive(host, event); });
}

void SimHypervisor::arrive(std::size_t host, Event event) {
  if (!connected_.contains(host)) return;
  if (answers(host)) return event();
  delayed_[host].push_back(std::move(event));
}

std::optional<std::size_t> SimHypervisor::connected(const HostId& host) const {
  const auto place = world_.find(host);
  return place && connected_.contains(*place) && answers(*place) ? place : std::nullopt;
}

// Runs `how` after the time `takes`, unless libvirtd has died meanwhile. If only the connection is
// lost meanwhile, `how` still runs, but `done` gets outcome_unknown.
template <class T, class How>
void SimHypervisor::ask(const HostId& host, Duration takes, Done<T> done, How how) {
  const auto place = connected(host);
  loop_.after(takes, [this, host, place, how = std::move(how), done = std::move(done)] {
    if (!place || !daemon_runs(*place))
      return done(Error{Errc::unreachable, "libvirt of " + host.text + ": no connection"});
    const Result<T> result = how(*place);
    if (answers(*place)) return done(result);
    done(Error{Errc::outcome_unknown, "libvirt of " + host.text + " does not answer"});
  });
}

void SimHypervisor::look_up(const HostId& host, const VmId& vm, Done<DomainStatus> done) {
  ask(host, kLibvirtAnswers, std::move(done),
      [this, vm](std::size_t place) -> Result<DomainStatus> {
        const auto known = world_.find(vm);
        return known ? world_.look(place, *known) : DomainStatus{.vm = vm};
      });
}

void SimHypervisor::read_progress(const HostId& source, const VmId& vm,
                                  Done<MigrationProgress> done) {
  ask(source, kLibvirtAnswers, std::move(done),
      [this, vm](std::size_t) -> Result<MigrationProgress> {
        const auto known = world_.find(vm);
        return known ? migrator_.progress(*known) : not_found(vm);
      });
}

void SimHypervisor::describe(const HostId& host, const VmId& vm, Done<Description> done) {
  ask(host, kLibvirtAnswers, std::move(done), [this, vm](std::size_t place) -> Result<Description> {
    const auto known = world_.find(vm);
    const Domain* here = known ? world_.domain(place, *known) : nullptr;
    const bool defined = known && world_.hosts()[place].defined.contains(*known);
    if (!here && !defined) return not_found(vm);
    if (here && runs_here(here->state) && here->job)
      return Error{Errc::busy, "you or another program migrates it: it is left alone"};
    const Vm& it = world_.vms()[*known];
    return Description{definition_of(vm), it.snapshots, defined, summary_of(vm, it.model)};
  });
}

void SimHypervisor::remove_snapshots(const HostId& host, const VmId& vm, const VmSnapshots& saved,
                                     Done<Unit> done) {
  ask(host, kLibvirtAnswers, std::move(done), [=, this](std::size_t place) -> Result<Unit> {
    const auto known = world_.find(vm);
    if (!known || !may_change_snapshots(world_.look(place, *known)) ||
        world_.snapshots(*known) != saved)
      return Error{Errc::busy, "somebody works on the VM"};
    // The model has one list for all hosts. A VM that is shut off has just given it to another one.
    if (world_.domain(place, *known)) world_.snapshots(*known).clear();
    return Unit{};
  });
}

// Snapshots that go to an old definition do not reach the VM.
void SimHypervisor::restore_snapshots(const HostId& host, const VmId& vm, const VmSnapshots& saved,
                                      Done<Unit> done) {
  ask(host, kLibvirtAnswers, std::move(done), [=, this](std::size_t place) -> Result<Unit> {
    const auto known = world_.find(vm);
    if (!known || !may_change_snapshots(world_.look(place, *known)))
      return Error{Errc::busy, "somebody works on the VM"};
    if (world_.domain(place, *known) || world_.vms()[*known].on.empty())
      world_.snapshots(*known) = saved;
    return Unit{};
  });
}

void SimHypervisor::read_files(const HostId& host, const std::vector<std::string>& paths,
                               Done<actors::ports::StateFiles> done) {
  ask(host, kLibvirtAnswers, std::move(done), [=, this](std::size_t place) {
    actors::ports::StateFiles out;
    for (const std::string& path : paths)
      out.push_back({path, world_.file_on(place, path)});
    return out;
  });
}

void SimHypervisor::write_files(const HostId& host, const actors::ports::StateFiles& files,
                                std::optional<Duration> /*as_of*/, Done<Unit> done) {
  ask(host, kLibvirtAnswers, std::move(done), [=, this](std::size_t place) {
    for (const auto& [path, content] : files)
      world_.file_on(place, path) = content;
    return Unit{};
  });
}

// All hosts offer the same machine types.
void SimHypervisor::inspect(const InspectCall& call, Done<Inspection> done) {
  ask(call.host, kLibvirtAnswers, std::move(done),
      [this, call](std::size_t place) -> Result<Inspection> {
        const HostModel& host = world_.hosts()[place].model;
        Inspection out;
        out.capabilities = {.libvirt_version = 9'000'000,
                            .qemu_version = upgraded_.contains(place) ? 10'000'000 : 7'002'000,
                            .uuid = call.host.text,
                            .memory = host.memory,
                            .free = host.memory,
                            .guests = {{"kvm", "x86_64", {"pc"}}},
                            .huge_pages = page_sizes_of(host),
                            .defined = {}};
        for (const VmId& vm : call.vms) {
          const auto known = world_.find(vm);
          if (!known || !world_.domain(place, *known)) continue;
          const VmModel& model = world_.vms()[*known].model;
          out.vms.push_back(requirements_of(vm, model));
          if (host.cpu_generation == 0) continue;
          const auto cpu = cpu_of(world_.cpu_needed(place, *known), model.cpu);
          out.vms.back().cpu = cpu.id;
          if (std::ranges::count(out.cpus, cpu.id, &actors::ports::GuestCpu::id) == 0)
            out.cpus.push_back(cpu);
        }
        for (const actors::ports::GuestCpu& cpu : call.cpus)
          out.fits.push_back(verdict_on(cpu, host));
        return out;
      });
}

void SimHypervisor::migrate(const MigrateCall& call, Done<Unit> done) {
  begin_call(call.source, std::move(done),
             [this, call](const Done<Unit>& answer) { migrate_now(call, answer); });
}

void SimHypervisor::resume_postcopy(const MigrateCall& call, Done<Unit> done) {
  begin_call(call.source, std::move(done),
             [this, call](const Done<Unit>& answer) { resume_now(call, answer); });
}

void SimHypervisor::begin_call(const HostId& at, Done<Unit> done, const Begin& begin) {
  const auto source = connected(at);
  if (!source) return ask(at, kLibvirtAnswers, std::move(done), [](std::size_t) { return Unit{}; });
  const int number = ++last_call_;
  calls_.emplace(number, Call{*source, std::move(done)});
  loop_.after(kRefuses, [this, begin, number, source = *source] {
    const auto answer = [=, this](const auto& result) { call_ends(number, source, result); };
    if (daemon_runs(source)) return begin(answer);
    answer(Error{Errc::outcome_unknown, "client socket is closed"});
  });
}

void SimHypervisor::migrate_now(const MigrateCall& call, const Done<Unit>& done) {
  const auto vm = world_.find(call.vm);
  const auto source = world_.find(call.source), target = world_.find(call.target);
  if (!vm || !source || !target) return done(Error{Errc::refused, "Domain or host not found"});
  if (faults_.now(FaultKind::migration_refused, call.source))
    return done(Error{Errc::refused, "migrating " + world_.vms()[*vm].model.name + " from " +
                                         call.source.text +
                                         ": operation is not supported by this hypervisor"});
  if (const auto why = somebody_at_work(world_.domain(*source, *vm), *source, call.method))
    return done(Error{Errc::refused, "migrating " + world_.vms()[*vm].model.name + ": " + *why});
  if (!world_.snapshots(*vm).empty())
    return done(Error{Errc::refused, "cannot migrate domain with snapshots"});
  const Error closed{Errc::outcome_unknown,
                     "migrating " + world_.vms()[*vm].model.name + ": client socket is closed"};
  if (faults_.now(FaultKind::request_lost, call.source) || !daemon_runs(*target))
    return done(closed);
  if (call.mirrored) {
    if (world_.disk_on(*source, *vm).record.state != actors::ports::DiskState::released)
      return done(Error{Errc::busy, "its disks have changed meanwhile"});
    migrator_.begin(*vm, *source, *target, call.method, done);
    return migrator_.mirror_disks(*vm, faults_.now(FaultKind::answer_lost, call.source));
  }
  if (!faults_.now(FaultKind::answer_lost, call.source))
    return migrator_.begin(*vm, *source, *target, call.method, done);
  migrator_.begin(*vm, *source, *target, call.method, [](const auto&) {});
  done(closed);
}

void SimHypervisor::resume_now(const MigrateCall& call, const Done<Unit>& done) {
  const auto vm = world_.find(call.vm);
  const auto target = world_.find(call.target);
  if (!vm || !target) return done(Error{Errc::refused, "Domain or host not found"});
  const bool breaks = faults_.now(FaultKind::postcopy_broken, call.source) ||
                      faults_.now(FaultKind::postcopy_broken, call.target);
  if (breaks || !daemon_runs(*target))
    return done(Error{Errc::outcome_unknown, "resuming: client socket is closed"});
  migrator_.resume(*vm, done);
}

void SimHypervisor::act(const actors::ports::ActCall& call, Done<Unit> done) {
  ask(call.host, kLibvirtAnswers, std::move(done), [=, this](std::size_t place) -> Result<Unit> {
    const auto known = world_.find(call.vm);
    return known ? do_act(place, *known, call) : not_found(call.vm);
  });
}

Result<Unit> SimHypervisor::do_act(std::size_t host, std::size_t vm,
                                   const actors::ports::ActCall& call) {
  switch (call.act) {
    case DomainAct::suspend: return suspend(host, vm);
    case DomainAct::unpause: return unpause(host, vm);
    case DomainAct::start:
      if (!world_.hosts()[host].defined.contains(vm)) return not_found(call.vm);
      return start(host, vm);
    case DomainAct::destroy:
    case DomainAct::discard: return destroy(host, vm, call.act);
    case DomainAct::undefine: return undefine(host, vm);
    case DomainAct::abort: return migrator_.abort(vm);
    case DomainAct::switch_over: return migrator_.switch_over(vm);
    case DomainAct::set_downtime: return migrator_.set_downtime(vm, call.downtime);
    case DomainAct::pause_postcopy: return migrator_.pause(vm);
    case DomainAct::shut_down:
    case DomainAct::kill:
    case DomainAct::switch_off: return stop(host, vm, call.act);
  }
  INVARIANT(false);
}

Result<Unit> SimHypervisor::suspend(std::size_t host, std::size_t vm) {
  const Domain* here = world_.domain(host, vm);
  if (!here || here->job || !executes(here->state))
    return Error{Errc::refused, "domain is not running"};
  world_.set_state(host, vm, actors::ports::DomainState::paused, false);
  world_.announce(host, vm, actors::ports::DomainEvent::suspended);
  return Unit{};
}

Result<Unit> SimHypervisor::unpause(std::size_t host, std::size_t vm) {
  const Domain* here = world_.domain(host, vm);
  if (!here || here->job || here->paused_on.value_or(host) == host)
    return Error{Errc::refused, "no other host has paused the VM"};
  world_.pause_for_memory(host, vm, false);
  return Unit{};
}

// libvirt knows only its own host, so it also starts a VM that runs on another one.
Result<Unit> SimHypervisor::start(std::size_t host, std::size_t vm) {
  if (world_.domain(host, vm)) return Error{Errc::refused, "the domain is there already"};
  if (!world_.has_disks_for(host, vm)) return Error{Errc::refused, "it cannot use its disks here"};
  world_.begin(host, vm);
  return Unit{};
}

// A guest needs a moment to shut down, and may have migrated by then.
Result<Unit> SimHypervisor::stop(std::size_t host, std::size_t vm, DomainAct act) {
  using actors::ports::ShutoffReason;
  const Domain* here = world_.domain(host, vm);
  if (!here) return Error{Errc::refused, "domain is not running"};
  const auto has_arrived_on = [&](std::size_t other) {
    return other != host && runs_here(world_.domain(other, vm)->state);
  };
  if (act == DomainAct::kill && std::ranges::any_of(world_.vms()[vm].on, has_arrived_on)) {
    world_.end(host, vm,
               ShutoffReason::destroyed);  // only the rest on the source; the guest goes on
    return Unit{};
  }
  if (act != DomainAct::shut_down) {
    end_guest(host, vm, ShutoffReason::destroyed);
    return Unit{};
  }
  if (!executes(here->state)) return Error{Errc::refused, "domain is not running"};
  loop_.after(kGuestShutsDown, [this, vm] {
    const std::vector<std::size_t> hosts = world_.vms()[vm].on;
    for (const std::size_t one : hosts)
      if (const Domain* domain = world_.domain(one, vm); domain && executes(domain->state))
        return end_guest(one, vm, ShutoffReason::shut_down);
  });
  return Unit{};
}

void SimHypervisor::end_guest(std::size_t host, std::size_t vm, actors::ports::ShutoffReason how) {
  world_.wish(vm, Wish::off);
  world_.end(host, vm, how);
  migrator_.guest_ended(vm, host);
}

Result<Unit> SimHypervisor::undefine(std::size_t host, std::size_t vm) {
  if (world_.domain(host, vm)) return Error{Errc::refused, "the VM runs there"};
  world_.undefine(host, vm);
  world_.announce(host, vm, actors::ports::DomainEvent::changed);
  return Unit{};
}

Result<Unit> SimHypervisor::destroy(std::size_t host, std::size_t vm, DomainAct act) {
  const Domain* here = world_.domain(host, vm);
  if (!here) return not_found(world_.vms()[vm].id);
  if (act == DomainAct::destroy && !is_part(here->state))
    return Error{Errc::refused, "it is a complete copy of the VM"};
  world_.end(host, vm, actors::ports::ShutoffReason::destroyed);
  migrator_.domain_destroyed(vm);
  return Unit{};
}

void SimHypervisor::start(const HostId& host, const std::string& xml, actors::ports::Definition how,
                          Done<Unit> done) {
  ask(host, kStarts, std::move(done), [this, xml, how](std::size_t place) -> Result<Unit> {
    const auto known = world_.find(vm_of(xml));
    if (!known) return Error{Errc::refused, "simulated hosts run only the VMs of their scenario"};
    using enum actors::ports::Definition;
    if (how != only)
      if (auto started = start(place, *known); !started.ok() || how == leave) return started;
    world_.define(place, *known);
    world_.announce(place, *known, actors::ports::DomainEvent::changed);
    return Unit{};
  });
}

}  // namespace drivers::sim
