#include "actors/reconciler/cloud_nodes.h"

#include <utility>

namespace actors {

namespace {

constexpr Duration kReadCloudEvery{5'000}, kCloudIsSlow{30'000};

}  // namespace

void CloudNodes::tick() {
  if (!pool_.settings.manager) return;
  if (read_began_ && context_.now - *read_began_ >= kCloudIsSlow)
    guard_.hold({.code = ReasonCode::cloud_silent, .detail = "it has been silent for 30 s"});
  if (read_began_ || guard_.why_not_leading() || context_.now < read_at_) return;
  std::erase_if(pool_.cloud, [&](const auto& node) { return !pool_.hosts.contains(node.first); });
  read_began_ = context_.now;
  context_.ask(effect::ReadCloud{});
}

void CloudNodes::configure() {
  if (!pool_.settings.manager) return;
  for (auto& [id, host] : pool_.hosts)
    host.limits = pool_.cloud[id].limits();
}

input::CloudRead CloudNodes::changes_in(ports::CloudReading reading) const {
  std::erase_if(reading.hosts, [&](const ports::CloudHost& next) {
    return !pool_.cloud.contains(next.host) || pool_.cloud.at(next.host).last() == next;
  });
  std::erase_if(reading.creations,
                [&](const auto& one) { return !demand_.is_new(reading.time, one); });
  return {std::move(reading.hosts), {}, reading.time, std::move(reading.creations)};
}

void CloudNodes::take(const input::CloudRead& event) {
  if (!read_began_) return;
  const reactor::Instant began = *std::exchange(read_began_, std::nullopt);
  read_at_ = context_.now + kReadCloudEvery;
  if (event.failure)
    return guard_.hold({.code = ReasonCode::cloud_silent, .detail = event.failure->detail});
  std::map<HostId, const ports::CloudHost*> changed;
  for (const ports::CloudHost& host : event.changed)
    changed.emplace(host.host, &host);
  for (auto& [id, host] : pool_.hosts) {
    CloudNode& node = pool_.cloud[id];
    if (!changed[id] && !node.was_read()) continue;  // added meanwhile
    if (!node.was_read()) host.limits = {};          // nobody was told that it is unschedulable
    const bool was_open = node.is_open();
    node.read(began, context_.now, changed[id]);
    set_limits(host);
    changed[id] || was_open != node.is_open() ? context_.touch_use(host) : context_.touch(host);
  }
  demand_.add(event.time, event.creations);
  set_headroom(event.time);
  guard_.release({ReasonCode::cloud_back});
}

void CloudNodes::set_headroom(Duration cloud_time) {
  std::map<std::string, std::vector<const ports::CloudHost*>> zones;
  for (const auto& [id, node] : pool_.cloud)
    if (node.was_read()) zones[node.last().zone].push_back(&node.last());
  for (const auto& [zone, hosts] : zones) {
    const Headroom headroom = demand_.headroom(cloud_time, hosts);
    for (const ports::CloudHost* host : hosts)
      if (pool_.cloud[host->host].set_headroom(headroom)) context_.touch_use(host->host);
  }
}

void CloudNodes::take(const input::CordonDone& event) {
  Host* host = pool_.find(event.host);
  if (!host || !pool_.cloud.contains(event.host)) return;
  const auto error = event.failure ? std::optional{event.failure->detail} : std::nullopt;
  if (auto line = pool_.cloud.at(event.host).call_ended(context_.now, error))
    host->actor.report(context_.host_context(), *std::move(line));
  set_limits(*host);
  if (!error) read_at_.reset();
  context_.touch_use(*host);
}

// A cloud connects the VM's ports and volumes after libvirt has finished. If that fails, it would
// probably fail for the next VM, too.
void CloudNodes::take(const input::MigrateDone& event) {
  if (!event.vm || !event.failure || event.failure->code == reactor::Errc::vanished) return;
  const auto vm = pool_.vms.find(*event.vm);
  if (vm == pool_.vms.end() || pool_.migrations.contains(event.migration)) return;
  Host& host = pool_.hosts.at(vm->second.actor.host());
  vm->second.last_error = event.failure->detail;
  context_.report(*event.vm, host.name(),
                  {ReasonCode::cloud_failed_late, {}, host.name().text, event.failure->detail});
  host.actor.quarantine(context_.now + pool_.settings.migration.quarantine);
  context_.touch_use(host);
}

void CloudNodes::set_limits(Host& host) {
  const HostLimits before = std::exchange(host.limits, pool_.cloud.at(host.name()).limits());
  const auto& why = host.limits.unschedulable;
  if (why != before.unschedulable)
    host.actor.report(context_.host_context(), why.value_or(Reason{ReasonCode::host_schedulable}));
}

// None: the cordon stays as it is. A host that has lost only its agent, or has refused to sleep,
// can still serve the cloud.
std::optional<bool> CloudNodes::wanted_cordon(const Host& host) const {
  const HostActor& actor = host.actor;
  const HostState state = actor.state();
  if (actor.in_maintenance() || state == HostState::suspending || state == HostState::asleep)
    return true;
  if (state == HostState::waking || (state != HostState::awake && !actor.connected()))
    return std::nullopt;
  return guard_.may_act() && !pool_.settings.dry_run && !host.limits.why_never_sleeps() &&
         actor.would_sleep(context_.now, pool_.settings.power);
}

void CloudNodes::reconcile(Host& host) {
  if (!pool_.settings.manager || guard_.why_not_leading() || !guard_.synced()) return;
  const auto cordon = wanted_cordon(host);
  if (!cordon || (*cordon && pool_.settings.dry_run)) return;
  if (!pool_.cloud.at(host.name()).want(*cordon)) return;
  set_limits(host);
  context_.ask(effect::Cordon{host.name(), *cordon});
}

}  // namespace actors
