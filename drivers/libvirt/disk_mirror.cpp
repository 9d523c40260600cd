#include "drivers/libvirt/disk_mirror.h"

#include "drivers/pause_mark.h"
#include "drivers/xml/disks_xml.h"
#include "drivers/xml/edits.h"

namespace drivers::libvirt {

namespace {

std::optional<std::string> migratable_xml(virDomainPtr domain, unsigned flags) {
  return take_text(
      virDomainGetXMLDesc(domain, flags | VIR_DOMAIN_XML_SECURE | VIR_DOMAIN_XML_MIGRATABLE));
}

bool has_overlays_on(const std::vector<std::string>& mirrored, const std::string& xml) {
  std::vector<std::string> with_overlay;
  for (const xml::DomainDisk& disk : xml::read_disks(xml))
    if (xml::is_overlay(disk.chain.front().path)) with_overlay.push_back(disk.target);
  return std::ranges::is_permutation(with_overlay, mirrored);
}

bool is_migrating(virDomainPtr domain) {
  virDomainJobInfo job{};
  return virDomainGetJobInfo(domain, &job) == 0 && job.type != VIR_DOMAIN_JOB_NONE;
}

}  // namespace

std::optional<TargetDefinitions> definitions_for_target(virDomainPtr domain,
                                                        const actors::ports::MigrateCall& call) {
  const auto running = migratable_xml(domain, 0);
  const auto permanent = migratable_xml(domain, VIR_DOMAIN_XML_INACTIVE);
  if (!running || !permanent || !has_overlays_on(*call.mirrored, *running)) return std::nullopt;
  const xml::MetadataElement mark{pause_mark::kNamespace, pause_mark::kPrefix, "paused",
                                  call.source.text};
  return TargetDefinitions{xml::with_metadata(xml::without_overlays(*running), mark),
                           xml::without_overlays(*permanent)};
}

// The target needs far longer to start its QEMU than this needs for its look.
std::jthread guard_overlays(virDomainPtr domain, const actors::ports::MigrateCall& call) {
  return std::jthread{[domain, mirrored = *call.mirrored](const std::stop_token& end) {
    constexpr std::chrono::milliseconds kLookEvery{20};
    for (; !end.stop_requested(); std::this_thread::sleep_for(kLookEvery)) {
      const auto xml = is_migrating(domain) ? migratable_xml(domain, 0) : std::nullopt;
      if (xml && has_overlays_on(mirrored, *xml)) return;
      if (xml) virDomainAbortJob(domain);
    }
  }};
}

}  // namespace drivers::libvirt
