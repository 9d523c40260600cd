#include "tools/sim/experiments/pool_copy.h"

#include <fmt/format.h>

#include <algorithm>

#include "actors/base/json_text.h"
#include "actors/pool/blockers.h"
#include "actors/pool/inhibited.h"
#include "actors/pool/local_disks.h"
#include "actors/pool/memory.h"

namespace experiments {

namespace {

// The simulator needs sizes above 0 and must not overflow, whatever a host reports.
constexpr std::int64_t kMaxCores = 10'000, kMaxKib = 1LL << 36, kMinKib = 1'024;

actors::Kib plausible(std::int64_t kib) {
  return {std::clamp(kib, kMinKib, kMaxKib)};
}

std::string shape_of(const actors::Pool& real) {
  std::string out = actors::json_text(real.settings);
  for (const actors::Host* host : hosts_to_copy(real)) {
    const actors::HostActor& actor = host->actor;
    out += fmt::format("\n{} {} {} {} {} {}", host->name().text, actor.info()->capacity.count,
                       actor.info()->memory.count, actor.profile().powers_off(), actor.may_sleep(),
                       actor.in_maintenance());
  }
  return out;
}

// Simulated hosts have no watt meter and no command that confirms a sleep.
actors::HostConfig config_of(const actors::Host& host) {
  actors::HostConfig out = host.actor.config();
  const auto& facts = host.actor.info()->facts;
  const bool lacks_s3 = facts && facts->can_suspend == false;
  out.may_sleep = host.actor.may_sleep() && (!lacks_s3 || host.actor.profile().powers_off());
  out.verify = actors::SuspendCheck::none;
  return out;
}

// A host that has slept since the controller's start will need as much as the first awake one.
actors::Mcores own_use_of(const actors::Pool& real, const actors::Host& host) {
  if (host.load.sampled_at()) return host.load.own();
  for (const actors::Host* other : real.in_order())
    if (other->load.sampled_at()) return other->load.own();
  return {};
}

drivers::sim::HostModel host_model(const actors::Pool& real, const actors::Host& host) {
  const actors::PowerProfile& profile = host.actor.profile();
  const std::int64_t mcores =
      std::clamp<std::int64_t>(real.capacity(host).count, 1, kMaxCores * 1'000);
  drivers::sim::HostModel out;
  out.plan = config_of(host);
  out.capacity = {mcores};
  out.cores = (mcores + 999) / 1'000;
  out.memory = plausible(host.actor.info()->memory.count - real.beyond_reserve(host).count);
  out.layout = host.memory_layout();
  out.swap = std::min(host.swap_size(), out.memory * 2);
  set_own_use(out, own_use_of(real, host));
  out.power = host.watts().model();
  out.s3 = !profile.powers_off();
  set_times(out, profile);
  return out;
}

// The labels of the models say which VMs stay where they are.
actors::Settings acting(actors::Settings settings) {
  settings.dry_run = false;
  settings.manager.reset();
  settings.power.wake_test = actors::WakeTestMode::off;
  settings.managed = settings.excluded = {};
  settings.hosts = {};
  return settings;
}

}  // namespace

std::vector<const actors::Host*> hosts_to_copy(const actors::Pool& real) {
  std::vector<const actors::Host*> out = real.in_order();
  std::erase_if(out, [](const actors::Host* host) {
    return !host->actor.info() || (!is_usable(host->actor.state()) && host->use.residents.empty());
  });
  return out;
}

// A VM that is `unknown` only lacks a full window of samples.
std::optional<actors::Reason> why_pinned(reactor::Instant now, const actors::Pool& pool,
                                         const actors::VmId& id) {
  const actors::Vm& vm = pool.vms.at(id);
  const actors::VmState state = vm.actor.state();
  if (state == actors::VmState::unmanaged || state == actors::VmState::stranded)
    return vm.actor.waits(now).value_or(actors::Reason{actors::ReasonCode::not_ready});
  if (const auto* inhibitor = keeps_in_place(pool, id, actors::Motive::overload))
    return inhibitor->reason();
  return std::nullopt;
}

// Half is what the median VM of Azure uses: Li et al., "Pond", ASPLOS 2023.
actors::Kib need_in_copy(const actors::Pool& pool, const actors::VmId& id) {
  const actors::Vm& vm = pool.vms.at(id);
  const auto host = pool.hosts.find(vm.actor.host());
  const actors::Kib measured =
      host == pool.hosts.end() ? actors::Kib{} : host->second.load.guest(id).need;
  const actors::Kib need = measured > actors::Kib{} ? measured : vm.max_memory / 2;
  return plausible(std::min(need, pool.memory_to_copy(id)).count);
}

bool stays_in_copy(reactor::Instant now, const actors::Pool& pool, const actors::VmId& id) {
  return why_pinned(now, pool, id) || why_none_leaves(pool, pool.vms.at(id).actor.host());
}

void set_measured_speed(drivers::sim::LinkModel& link, actors::Kib per_second) {
  link.bytes_s = plausible(per_second.count).count * 1'024;
  link.stream_bytes_s = std::max(link.stream_bytes_s, link.bytes_s);
  link.setup = reactor::Duration{100};  // the measured time includes the real one
}

void set_own_use(drivers::sim::HostModel& host, actors::Mcores own) {
  host.overhead = std::clamp<std::int64_t>(own.count, 0, host.capacity.count / 4) *
                  drivers::sim::kUcoresPerMcore;
}

void set_times(drivers::sim::HostModel& host, const actors::PowerProfile& profile) {
  if (profile.down_takes > actors::Duration{}) host.suspend_takes = profile.down_takes;
  if (profile.up_takes > actors::Duration{}) host.resume_takes = profile.up_takes;
}

drivers::sim::Scenario copy_of_hosts(reactor::Instant now, const actors::Pool& real,
                                     const std::set<actors::HostId>& asleep) {
  drivers::sim::Scenario out;
  out.wall = real.history.local_time + now.time_since_epoch();
  out.settings = acting(real.settings);
  for (const actors::Host* host : hosts_to_copy(real)) {
    out.link.bytes_s =
        std::max(out.link.bytes_s, plausible(real.speed.between(*host, *host).count).count * 1'024);
    drivers::sim::HostModel& model = out.hosts.emplace_back(host_model(real, *host));
    const bool really_sleeps = host->actor.state() == actors::HostState::asleep;
    model.asleep = model.plan.may_sleep && (really_sleeps || asleep.contains(host->name()));
    out.settings.hosts.push_back(model.plan);
  }
  const auto encrypts = [](const auto& host) { return can_encrypt(host.second, host.second); };
  if (out.settings.migration.tls && std::ranges::any_of(real.hosts, encrypts)) out.link.encrypt();
  return out;
}

drivers::sim::VmModel copy_of_vm(const actors::Pool& real, const actors::VmId& id) {
  const actors::Vm& vm = real.vms.at(id);
  drivers::sim::VmModel out;
  out.id = id;
  out.name = vm.name;
  out.vcpus = std::clamp<std::int64_t>(vm.vcpus, 1, kMaxCores);
  out.memory = plausible(vm.max_memory.count);
  if (!fills_memory(vm))
    out.resident_pct = std::clamp<std::int64_t>(
        plausible(real.memory_to_copy(id).count).count * 100 / out.memory.count, 1, 100);
  if (const auto host = real.hosts.find(vm.actor.host()); host != real.hosts.end()) {
    const actors::ports::GuestWrites writes = host->second.load.writes(id);
    out.dirty_bytes = std::min(writes.per_core_s, out.memory).count * 1'024;
    if (writes.working_set > actors::Kib{})
      out.working_set_pct = std::clamp<std::int64_t>(
          plausible(writes.working_set.count).count * 100 / out.memory.count, 1, 100);
  }
  out.pins_memory = !why_not_reclaimed(real, id).empty();
  out.needs = {{.need = need_in_copy(real, id)}};
  out.binding = vm.binding();
  if (const auto& disks = vm.attachments.local_disks; disks && copies_disks(real, id))
    out.local_disks = plausible(disks->size.count);
  if (vm.requirements) out.labels = vm.requirements->labels;
  return out;
}

// The simulated machines are not the real ones, and nobody works on them.
actors::ports::Writes host_records_of(const actors::Pool& real) {
  actors::ports::Writes out;
  for (const actors::Host* host : hosts_to_copy(real)) {
    actors::SavedHost saved{host->actor.record()};
    saved.record.set_machine({});
    if (saved.record.last_power() == actors::LastPower::switched_off)
      saved.record.set_last_power(actors::LastPower::unknown);
    out.push_back(
        {actors::ports::Table::hosts, host->name().text, saved.to_text(real.history.local_time)});
  }
  return out;
}

PoolCopy::PoolCopy(const actors::Pool& real) : shape_(shape_of(real)) {}

bool PoolCopy::is_outdated(const actors::Pool& real) const {
  return rules_.all().size() != rules_in_use_ || shape_of(real) != shape_;
}

drivers::sim::Scenario PoolCopy::scenario(reactor::Instant now, const actors::Pool& real,
                                          const std::map<actors::VmId, actors::HostId>& places,
                                          const std::set<actors::HostId>& asleep) {
  drivers::sim::Scenario out = copy_of_hosts(now, real, asleep);
  std::map<actors::HostId, drivers::sim::HostModel*> hosts;
  for (drivers::sim::HostModel& host : out.hosts)
    hosts.emplace(host.plan.name, &host);
  for (const auto& [id, vm] : real.vms) {
    if (!places.empty() && !places.contains(id)) continue;
    const auto host = hosts.find(places.empty() ? vm.actor.host() : places.at(id));
    if (host == hosts.end()) continue;
    out.vms.emplace_back(model_of(now, real, id)).on = host->first;
    host->second->asleep = false;
  }
  out.settings.rules.append_range(rules_.all());
  rules_in_use_ = rules_.all().size();
  return out;
}

drivers::sim::VmModel PoolCopy::model_of(reactor::Instant now, const actors::Pool& real,
                                         const actors::VmId& id) {
  drivers::sim::VmModel out = copy_of_vm(real, id);
  if (stays_in_copy(now, real, id)) {
    out.labels.emplace_back(actors::ports::kLeaveAlone);
    return out;
  }
  const std::vector<const actors::Host*> hosts = hosts_to_copy(real);
  std::vector<actors::HostId> names(hosts.size());
  std::ranges::transform(hosts, names.begin(), &actors::Host::name);
  if (auto label =
          rules_.label_for(barriers_of(real, id, hosts), real.vms.at(id).actor.host(), names))
    out.labels.push_back(*std::move(label));
  return out;
}

actors::ports::Writes PoolCopy::knowledge_of(const actors::Pool& real) {
  actors::ports::Writes out = host_records_of(real);
  for (const auto& [vm, history] : real.history.vms)
    out.push_back({actors::ports::Table::histories, vm.text(), actors::json_text(history)});
  return out;
}

}  // namespace experiments
