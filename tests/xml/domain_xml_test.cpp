#include "drivers/xml/domain_xml.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "drivers/xml/edits.h"

using namespace drivers::xml;
using actors::ports::BlockerKind;
using actors::ports::VmRequirements;

namespace {

std::string domain(const std::string& inside) {
  return "<domain type='kvm'><name>web1</name><uuid>6695eb01-f6a4-8304-79aa-97f2502e193f</uuid>"
         "<memory unit='MiB'>128</memory>"
         "<os><type arch='x86_64' machine='pc-q35-7.2'>hvm</type></os>" +
         inside + "</domain>";
}

VmRequirements requirements_of(const std::string& inside) {
  const auto read = read_domain(domain(inside));
  REQUIRE(read);
  return read->requirements;
}

}  // namespace

TEST_CASE("domain XML: what a VM needs of any host") {
  const VmRequirements requirements = requirements_of("");
  CHECK(requirements.name == "web1");
  CHECK(requirements.memory.count == 128 * 1024);
  CHECK(requirements.virt == "kvm");
  CHECK(requirements.arch == "x86_64");
  CHECK(requirements.machine == "pc-q35-7.2");
  CHECK(requirements.blockers.empty());
  CHECK_FALSE(requirements.cpu);
}

TEST_CASE("domain XML: a UUID in capitals, as people write it") {
  const auto read = read_domain(
      "<domain><name>a</name><uuid>6695EB01-F6A4-8304-79AA-97F2502E193F</uuid></domain>");
  REQUIRE(read);
  CHECK(read->requirements.vm == requirements_of("").vm);
}

TEST_CASE("domain XML: each UUID that libvirt accepts is kept, and an empty one is replaced") {
  const std::string own = "6695eb01-f6a4-8304-79aa-97f2502e193f";
  const std::string chosen = "00000000-0000-4000-8000-000000000001";
  const auto uuid_with = [&](const std::string& inside) {
    const std::string xml = "<domain><name>a</name>" + inside + "</domain>";
    REQUIRE_FALSE(why_no_domain(xml));
    return read_domain(with_uuid(xml, chosen)).value().requirements.vm.text();
  };
  CHECK(uuid_with("<uuid>6695eb01f6a4830479aa97f2502e193f</uuid>") == own);
  CHECK(uuid_with("<uuid>\n 66 95 eb 01 f6 a4 83 04-79 aa 97 f2 50 2e 19 3f\n</uuid>") == own);
  CHECK(uuid_with("<uuid/><sysinfo type='smbios'><system><entry name='uuid'>" + own +
                  "</entry></system></sysinfo>") == own);
  CHECK(uuid_with("<uuid></uuid>") == chosen);
  CHECK(uuid_with("") == chosen);
}

TEST_CASE("domain XML: labels that a tool gave it") {
  const VmRequirements requirements = requirements_of(
      "<metadata><nemuri:labels xmlns:nemuri='urn:nemuri'>db\n rack1 </nemuri:labels></metadata>");
  CHECK(requirements.labels == std::vector<std::string>{"db", "rack1"});
}

TEST_CASE("domain XML: labels after a comment count, too") {
  const VmRequirements requirements = requirements_of(
      "<metadata><nemuri:labels>db <!-- ask Ana --> manage=no</nemuri:labels></metadata>");
  CHECK(requirements.labels == std::vector<std::string>{"db", "manage=no"});
}

TEST_CASE("domain XML: labels count with any prefix, but not in the namespace of another tool") {
  const VmRequirements requirements = requirements_of(
      "<metadata><o:labels xmlns:o='urn:other'>web</o:labels>"
      "<n:labels xmlns:n='urn:nemuri'>manage=no</n:labels></metadata>");
  CHECK(requirements.labels == std::vector<std::string>{"manage=no"});
}

