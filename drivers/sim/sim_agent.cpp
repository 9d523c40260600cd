#include "drivers/sim/sim_agent.h"

#include <algorithm>
#include <utility>

namespace drivers::sim {

using actors::ports::AgentState;
using actors::ports::Condition;
using actors::ports::HostInfo;
using actors::ports::Resource;
using actors::ports::ResourceStatus;

namespace {

constexpr Duration kAckLimit{10'000};  // tools/agent/agent_settings.h
constexpr Duration kLooks{30};         // until the host's libvirt answers its agent
constexpr Duration kKernelRefuses{500};
constexpr Duration kUpBefore{1'000'000};
constexpr Duration kBoots{20'000};   // from power-on until the agent runs
constexpr Duration kUpApart{1'000};  // difference of the uptimes of two neighbouring hosts

actors::ports::Attachments attachments_of(const Vm& vm) {
  if (!vm.has_local_disks()) return {.backends = {kShare}};
  return {.blockers = {{disk_of(vm.id, vm.model), actors::ports::Condition::local_file}},
          .local_disks = {{vm.model.local_disks, kLocalFolder}}};
}

}  // namespace

SimAgent::SimAgent(AgentWorld shared, SimCopiers& copiers, std::size_t host)
    : shared_(shared),
      copiers_(copiers),
      host_(host),
      boot_{"boot-of-" + model().plan.name.text},
      up_before_(kUpBefore + kUpApart * static_cast<std::int64_t>(host)),
      validator_(boot_),
      suspend_(kAckLimit) {}

void SimAgent::start() {
  state_ = model().asleep ? AgentState::down : AgentState::up;
  send_info(true);
  off_ = model().asleep && !model().s3;
  if (!model().asleep) begin_samples();
}

void SimAgent::stop() {
  if (off_ || state_ != AgentState::up) return;
  state_ = AgentState::stopped;
  send_info(false);
}

// A restarted agent forgets commands, but keeps the epoch: the real agent reads it from the last
// commands in Redis. An agent that hung sends its info afterwards, to report what has changed.
void SimAgent::check() {
  follow_name();
  if (meets(FaultKind::agent_dead)) {
    if (!std::exchange(dead_, true)) end();
  } else if (std::exchange(dead_, false)) {
    begin_anew();
  }
  const bool awake = shared_.world.hosts()[host_].power == HostPower::awake;
  if (std::exchange(was_silent_, silent()) && !silent() && awake) send_info(false);
  const bool lacks_storage = meets(FaultKind::storage_lost);
  if (std::exchange(lacked_storage_, lacks_storage) != lacks_storage && awake) domains_changed();
}

// Nobody can restart the agent of a host that sleeps, so this waits until the host is awake.
void SimAgent::follow_name() {
  if (shared_.world.hosts()[host_].power != HostPower::awake) return;
  const bool renamed = meets(FaultKind::agent_renamed);
  const std::size_t named = renamed ? (host_ + 1) % shared_.world.hosts().size() : host_;
  if (std::exchange(named_, named) == named || dead_) return;
  end();
  begin_anew();
}

void SimAgent::end() {
  ++samples_;
  suspend_ = actors::agent::SuspendMachine{kAckLimit};
  reclaimer_ = {};
  oom_guard_ = {};
  told_to_sleep_.reset();
  disk_jobs_ = {};
  copiers_.hang_up(host_);
}

// After a boot, the agent remembers only the epoch, which is in the last commands.
void SimAgent::booted() {
  swap_written_before_boot_ = shared_.world.hosts()[host_].swap_written;
  swap_ = swap_space();
  boot_.text = "boot-" + std::to_string(++boots_) + "-of-" + model().plan.name.text;
  up_before_ = kBoots - shared_.loop.now().time_since_epoch();
  const std::int64_t epoch = validator_.epoch();
  validator_ = actors::agent::CommandValidator{boot_};
  validator_.heard(epoch);
  revision_ = seq_ = 0;
  hold_autostart();
  if (!dead_) begin_anew();
}

// As tools/dist/hold-autostart.
void SimAgent::hold_autostart() {
  autostart_.clear();
  if (std::exchange(reboots_, false) || (state_ == AgentState::down && !model().s3)) return;
  for (const auto& [vm, definition] : shared_.world.hosts()[host_].defined)
    if (shared_.world.vms()[vm].model.autostart) autostart_.insert(vm);
}

void SimAgent::begin_anew() {
  if (shared_.world.hosts()[host_].power != HostPower::awake) return;
  state_ = AgentState::up;
  send_info(true);
  begin_samples();
}

Duration SimAgent::boottime() const {
  return up_before_ + shared_.loop.now().time_since_epoch();
}

void SimAgent::send_info(bool fresh) {
  if (fresh) up_since_ = boottime();
  revision_ = std::max(revision_ + 1, boottime().count());
  put_info();
}

// The agent writes its info after each connect, because Redis may have lost it.
void SimAgent::reconnected() {
  if (shared_.world.hosts()[host_].power == HostPower::awake) put_info();
}

void SimAgent::put_info() {
  HostInfo info{.host = name(),
                .boot = boot_,
                .state = state_,
                .revision = revision_,
                .up_since = up_since_,
                .capacity = model().capacity,
                .cores = model().cores,
                .memory = model().memory,
                .address = name().text,  // as if conf.yaml had a libvirt_uri for each host
                .migration_address = {},
                .version = "sim",
                .epoch = validator_.epoch(),
                .vms = {},
                .facts = {{.userfaultfd = actors::ports::Userfaultfd::everybody,
                           .qemu_user = {},
                           .address_here = {},
                           .machine = model().plan.name.text,
                           .can_suspend = model().s3,
                           .link_mbit = shared_.migrator.link().bytes_s / 125'000}}};
  info.facts->memory_layout = layout_ ? layout_ : model().layout;
  if (model().cpu_generation > 0)
    info.facts->cpu_kind = "generation " + std::to_string(model().cpu_generation);
  info.facts->witnesses = {{{.address = "192.0.2.1", .port = 53}}};  // the gateway
  if (meets(FaultKind::storage_lost))
    info.facts->lost_mounts = {{{kShare, "it is no longer mounted"}}};
  info.facts->swap = swap_;
  info.uses = uses();
  if (shared_.world.has_local_disks()) {
    info.facts->copier.emplace();
    info.disks = copiers_.records_of(host_);
  }
  if (shared_.migrator.link().encrypted) info.facts->migration_tls = true;
  info.vms.reserve(shared_.world.hosts()[host_].domains.size());
  for (const Domain& domain : shared_.world.hosts()[host_].domains) {
    const Vm& vm = shared_.world.vms()[domain.vm];
    info.vms.push_back({vm.id, vm.model.name, static_cast<std::int32_t>(vm.model.vcpus),
                        vm.model.memory, std::nullopt, attachments_of(vm)});
  }
  for (const std::size_t vm : autostart_)
    if (shared_.world.hosts()[host_].defined.contains(vm))
      (info.autostart ? *info.autostart : info.autostart.emplace())
          .push_back(shared_.world.vms()[vm].id);
  if (!silent()) shared_.outlet.write(std::move(info));
}

std::vector<actors::ports::VmUse> SimAgent::uses() const {
  std::vector<actors::ports::VmUse> out;
  for (const Domain& domain : shared_.world.hosts()[host_].domains)
    if (domain.backed_up)
      out.push_back({shared_.world.vms()[domain.vm].id, actors::ports::UseKind::image,
                     "a backup has its image open"});
  return out;
}

void SimAgent::domains_changed() {
  if (!dead_ && !off_ && samples_ > 0) send_info(false);
}

// After a start or resume, the agent reads `commands:H` from the end of the stream. So it never
// sees commands that were given while it was down.
void SimAgent::hear(const actors::CommandId& id, const actors::ports::AgentCommand& command) {
  if (silent() || shared_.world.hosts()[host_].power != HostPower::awake) return;
  const std::int64_t epoch = validator_.epoch();
  const auto wrong = validator_.check(command, Duration{0});
  if (validator_.epoch() != epoch) put_info();
  if (wrong)
    return act(actors::agent::Say{{.host = {},
                                   .command = id,
                                   .kind = actors::ports::ReplyKind::refused,
                                   .refusal = actors::ports::RefusalKind::stale_command,
                                   .detail = *wrong,
                                   .vm = command.vm}});
  switch (command.kind) {
    case actors::ports::CommandKind::suspend:
      return feed(actors::agent::SuspendAsked{id, actors::agent::plan_of(command)});
    case actors::ports::CommandKind::cancel:
      return feed(actors::agent::CancelAsked{id, command.of});
    case actors::ports::CommandKind::ack:
      if (command.of) feed(actors::agent::AckHeard{*command.of});
      return;
    case actors::ports::CommandKind::end_incoming: return end_incoming(id, *command.vm);
    case actors::ports::CommandKind::probe: return probe(id, *command.probe);
    case actors::ports::CommandKind::end_autostart:
      if (const auto vm = shared_.world.find(*command.vm); vm && autostart_.erase(*vm) > 0)
        domains_changed();
      return;
    case actors::ports::CommandKind::plan_memory: return follow(*command.memory);
    case actors::ports::CommandKind::disks: return follow(id, *command.disks);
    case actors::ports::CommandKind::judge_start:
    case actors::ports::CommandKind::identify: return;
  }
}

void SimAgent::probe(const actors::CommandId& id, const actors::ports::Probe& probe) {
  if (meets(FaultKind::libvirtd_killed)) return;
  actors::ports::ProbeResult result{probe.id};
  if (probe.vm) {
    const auto vm = shared_.world.find(*probe.vm);
    const Resource disk = disk_of(*probe.vm, vm ? shared_.world.vms()[*vm].model : VmModel{});
    const auto condition = meets(FaultKind::qemu_upgraded) ? Condition::replaced : Condition::ok;
    result.resources.push_back(
        disk.id.starts_with(kShare)
            ? ResourceStatus{.resource = disk, .condition = condition, .backend = kShare}
            : ResourceStatus{disk, Condition::local_file});
  }
  for (const actors::ports::VmUse& use : uses())
    if (use.vm == probe.vm) result.uses.push_back(use);
  for (const Resource& resource : probe.resources)
    result.resources.push_back(status_of(resource));
  act(actors::agent::Say{{.host = {}, .command = id, .detail = {}, .probe = std::move(result)}});
}

ResourceStatus SimAgent::status_of(const Resource& resource) const {
  if (resource.id.starts_with(kShare))
    return {.resource = resource,
            .condition = meets(FaultKind::storage_lost) ? Condition::unavailable : Condition::ok,
            .backend = kShare};
  const auto vm = resource.id.starts_with(kLocalFolder)
                      ? VmId::parse(resource.id.substr(resource.id.rfind('/') + 1))
                      : std::nullopt;
  const bool exists = vm ? shared_.world.disk_on(host_, *shared_.world.find(*vm)).has_real_name
                         : !shared_.world.file_on(host_, resource.id).empty();
  return {resource, exists ? Condition::local_file : Condition::missing};
}

void SimAgent::follow(const actors::CommandId& id, const actors::ports::DiskOrder& order) {
  const auto job = actors::agent::DiskJobs::key_of(order);
  const auto reply = [this, id, job](const actors::ports::DiskReport& report) {
    act(actors::agent::Say{{.host = {},
                            .command = id,
                            .detail = {},
                            .disks = {{job.vm, job.move, job.step, report}}}});
  };
  const auto decision = disk_jobs_.take(order);
  for (const auto& other : decision.called_off)
    copiers_.hang_up(host_, other);
  if (!decision.starts) return reply(decision.so_far);
  copiers_.start(host_, order, [this, job, reply](const actors::ports::DiskReport& report) {
    if (disk_jobs_.take(job, report)) reply(report);
  });
}

void SimAgent::end_incoming(const actors::CommandId& id, const actors::VmId& vm) {
  using actors::ports::RefusalKind;
  const auto refuse = [&](RefusalKind refusal, std::string detail) {
    act(actors::agent::Say{
        {{}, id, actors::ports::ReplyKind::refused, refusal, std::move(detail), {}, vm}});
  };
  if (meets(FaultKind::libvirtd_killed))
    return refuse(RefusalKind::not_now, "libvirt does not answer");
  const auto place = shared_.world.find(vm);
  if (!place) return refuse(RefusalKind::unable, "it is not here");
  const auto ended = shared_.migrator.end_incoming(*place, host_);
  if (!ended.ok()) return refuse(RefusalKind::unable, ended.error().detail);
  act(actors::agent::Say{
      {{}, id, actors::ports::ReplyKind::accepted, RefusalKind::none, {}, {}, vm}});
}

void SimAgent::feed(const actors::agent::PowerEvent& event) {
  if (dead_ || off_) return;
  for (const actors::agent::PowerAction& action : suspend_.on(shared_.loop.now(), event))
    std::visit([this](const auto& known) { act(known); }, action);
  watch_deadline();
}

void SimAgent::watch_deadline() {
  const auto deadline = suspend_.deadline();
  if (!deadline || *deadline < shared_.loop.now()) return;
  shared_.loop.after(*deadline - shared_.loop.now(), [this, deadline] {
    if (suspend_.deadline() == deadline) feed(actors::agent::TimePassed{});
  });
}

void SimAgent::act(const actors::agent::CheckSleep& look) {
  shared_.loop.after(kLooks, [this, number = look.look] { feed(this->look(number)); });
}

actors::agent::SleepChecked SimAgent::look(int number) const {
  if (meets(FaultKind::libvirtd_killed))
    return {number, actors::agent::Presence::unknown, "libvirt does not answer"};
  const auto& domains = shared_.world.hosts()[host_].domains;
  if (!domains.empty())
    return {number, actors::agent::Presence::in_use,
            "domain " + shared_.world.vms()[domains.front().vm].model.name + " is here"};
  if (disk_jobs_.is_busy()) return {number, actors::agent::Presence::unknown, "its copier works"};
  if (shared_.migrator.involves(host_))
    return {number, actors::agent::Presence::in_use, "a migration comes or goes"};
  return {number, actors::agent::Presence::quiet, {}};
}

void SimAgent::act(const actors::agent::Say& say) {
  actors::ports::Reply reply = say.reply;
  reply.host = name();
  if (!silent()) shared_.outlet.reply(std::move(reply));
}

void SimAgent::act(const actors::agent::GoDown&) {
  ++samples_;
  state_ = AgentState::down;
  send_info(false);
}

void SimAgent::act(const actors::agent::Sleep& sleep) {
  if (sleep.plan.mode == actors::ports::SleepMode::reboot) {
    end();
    off_ = reboots_ = true;
    return shared_.world.reboot(host_);
  }
  const bool able = model().s3 == (sleep.plan.mode == actors::ports::SleepMode::suspend);
  if (able && !meets(FaultKind::suspend_refused)) {
    if (!model().s3) return power_off(sleep.plan.wake_after);
    told_to_sleep_ = shared_.loop.now();
    return shared_.world.suspend(host_);
  }
  shared_.loop.after(kKernelRefuses, [this] {
    feed(actors::agent::SleepEnded{"writing mem to /sys/power/state: Device or resource busy", {}});
  });
}

// An alarm that rings during the shutdown is lost.
void SimAgent::power_off(std::optional<Duration> alarm) {
  end();
  off_ = true;
  shared_.world.suspend(host_, meets(FaultKind::shutdown_hangs));
  if (!alarm || !model().alarm) return;
  shared_.loop.after(*alarm, [this, boots = boots_] {
    if (boots == boots_) shared_.world.resume(host_);
  });
}

void SimAgent::act(const actors::agent::ComeUp&) {
  state_ = AgentState::up;
  send_info(true);
  begin_samples();
}

// If the host slept from the beginning of the run, an earlier controller put it to sleep. This
// agent process does not know that command.
void SimAgent::power_changed() {
  const HostPower power = shared_.world.hosts()[host_].power;
  if (power == HostPower::off) {
    end();
    off_ = true;
  }
  if (power != HostPower::awake) return;
  if (std::exchange(off_, false)) return booted();
  if (dead_) return;
  const auto slept_from = std::exchange(told_to_sleep_, std::nullopt);
  if (!slept_from) return act(actors::agent::ComeUp{true});
  feed(actors::agent::SleepEnded{std::nullopt, shared_.loop.now() - *slept_from});
}

}  // namespace drivers::sim
