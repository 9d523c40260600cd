#include "drivers/libvirt/inspection.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>

#include "actors/base/text.h"
#include "drivers/libvirt/cpu_calls.h"
#include "drivers/libvirt/domain_calls.h"
#include "drivers/libvirt/mapping.h"
#include "drivers/xml/capabilities_xml.h"
#include "drivers/xml/cpu_xml.h"

namespace drivers::libvirt {

using actors::Kib;
using actors::VmId;
using actors::ports::DefinedDomain;
using actors::ports::FreePages;
using actors::ports::GuestCpu;
using actors::ports::HostCapabilities;
using actors::ports::InspectCall;
using actors::ports::Inspection;
using reactor::Errc;
using reactor::Result;

namespace {

// Limits a list in the answer, because the controller's loop must process all of it. An ordinary
// VM needs less than 1 KB.
class Budget {
 public:
  /// True if the item fits. Counts it as the journal stores it, where a control character needs
  /// five bytes.
  bool admits(auto item) {
    actors::clean_texts(item);
    const std::size_t bytes = actors::json_text(item).size();
    used_ += bytes;
    return bytes <= kPerItem && !is_spent();
  }
  bool is_spent() const { return used_ > kPerList; }

 private:
  static constexpr std::size_t kPerItem = 32 << 10, kPerList = 4 << 20;
  std::size_t used_ = 0;
};

// libvirt copies as many counts as the host sends, even if we asked for fewer. So the buffer has
// room for the maximum of libvirt's protocol (REMOTE_NODE_MAX_CELLS).
std::vector<FreePages> free_pages(const Conn& conn, const std::vector<Kib>& sizes) {
  constexpr std::size_t kMaxCounts = 1'024;
  if (sizes.empty()) return {};
  std::vector<unsigned> asked(sizes.size());
  std::ranges::transform(sizes, asked.begin(),
                         [](const Kib& size) { return static_cast<unsigned>(size.count); });
  std::vector<unsigned long long> counts(std::max(sizes.size(), kMaxCounts));
  const int got = virNodeGetFreePages(conn.get(), static_cast<unsigned>(asked.size()), asked.data(),
                                      -1, 1, counts.data(), 0);  // -1: sum of all NUMA cells
  std::vector<FreePages> out;
  out.reserve(sizes.size());
  for (std::size_t i = 0; i < sizes.size(); ++i)
    out.push_back({sizes[i], got < 0 ? 0 : to_figure(counts[i])});
  return out;
}

void read_memory(const Conn& conn, HostCapabilities& into) {
  virNodeInfo info{};
  if (virNodeGetInfo(conn.get(), &info) == 0) into.memory = {to_figure(info.memory)};
  into.free = {to_figure(virNodeGetFreeMemory(conn.get()) / 1024)};
}

void read_defined(const Conn& conn, HostCapabilities& into) {
  const auto domains = all_domains(conn.get(), VIR_CONNECT_LIST_DOMAINS_INACTIVE);
  if (!domains) return;
  Budget budget;
  for (const auto& domain : *domains) {
    if (budget.is_spent()) return;
    DefinedDomain one{id_of(domain.get()), virDomainGetName(domain.get()),
                      virDomainIsPersistent(domain.get()) != 0,
                      virDomainHasManagedSaveImage(domain.get(), 0) == 1};
    if (budget.admits(one)) into.defined.push_back(std::move(one));
  }
}

HostCapabilities inspect_host(const Conn& conn, const xml::Capabilities& capabilities) {
  HostCapabilities out;
  unsigned long version = 0;
  if (virConnectGetLibVersion(conn.get(), &version) == 0) out.libvirt_version = to_figure(version);
  if (virConnectGetVersion(conn.get(), &version) == 0) out.qemu_version = to_figure(version);
  out.uuid = capabilities.uuid;
  out.guests = capabilities.guests;
  out.huge_pages = free_pages(conn, capabilities.huge_page_sizes);
  read_memory(conn, out);
  read_defined(conn, out);
  return out;
}

// Finds the comparable model of each running CPU only once, because that takes several calls.
class CpuModels {
 public:
  explicit CpuModels(const Conn& conn) : conn_(conn) {}

  std::optional<GuestCpu> of(const GuestCpu& running) {
    const actors::CpuId id = running.of_host
                                 ? running.id
                                 : xml::with_features(running, xml::required_features(running)).id;
    if (!models_.contains(id) && models_.size() < actors::ports::kMaxCpus)
      models_.emplace(id, comparable_cpu(conn_, running));
    return models_.contains(id) ? models_.at(id) : std::nullopt;
  }

 private:
  const Conn& conn_;
  std::map<actors::CpuId, std::optional<GuestCpu>> models_;
};

void read_vms(const Conn& conn, const std::vector<VmId>& vms, const std::string& host_cpu,
              Inspection& into) {
  Budget budget;
  CpuModels models{conn};
  for (const VmId& vm : vms) {
    if (budget.is_spent()) return;
    auto read = read_facts(conn, vm, host_cpu);
    if (!read || !budget.admits(read->requirements)) continue;
    auto cpu = read->cpu ? models.of(*read->cpu) : std::nullopt;
    read->requirements.cpu = cpu ? std::optional{cpu->id} : std::nullopt;
    into.vms.push_back(std::move(read->requirements));
    if (cpu && std::ranges::count(into.cpus, cpu->id, &GuestCpu::id) == 0)
      into.cpus.push_back(*std::move(cpu));
  }
}

}  // namespace

Result<Inspection> inspect(const Conn& conn, const InspectCall& call) {
  const auto text = take_text(virConnectGetCapabilities(conn.get()));
  const auto capabilities = text ? xml::read_capabilities(*text) : std::nullopt;
  if (!capabilities)
    return failed(Errc::unreachable, "reading the capabilities", last_fault(),
                  "nemuri asks again after it has reconnected");
  Inspection out;
  out.capabilities = inspect_host(conn, *capabilities);
  read_vms(conn, call.vms, capabilities->cpu, out);
  for (const GuestCpu& cpu : call.cpus)
    out.fits.push_back(compare_cpu(conn, cpu));
  if (call.baseline_of) out.baseline = baseline_cpu(conn, *call.baseline_of);
  if (virConnectIsAlive(conn.get()) == 1) return out;
  return failed(Errc::unreachable, "probing the host", last_fault(),
                "nemuri asks again after it has reconnected");
}

}  // namespace drivers::libvirt
