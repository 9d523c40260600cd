#include "tools/agent/vm_calls.h"

#include <libvirt/virterror.h>

#include <system_error>
#include <thread>

namespace tools::agent {

std::optional<reactor::Error> VmCalls::finish(const actors::VmId& vm, Task task) {
  reactor::Error late{reactor::Errc::busy, "libvirt is busy with the VM, or its QEMU hangs"};
  if (is_blocked(vm)) return late;
  const auto connection = connection_.get();
  if (!connection.ok()) return connection.error();
  drivers::Owned<virDomain> domain{
      virDomainLookupByUUIDString(connection.value().get(), vm.text().c_str()), virDomainFree};
  if (!domain && virGetLastErrorCode() == VIR_ERR_NO_DOMAIN)
    return reactor::Error{reactor::Errc::refused, virGetLastErrorMessage()};
  if (!domain) return connection_.failed("looking for a domain");

  std::promise<void> end;
  std::future<void> ended = end.get_future();
  try {
    std::thread{[task = std::move(task), domain = std::move(domain),
                 end = std::move(end)]() mutable {
      task(domain.get());
      end.set_value_at_thread_exit();
    }}.detach();
  } catch (const std::system_error& error) {
    return reactor::Error{reactor::Errc::busy, error.what()};
  }
  if (ended.wait_for(limit_) == std::future_status::ready) return std::nullopt;

  connection_.retire(connection.value().get());
  const std::scoped_lock lock{mutex_};
  late_.emplace(vm, std::move(ended));
  return late;
}

bool VmCalls::is_blocked(const actors::VmId& vm) {
  const std::scoped_lock lock{mutex_};
  std::erase_if(late_, [](const auto& call) {
    return call.second.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
  });
  return late_.contains(vm) || late_.size() >= max_late_;
}

}  // namespace tools::agent
