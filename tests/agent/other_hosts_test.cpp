// What libvirt's hook asks while no controller answers. The hosts are libvirt's test driver.
#include "tools/agent/other_hosts.h"

#include <doctest/doctest.h>

#include <fstream>

#include "tests/temp_folder.h"
#include "tests/vm_id.h"

using namespace tools::agent;

TEST_CASE("other hosts: each address of the access list is asked, but not our own") {
  CHECK(uris_of_other_hosts("127.0.0.1\n192.0.2.7\n2001:db8::7\n") ==
        std::vector<std::string>{"qemu+tls://192.0.2.7/system", "qemu+tls://[2001:db8::7]/system"});
}

TEST_CASE("other hosts: only an active VM with the same UUID or name counts") {
  const TempFolder folder;
  const auto host = [&](const std::string& file, const std::string& state) {
    std::ofstream{folder.file(file)}
        << "<node><domain type='test' xmlns:test='http://libvirt.org/schemas/domain/test/1.0'>"
        << "<name>gate</name><uuid>" << vm_id("gate").text() << "</uuid><memory>8192</memory>"
        << "<os><type>hvm</type></os><test:runstate>" << state
        << "</test:runstate></domain></node>";
    return "test://" + folder.file(file);
  };
  const std::string shut_off = host("off.xml", "5"), running = host("on.xml", "1");
  const std::string broken = "test://" + folder.file("missing.xml");
  constexpr std::chrono::minutes kLimit{1};
  CHECK(find_running({broken, shut_off, running}, vm_id("gate"), "new", kLimit) == running);
  CHECK(find_running({running}, vm_id("new"), "gate", kLimit) == running);
  CHECK_FALSE(find_running({running}, vm_id("new"), "new", kLimit));
  CHECK_FALSE(find_running({broken, shut_off}, vm_id("gate"), "gate", kLimit));
}
