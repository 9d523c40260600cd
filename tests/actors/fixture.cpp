#include "tests/actors/fixture.h"

#include "actors/ports/relay.h"
#include "reactor/virtual_loop.h"
#include "tests/actors/witness.h"
#include "tests/sim/replays.h"
#include "tools/sim/experiments/checked_ports.h"

using namespace actors;
using namespace actors::ports;
using drivers::sim::Wish;
using reactor::Errc;
using reactor::Error;
using reactor::Unit;

/// All parts of a run. The agents write through it, so that it can add their quirks.
struct World::Run final : drivers::sim::AgentOutlet {
  /// Adds the quirks to the answers that the controller gets.
  struct QuirkyPorts final : experiments::CheckedPorts {
    QuirkyPorts(Run& of, drivers::sim::Models& to)
        : CheckedPorts(of.loop, {to.hypervisor(), to.wake(), to.commands(), to.store()},
                       *of.checker),
          run(of) {}

    void open(const HostId& host, const std::string& uri) override {
      close(host);  // the real driver connects again for a new URI, and the model does not
      CheckedPorts::open(host, uri);
    }
    void look_up(const HostId& host, const VmId& vm, Done<DomainStatus> answer) override {
      CheckedPorts::look_up(host, vm, [=](const auto& result) {
        if (!result.ok()) return answer(result);
        DomainStatus found = result.value();
        if (found.state == DomainState::shut_off) found.has_memory = false;  // as libvirt says
        answer(found);
      });
    }
    void inspect(const InspectCall& call, Done<Inspection> answer) override {
      if (!run.hosts[call.host].answers_inspections) return;
      CheckedPorts::inspect(call, [=, this](const auto& result) {
        if (!result.ok()) return answer(result);
        Inspection found = result.value();
        found.capabilities.guests = {{"kvm", "x86_64", run.hosts[call.host].machines}};
        found.capabilities.libvirt_version = run.hosts[call.host].libvirt_version;
        for (VmRequirements& requirements : found.vms) {
          requirements.machine = run.vms[requirements.vm].machine;
          requirements.labels = run.vms[requirements.vm].labels;
        }
        answer(found);
      });
    }
    void act(const actors::ports::ActCall& call, Done<Unit> answer) override {
      if (stops(call.act)) return answer(Unit{});  // no guest reacts
      if (call.act != DomainAct::start) return CheckedPorts::act(call, answer);
      const Duration takes = run.hosts[call.host].start_takes;
      if (run.vms[call.vm].locked)
        return run.loop.after(takes, [=] { answer(Error{Errc::locked, "Failed to get lock"}); });
      if (run.hosts[call.host].loses_start_call)
        run.loop.after(10s, [late = std::exchange(answer, [](const auto&) {})] {
          late(Error{Errc::outcome_unknown, "no answer"});
        });
      run.loop.after(takes, [=, &to = *run.models] {
        to.world().wish(*to.world().find(call.vm), Wish::runs);
        to.hypervisor().act(call, answer);
      });
    }
    using CheckedPorts::read;
    void read(const HostId& host, Done<Power> answer) override {
      if (run.hosts[host].tells_power) return CheckedPorts::read(host, answer);
      answer(Error{Errc::unreachable, "no answer"});
    }
    void give(const HostId& host, const AgentCommand& command, Done<CommandId> answer) override {
      const HostQuirks& quirks = run.hosts[host];
      if (command.probe && command.probe->vm) run.probed[command.probe->id] = *command.probe->vm;
      if (command.probe && command.probe->ports)
        for (const TcpPort& port : *command.probe->ports)
          if (std::ranges::count(quirks.closed_ports, port.port) > 0)
            run.closed[command.probe->id].push_back(port);
      if (command.kind != CommandKind::suspend || !quirks.refuses)
        return CheckedPorts::give(host, command, answer);
      const CommandId id{run.models->store().next_id().text};
      answer(id);
      run.reply({host, id, ReplyKind::refused, *quirks.refuses, quirks.says});
    }
    void append(const JournalFields& entry, Done<StreamId> answer) override {
      run.note(read_entry(entry).value());
      CheckedPorts::append(entry, answer);
    }

    Run& run;
  };

