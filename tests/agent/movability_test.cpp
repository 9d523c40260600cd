#include <doctest/doctest.h>

#include "tools/agent/inspection.h"
#include "tools/agent/inventory.h"

using namespace tools::agent;

namespace {

struct Row {
  const char* what;
  const char* inside;  ///< <domain>
  const char* why;     ///< begins like this; empty: movable
};

constexpr Row kTable[] = {
    {"nothing special", "<devices/>", ""},
    {"network disk",
     "<devices><disk type='network'><source protocol='rbd' name='p/d'/></disk></devices>", ""},
    {"empty drive",
     "<devices><disk type='file' device='cdrom'><target dev='sda'/></disk></devices>", ""},
    {"VMware's format", "<devices><disk><driver type='vmdk'/><target dev='vda'/></disk></devices>",
     "disk vda in format vmdk"},
    {"virgl", "<devices><video><model><acceleration accel3d='yes'/></model></video></devices>",
     "video with 3D"},
    {"invtsc", "<cpu><feature policy='require' name='invtsc'/></cpu>", "CPU feature invtsc"},
    {"NVMe", "<devices><disk type='nvme'><source type='pci'/><target dev='vda'/></disk></devices>",
     "host NVMe"},
    {"NVMe with advice as its name",
     "<devices><disk type='nvme'><target dev='a; NEEDS OPERATOR: b'/></disk></devices>",
     "host NVMe disk \"a; NEEDS OPERATOR: b\""},
    {"vhost-user disk",
     "<devices><disk type='vhostuser'><source type='unix' path='/s'/></disk></devices>",
     "vhost-user"},
    {"PCI device", "<devices><hostdev mode='subsystem' type='pci'/></devices>",
     "host device (pci)"},
    {"USB device", "<devices><hostdev mode='subsystem' type='usb'/></devices>",
     "host device (usb)"},
    {"SR-IOV interface", "<devices><interface type='hostdev'/></devices>", "host device"},
    {"vhost-user interface", "<devices><interface type='vhostuser'/></devices>", "vhost-user"},
    {"bridged interface", "<devices><interface type='bridge'/></devices>", ""},
    {"virtiofs", "<devices><filesystem type='mount'/></devices>", "folder of the host"},
    {"ivshmem", "<devices><shmem name='s'/></devices>", "memory shared with the host"},
    {"NVDIMM", "<devices><memory model='nvdimm'/></devices>", "memory device nvdimm"},
    {"plugged memory", "<devices><memory model='dimm'/></devices>", ""},
    {"host's TPM", "<devices><tpm><backend type='passthrough'/></tpm></devices>",
     "host device (tpm)"},
    {"emulated TPM", "<devices><tpm><backend type='emulator'/></tpm></devices>", ""},
    {"1 GiB pages",
     "<memoryBacking><hugepages><page size='1048576' unit='KiB'/></hugepages></memoryBacking>", ""},
    {"1 G pages", "<memoryBacking><hugepages><page size='1' unit='G'/></hugepages></memoryBacking>",
     ""},
    {"2 MiB pages",
     "<memoryBacking><hugepages><page size='2048' unit='KiB'/></hugepages></memoryBacking>", ""},
    {"memory in a file", "<memoryBacking><source type='file'/></memoryBacking>", ""},
    {"memory in a memfd", "<memoryBacking><source type='memfd'/></memoryBacking>", ""},
    {"SEV", "<launchSecurity type='sev'/>", "encrypted memory"},
    {"a VM of OpenStack: the controller decides",
     "<metadata><n:instance xmlns:n='http://openstack.org/xmlns/libvirt/nova/1.1'/></metadata>",
     ""},
    {"metadata of others", "<metadata><a:b xmlns:a='http://libosinfo.org/1.0'/></metadata>", ""},
    {"CPU not migratable", "<cpu mode='host-passthrough' migratable='off'/>", "CPU"},
};

std::optional<actors::ports::InventoryVm> read_inventory(const std::string& xml) {
  Prober prober{{}};
  return Inspection{prober, nullptr}.summary({xml, xml});
}

}  // namespace

/// A domain with this in it, as the inventory has it.
std::optional<actors::ports::InventoryVm> inventory_of(const std::string& inside) {
  return read_inventory("<domain><name>a</name><uuid>6695eb01-f6a4-8304-79aa-97f2502e193f</uuid>" +
                        inside + "</domain>");
}

TEST_CASE("movability: each row: movable, or why not") {
  for (const Row& row : kTable) {
    CAPTURE(row.what);
    const auto vm = inventory_of(row.inside);
    REQUIRE(vm);
    const auto& why = vm->unmovable;
    CAPTURE(why.value_or("movable"));
    const std::string expected = row.why;
    CHECK(why.has_value() == !expected.empty());
    CHECK(why.value_or("").starts_with(expected));
  }
}

TEST_CASE("movability: no XML: no line in the inventory") {
  CHECK(!read_inventory(""));
  CHECK(!read_inventory("<domain"));
}

TEST_CASE("inventory: what the inventory takes from it") {
  const auto vm = read_inventory(
      "<domain type='kvm' id='1'><name>web1</name><uuid>6695eb01-f6a4-8304-79aa-97f2502e193f</uuid>"
      "<memory unit='MiB'>128</memory><currentMemory unit='KiB'>65536</currentMemory>"
      "<vcpu placement='static' current='2'>4</vcpu><devices><hostdev "
      "type='pci'/></devices></domain>");
  REQUIRE(vm);
  CHECK(vm->name == "web1");
  CHECK(vm->vm.text() == "6695eb01-f6a4-8304-79aa-97f2502e193f");
  CHECK(vm->vcpus == 2);
  CHECK(vm->max_memory.count == 128 * 1024);
  CHECK(vm->unmovable == "host device (pci)");
}

TEST_CASE("inventory: without a name: none") {
  CHECK(!read_inventory("<domain><uuid>x</uuid></domain>"));
}

TEST_CASE("inventory: a VM arrives during a slow read: it is read again") {
  InventoryWatch watch{reactor::Duration{30'000}};
  const reactor::Instant now{reactor::Duration{1'000}};
  const DomainList one(1), two(2);
  REQUIRE(watch.due(now, one));
  REQUIRE(watch.due(now, two));
  watch.put({});
  CHECK(watch.due(now, two));
  watch.put({});
  CHECK_FALSE(watch.due(now, two));
}
