// The calls about hosts, storage, networks, filters and secrets.
#include <libvirt/libvirt.h>

#include <algorithm>

#include "actors/base/text.h"
#include "drivers/gateway/call.h"
#include "drivers/xml/edits.h"
#include "drivers/xml/node_text.h"

namespace drivers::gateway {

using reactor::Unit;

namespace {

constexpr reactor::Duration kStorageTimeout{30'000}, kHostAnswers{120'000}, kRefreshLasts{30'000};
constexpr std::size_t kMaxRemembered = 1'024, kMaxVolumes = 16'384;

// A client that only reads must not get an answer that a host would have refused to give it.
std::string key_of(const Message& call, const Peer& peer) {
  return Encoder{}.number(peer.is_read_only() ? 1 : 0).number(call.procedure).raw(call.body).take();
}

/// "POOL/NAME", and the volume's key. That is its path, unless it is a network disk.
std::pair<std::string, std::string> volume_in(const Message& message) {
  Decoder in{message.body};
  const std::string pool = in.text(), name = in.text();
  return {pool + '/' + name, in.text()};
}

std::string pool_and_name(const Message& lookup) {
  Decoder in{lookup.body};
  const std::string pool = in.text();
  in.uuid();
  return pool + '/' + in.text();
}

/// The hosts of the VMs that may name this path or POOL/NAME.
std::vector<HostId> hosts_that_use(const actors::ports::Broker& broker, const std::string& key) {
  const std::string name = key.substr(key.rfind('/') + 1);
  const std::string as_file = (key.starts_with('/') ? "'" + key : '/' + name) + "'",
                    as_volume = "volume='" + name + "'";
  std::vector<HostId> out;
  for (const auto& [id, kept] : broker.definitions().all())
    if (kept.xml.contains(as_file) || kept.xml.contains(as_volume))
      if (const auto vm = broker.find(id)) out.push_back(vm->host);
  return out;
}

// The host lacks the object, or has it in this state already. A shared folder is deleted only once.
bool needs_no_change(const Message& call, const Fault& fault) {
  constexpr auto kCodes =
      std::to_array<std::uint32_t>({VIR_ERR_OK, VIR_ERR_OPERATION_INVALID, VIR_ERR_NO_STORAGE_POOL,
                                    VIR_ERR_NO_NETWORK, VIR_ERR_NO_NWFILTER, VIR_ERR_NO_SECRET});
  return call.procedure == proc::storage_pool_delete || std::ranges::count(kCodes, fault.code) > 0;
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

// Chooses an awake host that has the call's storage. A volume may be local, so the host on which it
// was last seen comes first.
reactor::Task<reactor::Result<std::optional<HostId>>> Call::host_for_call() {
  std::vector<HostId> hosts;
  const auto seen =
      shared_.volumes.find(procedure_.object == Object::volume ? volume_in(request_).first : "");
  if (seen != shared_.volumes.end() && broker_.uri_of(seen->second.host).ok())
    hosts.push_back(seen->second.host);
  if (const auto any = peer_.any_host()) hosts.push_back(*any);
  hosts.append_range(broker_.hosts());
  std::optional<reactor::Error> refusal;
  for (const HostId& host : hosts) {
    refusal = co_await why_not_ask(host);
    if (!refusal) co_return std::optional{host};
  }
  if (refusal) co_return *refusal;
  co_return std::optional<HostId>{};
}

// Such a host would call each volume deleted, and would make a new one on its own disk.
reactor::Task<std::optional<reactor::Error>> Call::why_not_ask(HostId host) {
  const std::vector<std::string> mounts = broker_.missing_mounts(host);
  if (mounts.empty()) co_return std::nullopt;
  std::string path;
  if (procedure_.object == Object::volume) {
    path = volume_in(request_).second;
  } else if (procedure_.object == Object::pool) {
    const auto definition = co_await definition_of_pool(host);
    if (!definition.ok()) co_return definition.error();
    for (std::string& target : xml::texts_at(definition.value(), "pool/target/path/text()"))
      path = std::move(target);
  } else if (procedure_.route == Route::volume_lookup) {
    path = Decoder{request_.body}.text();
  }
  path += '/';
  for (const std::string& mount : mounts)
    if (path.starts_with(mount + '/'))
      co_return reactor::Error{reactor::Errc::refused,
                               host.text + " lacks its mount " + actors::in_quotes(mount) +
                                   ", so it knows nothing of this storage; repair the mount, or "
                                   "type `nemuri wake HOST` for a host that has it"};
  co_return std::nullopt;
}

reactor::Task<reactor::Result<std::string>> Call::definition_of_pool(HostId host) {
  Decoder in{request_.body};
  const std::string name = in.text();
  const Message call =
      Encoder{}.text(name).uuid(in.uuid()).number(0).call(proc::storage_pool_get_xml_desc);
  const auto reply = co_await ask_by_name(host, call, kHostAnswers);
  if (!reply.ok()) co_return reply.error();
  co_return reply.value().ok() ? Decoder{reply.value().body}.text() : std::string{};
}

// Only if all hosts sleep, and nobody has asked this before, a host must wake.
Call::Reply Call::read_host(Message call) {
  for (const auto end = now() + kRetryFor;;) {
    const auto chosen = co_await host_for_call();
    if (!chosen.ok()) co_return failure(chosen.error());
    std::optional<HostId> host = chosen.value();
    if (!host && shared_.last_answers.contains(key_of(call, peer_)))
      co_return shared_.last_answers.at(key_of(call, peer_));
    if (!host) {
      release();
      const Claim any{Claim::Kind::host};
      const auto grant = co_await acquire(any);
      if (!grant.ok()) co_return failure(grant.error());
      host = grant.value().hosts.front();
      outcome_.reset();
      if (const auto refusal = co_await why_not_ask(*host)) co_return failure(*refusal);
    }
    if (procedure_.route == Route::volume_read || procedure_.route == Route::volume_lookup)
      co_await refresh_volumes(*host);
    auto reply = co_await ask_by_name(*host, call, kHostAnswers);
    if (reply.ok()) {
      remember(call, reply.value());
      co_return std::move(reply).value();
    }
    if (now() >= end) co_return failure(reply.error());
    co_await wait(kRetryPause);
  }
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

// If Terraform misses a volume, it replaces the volume and its VM. It asks by path. So one host's
// "no" to a local path is not the answer, and the host of the volume's VM even wakes for it.
Call::Reply Call::find_volume() {
  const bool by_path = procedure_.object != Object::pool;
  const std::string key = by_path ? Decoder{request_.body}.text() : pool_and_name(request_);
  if (broker_.is_shared(key)) co_return co_await read_host(request_);
  const std::vector<HostId> users = hosts_that_use(broker_, key);
  std::vector<HostId> hosts = users;
  if (shared_.volumes.contains(key)) hosts.push_back(shared_.volumes.at(key).host);
  if (const auto any = peer_.any_host()) hosts.push_back(*any);
  if (by_path) std::ranges::copy(broker_.hosts(), std::back_inserter(hosts));
  std::set<HostId> asked;
  std::optional<Message> doubt;
  for (const HostId& host : hosts) {
    if (!broker_.uri_of(host).ok() || !asked.insert(host).second) continue;
    const auto reply = co_await find_volume_on(host);
    if (reply.ok() && reply.value().ok()) co_return reply.value();
    if (!reply.ok() && std::ranges::count(users, host) > 0) doubt = failure(reply.error());
  }
  if (doubt) co_return *doubt;
  if (!by_path || users.empty() || asked.contains(users.front()))
    co_return co_await read_host(request_);
  const Claim claim{.kind = Claim::Kind::host, .host = users.front()};
  const auto grant = co_await acquire(claim);
  if (!grant.ok()) co_return failure(grant.error());
  const auto reply = co_await find_volume_on(claim.host);
  co_return reply.ok() ? reply.value() : failure(reply.error());
}

Call::Attempt Call::find_volume_on(HostId host) {
  if (const auto refusal = co_await why_not_ask(host)) co_return *refusal;
  co_await refresh_volumes(host);
  auto reply = co_await ask_by_name(host, request_, kHostAnswers);
  if (reply.ok()) note_volume(host, reply.value());
  co_return reply;
}

// This decides which host gets a later change of the volume. So a monitor's lookup does not count.
void Call::note_volume(const HostId& host, const Message& reply) {
  if (peer_.role() == ClientRole::monitor) return;
  const auto [name, path] = volume_in(reply);
  if (!reply.ok() || !path.starts_with('/') || reply.body.size() > PATH_MAX) return;
  if (shared_.volumes.size() >= kMaxVolumes) shared_.volumes.clear();
  shared_.volumes[name] = shared_.volumes[path] = {host, path};
}

// A build or a deletion would format the disks of all hosts, and the client has seen only one.
reactor::Task<bool> Call::is_on_local_devices(HostId host) {
  std::string definition = Decoder{request_.body}.text();
  if (procedure_.route == Route::shared_change) {
    const auto kept = co_await definition_of_pool(host);
    if (!kept.ok()) co_return true;
    definition = kept.value();
  }
  co_return !xml::texts_at(definition, "pool/@type[.='fs' or .='disk' or .='logical' or .='zfs']")
      .empty();
}

Call::Reply Call::change_volume() {
  const auto chosen = co_await host_for_call();
  if (!chosen.ok()) co_return failure(chosen.error());
  const Claim claim{.kind = Claim::Kind::host, .host = chosen.value().value_or(HostId{})};
  const auto grant = co_await acquire(claim);
  if (!grant.ok()) co_return failure(grant.error());
  const HostId host = grant.value().hosts.front();
  if (const auto refusal = co_await why_not_ask(host)) co_return failure(*refusal);
  co_await refresh_volumes(host);
  Message reply = co_await forward(host);
  if (request_.procedure == proc::storage_vol_download) co_return reply;
  std::int64_t& seen_by_host = shared_.refreshes[host].volume_changes;
  if (seen_by_host == shared_.volume_changes) ++seen_by_host;
  ++shared_.volume_changes;
  shared_.last_answers.clear();
  if (procedure_.object == Object::pool) note_volume(host, reply);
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
  bool is_local = false;
  if (procedure_.object == Object::pool) is_local = co_await is_on_local_devices(first);
  if (is_local)
    co_return failure(
        VIR_ERR_OPERATION_UNSUPPORTED,
        "this storage pool may be on the disks of a single host; use virsh on that host");
  Message reply = co_await forward(first);
  shared_.last_answers.clear();
  if (!reply.ok()) co_return reply;
  if (procedure_.route == Route::shared_define)
    set_uuid(request_, uuid_in(reply, procedure_.object));
  std::string failures;
  for (const HostId& host : others) {
    const auto there = co_await ask_by_name(host, request_, kHostAnswers);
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
Call::Attempt Call::ask_by_name(HostId host, Message call, std::optional<reactor::Duration> limit) {
  Decoder in{call.body};
  const bool defines = procedure_.route == Route::shared_define;
  if (lookup_of(procedure_.object) && (!defines || call.body.contains("<uuid>"))) {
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

// libvirt refuses a refresh while it builds a volume. The next call then tries again. A refresh
// also expires, because a libvirt that has restarted before its mount came has an empty list.
Call::Step Call::refresh_volumes(HostId host) {
  const std::int64_t changes = shared_.volume_changes;
  const Shared::Refresh last = shared_.refreshes[host];
  const bool is_fresh = last.volume_changes == changes && now() < last.at + kRefreshLasts;
  if (is_fresh || peer_.is_read_only()) co_return Unit{};
  const Message list = Encoder{}
                           .number(1)
                           .number(VIR_CONNECT_LIST_STORAGE_POOLS_ACTIVE)
                           .call(proc::connect_list_all_storage_pools);
  const reactor::Instant end = now() + kStorageTimeout;
  const auto pools = co_await ask(host, list, kStorageTimeout);
  if (!pools.ok() || !pools.value().ok()) co_return Unit{};
  Decoder in{pools.value().body};
  bool complete = broker_.missing_mounts(host).empty();
  for (std::uint32_t left = in.number(); left > 0 && in.ok() && now() < end; --left) {
    const Message refresh =
        Encoder{}.text(in.text()).uuid(in.uuid()).number(0).call(proc::storage_pool_refresh);
    const auto done = co_await ask(host, refresh, end - now());
    if (!done.ok()) co_return Unit{};
    complete = complete && done.value().ok();
  }
  if (complete) shared_.refreshes[host] = {changes, now()};
  co_return Unit{};
}

}  // namespace drivers::gateway
