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
                          .xml = std::string(DefinitionFolder::kBytesOfHost / 2, ' ')};
  };
  KeptDefinition deleted = large("h1");
  deleted.gone_at = reactor::Duration{1};
  CHECK(all.put({1, 1}, deleted).ok());
  CHECK(all.put({1, 2}, large("h1")).ok());
  CHECK(all.put({1, 3}, large("h1")).ok());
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
  CHECK(of("<os><nvram>/var/lib/x</nvram></os>").tie.starts_with("has UEFI"));
  CHECK(of("<devices><tpm><backend type='emulator'/></tpm></devices>").tie.starts_with("has TPM"));
  CHECK(plain.state_files.empty());
  CHECK(of("<os><nvram type='file'><source file='/var/lib/x'/></nvram></os><devices><tpm>"
           "<backend type='emulator'/></tpm></devices>")
            .state_files ==
        std::vector<std::string>{"/var/lib/x", "/var/lib/libvirt/swtpm/" + plain.needs.vm.text()});
  CHECK(of("<os><nvram>/var/lib/x</nvram></os>").state_files ==
        std::vector<std::string>{"/var/lib/x"});
  CHECK(of("<metadata><n:labels xmlns:n='urn:nemuri'>manage=no</n:labels></metadata>")
            .tie.starts_with("has the label"));
}

}  // namespace definition_folder