  void add(HostSample sample) override {
    std::erase_if(sample.vms, [&](const VmSample& one) { return vms[one.vm].hidden; });
    sample.use.memory = sample.use.memory + hosts[sample.host].programs;
    models->store().add(std::move(sample));
  }
  void reply(Reply reply) override {
    if (reply.probe) add_use(probed[reply.probe->id], reply.probe->uses);
    if (reply.probe && closed.contains(reply.probe->id))
      reply.probe->closed_ports = closed.at(reply.probe->id);
    models->store().reply(std::move(reply));
  }
  void add_use(const VmId& vm, std::vector<VmUse>& uses) {
    if (const auto kind = vms[vm].use) uses.push_back({vm, *kind, "a test"});
  }
  void write(HostInfo info) override {
    info.facts->duties = hosts[info.host].duties;
    info.facts->lockless_mounts = hosts[info.host].lockless_mounts;
    if (const auto& tls = hosts[info.host].tls) {
      info.facts->tls = tls;
      info.facts->migration_tls = true;
      info.facts->access_list = "1";
    }
    for (auto& one : info.vms) {
      one.unmovable = vms[one.vm].unmovable;
      one.attachments.disks = vms[one.vm].disks;
      add_use(one.vm, info.uses);
    }
    models->store().write(std::move(info));
  }

