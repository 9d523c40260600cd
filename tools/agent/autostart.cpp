#include "tools/agent/autostart.h"

#include <libvirt/virterror.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>

#include "drivers/libvirt_objects.h"
#include "drivers/os/log.h"
#include "drivers/xml/domain_xml.h"
#include "tools/agent/files.h"

namespace tools::agent {

namespace {

// An entry is an empty file: name-NAME (the flag), uuid-UUID (libvirt-guests) or ended-UUID.
constexpr std::string_view kByName = "name-", kByUuid = "uuid-";

std::string ended_file(const std::string& state_dir, const actors::VmId& vm) {
  return state_dir + "/autostart/ended-" + vm.text();
}

// A VM that is starting may still fail. A VM that has run in this boot has a reason for its end.
bool has_run(virDomainPtr domain) {
  int state = 0, reason = 0;
  if (virDomainGetState(domain, &state, &reason, 0) < 0) return false;
  if (state == VIR_DOMAIN_PAUSED) return reason != VIR_DOMAIN_PAUSED_STARTING_UP;
  return state != VIR_DOMAIN_SHUTOFF ||
         (reason != VIR_DOMAIN_SHUTOFF_UNKNOWN && reason != VIR_DOMAIN_SHUTOFF_FAILED &&
          reason != VIR_DOMAIN_SHUTOFF_SAVED);
}

struct Listed {
  drivers::Owned<virDomain> domain;
  actors::VmId vm;
};

// The definition of a VM that is starting may be unreadable for long (drivers/job_lock.h).
bool is_unmanaged_and_off(virDomainPtr domain) {
  if (virDomainIsActive(domain) != 0) return false;
  const auto xml = drivers::take_text(virDomainGetXMLDesc(domain, 0));
  const auto facts = drivers::xml::read_domain(xml.value_or(""));
  return facts && std::ranges::count(facts->requirements.labels, actors::ports::kLeaveAlone) > 0;
}

// Also removes the entries of VMs that have run or are gone.
std::vector<Listed> read_list(virConnectPtr connection, const std::string& state_dir) {
  const std::string folder = state_dir + "/autostart/";
  std::vector<Listed> out;
  for (const std::string& entry : names_in(folder)) {
    const bool by_name = entry.starts_with(kByName);
    if (!by_name && !entry.starts_with(kByUuid)) continue;
    const auto look_up = by_name ? virDomainLookupByName : virDomainLookupByUUIDString;
    drivers::Owned<virDomain> domain{look_up(connection, entry.substr(entry.find('-') + 1).c_str()),
                                     virDomainFree};
    if (domain ? has_run(domain.get()) : virGetLastErrorCode() == VIR_ERR_NO_DOMAIN) {
      unlink((folder + entry).c_str());
      continue;
    }
    if (!domain) continue;
    const actors::VmId vm = drivers::id_of(domain.get());
    if (access(ended_file(state_dir, vm).c_str(), F_OK) != 0 &&
        std::ranges::count(out, vm, &Listed::vm) == 0)
      out.push_back({std::move(domain), vm});
  }
  return out;
}

}  // namespace

std::vector<actors::VmId> pending_autostart(virConnectPtr connection,
                                            const std::string& state_dir) {
  std::vector<actors::VmId> out;
  for (const Listed& one : read_list(connection, state_dir))
    out.push_back(one.vm);
  std::ranges::sort(out);
  return out;
}

void end_autostart(const std::string& state_dir, const actors::VmId& vm) {
  const std::ofstream created{ended_file(state_dir, vm)};
}

bool start_unmanaged(virConnectPtr connection, const std::string& state_dir, bool last_try) {
  bool all = true;
  for (const Listed& one : read_list(connection, state_dir)) {
    if (!is_unmanaged_and_off(one.domain.get()) || virDomainCreate(one.domain.get()) == 0) continue;
    const std::string why = virGetLastErrorMessage();
    drivers::log::warn("cannot start {}, and {}: {}", virDomainGetName(one.domain.get()),
                       last_try ? "gives up" : "tries again", why);
    if (last_try) end_autostart(state_dir, one.vm);
    all = false;
  }
  return all;
}

}  // namespace tools::agent
