// The disks of a domain, with and without the overlays of a move.
#include "drivers/xml/disks_xml.h"

#include <doctest/doctest.h>

#include "drivers/xml/edits.h"

namespace disks_xml_test {

using namespace drivers::xml;

std::string domain_with(const std::string& disks) {
  return "<domain><devices>" + disks + "</devices></domain>";
}

const std::string kOverlay = "/var/lib/libvirt/.nemuri/1/vda.overlay.qcow2";
const std::string kFrozenVolume =
    "<disk type='file' device='disk'><driver type='qcow2'/><source file='" + kOverlay +
    "'/><backingStore type='block'><format type='raw'/><source dev='/dev/vg/web'/></backingStore>"
    "<target dev='vda'/></disk>";

TEST_CASE("disks: without its overlay, a disk has its old type, format and path") {
  const std::string xml = without_overlays(domain_with(kFrozenVolume));
  const std::vector<DomainDisk> disks = read_disks(xml);
  REQUIRE(disks.size() == 1);
  REQUIRE(disks[0].chain.size() == 1);
  CHECK(disks[0].chain[0].path == "/dev/vg/web");
  CHECK(disks[0].format == "raw");
  CHECK(xml.contains("type=\"block\""));
}

TEST_CASE("disks: the overlay of a backup stays, also on top of nemuri's") {
  const std::string xml = domain_with(
      "<disk type='file'><source file='/images/backup.overlay.qcow2'/><backingStore type='file'>"
      "<source file='" +
      kOverlay + "'/></backingStore><target dev='vda'/></disk>");
  CHECK(read_disks(without_overlays(xml)).at(0).chain.size() == 2);
}

TEST_CASE("disks: an encrypted or shareable disk has an obstacle, and a CD is not writable") {
  const auto disks = read_disks(
      domain_with("<disk><source file='/a'><encryption/></source></disk><disk><shareable/></disk>"
                  "<disk device='cdrom'><source file='/c'/></disk>"));
  CHECK(disks.at(0).obstacle.contains("encrypted"));
  CHECK(disks.at(1).obstacle.contains("other VMs"));
  CHECK(disks.at(2).obstacle.empty());
  CHECK_FALSE(disks.at(2).is_writable);
}

TEST_CASE("disks: only nemuri's own names are hidden in a storage pool") {
  CHECK(is_hidden_volume(".nemuri"));
  CHECK(is_hidden_volume("nemuri_6bef5880-ee4b-5150-b76e-b9051783102f_web"));
  CHECK_FALSE(is_hidden_volume("nemuri_controller.qcow2"));
}

TEST_CASE("disks: the pause mark replaces an earlier one") {
  const auto marked = [](const std::string& xml, const char* host) {
    return with_metadata(xml, {"urn:x", "x", "paused", host});
  };
  CHECK(metadata_in(marked(marked(domain_with(""), "h1"), "h2"), "urn:x") == "<paused>h2</paused>");
}

}  // namespace disks_xml_test
