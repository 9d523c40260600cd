#include "tools/agent/io_counters.h"

#include <doctest/doctest.h>

#include <chrono>

#include "tests/agent/fake_kernel.h"

using namespace tools::agent;
using namespace std::chrono_literals;
using actors::ports::Io;

namespace {

struct Devices : FakeKernel {
  void interface(const std::string& name, const std::string& entry, const char* type = "1") const {
    const std::string path = "class/net/" + name + "/";
    write(path + entry, "");
    write(path + "type", type);
    write(path + "statistics/rx_bytes", "2000000000000000\n");
    write(path + "statistics/tx_bytes", "7\n");
  }
  void disk(const std::string& parent, const std::string& name, const std::string& entry) const {
    const std::string path = "devices/" + parent + "/" + name;
    write(path + "/" + entry, "");
    write(path + "/stat", "   1   2   30   4   5   6   70   8   0   10   11\n");
    std::filesystem::create_directory(folder.path / "block");
    std::filesystem::create_symlink("../" + path, folder.path / "block" / name);
  }
  std::string counted(const Io& each) const {
    std::string list;
    for (const auto& [path, bytes] : read_host_io(sys()).devices) {
      CHECK(bytes == each);
      list += path.substr(path.rfind('/'));
    }
    return list;
  }
};

}  // namespace

TEST_CASE_FIXTURE(Devices, "I/O: a host counts its network cards, or its veth if it has none") {
  const Io each{2'000'000'000'000'000, 7};
  interface("lo", "mtu", "772");
  interface("br0", "bridge");
  interface("vnet0", "tun_flags");
  interface("up0", "master");
  interface("up0.5", "lower_up0");
  CHECK(counted(each) == "/up0");
  interface("eno1", "device");
  interface("eno2", "device");
  interface("bond0", "lower_eno1");
  CHECK(counted(each) == "/eno1/eno2");
}

TEST_CASE_FIXTURE(Devices, "I/O: a host counts each disk once") {
  disk("pci0", "sda", "device");
  disk("virtual/block", "dm-0", "dm");
  disk("virtual/block", "md0", "md");
  disk("pci0", "nvme0c0n1", "device");
  disk("virtual/nvme-subsystem/nvme-subsys0", "nvme0n1", "device");
  disk("pci0", "sdb", "device");
  write("block/sdb/stat", "1 2 3");
  CHECK(counted({0, 0, 15'360, 35'840}) == "/nvme0c0n1/sda");
}

TEST_CASE("I/O: rates") {
  IoRate rate;
  rate.add({1s, {{"a", {100, 100, 100, 100}}, {"b", {500}}}});
  CHECK(rate.at(1s) == Io{});
  SUBCASE("are the sum of all devices, until they are too old") {
    rate.add({3s, {{"a", {120, 140, 160, 180}}, {"b", {502}}}});
    CHECK(rate.at(8s) == Io{11, 20, 30, 40});
    CHECK(rate.at(9s) == Io{});
  }
  SUBCASE("do not jump when devices come and go") {
    rate.add({2s, {{"b", {505}}, {"c", {9'000}}}});
    CHECK(rate.at(1s) == Io{5});
  }
  SUBCASE("continue after a counter began again") {
    rate.add({2s, {{"a", {10}}, {"b", {505}}}});
    CHECK(rate.at(1s) == Io{5});
    rate.add({3s, {{"a", {30}}, {"b", {505}}}});
    CHECK(rate.at(1s) == Io{20});
  }
  SUBCASE("stay within what the controller accepts") {
    rate.add({1'001ms, {{"a", {INT64_MAX}}, {"b", {INT64_MAX}}}});
    CHECK(rate.at(1s) == Io{actors::kMaxAmount});
  }
}
