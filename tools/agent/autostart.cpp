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
  bool is_managed = true;
};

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
    const auto xml =
        domain ? drivers::take_text(virDomainGetXMLDesc(domain.get(), 0)) : std::nullopt;
    const auto facts = drivers::xml::read_domain(xml.value_or(""));
    if (!facts) continue;
    const actors::VmId& vm = facts->requirements.vm;
    if (access(ended_file(state_dir, vm).c_str(), F_OK) == 0 ||
        std::ranges::count(out, vm, &Listed::vm) > 0)
      continue;
    const bool is_managed =
        std::ranges::count(facts->requirements.labels, actors::ports::kLeaveAlone) == 0;
    out.push_back({std::move(domain), vm, is_managed});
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
    if (one.is_managed || virDomainCreate(one.domain.get()) == 0) continue;
    const std::string why = virGetLastErrorMessage();
    drivers::log::warn("cannot start {}, and {}: {}", virDomainGetName(one.domain.get()),
                       last_try ? "gives up" : "tries again", why);
    if (last_try) end_autostart(state_dir, one.vm);
    all = false;
  }
  return all;
}

}  // namespace tools::agent
