// The calls about hosts, storage, networks, filters and secrets.
#include <libvirt/libvirt.h>

#include <algorithm>

#include "actors/base/text.h"
#include "drivers/gateway/call.h"
#include "drivers/xml/edits.h"

namespace drivers::gateway {

using reactor::Unit;

namespace {

constexpr reactor::Duration kStorageTimeout{30'000}, kHostAnswers{120'000};
constexpr std::size_t kMaxRemembered = 1'024;  // answers, and volumes

std::string key_of(const Message& call) {
  return Encoder{}.number(call.procedure).raw(call.body).take();
}

/// "POOL/NAME", and the volume's key. That is its path, unless it is a network disk.
std::pair<std::string, std::string> volume_in(const Message& message) {
  Decoder in{message.body};
  const std::string pool = in.text(), name = in.text();
  return {pool + '/' + name, in.text()};
}

// The host lacks the object, or has it in this state already. A shared folder is deleted only once.
bool needs_no_change(const Message& call, const Fault& fault) {
  constexpr auto kCodes =
      std::to_array<std::uint32_t>({VIR_ERR_OK, VIR_ERR_OPERATION_INVALID, VIR_ERR_NO_STORAGE_POOL,
                                    VIR_ERR_NO_NETWORK, VIR_ERR_NO_NWFILTER, VIR_ERR_NO_SECRET});
  return call.procedure == proc::pool_delete || std::ranges::count(kCodes, fault.code) > 0;
}

void set_uuid(Message& definition, const VmId& uuid) {
  Decoder in{definition.body};
  const std::string text = xml::replace_uuid(in.text(), uuid.text());
  definition.body = Encoder{}.text(text).raw(in.rest()).take();
}

VmId uuid_in(const Message& reply, Object object) {
  Decoder in{reply.body};
  if (lookup_of(object)) in.text();  // a secret has no name
  return in.uuid();
}

}  // namespace

// Only its maker may have a new volume.
std::optional<HostId> Call::host_for_call() {
  const auto made =
      shared_.made.find(procedure_.object == Object::volume ? volume_in(request_).first : "");
  if (made != shared_.made.end() && broker_.uri_of(made->second.host).ok())
    return made->second.host;
  return peer_.any_host();
}

// Only if all hosts sleep, and nobody has asked this before, a host must wake.
Call::Reply Call::read_host() {
  for (const auto end = now() + kRetryFor;;) {
    auto host = host_for_call();
    if (!host && shared_.last_answers.contains(key_of(request_)))
      co_return shared_.last_answers.at(key_of(request_));
    if (!host) {
      release();
      const Claim any{Claim::Kind::host};
      const auto grant = co_await acquire(any);
      if (!grant.ok()) co_return failure(grant.error());
      host = grant.value().hosts.front();
      outcome_.reset();
    }
    if (procedure_.route == Route::volume_read) co_await refresh_volumes(*host);
    auto reply = co_await ask_by_name(*host, kHostAnswers);
    if (reply.ok()) {
      remember(reply.value());
      co_return std::move(reply).value();
    }
    if (now() >= end) co_return failure(reply.error());
    co_await wait(kRetryPause);
  }
}

// After its refresh, a client expects all hosts to know the new files.
void Call::remember(const Message& reply) {
  constexpr std::size_t kMaxBytes = 64 << 10;
  if (request_.procedure == proc::pool_refresh) ++shared_.volume_changes;
  if (!reply.ok() || request_.procedure == proc::secret_value ||
      request_.body.size() + reply.body.size() > kMaxBytes)
    return;
  if (shared_.last_answers.size() >= kMaxRemembered)
    shared_.last_answers.erase(std::prev(shared_.last_answers.end()));
  shared_.last_answers[key_of(request_)] = reply;
}

Call::Reply Call::change_volume() {
  const Claim claim{.kind = Claim::Kind::host, .host = host_for_call().value_or(HostId{})};
  const auto grant = co_await acquire(claim);
  if (!grant.ok()) co_return failure(grant.error());
  const HostId host = grant.value().hosts.front();
  co_await refresh_volumes(host);
  Message reply = co_await forward(host);
  if (request_.procedure == proc::download) co_return reply;
  if (shared_.refreshed_at[host] == shared_.volume_changes++) ++shared_.refreshed_at[host];
  shared_.last_answers.clear();
  if (shared_.made.size() >= kMaxRemembered) shared_.made.clear();
  const auto volume = volume_in(reply);
  if (reply.ok() && procedure_.object == Object::pool && volume.second.starts_with('/') &&
      reply.body.size() < PATH_MAX)
    shared_.made[volume.first] = shared_.made[volume.second] = {host, volume.second};
  co_return reply;
}

// A VM can move only to hosts that have its storage pools, networks and secrets. The first host
// decides whether the call is valid, and gives a new object its UUID.
Call::Reply Call::change_all_hosts() {
  const Claim claim{Claim::Kind::all_hosts};
  const auto grant = co_await acquire(claim);
  if (!grant.ok()) co_return failure(grant.error());
  std::vector<HostId> others = grant.value().hosts;
  const HostId first = peer_.any_host().value_or(others.front());
  std::erase(others, first);
  Message reply = co_await forward(first);
  shared_.last_answers.clear();
  if (!reply.ok()) co_return reply;
  if (procedure_.route == Route::shared_define)
    set_uuid(request_, uuid_in(reply, procedure_.object));
  std::string failures;
  for (const HostId& host : others) {
    const auto there = co_await ask_by_name(host, kHostAnswers);
    const Fault fault = fault_in(there.ok() ? there.value() : failure(there.error()));
    if (!needs_no_change(request_, fault))
      failures += "; not on " + host.text + ": " + actors::in_quotes(fault.text);
  }
  co_return failures.empty()
      ? reply
      : failure(VIR_ERR_OPERATION_FAILED,
                "done on " + first.text + failures + "; repeat it with virsh there");
}

// libvirt finds a storage pool or a network by its UUID. Where people have defined it on each host,
// only its name is the same. A definition without a UUID is meant to be new.
Call::Attempt Call::ask_by_name(HostId host, std::optional<reactor::Duration> limit) {
  Message call = request_;
  Decoder in{request_.body};
  const bool defines = procedure_.route == Route::shared_define;
  if (lookup_of(procedure_.object) && (!defines || call.body.find("<uuid>") != std::string::npos)) {
    const std::string name = defines ? xml::name_in(in.text()) : in.text();
    const Message lookup = Encoder{}.text(name).call(*lookup_of(procedure_.object));
    auto found = co_await ask(host, lookup, kHostAnswers);
    if (!found.ok() || (!found.value().ok() && !defines)) co_return found;
    const VmId uuid = uuid_in(found.value(), procedure_.object);
    in.uuid();
    if (!defines) call.body = Encoder{}.text(name).uuid(uuid).raw(in.rest()).take();
    if (defines && found.value().ok()) set_uuid(call, uuid);
  }
  co_return co_await ask(host, call, limit);
}

// libvirt refuses a refresh while it builds a volume. The next call then tries again.
Call::Step Call::refresh_volumes(HostId host) {
  const std::int64_t changes = shared_.volume_changes;
  if (shared_.refreshed_at[host] == changes || peer_.open_flags != 0) co_return Unit{};
  const Message list =
      Encoder{}.number(1).number(VIR_CONNECT_LIST_STORAGE_POOLS_ACTIVE).call(proc::list_pools);
  const reactor::Instant end = now() + kStorageTimeout;
  const auto pools = co_await ask(host, list, kStorageTimeout);
  if (!pools.ok() || !pools.value().ok()) co_return Unit{};
  Decoder in{pools.value().body};
  bool complete = true;
  for (std::uint32_t left = in.number(); left > 0 && in.ok() && now() < end; --left) {
    const Message refresh =
        Encoder{}.text(in.text()).uuid(in.uuid()).number(0).call(proc::pool_refresh);
    const auto done = co_await ask(host, refresh, end - now());
    if (!done.ok()) co_return Unit{};
    complete = complete && done.value().ok();
  }
  if (complete) shared_.refreshed_at[host] = changes;
  co_return Unit{};
}

}  // namespace drivers::gateway
