#include "drivers/libvirt/cpu_calls.h"

#include <libvirt/virterror.h>

#include "drivers/libvirt/mapping.h"
#include "drivers/xml/cpu_xml.h"

namespace drivers::libvirt {

using actors::ports::CpuFit;
using actors::ports::CpuVerdict;
using actors::ports::GuestCpu;

namespace {

// Compares a guest's CPU model with the CPUs that QEMU offers on this host. A host's CPU
// (`of_host`) is compared with the physical CPU instead. It has features that QEMU never offers, so
// the first comparison would always fail. A read-only connection allows only the second one.
int compared(const Conn& conn, const GuestCpu& cpu) {
  constexpr unsigned kSayWhy = VIR_CONNECT_COMPARE_CPU_FAIL_INCOMPATIBLE;
  if (cpu.of_host || conn.is_read_only())
    return virConnectCompareCPU(conn.get(), cpu.xml.c_str(), kSayWhy);
  return virConnectCompareHypervisorCPU(conn.get(), nullptr, cpu.arch.c_str(), nullptr,
                                        cpu.virt.c_str(), cpu.xml.c_str(), kSayWhy);
}

bool is_refused(const Conn& conn, const GuestCpu& cpu) {
  return compare_cpu(conn, cpu).fit == CpuFit::incompatible;
}

// Returns those of the `features` that libvirt accepts on this host. It halves the list, because a
// CPU can have a hundred of them, and only one or two are refused.
std::set<std::string> accepted_features(const Conn& conn, const GuestCpu& cpu,
                                        const std::set<std::string>& features) {
  std::set<std::string> accepted;
  std::vector<std::set<std::string>> open{features};
  while (!open.empty()) {
    std::set<std::string> some = std::move(open.back());
    open.pop_back();
    if (!is_refused(conn, xml::with_features(cpu, some))) {
      accepted.merge(some);
    } else if (some.size() > 1) {
      const auto middle = std::next(some.begin(), std::ssize(some) / 2);
      open.emplace_back(some.begin(), middle);
      open.emplace_back(middle, some.end());
    }
  }
  return accepted;
}

}  // namespace

CpuVerdict compare_cpu(const Conn& conn, const GuestCpu& cpu) {
  CpuVerdict out{cpu.id, CpuFit::unknown, {}};
  switch (compared(conn, cpu)) {
    case VIR_CPU_COMPARE_IDENTICAL: out.fit = CpuFit::identical; return out;
    case VIR_CPU_COMPARE_SUPERSET: out.fit = CpuFit::superset; return out;
    default: break;
  }
  const Fault fault = last_fault();
  if (fault.code == VIR_ERR_CPU_INCOMPATIBLE) out.fit = CpuFit::incompatible;
  out.why = fault.text;
  return out;
}

// QEMU adds features to a running VM that follow from its topology, such as `topoext` on AMD and
// `ht` on Intel. The model of a host never lists them, so libvirt's comparison refuses the VM even
// on the host where it runs. Such a feature says nothing about another host, and is left out.
// If a target really lacks it, libvirt still refuses the migration before anything is copied,
// because a running CPU has check='full'. Source: libvirt.md, "CPU models".
std::optional<GuestCpu> comparable_cpu(const Conn& conn, const GuestCpu& running) {
  if (running.of_host) return running;
  const std::set<std::string> features = xml::required_features(running);
  GuestCpu whole = xml::with_features(running, features);
  if (!is_refused(conn, whole)) return whole;
  if (is_refused(conn, xml::with_features(running, {}))) return std::nullopt;
  return xml::with_features(running, accepted_features(conn, running, features));
}

std::optional<GuestCpu> baseline_cpu(const Conn& conn, std::vector<GuestCpu> cpus) {
  if (cpus.empty()) {
    const auto offered = take_text(
        virConnectGetDomainCapabilities(conn.get(), nullptr, nullptr, nullptr, nullptr, 0));
    auto own = offered ? xml::read_host_model(*offered) : std::nullopt;
    if (!own) return std::nullopt;
    cpus.push_back(*std::move(own));
  }
  std::vector<const char*> texts;
  texts.reserve(cpus.size());
  for (const GuestCpu& cpu : cpus)
    texts.push_back(cpu.xml.c_str());
  const GuestCpu& first = cpus.front();
  const auto common = take_text(virConnectBaselineHypervisorCPU(
      conn.get(), nullptr, first.arch.c_str(), nullptr, first.virt.c_str(), texts.data(),
      static_cast<unsigned>(texts.size()), VIR_CONNECT_BASELINE_CPU_MIGRATABLE));
  if (!common) return std::nullopt;
  const GuestCpu found = xml::make_cpu(first.virt, first.arch, *common, false);
  return xml::with_features(found, xml::required_features(found));
}

}  // namespace drivers::libvirt