  void note(const JournalEntry& entry) {
    at_snapshot = entry.state.has_value();
    for (const Input& input : entry.inputs)
      if (const auto* read = std::get_if<input::CloudRead>(&input))
        cloud_hosts += read->changed.size();
    TurnRules{controller->reconciler()}.check({.changes = entry.changes, .effects = entry.effects});
    std::ranges::copy(entry.changes, std::back_inserter(done.changes));
    std::ranges::copy(entry.effects, std::back_inserter(done.effects));
  }
  void build_models() {
    for (auto& host : scenario.hosts)
      host.capacity = {host.cores * 1'000};
    models.emplace(loop, scenario, scenario.wall, this);
    cloud.emplace(loop, models->world(), models->hypervisor());
    checker.emplace(loop, *models, scenario.settings);
    models->store().keep_stats(48h);
    models->store().tell(relay);
    loop.after(0s, [this] {  // after the test has set its VMs and quirks
      models->start(relay);
      tick();
    });
  }
  void start_controller() {
    if (!models) build_models();
    checker->controller_starts();
    const auto wall = [this] { return models->store().wall_clock(); };
    Ports all = ports.emplace(*this, *models).ports();
    if (scenario.settings.manager) all.cloud = &*cloud;
    controller.emplace(loop, all, ControllerSetup{scenario.settings, "test", wall});
    relay.set(&*controller, &*controller);
    models->store().tell(relay);
    controller->command(input::Ticked{});  // the first turn creates the hosts
  }
  void tick() {
    if (controller) controller->tick();
    loop.after(reactor::kTickPeriod, [this] { tick(); });
  }

  drivers::sim::Scenario scenario;
  std::map<HostId, HostQuirks> hosts;
  std::map<VmId, VmQuirks> vms;
  std::map<std::string, VmId> probed;                  ///< by the id of the probe
  std::map<std::string, std::vector<TcpPort>> closed;  ///< the same
  reactor::VirtualLoop loop;
  Relay relay;
  std::optional<drivers::sim::Models> models;
  std::optional<drivers::sim::SimCloud> cloud;
  std::optional<experiments::InvariantChecker> checker;
  std::optional<QuirkyPorts> ports;
  std::optional<Controller> controller;
  Turn done;  ///< all changes and effects of this controller
  bool at_snapshot = false;
  std::size_t cloud_hosts = 0;  ///< in all journaled readings of the cloud
};

World::World(const Settings& settings, Duration copy_takes) : run_(std::make_unique<Run>()) {
  set(settings);
  run_->scenario.link = {
      .bytes_s = (2LL << 30) * 1s / copy_takes, .setup = 100ms, .cpu_per_100mb_s = 0};
  for (const HostConfig& plan : settings.hosts)
    run_->scenario.hosts.push_back({.plan = plan, .memory = {16 << 20}, .suspend_takes = 1s});
}
World::World(World&&) noexcept = default;
World::~World() = default;

HostQuirks& World::host(Name host) {
  return run_->hosts[{host}];
}
VmQuirks& World::vm(Name vm) {
  return run_->vms[vm_id(vm)];
}
reactor::Instant World::now() const {
  return run_->loop.now();
}
const Settings& World::settings() const {
  return run_->scenario.settings;
}
const Reconciler& World::reconciler() const {
  return run_->controller.value().reconciler();
}
const Turn& World::done() const {
  return run_->done;
}

drivers::sim::HostModel& World::hardware(Name host) {
  REQUIRE_FALSE(run_->models.has_value());
  return *std::ranges::find(run_->scenario.hosts, host,
                            [](const auto& one) { return one.plan.name.text; });
}

void World::enable_oom_killer() {
  REQUIRE_FALSE(run_->models.has_value());
  run_->scenario.oom_killer = true;
}

drivers::sim::Models& World::models() const {
  if (!run_->models) run_->build_models();
  return *run_->models;
}

drivers::sim::SimCloud& World::cloud() const {
  models();
  return *run_->cloud;
}
std::size_t World::cloud_hosts_journaled() const {
  return run_->cloud_hosts;
}

bool World::run_until(const std::function<bool()>& reached, Duration limit) {
  if (!run_->controller) run_->start_controller();
  for (const reactor::Instant end = now() + limit; now() < end && !reached();) {
    run_->loop.run_until(std::min(*run_->loop.next(), end));
    run_->controller->end_turn();
    run_->checker->check(reconciler());
    if (!run_->checker->broken().empty()) FAIL(run_->checker->broken().front());
  }
  return reached();
}

void World::run_without_controller(Duration time) {
  models().hypervisor().client_ended();
  cloud().client_ended();
  run_->relay.set(nullptr, nullptr);
  run_->controller.reset();
  run_->ports.reset();
  run_->done = {};
  run_->loop.advance(time);
}

void World::give(Input input) {
  const auto* asked = std::get_if<input::CreateAsked>(&input);
  if (!asked) return run_->controller.value().command(std::move(input));
  const drivers::sim::VmModel model{.name = asked->name, .memory = asked->memory};
  sim().add_vm(asked->vm, model);
  run_->controller.value().keep_definition(
      drivers::sim::summary_of(asked->vm, model),
      "<domain><uuid>" + asked->vm.text() + "</uuid></domain>");
  run_->controller.value().command(*asked);
}

void World::set(const Settings& settings) {
  run_->scenario.settings = settings;
  run_->scenario.settings.snapshot_every = 20s;
  if (run_->controller) give(input::NewSettings{run_->scenario.settings, "by the test"});
}

void World::define(Name vm, Name host, std::int64_t gib) {
  if (!sim().find(vm_id(vm)))
    sim().wish(sim().add_vm(vm_id(vm), {.name = vm, .memory = {gib << 20}}), Wish::off);
  sim().define(host_at(host), vm_at(vm));
  sim().announce(host_at(host), vm_at(vm), DomainEvent::changed);
}

void World::define(const drivers::sim::VmModel& model) {
  sim().wish(sim().add_vm(vm_id(model.name), model), Wish::off);
  define(model.name, model.on.text);
}

void World::add(Name vm, Name host, std::int64_t mcores, std::int64_t gib) {
  define(vm, host, gib);
  load(vm, mcores);
  sim().wish(vm_at(vm), Wish::runs);
  sim().begin(host_at(host), vm_at(vm));
}

void World::shut_off(Name vm) {
  sim().wish(vm_at(vm), Wish::off);
  while (!place(vm).empty())
    sim().end(host_at(place(vm)), vm_at(vm), ShutoffReason::unknown);
  models().migrator().domain_destroyed(vm_at(vm));
}

void World::stop(Name vm) {
  for (const std::size_t host : sim().vms()[vm_at(vm)].on)
    sim().undefine(host, vm_at(vm));
  shut_off(vm);
}

void World::move(Name vm, Name to, MigrationMode mode) {
  models().migrator().begin(vm_at(vm), host_at(place(vm)), host_at(to), {mode}, [](const auto&) {});
  REQUIRE(migrating(vm));
}

void World::come_up(Name host) {
  sim().resume(host_at(host));
  REQUIRE(run_until([&] { return up(host); }, 10s));
}

void World::cut_off(Name name, bool cut) {
  host(name).tells_power = !cut;
  for (const FaultKind kind : {FaultKind::samples_lost, FaultKind::link_lost})
    cut ? fail(name, kind) : mend(name, kind);
}

void World::break_postcopy(Name vm) {
  REQUIRE(run_until([&] { return migrating(vm); }));
  run(500ms);
  fail(place(vm), FaultKind::postcopy_broken);
}

std::string World::place(Name vm) const {
  const auto& on = sim().vms()[vm_at(vm)].on;
  return on.empty() ? "" : sim().hosts()[on.front()].model.plan.name.text;
}

std::vector<Change> World::changes(Name id) const {
  const std::string uuid = vm_id(id).text();
  std::vector<Change> found;
  for (const Change& change : changes())
    if (change.id == (change.kind == ActorKind::vm ? uuid : id)) found.push_back(change);
  return found;
}

std::vector<std::string> World::path(Name id) const {
  std::vector<std::string> steps;
  for (const Change& change : changes(id))
    if (change.from != change.to) steps.push_back(change.from + ">" + change.to);
  return steps;
}

std::int64_t World::count(Name id, ReasonCode code) const {
  return std::ranges::count(changes(id), code, [](const Change& one) { return one.reason.code; });
}

void World::check_replays() {
  REQUIRE(run_until([&] { return run_->at_snapshot; }));
  ::check_replays(tests::starts_of(models().store()).back());
}
