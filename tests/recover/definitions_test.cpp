#include "tools/daemon/recover/definitions.h"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>

#include "tests/temp_folder.h"

using namespace recover;

namespace {

Definition from_host(const char* host, const VmId& vm, const std::string& more = "") {
  const std::string xml = "<domain type='kvm'>\n<name>web</name><uuid>" + vm.text() +
                          "</uuid><memory>1024</memory>" + more + "</domain>\n";
  return definition_of(vm, {host}, {xml}).value();
}

}  // namespace

TEST_CASE("definitions: they are private, and outlive the controller and a damaged neighbour") {
  namespace fs = std::filesystem;
  const TempFolder temp;
  const std::string folder = temp.file("definitions");
  const VmId vm{1, 1}, damaged{1, 2};
  Definition web = from_host("h1", vm);
  web.runs = true;
  REQUIRE(Definitions{folder}.put(vm, web).ok());
  std::ofstream{folder + "/" + damaged.text()} << "{\"host\":";
  CHECK(Definitions{folder}.all() == std::map<VmId, Definition>{{vm, web}});
  CHECK(fs::status(folder + "/" + vm.text()).permissions() ==
        (fs::perms::owner_read | fs::perms::owner_write));
  Definitions{folder}.drop(vm);
  CHECK(Definitions{folder}.all().empty());
}

TEST_CASE("definitions: a host cannot answer for another VM, or take the room of other hosts") {
  CHECK_FALSE(definition_of({1, 2}, {"h1"}, {from_host("h1", {1, 1}).xml}));
  const TempFolder temp;
  Definitions all{temp.file("definitions")};
  const auto large = [](const char* host) {
    return Definition{.host = {host}, .xml = std::string(Definitions::kBytesOfHost / 2, ' ')};
  };
  Definition deleted = large("h1");
  deleted.gone_at = reactor::Duration{1};
  CHECK(all.put({1, 1}, deleted).ok());
  CHECK(all.put({1, 2}, large("h1")).ok());
  CHECK(all.put({1, 3}, large("h1")).ok());
  CHECK(all.find({1, 1}) == nullptr);
  CHECK_FALSE(all.put({1, 4}, from_host("h1", {1, 4})).ok());
  CHECK(all.put({1, 4}, from_host("h2", {1, 4})).ok());
}

TEST_CASE("definitions: the summary names the disks, and what stays on the host") {
  const auto of = [](const std::string& more) { return summary_of(from_host("h1", {1, 1}, more)); };
  const Summary plain =
      of("<devices><disk type='file'><source file='/srv/a b'/></disk><disk type='network'>"
         "<source protocol='rbd' name='pool/b'><host name='ceph'/></source></disk></devices>");
  CHECK(plain.disks == "'/srv/a b' pool/b ceph");
  CHECK(plain.tie == "");
  CHECK(of("<os><nvram>/var/lib/x</nvram></os>").tie.starts_with("has UEFI"));
  CHECK(of("<devices><tpm><backend type='emulator'/></tpm></devices>").tie.starts_with("has TPM"));
  CHECK(of("<metadata><n:labels xmlns:n='urn:nemuri'>manage=no</n:labels></metadata>")
            .tie.starts_with("has the label"));
}
