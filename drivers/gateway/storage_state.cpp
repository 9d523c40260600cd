// What a host knows of a storage pool: whether it has the mount, whether the others share it, and
// whether it has seen the volumes that others have made.
#include <libvirt/libvirt.h>

#include "actors/base/text.h"
#include "drivers/gateway/call.h"
#include "drivers/xml/node_text.h"

namespace drivers::gateway {

using reactor::Unit;

namespace {

constexpr reactor::Duration kStorageTimeout{30'000}, kRefreshLasts{30'000};

/// With a slash at its end. Empty: this storage pool has none.
std::string folder_of(const std::string& pool) {
  const auto targets = xml::texts_at(pool, "pool/target/path/text()");
  return targets.empty() ? "" : targets.front() + '/';
}

}  // namespace

// Such a host would call each volume deleted, and would make a new one on its own disk. If it does
// not even tell the folder of a storage pool, its libvirt hangs on that mount.
reactor::Task<std::optional<reactor::Error>> Call::why_not_ask(HostId host, Message call) {
  const std::vector<std::string> mounts = broker_.missing_mounts(host);
  if (mounts.empty()) co_return std::nullopt;
  std::string path = volume_of(call) + '/';
  if (procedure_of(call).object == Object::pool) {
    ObjectCalls there = objects_on(host);
    const auto definition = co_await there.definition_of(object_of(call));
    path = definition.ok() ? folder_of(definition.value()) : mounts.front() + '/';
  }
  for (const std::string& mount : mounts)
    if (path.starts_with(mount + '/'))
      co_return reactor::Error{reactor::Errc::refused,
                               host.text + " lacks its mount " + actors::in_quotes(mount) +
                                   ", so it knows nothing of this storage; repair the mount, or "
                                   "type `nemuri wake HOST` for a host that has it"};
  co_return std::nullopt;
}

// By its folder, libvirt finds only a storage pool that is active.
reactor::Task<std::string> Call::pool_on(HostId host, Message call) {
  const Object object = procedure_of(call).object;
  std::string first = Decoder{call.body}.text();
  if (object == Object::pool || object == Object::volume) co_return first;
  if (!first.starts_with('/')) co_return std::string{};
  const Message lookup = Encoder{}
                             .text(first.substr(0, first.rfind('/')))
                             .call(proc::storage_pool_lookup_by_target_path);
  const auto pool = co_await ask(host, lookup, limit_on(host));
  co_return pool.ok() && pool.value().ok() ? Decoder{pool.value().body}.text() : std::string{};
}

reactor::Task<bool> Call::speaks_for_all(HostId host, Message call) {
  constexpr auto kOnServer =
      "pool/@type[.='netfs' or .='rbd' or .='gluster' or starts-with(., 'iscsi')]";
  const ObjectName pool{Object::pool, co_await pool_on(host, call)};
  ObjectCalls there = objects_on(host);
  const auto definition = co_await there.definition_of(pool);
  co_return definition.ok() && (!xml::texts_at(definition.value(), kOnServer).empty() ||
                                broker_.is_shared(folder_of(definition.value())));
}

// A refresh expires, because a libvirt that has restarted before its mount came has an empty list.
// A client that only reads cannot refresh.
bool Call::is_fresh(const HostId& host, const std::string& pool) const {
  const auto& all = shared_.refreshes[host];
  const auto last = all.find(pool);
  return peer_.is_read_only() ||
         (last != all.end() && last->second.volume_changes == shared_.volume_changes &&
          now() < last->second.at + kRefreshLasts);
}

// libvirt refuses a refresh while it builds a volume. The next call then tries again. The key of a
// network disk does not tell its storage pool.
Call::Step Call::refresh_for(HostId host, Message call) {
  if (is_fresh(host, "")) co_return Unit{};
  const std::int64_t changes = shared_.volume_changes;
  const std::string pool = co_await pool_on(host, call);
  if (pool.empty() && !volume_of(call).starts_with('/') && broker_.missing_mounts(host).empty())
    co_await refresh_volumes(host);
  if (pool.empty() || is_fresh(host, pool)) co_return Unit{};
  const Message refresh = Encoder{}.text(pool).uuid({}).number(0).call(proc::storage_pool_refresh);
  const auto done = co_await ask_by_name(host, refresh, kStorageTimeout);
  if (done.ok() && done.value().ok()) shared_.refreshes[host][pool] = {changes, now()};
  co_return Unit{};
}

Call::Step Call::refresh_volumes(HostId host) {
  if (is_fresh(host, "")) co_return Unit{};
  const std::int64_t changes = shared_.volume_changes;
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
  if (complete) shared_.refreshes[host] = {{"", {changes, now()}}};
  co_return Unit{};
}

}  // namespace drivers::gateway
