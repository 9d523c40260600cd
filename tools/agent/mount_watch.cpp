#include "tools/agent/mount_watch.h"

#include <sys/vfs.h>

#include <cerrno>
#include <set>
#include <system_error>

#include "actors/base/text.h"
#include "actors/ports/preflight.h"
#include "tools/agent/mounts.h"
#include "tools/agent/prober.h"

namespace tools::agent {

namespace {

// Unlike stat(), statfs() is never answered from the client's cache.
Probed ask_server(const std::string& path) {
  struct statfs unused{};
  if (statfs(path.c_str(), &unused) == 0) return found(Condition::ok);
  const int error = errno;
  const bool has_answered = error == EACCES;  // the agent need not be able to read there
  if (has_answered) return found(Condition::ok);
  return found(Condition::unavailable, std::generic_category().message(error));
}

}  // namespace

MountWatch::Lost MountWatch::look() {
  const std::vector<Mount> mounts = all_mounts(settings_);
  if (mounts.empty()) return {};  // the table is unreadable
  std::set<std::string> mounted;
  for (const Mount& mount : mounts) {
    if (is_shared_type(mount)) seen_.try_emplace(mount.point);
    if (is_shared_type(mount) || mount.type == "autofs") mounted.insert(mount.point);
  }
  Lost out;
  for (const auto& [point, question] : seen_) {
    const std::string why = mounted.contains(point) ? ask(point) : "it is no longer mounted";
    if (!why.empty() && out.size() < actors::ports::HostFacts::kMaxLostMounts)
      out[actors::clean(point)] = why;
  }
  for (const std::string& point : unmade_mounts(settings_))
    if (!mounted.contains(point) && out.size() < actors::ports::HostFacts::kMaxLostMounts)
      out.try_emplace(actors::clean(point), "fstab names it, but it is not mounted");
  return out;
}

std::string MountWatch::ask(const std::string& point) {
  std::shared_future<Probed>& question = seen_.at(point);
  if (question.valid() && question.wait_for(std::chrono::seconds{0}) != std::future_status::ready)
    return "its server does not answer";
  const std::string why = question.valid() ? question.get().status.detail : std::string{};
  question = probe_on_own_thread([path = reach(settings_, point)] { return ask_server(path); });
  return why;
}

}  // namespace tools::agent
