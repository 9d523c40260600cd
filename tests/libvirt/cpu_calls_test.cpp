// libvirt's test driver compares no CPUs, so its comparison is replaced here. tests/room has the
// same case with a real host.
#include "drivers/libvirt/cpu_calls.h"

#include <dlfcn.h>
#include <doctest/doctest.h>
#include <libvirt/virterror.h>

#include <algorithm>

#include "drivers/xml/cpu_xml.h"

namespace {

/// While it exists, libvirt refuses each CPU whose XML has one of these names.
struct HostWithout {
  explicit HostWithout(std::vector<std::string> lacking) : names(std::move(lacking)) {
    present = this;
  }
  HostWithout(const HostWithout&) = delete;
  HostWithout& operator=(const HostWithout&) = delete;
  ~HostWithout() { present = nullptr; }

  static inline HostWithout* present = nullptr;
  std::vector<std::string> names;
  int comparisons = 0;
  drivers::libvirt::Conn conn{virConnectOpen("test:///default")};
};

/// A running VM's CPU with `topoext`, `ht`, and 60 other features.
actors::ports::GuestCpu running_cpu() {
  std::string xml = "<cpu mode='custom' check='full'><model>Opteron_G5</model>";
  for (int n = 0; n < 60; ++n)
    xml += "<feature policy='require' name='extra" + std::to_string(n) + "'/>";
  xml += "<feature policy='require' name='topoext'/><feature policy='require' name='ht'/></cpu>";
  return drivers::xml::make_cpu("kvm", "x86_64", xml, false);
}

}  // namespace

extern "C" int virConnectCompareHypervisorCPU(virConnectPtr conn, const char* emulator,
                                              const char* arch, const char* machine,
                                              const char* virttype, const char* xmlCPU,
                                              unsigned flags) {
  const auto real = reinterpret_cast<decltype(&::virConnectCompareHypervisorCPU)>(
      dlsym(RTLD_NEXT, "virConnectCompareHypervisorCPU"));
  const int answer = real(conn, emulator, arch, machine, virttype, xmlCPU, flags);
  if (HostWithout::present == nullptr) return answer;
  ++HostWithout::present->comparisons;
  const auto is_named = [xml = std::string_view{xmlCPU}](const std::string& name) {
    return xml.contains(name);
  };
  if (std::ranges::none_of(HostWithout::present->names, is_named)) return VIR_CPU_COMPARE_SUPERSET;
  virGetLastError()->code = VIR_ERR_CPU_INCOMPATIBLE;
  return VIR_CPU_COMPARE_ERROR;
}

TEST_CASE("CPU: what libvirt refuses on the VM's own host does not count against another") {
  using actors::ports::CpuFit;
  using namespace drivers::libvirt;
  HostWithout host{{"topoext", "\"ht\""}};
  REQUIRE(compare_cpu(host.conn, running_cpu()).fit == CpuFit::incompatible);
  const auto cpu = comparable_cpu(host.conn, running_cpu()).value();
  CHECK(host.comparisons < 20);
  CHECK(drivers::xml::required_features(cpu).size() == 60);
  CHECK(compare_cpu(host.conn, cpu).fit == CpuFit::superset);
  host.names.emplace_back("extra17");  // an older host
  CHECK(compare_cpu(host.conn, cpu).fit == CpuFit::incompatible);
}

TEST_CASE("CPU: a model that libvirt refuses where it runs is not compared at all") {
  HostWithout host{{"Opteron_G5"}};
  CHECK_FALSE(drivers::libvirt::comparable_cpu(host.conn, running_cpu()));
}
