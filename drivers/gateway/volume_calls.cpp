// Finds the host for a call about a volume. A volume may be local, and hosts may have different
// files at one path.
#include <algorithm>

#include "actors/base/text.h"
#include "drivers/gateway/call.h"
#include "drivers/xml/node_text.h"

namespace drivers::gateway {

namespace {

constexpr std::size_t kMaxVolumes = 16'384;

/// "POOL/NAME", and the volume's key. That is its path only for a file or a partition.
std::pair<std::string, std::string> volume_in(const Message& message) {
  Decoder in{message.body};
  const std::string pool = in.text(), name = in.text();
  return {pool + '/' + name, in.text()};
}

/// The end that the path of this volume must have. `key` is a path, or POOL/NAME.
std::string end_of_path(const std::string& key) {
  return key.starts_with('/') ? key : '/' + key.substr(key.rfind('/') + 1);
}

/// The folder of a path, or the POOL of POOL/NAME, with the slash.
std::string before_name(const std::string& key) {
  return key.substr(0, key.rfind('/') + 1);
}

}  // namespace

Call::Hosts Call::users_of(const std::string& key, const std::string& name) const {
  if (key.empty() || broker_.is_shared(key)) return {};
  const std::string as_file = (key.starts_with('/') ? "'" : "") + end_of_path(key) + "'";
  std::string as_volume = "volume='" + key.substr(key.rfind('/') + 1) + "'";
  if (!name.empty()) as_volume = "pool='" + name.substr(0, name.find('/')) + "' " + as_volume;
  Hosts out;
  for (const auto& [id, kept] : broker_.definitions().all())
    if (kept.xml.contains(as_file) || kept.xml.contains(as_volume))
      if (const auto vm = broker_.find(id)) out.push_back(vm->host);
  return out;
}

Call::Hosts Call::holders_of(const std::string& key) const {
  return broker_.hosts_with_volume(end_of_path(key));
}

// `virsh undefine --remove-all-storage` looks a volume up, removes its VM, and only then deletes
// the volume. So a change goes first to the host on which the client has found the volume.
Call::Hosts Call::hosts_of_volume(const std::string& key) const {
  if (key.empty() || broker_.is_shared(key)) return {};
  Hosts out = users_of(key);
  if (const auto seen = shared_.volumes.find(key); seen != shared_.volumes.end())
    out.insert(procedure_.route == Route::volume_lookup ? out.end() : out.begin(),
               seen->second.host);
  out.append_range(holders_of(key));
  return out;
}

// Each host on which a VM has run keeps an old file with its UEFI variables.
std::optional<HostId> Call::owner_of_volume(const std::string& key) const {
  if (key.empty() || broker_.is_shared(key)) return std::nullopt;
  const std::string end = end_of_path(key);
  const auto is_it = [&](const std::string& path) { return path.ends_with(end); };
  for (const auto& [id, kept] : broker_.definitions().all())
    if (std::ranges::any_of(kept.summary.state_files, is_it))
      if (const auto vm = broker_.find(id)) return vm->host;
  const Hosts users = key.starts_with('/') ? users_of(key) : Hosts{};
  const bool sleeps_with_it = !users.empty() && !broker_.uri_of(users.front()).ok() &&
                              std::ranges::contains(holders_of(key), users.front());
  return sleeps_with_it ? std::optional{users.front()} : std::nullopt;
}

// This decides which host gets a later change of the volume. So a monitor's lookup does not count.
void Call::note_volume(const HostId& host, const Message& reply, bool is_new) {
  if (peer_.role() == ClientRole::monitor) return;
  const auto [name, path] = volume_in(reply);
  if (!reply.ok() || !path.starts_with('/') || reply.body.size() > PATH_MAX) return;
  const Hosts users = users_of(path, name);
  if (peer_.meant.size() >= kMaxVolumes) peer_.meant.clear();
  if (is_new || (!users.empty() && std::ranges::count(users, host) == std::ssize(users)))
    peer_.meant[path] = {host, is_new, now()};
  else if (!users.empty())
    peer_.meant.erase(path);
  if (shared_.volumes.size() >= kMaxVolumes) shared_.volumes.clear();
  shared_.volumes[name] = shared_.volumes[path] = {host, path, users};
  if (is_new || (users.empty() && !owner_of_volume(path))) return;
  if (peer_.originals.size() >= kMaxVolumes) peer_.originals.clear();
  peer_.originals[before_name(name)] =
      peer_.originals[before_name(path)] = {host, before_name(path), now()};
}

// virt-clone looks the volumes of the original up, defines the clone, and only then makes the
// copies beside these volumes. So the clone must go to the host that will have them.
std::optional<Shared::Volume> Call::place_of(const std::string& file) const {
  constexpr reactor::Duration kCloneIsDefinedWithin{30'000};
  const auto original = peer_.originals.find(before_name(file));
  const auto seen = shared_.volumes.find(file);
  if (seen != shared_.volumes.end()) return seen->second;
  if (original == peer_.originals.end() ||
      now() > original->second.found_at + kCloneIsDefinedWithin)
    return std::nullopt;
  return Shared::Volume{original->second.host,
                        original->second.folder + file.substr(original->first.size())};
}

Call::Reply Call::change_volume() {
  const bool creates = procedure_.object == Object::pool;
  if (creates)
    if (const auto refusal = co_await why_not_create()) co_return *refusal;
  const Message found = co_await find_host_for_change();
  if (!found.ok()) co_return found;
  const HostId host = answered_by_;
  const bool loses_data = !creates && request_.procedure != proc::storage_vol_download;
  if (loses_data)
    if (const auto why = co_await why_ambiguous(host))
      co_return failure(VIR_ERR_OPERATION_FAILED, *why);
  if (const auto woken = co_await wake(host); !woken.ok()) co_return failure(woken.error());
  if (const auto refusal = co_await why_not_ask(host, request_)) co_return failure(*refusal);
  if (creates) co_await refresh_volumes(host);
  Message reply = co_await forward(host);
  if (request_.procedure == proc::storage_vol_download) co_return reply;
  for (auto& [pool, refresh] : shared_.refreshes[host])
    if (refresh.volume_changes == shared_.volume_changes) ++refresh.volume_changes;
  ++shared_.volume_changes;
  shared_.last_answers.clear();
  if (creates) note_volume(host, reply, true);
  if (reply.ok() && request_.procedure == proc::storage_vol_delete) {
    const auto [name, path] = volume_in(request_);
    shared_.volumes.erase(name);
    shared_.volumes.erase(path);
  }
  co_return reply;
}

// Otherwise, the upload that follows might go to the volume of that name on another host.
reactor::Task<std::optional<Message>> Call::why_not_create() {
  Decoder in{request_.body};
  const std::string pool = in.text();
  in.uuid();
  const std::string name = xml::name_in(in.text());
  const Message found = co_await read_host(
      Encoder{}.text(pool).uuid({}).text(name).call(proc::storage_vol_lookup_by_name));
  if (found.ok())
    co_return failure(VIR_ERR_STORAGE_VOL_EXIST,
                      "storage volume " + actors::in_quotes(name) + " exists already");
  co_return fault_in(found).code == VIR_ERR_NO_STORAGE_VOL ? std::nullopt : std::optional{found};
}

// The host must have the volume, or for a new one the storage pool. A backing file need not be a
// volume. libvirt ignores the key, so the names must also lead to it on that host.
Call::Reply Call::find_host_for_change() {
  const std::string key = volume_of(request_);
  const bool creates = procedure_.object == Object::pool;
  if (!creates || (!key.empty() && !broker_.is_shared(key))) {
    const Message found =
        co_await read_host(Encoder{}.text(key).call(proc::storage_vol_lookup_by_key));
    if (found.ok() && !creates && volume_in(found) != volume_in(request_))
      co_return failure(VIR_ERR_OPERATION_FAILED,
                        answered_by_.text + " has " + actors::in_quotes(key) +
                            " in another storage pool; use virsh on that host");
    if (found.ok() || request_.procedure != proc::storage_vol_create_xml) co_return found;
  }
  co_return co_await read_host(
      Encoder{}.text(object_of(request_).name).uuid({}).call(proc::storage_pool_is_active));
}

// Asks the host for the path unless the key is one. For LVM, ZFS and LUNs, the key is only an id.
reactor::Task<reactor::Result<std::string>> Call::path_on(HostId host) {
  Decoder in{request_.body};
  const std::string pool = in.text(), name = in.text(), key = in.text();
  if (key.starts_with('/')) co_return key;
  const Message question =
      Encoder{}.text(pool).text(name).text(key).call(proc::storage_vol_get_path);
  const auto reply = co_await ask(host, question, limit_on(host));
  if (!reply.ok()) co_return reply.error();
  if (!reply.value().ok())
    co_return reactor::Error{reactor::Errc::refused, fault_in(reply.value()).text};
  co_return Decoder{reply.value().body}.text();
}

// A client means the volume that it has just made, or whose VM it has just removed. While a VM
// names the volume, it may well mean an unused one of that name elsewhere. A network disk has no
// path on a host.
reactor::Task<std::optional<std::string>> Call::why_ambiguous(HostId host) {
  constexpr reactor::Duration kJustNow{60'000};
  const auto found = co_await path_on(host);
  if (!found.ok()) co_return found.error().detail;
  const std::string& path = found.value();
  if (!path.starts_with('/') || owner_of_volume(path) == host) co_return std::nullopt;
  Hosts users = users_of(path, volume_in(request_).first);
  if (const auto meant = peer_.meant.find(path);
      meant != peer_.meant.end() && meant->second.host == host &&
      now() < meant->second.at + kJustNow && (meant->second.is_new || users.empty()))
    co_return std::nullopt;
  if (const auto seen = shared_.volumes.find(path); seen != shared_.volumes.end())
    users.append_range(seen->second.users);
  const auto twins = broker_.hosts_with_twin(host, path, users);
  while (!*twins)
    co_await kNextPoll;
  const Hosts& others = **twins;
  if (others.empty()) co_return std::nullopt;
  co_return host.text + " and " + others.front().text + " each have their own " +
      actors::in_quotes(path) + "; use virsh on the host that you mean";
}

}  // namespace drivers::gateway