TEST_CASE("domain XML: impossible amounts of memory: within bounds") {
  const auto size_of_page = [](const std::string& size) {
    return requirements_of("<memoryBacking><hugepages><page size='" + size +
                           "' unit='GiB'/></hugepages></memoryBacking>")
        .binding.value()
        .memory.at(0)
        .page_size.value()
        .count;
  };
  CHECK(size_of_page("1") == 1024 * 1024);
  CHECK(size_of_page("-1") == 0);
  const std::int64_t max = size_of_page("9223372036854775807");
  CHECK(max > 0);
  CHECK(max <= actors::kMaxAmount);
}

TEST_CASE("domain XML: a local NBD server, or a disk that libvirt does not know, ties the VM") {
  const auto nbd = [](const std::string& server, const std::string& more = "") {
    return requirements_of("<devices><disk type='network'><source protocol='nbd'><host " + server +
                           "/></source>" + more + "</disk></devices>")
        .blockers.size();
  };
  CHECK(nbd("transport='unix' socket='/run/n.sock'") == 1);
  CHECK(nbd("name='127.0.0.1'") == 1);
  CHECK(nbd("name='127.0.0.1'", "<shareable/>") == 0);
  CHECK(nbd("name='0.0.0.0'") == 1);
  CHECK(nbd("name='storage'") == 0);
  const auto option = [](const std::string& word) {
    return requirements_of("<qemu:commandline><qemu:arg value='" + word + "'/></qemu:commandline>")
        .blockers.size();
  };
  CHECK(option("-drive") == 1);
  CHECK(option("--blockdev") == 1);
  CHECK(option("vfio-pci,host=01:00.0") == 1);
  CHECK(option("usb-host,hostbus=1") == 1);
  CHECK(option("-fw_cfg") == 0);
}

TEST_CASE("domain XML: a port or a SCSI reservation of the host ties the VM") {
  const auto blockers = [](const std::string& device) {
    return requirements_of("<devices>" + device + "</devices>").blockers.size();
  };
  CHECK(blockers("<serial type='dev'><source path='/dev/ttyS0'/></serial>") == 1);
  CHECK(blockers("<serial type='pty'/><input type='tablet'/>") == 0);
  CHECK(blockers("<input type='evdev'/>") == 1);
  CHECK(blockers("<smartcard mode='host'/>") == 1);
  CHECK(
      blockers("<disk type='block'><source dev='/a'><reservations/></source><shareable/></disk>") ==
      1);
  CHECK(blockers("<smartcard mode='passthrough' type='spicevmc'/>") == 0);
}

TEST_CASE("domain XML: shared, locked or preallocated memory is filled completely") {
  const auto fills = [](const std::string& backing) {
    return requirements_of("<memoryBacking>" + backing + "</memoryBacking>")
        .fills_memory.has_value();
  };
  for (const char* backing : {"<source type='memfd'/>", "<access mode='shared'/>",
                              "<allocation mode='immediate'/>", "<locked/>"})
    CHECK(fills(backing));
  CHECK_FALSE(fills("<nosharepages/>"));
}

TEST_CASE(
    "domain XML: memory with an access mode is in a file, unless it is a memfd or huge pages") {
  const auto in_file = [](const std::string& backing, const std::string& rest = "") {
    const VmRequirements requirements =
        requirements_of("<memoryBacking>" + backing + "</memoryBacking>" + rest);
    return std::ranges::count(requirements.blockers, BlockerKind::file_memory,
                              &actors::ports::Blocker::kind) == 1;
  };
  const std::string cell = "<cpu><numa><cell id='0'/><cell memAccess='shared'/></numa></cpu>";
  CHECK(in_file("<access mode='private'/>"));
  CHECK(in_file("<source type='anonymous'/><access mode='shared'/>"));
  CHECK(in_file("", cell));
  CHECK(in_file("", "<devices><memory model='dimm' access='shared'/></devices>"));
  CHECK(in_file("<hugepages><page size='2048' nodeset='0'/></hugepages>", cell));
  CHECK_FALSE(in_file("<hugepages/>", cell));
  CHECK_FALSE(in_file("<source type='memfd'/><access mode='shared'/>", cell));
  CHECK_FALSE(in_file("<source type='anonymous'/>", "<devices><memory model='dimm'/></devices>"));
}

