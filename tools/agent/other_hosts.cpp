#include "tools/agent/other_hosts.h"

#include <future>
#include <sstream>
#include <thread>

#include "actors/ports/facts.h"
#include "drivers/libvirt_objects.h"
#include "tools/agent/host_facts.h"

namespace tools::agent {

namespace {

bool is_active_at(const std::string& uri, const actors::VmId& vm, const std::string& name) {
  const drivers::Owned<virConnect> libvirt{virConnectOpenReadOnly(uri.c_str()), virConnectClose};
  if (!libvirt) return false;
  const auto is_active = [](virDomainPtr found) {
    const drivers::Owned<virDomain> domain{found, virDomainFree};
    return domain && virDomainIsActive(domain.get()) == 1;
  };
  return is_active(virDomainLookupByUUIDString(libvirt.get(), vm.text().c_str())) ||
         is_active(virDomainLookupByName(libvirt.get(), name.c_str()));
}

}  // namespace

std::vector<std::string> uris_of_other_hosts(const std::string& addresses) {
  std::vector<std::string> out;
  std::istringstream lines{addresses};
  for (std::string address; lines >> address;)
    if (is_here(address) == false)
      out.push_back("qemu+tls://" + actors::ports::in_uri(address) + "/system");
  return out;
}

// A sleeping host answers nothing, and libvirt's calls have no time limit. So each host gets a
// thread of its own.
std::optional<std::string> find_running(const std::vector<std::string>& uris,
                                        const actors::VmId& vm, const std::string& name,
                                        reactor::Duration limit) {
  const auto deadline = std::chrono::steady_clock::now() + limit;
  std::vector<std::future<bool>> answers;
  for (const std::string& uri : uris) {
    std::packaged_task<bool()> question{[=] { return is_active_at(uri, vm, name); }};
    answers.push_back(question.get_future());
    std::thread{std::move(question)}.detach();
  }
  for (std::size_t i = 0; i < uris.size(); ++i)
    if (answers[i].wait_until(deadline) == std::future_status::ready && answers[i].get())
      return uris[i];
  return std::nullopt;
}

}  // namespace tools::agent
