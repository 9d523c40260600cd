// Runs the calls that need a VM's job lock, so that a stuck VM delays only itself.
//
// A call to a stuck QEMU never returns, and nothing can interrupt it (drivers/job_lock.h). So each
// call has a thread of its own, and is left behind if it is late. Until it ends, calls for the same
// VM fail at once.
//
// libvirtd reads nothing more from a client that has five open calls (max_client_requests in
// libvirtd.conf). So a late call keeps its connection, and all later calls get a new one. Each late
// call also blocks one of libvirtd's 20 threads (max_workers), so their number has a limit.
#pragma once

#include <functional>
#include <future>
#include <map>
#include <mutex>
#include <optional>

#include "actors/base/ids.h"
#include "reactor/time.h"
#include "tools/agent/shared_connection.h"

namespace tools::agent {

/// Any thread may call this class.
class VmCalls {
 public:
  /// `max_late`: while so many calls are late, all further ones fail at once.
  VmCalls(SharedConnection& connection, reactor::Duration limit, std::size_t max_late)
      : connection_(connection), limit_(limit), max_late_(max_late) {}

  /// Blocks for about the time limit at most. `call` must own all its data. Errors: those of
  /// `call`; refused (the VM is not here); unreachable; busy (this call or an earlier one is late,
  /// and may still take effect).
  template <class T>
  reactor::Result<T> run(const actors::VmId& vm,
                         std::function<reactor::Result<T>(virDomainPtr)> call) {
    std::packaged_task<reactor::Result<T>(virDomainPtr)> task{std::move(call)};
    auto result = task.get_future();
    if (auto error = finish(vm, Task{std::move(task)})) return *std::move(error);
    return result.get();
  }

 private:
  using Task = std::packaged_task<void(virDomainPtr)>;

  /// None: the task has ended in time.
  std::optional<reactor::Error> finish(const actors::VmId& vm, Task task);
  bool is_blocked(const actors::VmId& vm);

  SharedConnection& connection_;
  const reactor::Duration limit_;
  const std::size_t max_late_;
  std::mutex mutex_;
  std::multimap<actors::VmId, std::future<void>> late_;  ///< under mutex_
};

}  // namespace tools::agent