TEST_CASE("domain XML: Hyper-V reenlightenment ties the VM, unless its TSC frequency is fixed") {
  const std::string on = "<features><hyperv><reenlightenment state='on'/></hyperv></features>";
  CHECK(requirements_of(on).blockers.size() == 1);
  CHECK(requirements_of(on + "<clock><timer name='tsc' frequency='2000000000'/></clock>")
            .blockers.empty());
}

TEST_CASE("domain XML: all of its ties, in order") {
  const VmRequirements requirements = requirements_of(
      "<memoryBacking><hugepages><page size='1' unit='G'/></hugepages><source type='file'/>"
      "</memoryBacking><devices><disk type='file'><source file='/srv/a'/></disk>"
      "<disk type='nvme'/><hostdev type='pci'/></devices>");
  const std::vector<BlockerKind> wanted{BlockerKind::gigantic_pages, BlockerKind::file_memory,
                                        BlockerKind::local_disk, BlockerKind::host_device};
  std::vector<BlockerKind> kinds;
  for (const auto& blocker : requirements.blockers)
    kinds.push_back(blocker.kind);
  CHECK(kinds == wanted);
}

TEST_CASE("domain XML: CPUs: equal ones have one id, others another") {
  const std::string milan = "<cpu mode='custom'><model>EPYC-Milan</model></cpu>";
  const auto one = read_domain(domain(milan)), same = read_domain(domain("<devices/>" + milan));
  const auto other = read_domain(domain("<cpu mode='custom'><model>EPYC-Rome</model></cpu>"));
  REQUIRE(one->cpu);
  CHECK(one->cpu->xml.contains("EPYC-Milan"));
  CHECK_FALSE(one->cpu->of_host);
  CHECK(one->requirements.cpu == one->cpu->id);
  CHECK(one->cpu->id == same->cpu->id);
  CHECK(one->cpu->id != other->cpu->id);
}

TEST_CASE("domain XML: CPUs: a host cannot give another CPU the id of a known one") {
  const std::string xml = domain("<cpu mode='custom'><model>EPYC-Milan</model></cpu>");
  std::string shifted = xml;  // one letter moves from the architecture to the type
  shifted.replace(shifted.find("'kvm'"), 5, "'kvmx'");
  shifted.replace(shifted.find("'x86_64'"), 8, "'86_64'");
  CHECK(read_domain(xml)->cpu->id != read_domain(shifted)->cpu->id);
  CHECK(read_domain(xml)->cpu->id.text ==
        "befe0641256277e660e541b15652f7c203e804cabba9849b42f579063212f54a");  // SHA-256
}

TEST_CASE("domain XML: host-passthrough: the host's CPU stands for it; not known without") {
  const std::string inside = "<cpu mode='host-passthrough' migratable='on'/>";
  const std::string host = "<cpu><arch>x86_64</arch><model>EPYC-Milan</model></cpu>";
  const auto read = read_domain(domain(inside), host);
  REQUIRE(read->cpu);
  CHECK(read->cpu->of_host);
  CHECK(read->cpu->xml == host);
  CHECK_FALSE(read_domain(domain(inside))->cpu);
}

TEST_CASE("domain XML: no XML, no name, no UUID: nothing") {
  CHECK_FALSE(read_domain(""));
  CHECK_FALSE(read_domain("<domain"));
  CHECK_FALSE(read_domain("<domain><uuid>6695eb01-f6a4-8304-79aa-97f2502e193f</uuid></domain>"));
  CHECK_FALSE(read_domain("<domain><name>a</name><uuid>x</uuid></domain>"));
}

