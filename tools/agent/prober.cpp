#include "tools/agent/prober.h"

#include <libvirt/virterror.h>

#include <algorithm>
#include <thread>

#include "drivers/libvirt_objects.h"
#include "tools/agent/host_facts.h"

namespace tools::agent {

namespace {

using actors::ports::ResourceKind;

constexpr std::size_t kMaxLate = 128, kMaxDigests = 4'096;
constexpr std::ptrdiff_t kDigestsAtOnce = 2;
constexpr std::int64_t kSmallFile = 16 << 20;  // bytes; its checksum waits for no other
constexpr reactor::Duration kMinTime{20};      // with less, a probe would only be left behind

Probed probe_any(const AgentSettings& settings, virConnectPtr libvirt, const Resource& resource) {
  const std::string& id = resource.id;
  switch (resource.kind) {
    case ResourceKind::file: return probe_file(settings, resource);
    case ResourceKind::volume: return probe_volume(settings, libvirt, resource);
    case ResourceKind::server: return probe_servers(id);
    case ResourceKind::network: return probe_network(settings, libvirt, id);
    case ResourceKind::interface: return probe_interface(settings, id);
    case ResourceKind::user_network: return found(Condition::local_network);
    case ResourceKind::emulator:
    case ResourceKind::firmware: return probe_firmware(settings, resource);
    case ResourceKind::path: return probe_path(settings, resource);
    case ResourceKind::secret: return probe_secret(libvirt, id);
    case ResourceKind::filter: return probe_filter(libvirt, id);
    case ResourceKind::security_driver: return probe_security_driver(libvirt, id);
    case ResourceKind::address: break;
  }
  return found(is_here(id) == false ? Condition::missing : Condition::ok);
}

// With libvirt's modular daemons, virtqemud passes the calls about networks, storage, secrets and
// filters on to other daemons. It connects to each of them once for each client, and never again
// (remoteOpenConn in remote_daemon_dispatch.c). So after such a daemon has restarted, these calls
// fail for ever, although our connection is alive. Only a new connection helps.
Probed probe_or_reconnect(const AgentSettings& settings, virConnectPtr libvirt,
                          const Resource& resource) {
  Probed first = probe_any(settings, libvirt, resource);
  const bool has_lost_daemon =
      first.status.condition == Condition::unavailable && virGetLastErrorDomain() == VIR_FROM_RPC;
  if (!has_lost_daemon) return first;
  const drivers::Owned<virConnect> fresh{virConnectOpen(settings.libvirt.c_str()), virConnectClose};
  if (!fresh) return first;
  Probed second = probe_any(settings, fresh.get(), resource);
  second.needed_new_connection = true;
  return second;
}

template <class Job>
std::shared_future<Probed> on_own_thread(Job job) {
  std::promise<Probed> result;
  auto future = result.get_future().share();
  try {
    std::thread{[job = std::move(job), result = std::move(result)]() mutable {
      result.set_value_at_thread_exit(job());
    }}.detach();
  } catch (const std::system_error& error) {
    std::promise<Probed> failed;
    failed.set_value(found(Condition::unavailable, error.what()));
    return failed.get_future();
  }
  return future;
}

bool has_ended(const std::pair<const std::string, std::shared_future<Probed>>& job) {
  return job.second.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
}

}  // namespace

std::shared_future<Probed> probe_on_own_thread(std::function<Probed()> job) {
  return on_own_thread(std::move(job));
}

// Each resource gets half of the time that is left, so one hung mount does not fail the others.
std::vector<Probed> Prober::probe(virConnectPtr libvirt, const std::vector<Resource>& resources,
                                  Content content) {
  const Deadline end = Deadline::clock::now() + settings_.probe_limit;
  std::vector<Probed> out;
  for (const Resource& resource : resources) {
    const Deadline deadline = end - (end - Deadline::clock::now()) / 2;
    Probed one = within(deadline, libvirt, resource, content);
    if (one.needed_new_connection && on_stale_) on_stale_(libvirt);
    if (!one.version.empty() && content == Content::checksum)
      one.status = digest(deadline, one).status;
    if (is_backend(resource.kind)) one.status.backend = resource.id;
    one.status.resource = resource;
    out.push_back(std::move(one));
  }
  return out;
}

std::vector<ResourceStatus> Prober::answer(virConnectPtr libvirt,
                                           const actors::ports::Probe& question) {
  const Content content =
      question.backing_files == true ? Content::backing_files : Content::checksum;
  std::vector<ResourceStatus> out;
  std::ranges::transform(probe(libvirt, question.resources, content), std::back_inserter(out),
                         &Probed::status);
  return out;
}

Probed Prober::within(Deadline deadline, virConnectPtr libvirt, const Resource& resource,
                      Content content) {
  const std::string group = std::string{actors::name_of(resource.kind)} + ' ' +
                            resource.id.substr(0, resource.id.rfind('/'));
  if (deadline - Deadline::clock::now() < kMinTime || is_blocked(group))
    return found(Condition::timeout);
  virConnectRef(libvirt);
  const auto job = on_own_thread([settings = settings_,
                                  own = drivers::Owned<virConnect>{libvirt, virConnectClose},
                                  resource, content] {
    Probed out = probe_or_reconnect(settings, own.get(), resource);
    if (content == Content::backing_files && out.file)
      out.status.backing_files = backing_files_of(settings, out.file->path);
    return out;
  });
  return await(deadline, group, job);
}

Probed Prober::run(const std::string& group, std::function<Probed()> job) {
  if (is_blocked(group)) return found(Condition::timeout);
  return await(Deadline::clock::now() + std::chrono::seconds{1}, group,
               on_own_thread(std::move(job)));
}

Probed Prober::await(Deadline deadline, const std::string& group,
                     const std::shared_future<Probed>& job) {
  if (job.wait_until(deadline) == std::future_status::ready) return job.get();
  const std::lock_guard lock{mutex_};
  late_.emplace(group, job);
  return found(Condition::timeout);
}

bool Prober::is_blocked(const std::string& group) {
  const std::lock_guard lock{mutex_};
  std::erase_if(late_, has_ended);
  return late_.contains(group) || late_.size() >= kMaxLate;
}

Probed Prober::digest(Deadline deadline, const Probed& copy) {
  Probed not_yet = found(Condition::timeout, "its checksum is not ready");
  const std::string& version = copy.version;
  std::unique_lock lock{mutex_};
  if (!digests_.contains(version)) {
    if (copy.file->bytes > kSmallFile &&
        std::ranges::count(digests_, false, has_ended) >= kDigestsAtOnce)
      return not_yet;
    if (digests_.size() >= kMaxDigests) std::erase_if(digests_, has_ended);
    digests_[version] = on_own_thread(
        [settings = settings_, file = *copy.file] { return digest_of(settings, file); });
  }
  const auto job = digests_.at(version);
  lock.unlock();
  if (job.wait_until(deadline) != std::future_status::ready) return not_yet;
  lock.lock();
  if (job.get().status.condition != Condition::ok) digests_.erase(version);
  return job.get();
}

}  // namespace tools::agent
