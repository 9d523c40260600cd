#include "actors/reconciler/cloud_nodes.h"

#include <utility>

namespace actors {

namespace {

constexpr Duration kReadCloudEvery{5'000}, kCloudIsSlow{30'000};

}  // namespace

void CloudNodes::tick() {
  if (!pool_.settings.cloud) return;
  if (read_began_ && context_.now - *read_began_ >= kCloudIsSlow)
    guard_.hold_for_cloud("it has been silent for 30 s");
  if (read_began_ || guard_.why_not_leading() || context_.now < read_at_) return;
  read_began_ = context_.now;
  context_.ask(effect::ReadCloud{});
}

void CloudNodes::take(const input::CloudRead& event) {
  if (!read_began_) return;
  const reactor::Instant began = *std::exchange(read_began_, std::nullopt);
  read_at_ = context_.now + kReadCloudEvery;
  if (event.failure) return guard_.hold_for_cloud(event.failure->detail);
  std::map<HostId, const ports::CloudHost*> changed;
  for (const ports::CloudHost& host : event.changed)
    changed.emplace(host.host, &host);
  for (auto& [id, host] : pool_.hosts) {
    if (!host.cloud || !(changed[id] || host.cloud->was_read())) continue;  // added meanwhile
    const bool was_open = host.cloud->is_open();
    const auto closed = host.cloud->was_read() ? host.cloud->why_closed() : std::nullopt;
    host.cloud->read(began, context_.now, changed[id]);
    report_change(host, closed);
    changed[id] || was_open != host.cloud->is_open() ? context_.touch_use(host)
                                                     : context_.touch(host);
  }
  guard_.hold_for_cloud(std::nullopt);
}

void CloudNodes::take(const input::CordonDone& event) {
  Host* host = pool_.find(event.host);
  if (!host || !host->cloud) return;
  const auto closed = host->cloud->why_closed();
  const auto error = event.failure ? std::optional{event.failure->detail} : std::nullopt;
  if (auto line = host->cloud->call_ended(context_.now, error))
    host->actor.report(context_.host_context(), *std::move(line));
  report_change(*host, closed);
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

void CloudNodes::report_change(const Host& host, const std::optional<Reason>& closed_before) {
  const auto closed = host.cloud->why_closed();
  if (closed != closed_before)
    host.actor.report(context_.host_context(), closed.value_or(Reason{ReasonCode::cloud_open}));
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
  return guard_.may_act() && !pool_.settings.dry_run && !host.cloud->why_never_sleeps() &&
         actor.would_sleep(context_.now, pool_.settings.power);
}

void CloudNodes::reconcile(Host& host) {
  if (!host.cloud || guard_.why_not_leading() || !guard_.synced()) return;
  const auto cordon = wanted_cordon(host);
  if (!cordon || (*cordon && pool_.settings.dry_run)) return;
  if (host.cloud->want(*cordon)) context_.ask(effect::Cordon{host.name(), *cordon});
}

}  // namespace actors