TEST_CASE("domain XML: the reason why it is no domain names the line") {
  CHECK(why_no_domain("<domain>\n<name>a</name>\n<vcpu>2</cpu>\n</domain>") ==
        "line 3: start-end tags mismatch");
  CHECK(why_no_domain("<domain>\r\n<name>a</name>\r\n\r\n<uuid>7</uuid></domain>") ==
        "line 4: this is no UUID");
  CHECK(why_no_domain("<network><name>a</name></network>") ==
        "its outermost element is not <domain>");
  CHECK(why_no_domain("<domain/>") == "its <domain> has no <name>");
  CHECK(why_no_domain(domain(std::string(kMaxDefinitionBytes, ' '))) ==
        "it is longer than 256 KiB");
  CHECK_FALSE(why_no_domain(domain("")));
}

TEST_CASE("domain XML: an arriving VM appends to its log files, and all else stays") {
  const auto with = [](const std::string& append) {
    return "<domain>\n <description> </description><devices><serial type=\"file\"><source "
           "path=\"/log/a\"" +
           append +
           "/></serial><console type=\"pty\"><source "
           "path=\"/dev/pts/3\"/><log file=\"/log/b\"" +
           append +
           "/></console><disk type=\"file\"><source "
           "file=\"/d\"/></disk></devices></domain>";
  };
  const std::string appends = with(" append=\"on\"");
  CHECK(with_appended_logs(with("")) == appends);
  CHECK(with_appended_logs(with(" append='off'")) == appends);
  CHECK_FALSE(with_appended_logs(appends));
  CHECK_FALSE(with_appended_logs(with("").substr(0, 150)));
}

TEST_CASE("domain XML: libvirt 9.0 does not get what later versions add by themselves") {
  const auto domain = [](const std::string& os, const std::string& devices) {
    return "<domain>" + os + "<devices><disk/>" + devices + "</devices></domain>";
  };
  const std::string loader = "<loader>/OVMF_CODE.fd</loader></os>";
  const std::string newer = domain("<os firmware='efi'><firmware><feature/></firmware>" + loader,
                                   "<watchdog model='itco' action='reset'/>");
  const std::string older = domain("<os>" + loader, "");
  CHECK(for_libvirt(9'000'000, newer) == older);
  CHECK(for_libvirt(11'003'000, newer) == newer);
  CHECK(for_libvirt(9'000'000, "<domainsnapshot>" + newer + "</domainsnapshot>") ==
        "<domainsnapshot>" + older + "</domainsnapshot>");
  const std::string chosen = domain("<os firmware='efi'><loader secure='yes'/></os>",
                                    "<watchdog model='itco' action='poweroff'/>");
  CHECK(for_libvirt(9'000'000, chosen) == chosen);
}

TEST_CASE("domain XML: thousands of devices: the lists stay short, and each kind of tie is kept") {
  std::string devices;
  for (int n = 0; n < 3'000; ++n)
    devices += "<shmem/><disk type='nvme'/>";
  const VmRequirements requirements =
      requirements_of("<devices>" + devices + "<filesystem/></devices>");
  CHECK(requirements.blockers.capacity() < 10);
  for (const BlockerKind kind :
       {BlockerKind::shared_memory, BlockerKind::host_folder, BlockerKind::local_disk})
    CHECK(std::ranges::count(requirements.blockers, kind, &actors::ports::Blocker::kind) > 0);
}

TEST_CASE("domain XML: memory that Linux cannot move to swap counts as pinned") {
  const auto pins = [](const std::string& devices, const std::string& backing = "") {
    return requirements_of("<devices>" + devices + "</devices><memoryBacking>" + backing +
                           "</memoryBacking>")
        .pins_memory;
  };
  CHECK_FALSE(pins("<memballoon model='none'/><hostdev type='usb'/>"));
  CHECK(pins("<hostdev type='pci'/>"));
  CHECK(pins("<interface type='hostdev'/>"));
  for (const char* backing : {"<hugepages/>", "<locked/>", "<source type='file'/>"})
    CHECK_MESSAGE(pins("", backing), backing);
}
