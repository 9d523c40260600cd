// The reads about hosts, storage, networks, filters and secrets.
//
// Each host has these for itself, and only some hosts may have a certain one. So lists are merged,
// and a client hears "not found" only if no host has the object, also none that sleeps. Terraform
// would otherwise make it again.
#include <algorithm>

#include "drivers/gateway/call.h"

namespace drivers::gateway {

using reactor::Errc;
using reactor::Unit;

namespace {

constexpr reactor::Duration kHostCatchesUp{10'000}, kHostWithoutMountAnswers{5'000};
constexpr std::size_t kMaxRemembered = 1'024;

// A client that only reads must not get an answer that a host would have refused to give it.
std::string key_of(const Message& call, const Peer& peer) {
  return Encoder{}.number(peer.is_read_only() ? 1 : 0).number(call.procedure).raw(call.body).take();
}

// Of the hosts that say no, the client hears the one that has come nearest to the object: it has
// it, but not active; it has the active storage pool; it has the storage pool.
int nearness_of(const Message& no) {
  if (no.ok()) return 4;
  const Fault fault = fault_in(no);
  if (fault.code == VIR_ERR_NO_STORAGE_VOL) return 3;
  if (fault.code == VIR_ERR_OPERATION_INVALID) return 2;
  return lacks_driver(fault) ? 0 : 1;
}

}  // namespace

// Only if all hosts sleep, and nobody has asked this before, a host must wake. A change needs a
// real answer.
Call::Reply Call::read_host(Message call) {
  for (const auto end = now() + kRetryFor;;) {
    auto hosts = co_await hosts_for(call);
    const bool all_sleep = hosts.ok() && hosts.value().empty();
    if (all_sleep && !changes_something(procedure_.route) &&
        shared_.last_answers.contains(key_of(call, peer_)))
      co_return shared_.last_answers.at(key_of(call, peer_));
    if (all_sleep) {
      const auto woken = co_await wake(absent_owner(call).value_or(HostId{}));
      if (!woken.ok()) co_return failure(woken.error());
      hosts = co_await hosts_for(call);
    }
    if (!hosts.ok()) co_return failure(hosts.error());
    auto list = MergedList::for_call(call);
    Attempt asking =
        list ? ask_for_lists(hosts.value(), *list) : ask_until_found(hosts.value(), call);
    auto reply = co_await std::move(asking);
    if (reply.ok()) {
      remember(call, reply.value());
      co_return std::move(reply).value();
    }
    if (now() >= end || reply.error().code == Errc::refused) co_return failure(reply.error());
    co_await wait(kRetryPause);
  }
}

reactor::Task<reactor::Result<Call::Hosts>> Call::hosts_for(Message call) {
  co_await await_backlog();
  const std::string key = volume_of(call);
  if (const auto owner = owner_of_volume(key)) {
    if (!broker_.uri_of(*owner).ok())
      if (const auto woken = co_await wake(*owner); !woken.ok()) co_return woken.error();
    co_return Hosts{*owner};
  }
  Hosts out = hosts_of_volume(key);
  std::erase_if(out, [this](const HostId& host) { return !broker_.uri_of(host).ok(); });
  if (const auto any = peer_.any_host()) out.push_back(*any);
  out.append_range(broker_.hosts());
  std::set<HostId> seen;
  std::erase_if(out, [&seen](const HostId& host) { return !seen.insert(host).second; });
  co_return out;
}

// A host that lacks the mount or the driver has no say. Any other error may hide the object.
Call::Attempt Call::ask_until_found(Hosts hosts, Message call) {
  reactor::Result<Message> no = reactor::Error{Errc::unreachable, "no host is awake"};
  std::optional<reactor::Result<Message>> doubt;
  for (const HostId& host : hosts) {
    const auto reply = co_await read_on(host, call);
    const bool has_no_say =
        reply.ok() ? lacks_driver(fault_in(reply.value())) : reply.error().code == Errc::refused;
    if (has_no_say) {
      if (!no.ok()) no = reply;
    } else if (!reply.ok()) {
      doubt = reply;
    } else if (!says_no(call, reply.value())) {
      co_return reply;
    } else {
      if (!no.ok() || nearness_of(reply.value()) > nearness_of(no.value())) no = reply;
      if (fault_in(reply.value()).code != VIR_ERR_NO_STORAGE_VOL || hosts.size() == 1) continue;
      const bool is_final = co_await speaks_for_all(host, call);
      if (is_final) co_return reply;
    }
  }
  if (doubt) co_return *doubt;
  const auto absent = no.ok() && !no.value().ok() ? absent_owner(call) : std::nullopt;
  if (!absent || std::ranges::contains(hosts, *absent)) co_return no;
  co_return co_await ask_absent_owner(*absent, call);
}

Call::Attempt Call::ask_absent_owner(HostId host, Message call) {
  const auto woken = co_await wake(host);
  if (!woken.ok())
    co_return failure(VIR_ERR_OPERATION_FAILED,
                      "only " + host.text + " may have this, but " + woken.error().detail);
  co_return co_await read_on(host, call);
}

// A list wakes no host, and a host that fails costs only its own part of it.
Call::Attempt Call::ask_for_lists(Hosts hosts, MergedList list) {
  reactor::Result<Message> without_list = reactor::Error{Errc::unreachable, "no host is awake"};
  bool has_list = false;
  for (const HostId& host : hosts) {
    auto reply = co_await read_on(host, list.question());
    if (!reply.ok() || !reply.value().ok()) {
      if (!without_list.ok()) without_list = std::move(reply);
      continue;
    }
    list.add(reply.value());
    const bool is_first = !std::exchange(has_list, true);
    if (!is_first || hosts.size() == 1 || procedure_.route != Route::volume_read) continue;
    const bool is_complete = co_await speaks_for_all(host, list.question());
    if (is_complete) break;
  }
  if (has_list) co_return list.reply();
  co_return without_list;
}

Call::Attempt Call::read_on(HostId host, Message call) {
  if (const auto refusal = co_await why_not_ask(host, call)) co_return *refusal;
  const Route route = procedure_of(call).route;
  if (route == Route::volume_read || route == Route::volume_lookup)
    co_await refresh_for(host, call);
  auto reply = co_await ask_by_name(host, std::move(call), limit_on(host));
  if (reply.ok() && procedure_.route == Route::volume_lookup)
    note_volume(host, reply.value(), false);
  answered_by_ = host;
  co_return reply;
}

// The last report of a host may name an object that a client has removed since.
std::optional<HostId> Call::absent_owner(const Message& call) const {
  const std::string key = volume_of(call);
  const ObjectName object = object_of(call);
  Hosts hosts;
  if (key.starts_with('/')) hosts = users_of(key);
  if (!key.empty())
    hosts.append_range(holders_of(key));
  else if (object.kind == Object::pool || object.kind == Object::network)
    hosts = broker_.hosts_with_object(object.name, object.kind == Object::pool);
  const Hosts awake = broker_.hosts();
  for (const HostId& host : hosts)
    if (!std::ranges::contains(awake, host) &&
        (!key.empty() || !shared_.backlog.concerns(host, object)))
      return host;
  return std::nullopt;
}

reactor::Task<reactor::Result<HostId>> Call::wake(HostId host) {
  release();
  const Claim claim{.kind = Claim::Kind::host, .host = std::move(host)};
  const auto grant = co_await acquire(claim);
  if (!grant.ok()) co_return grant.error();
  co_await await_backlog();
  co_return grant.value().host;
}

Call::Step Call::await_backlog() {
  for (const auto end = now() + kHostCatchesUp; shared_.backlog.is_catching_up() && now() < end;)
    co_await reactor::kNextPoll;
  co_return Unit{};
}

// After its refresh, a client expects all hosts to know the new files.
void Call::remember(const Message& call, const Message& reply) {
  constexpr std::size_t kMaxBytes = 64 << 10;
  if (call.procedure == proc::storage_pool_refresh && !peer_.is_read_only())
    ++shared_.volume_changes;
  if (!reply.ok() || call.procedure == proc::secret_get_value ||
      call.body.size() + reply.body.size() > kMaxBytes)
    return;
  if (shared_.last_answers.size() >= kMaxRemembered)
    shared_.last_answers.erase(std::prev(shared_.last_answers.end()));
  shared_.last_answers[key_of(call, peer_)] = reply;
}

// Terraform's state has the UUIDs of the host that it once used.
Call::Reply Call::find_by_uuid() {
  const VmId uuid = Decoder{request_.body}.uuid();
  const auto name = broker_.object_name(uuid.text());
  if (!name) co_return co_await read_host(request_);
  const Message by_name = Encoder{}.text(*name).call(
      request_.procedure == proc::network_lookup_by_uuid ? proc::network_lookup_by_name
                                                         : proc::storage_pool_lookup_by_name);
  Message reply = co_await read_host(by_name);
  if (reply.ok()) reply = Encoder{}.text(*name).uuid(uuid).reply();
  co_return reply;
}

reactor::Duration Call::limit_on(const HostId& host) const {
  return broker_.missing_mounts(host).empty() ? kHostAnswers : kHostWithoutMountAnswers;
}

ObjectCalls Call::objects_on(const HostId& host) {
  events_.listen_to(host);
  return {shared_.loop, peer_.link_to(host), limit_on(host)};
}

Call::Attempt Call::ask_by_name(HostId host, Message call, std::optional<reactor::Duration> limit) {
  if (!has_name(procedure_of(call).object)) co_return co_await ask(host, std::move(call), limit);
  constexpr std::chrono::days kCopyTakes{7};  // of a volume
  ObjectCalls there = objects_on(host);
  co_return co_await there.ask(std::move(call), limit.value_or(kCopyTakes));
}

}  // namespace drivers::gateway
