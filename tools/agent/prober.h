// Probes resources of this host within a time limit, so that a hung mount never blocks the agent.
//
// Nothing can interrupt a call to a hung mount. So each probe has a thread of its own, which owns
// all its data, and is left behind if it is late. Until it ends, probes of the same folder or
// storage pool fail at once, so that threads do not pile up.
#pragma once

#include <functional>
#include <future>
#include <map>
#include <mutex>

#include "tools/agent/probes.h"

namespace tools::agent {

/// What a probe reads from a file.
enum class Content { unread, checksum, backing_files };

/// Runs a job that may hang for ever. The job must own all its data.
std::shared_future<Probed> probe_on_own_thread(std::function<Probed()> job);

class Prober {
 public:
  /// Gets a connection that should be replaced, on the thread that has called probe().
  using OnStale = std::function<void(virConnectPtr)>;

  explicit Prober(AgentSettings settings, OnStale on_stale = {})
      : settings_(std::move(settings)), on_stale_(std::move(on_stale)) {}

  const AgentSettings& settings() const { return settings_; }

  /// Returns a status for each resource, in their order. Blocks for about `probe_limit` at most.
  /// Several threads may call it.
  std::vector<Probed> probe(virConnectPtr libvirt, const std::vector<Resource>& resources,
                            Content content);
  /// The same, for a question that names resources.
  std::vector<ResourceStatus> answer(virConnectPtr libvirt, const actors::ports::Probe& question);

  /// Runs another job that may hang, and waits a second for it. The job must own all its data.
  /// While it is late, jobs of the same `group` time out at once.
  Probed run(const std::string& group, std::function<Probed()> job);

 private:
  using Deadline = std::chrono::steady_clock::time_point;
  using Jobs = std::map<std::string, std::shared_future<Probed>>;

  Probed within(Deadline deadline, virConnectPtr libvirt, const Resource& resource,
                Content content);
  Probed await(Deadline deadline, const std::string& group, const std::shared_future<Probed>& job);
  Probed digest(Deadline deadline, const Probed& copy);
  bool is_blocked(const std::string& group);

  const AgentSettings settings_;
  const OnStale on_stale_;
  std::mutex mutex_;
  Jobs late_;     ///< by folder or pool; under mutex_
  Jobs digests_;  ///< by version of a file, because reading a large one takes long; under mutex_
};

}  // namespace tools::agent
