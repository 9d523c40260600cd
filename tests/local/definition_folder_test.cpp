#include "drivers/local/definition_folder.h"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>

#include "actors/controller/definition_cache.h"
#include "drivers/xml/domain_xml.h"
#include "tests/running_loop.h"

namespace definition_folder {

using namespace actors;
using namespace actors::ports;
using drivers::local::DefinitionFolder;
using repair::definition_of;

namespace {

KeptDefinition from_host(const char* host, const VmId& vm, const std::string& more = "") {
  const std::string xml = "<domain type='kvm'>\n<name>web</name><uuid>" + vm.text() +
                          "</uuid><memory>1024</memory>" + more + "</domain>\n";
  return definition_of(vm, {host}, {xml, {}, true, drivers::xml::summary_of(xml)}).value();
}

struct Disk : RunningLoop {
  drivers::os::DiskQueue disk{loop};

  /// Waits for all writes and their results. Call this before a DefinitionFolder ends.
  void drain() {
    bool drained = false;
    disk.then([&] { drained = true; });
    REQUIRE(until([&] { return drained; }));
  }
  /// Returns the result of confirm().
  bool confirms(DefinitionFolder& definitions, const VmId& vm) {
    std::optional<bool> confirmed;
    definitions.confirm({vm}, [&](const auto& result) { confirmed = result.ok(); });
    REQUIRE(until([&] { return confirmed.has_value(); }));
    return confirmed == true;
  }
};

}  // namespace

TEST_CASE_FIXTURE(
    Disk, "definitions: they are private, and outlive the controller and a damaged neighbour") {
  namespace fs = std::filesystem;
  const TempFolder temp;
  const std::string folder = temp.file("definitions");
  const VmId vm{1, 1}, damaged{1, 2};
  KeptDefinition web = from_host("h1", vm);
  web.runs = true;
  DefinitionFolder first{disk, folder};
  REQUIRE(first.put(vm, web).ok());
  REQUIRE(confirms(first, vm));
  std::ofstream{folder + "/" + damaged.text()} << "{\"host\":";
  const auto read = DefinitionFolder{disk, folder}.all();
  REQUIRE(read.size() == 1);
  CHECK(read.at(vm).runs);
  CHECK(read.at(vm).xml == web.xml);
  CHECK(read.at(vm).summary.needs.name == "web");
  CHECK(fs::status(folder + "/" + vm.text()).permissions() ==
        (fs::perms::owner_read | fs::perms::owner_write));
  first.drop(vm);
  drain();
  CHECK(DefinitionFolder{disk, folder}.all().empty());
}

TEST_CASE_FIXTURE(Disk,
                  "definitions: a failed write is not confirmed, and the next put repeats it") {
  const TempFolder temp;
  const std::string folder = temp.file("definitions");
  const VmId vm{1, 1};
  std::ofstream{folder} << "a file in the place of the folder";
  DefinitionFolder definitions{disk, folder};
  REQUIRE(definitions.put(vm, from_host("h1", vm)).ok());
  CHECK_FALSE(confirms(definitions, vm));
  std::filesystem::remove(folder);
  REQUIRE(definitions.put(vm, from_host("h1", vm)).ok());
  drain();
  CHECK(DefinitionFolder{disk, folder}.all().size() == 1);
}

TEST_CASE_FIXTURE(
    Disk, "definitions: a host cannot answer for another VM, or take the room of other hosts") {
  CHECK_FALSE(definition_of({1, 2}, {"h1"}, {"", {}, true, from_host("h1", {1, 1}).summary}));
  const TempFolder temp;
  DefinitionFolder all{disk, temp.file("definitions")};
  const auto large = [](const char* host) {
    return KeptDefinition{.host = {host},
                          .xml = std::string(DefinitionFolder::kBytesOfHost / 16, ' ')};
  };
  KeptDefinition deleted = large("h1");
  deleted.gone_at = reactor::Duration{1};
  CHECK(all.put({1, 1}, deleted).ok());
  for (std::uint64_t vm = 0; vm < 16; ++vm)
    CHECK(all.put({2, vm}, large("h1")).ok());
  CHECK(all.find({1, 1}) == nullptr);
  CHECK_FALSE(all.put({1, 4}, from_host("h1", {1, 4})).ok());
  CHECK(all.put({1, 4}, from_host("h2", {1, 4})).ok());
  drain();
}

TEST_CASE_FIXTURE(Disk, "definitions: the file that nemuri 1.0.0 wrote is read") {
  const DefinitionFolder stored{disk, NEMURI_SOURCE_DIR "/tests/cli/state_1.0.0/state/definitions"};
  REQUIRE(stored.all().size() == 1);
  const KeptDefinition& kept = stored.all().begin()->second;
  CHECK(kept.host == HostId{"h1"});
  CHECK(kept.name == "test");
  CHECK(kept.runs);
  CHECK(kept.summary.vcpus == 2);
}

TEST_CASE("definitions: the summary names the disks, and what stays on the host") {
  const auto of = [](const std::string& more) { return from_host("h1", {1, 1}, more).summary; };
  const DefinitionSummary plain =
      of("<devices><disk type='file'><source file='/srv/a b'/></disk><disk type='network'>"
         "<source protocol='rbd' name='pool/b'><host name='ceph'/></source></disk></devices>");
  CHECK(plain.disks == "'/srv/a b' pool/b ceph");
  CHECK(plain.tie == "");
  CHECK(plain.state_files.empty());
  CHECK(of("<metadata><n:labels xmlns:n='urn:nemuri'>manage=no</n:labels></metadata>")
            .tie.starts_with("has the label"));
}

TEST_CASE("definitions: nemuri copies only the state files in libvirt's own folders") {
  using Paths = std::vector<std::string>;
  const auto of = [](const std::string& more) { return from_host("h1", {1, 1}, more).summary; };
  const std::string vars = "/var/lib/libvirt/qemu/nvram/my vm_VARS.fd",
                    tpm = "/var/lib/libvirt/swtpm/" + VmId{1, 1}.text();
  const DefinitionSummary both =
      of("<os><nvram type='file'><source file='" + vars +
         "'/></nvram></os><devices><tpm><backend type='emulator'/></tpm></devices>");
  CHECK(both.state_files == Paths{vars, tpm + "/tpm2/tpm2-00.permall"});
  CHECK(both.tie == "");
  CHECK(of("<os firmware='efi'/>").state_files == Paths{"/var/lib/libvirt/qemu/nvram/web_VARS.fd"});
  CHECK_FALSE(of("<os firmware='efi'><loader stateless='yes'/></os>").has_state());
  CHECK(of("<devices><tpm><backend type='emulator' version='1.2'/></tpm></devices>").state_files ==
        Paths{tpm + "/tpm1.2/tpm-00.permall"});
  for (const std::string& path :
       Paths{"/etc/shadow", "/var/lib/libvirt/qemu/nvram/../../../x",
             "/var/lib/libvirt/qemu/nvram/..", tpm + "/../x", "/var/lib/libvirt/swtpm/short"}) {
    const DefinitionSummary odd = of("<os><nvram>" + path + "</nvram></os>");
    CHECK(odd.state_files.empty());
    CHECK(odd.foreign_files == Paths{path});
  }
}

TEST_CASE_FIXTURE(Disk, "definitions: the copy of the state files and the snapshots are stored") {
  const TempFolder temp;
  const VmId vm{1, 1};
  KeptDefinition kept =
      from_host("h1", vm, "<os><nvram>/var/lib/libvirt/qemu/nvram/web.fd</nvram></os>");
  kept.state = {{{kept.summary.state_files.at(0), "1F8B"}}, reactor::Duration{7}};
  kept.snapshots = {{SnapshotKind::snapshot, "first", "<domainsnapshot>\n</domainsnapshot>"}};
  {
    DefinitionFolder definitions{disk, temp.file("definitions")};
    REQUIRE(definitions.put(vm, kept).ok());
    drain();
  }
  const DefinitionFolder next{disk, temp.file("definitions")};
  REQUIRE(next.find(vm) != nullptr);
  CHECK(next.find(vm)->has_state_copy());
  CHECK(next.find(vm)->state.value().files == kept.state->files);
  CHECK(next.find(vm)->snapshots == kept.snapshots);
}

}  // namespace definition_folder
