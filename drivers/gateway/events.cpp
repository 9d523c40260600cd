#include "drivers/gateway/events.h"

#include <libvirt/libvirt.h>

#include <algorithm>

#include "drivers/settings.h"

namespace drivers::gateway {

// While a VM migrates, only its end is news. The rest may also come after the core has finished.
bool is_of_migration(const Message& event, bool vm_migrates) {
  if (event.procedure == proc::domain_event_callback_agent_lifecycle ||
      event.procedure == proc::domain_event_callback_job_completed)
    return vm_migrates;
  if (event.procedure != proc::domain_event_callback_lifecycle)
    return event.procedure == proc::domain_event_callback_migration_iteration;
  Decoder in{event.body};
  in.number();
  in.domain();
  const std::uint32_t kind = in.number(), detail = in.number();
  switch (kind) {
    case VIR_DOMAIN_EVENT_STOPPED:
      return detail == VIR_DOMAIN_EVENT_STOPPED_MIGRATED ||
             (vm_migrates && detail == VIR_DOMAIN_EVENT_STOPPED_FAILED);
    case VIR_DOMAIN_EVENT_SHUTDOWN: return vm_migrates && detail != VIR_DOMAIN_EVENT_SHUTDOWN_GUEST;
    case VIR_DOMAIN_EVENT_STARTED:
      return vm_migrates || detail == VIR_DOMAIN_EVENT_STARTED_MIGRATED;
    case VIR_DOMAIN_EVENT_SUSPENDED:
      return vm_migrates || detail == VIR_DOMAIN_EVENT_SUSPENDED_MIGRATED ||
             detail == VIR_DOMAIN_EVENT_SUSPENDED_POSTCOPY;
    case VIR_DOMAIN_EVENT_RESUMED:
      return vm_migrates || detail == VIR_DOMAIN_EVENT_RESUMED_MIGRATED ||
             detail == VIR_DOMAIN_EVENT_RESUMED_POSTCOPY;
    default: return vm_migrates;
  }
}

std::optional<std::uint32_t> Events::subscribe(const Message& call) {
  constexpr std::size_t kMax = 1'024;  // subscriptions, and bytes of each
  if (subscriptions_.size() >= kMax || call.body.size() > kMax) return std::nullopt;
  subscriptions_[++ids_].call = call;
  for (const HostId& host : shared_.broker.hosts())
    listen_to(host);
  return ids_;
}

bool Events::is_in_place(std::uint32_t id) const {
  const auto has_reply = [](const auto& one) { return one.second.reply.has_value(); };
  return !subscriptions_.contains(id) || std::ranges::all_of(subscriptions_.at(id).on, has_reply);
}

void Events::unsubscribe(std::uint32_t id) {
  const auto ended = subscriptions_.extract(id);
  if (!ended) return;
  for (const auto& [host, one] : ended.mapped().on)
    if (one.reply && one.reply->ok())
      const Exchange unanswered{one.exchange.link(),
                                {ended.mapped().call.procedure + 1, one.reply->body}};
}

void Events::listen_to(const HostId& host) {
  for (auto& [id, one] : subscriptions_)
    if (!one.on.contains(host)) one.on.try_emplace(host, peer_.link_to(host), one.call);
}

void Events::read_replies() {
  for (auto& [id, subscription] : subscriptions_) {
    std::erase_if(subscription.on,
                  [](const auto& one) { return one.second.exchange.link().error().has_value(); });
    for (auto& [host, one] : subscription.on)
      if (!one.reply && one.exchange.is_ready()) one.reply = one.exchange.take().value();
  }
}

void Events::poll() {
  constexpr reactor::Duration kLookForHosts{500};
  read_replies();
  if (!subscriptions_.empty() && shared_.loop.now() >= next_round_) {
    next_round_ = shared_.loop.now() + kLookForHosts;
    for (const HostId& host : shared_.broker.hosts())
      listen_to(host);
  }
  std::erase_if(held_, [this](const auto& one) {
    const bool is_due = shared_.broker.is_done(one.second.refresh);
    if (is_due) pass_on(one.first, one.second.event);
    return is_due;
  });
  for (Link& link : peer_.links())
    while (auto event = held_.contains(link.host()) ? std::nullopt : link.take_event())
      take(link.host(), *std::move(event));
}

std::optional<std::uint32_t> Events::id_for(const HostId& host, const Message& event) const {
  for (const auto& [id, one] : subscriptions_) {
    if (one.call.procedure != subscription_of(event) || !one.on.contains(host)) continue;
    const auto& reply = one.on.at(host).reply;
    if (reply && reply->ok() && reply->body == event.body.substr(0, 4)) return id;
  }
  return std::nullopt;
}

// A client answers a lifecycle event with a new list, so the core must know of the change first.
void Events::take(const HostId& host, Message event) {
  const auto id = event.program == Program::remote ? id_for(host, event) : std::nullopt;
  if (!id) return;
  event.body.replace(0, 4, Encoder{}.number(*id).take());
  const bool is_of_pool = subscription_of(event) == proc::connect_storage_pool_event_register_any;
  if (is_of_pool && Decoder{std::string_view{event.body}.substr(4)}.text() == kStatePool) return;
  if (subscription_of(event) != proc::connect_domain_event_callback_register_any)
    return host == peer_.any_host() ? peer_.send(event) : void();
  const VmId vm = Decoder{std::string_view{event.body}.substr(4)}.domain().vm;
  const auto known = shared_.broker.find(vm);
  if (is_of_migration(event, known && known->migrates)) return;
  if (event.procedure != proc::domain_event_callback_lifecycle)
    return pass_on(host, std::move(event));
  held_.emplace(host, Held{std::move(event), shared_.broker.refresh(host, vm)});
}

void Events::pass_on(const HostId& host, Message event) {
  Decoder in{event.body};
  const std::uint32_t id = in.number();
  const Domain domain = in.domain();
  const auto vm = shared_.broker.find(domain.vm);
  if (!in.ok() || (vm && vm->host != host && !vm->migrates)) return;
  event.body =
      Encoder{}.number(id).domain(shared_.directory.translate(domain)).raw(in.rest()).take();
  peer_.send(event);
}

}  // namespace drivers::gateway
