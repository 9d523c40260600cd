#include "drivers/agent/autostart.h"

#include <libvirt/virterror.h>
#include <unistd.h>

#include <algorithm>

#include "actors/pool/rule_groups.h"
#include "drivers/agent/files.h"
#include "drivers/libvirt_objects.h"
#include "drivers/log.h"
#include "drivers/xml/domain_xml.h"

namespace drivers::agent {

namespace {

// An entry is the name of a VM with the autostart flag, or a UUID from libvirt-guests.
Owned<virDomain> domain_named(virConnectPtr connection, const std::string& entry) {
  const auto look_up =
      actors::VmId::parse(entry) ? virDomainLookupByUUIDString : virDomainLookupByName;
  return {look_up(connection, entry.c_str()), virDomainFree};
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

}  // namespace

std::vector<actors::VmId> pending_autostart(virConnectPtr connection,
                                            const std::string& state_dir) {
  const std::string folder = state_dir + "/autostart/";
  std::vector<actors::VmId> out;
  for (const std::string& entry : names_in(folder)) {
    const Owned<virDomain> domain = domain_named(connection, entry);
    if (domain ? has_run(domain.get()) : virGetLastErrorCode() == VIR_ERR_NO_DOMAIN) {
      unlink((folder + entry).c_str());
      continue;
    }
    const auto xml = domain ? take_text(virDomainGetXMLDesc(domain.get(), 0)) : std::nullopt;
    const auto facts = xml::read_domain(xml.value_or(""));
    if (!facts) continue;
    if (std::ranges::count(facts->requirements.labels, actors::kLeaveAlone) == 0)
      out.push_back(facts->requirements.vm);
    else if (virDomainCreate(domain.get()) < 0)
      log::warn("cannot start {}, and tries again: {}", entry, virGetLastErrorMessage());
  }
  std::ranges::sort(out);
  out.erase(std::unique(out.begin(), out.end()), out.end());
  return out;
}

}  // namespace drivers::agent
