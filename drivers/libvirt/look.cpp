#include "drivers/libvirt/look.h"

#include <algorithm>

#include "actors/base/text.h"
#include "drivers/libvirt/domain_calls.h"
#include "drivers/libvirt/inspection.h"
#include "drivers/libvirt/mapping.h"
#include "drivers/xml/domain_resources.h"
#include "drivers/xml/network_xml.h"
#include "drivers/xml/node_text.h"

namespace drivers::libvirt {

namespace {

/// Calls one of libvirt's functions `...ListAll...`. Empty: the call has failed.
template <class Object, class Owner>
std::vector<Owned<Object>> list_all(int (*list)(Owner*, Object***, unsigned), Owner* owner,
                                    unsigned flags, int (*free_one)(Object*)) {
  Object** array = nullptr;
  list(owner, &array, flags);
  std::vector<Owned<Object>> out;
  for (Object** one = array; one != nullptr && *one != nullptr; ++one)
    out.emplace_back(*one, free_one);
  std::free(array);  // NOLINT(cppcoreguidelines-no-malloc): libvirt's malloc
  return out;
}

std::optional<SeenMachine> read_machine(const Conn& conn) {
  const auto text = take_text(virConnectGetCapabilities(conn.get()));
  auto capabilities = text ? xml::read_capabilities(*text) : std::nullopt;
  virNodeInfo info{};
  if (!capabilities || virNodeGetInfo(conn.get(), &info) != 0) return std::nullopt;
  return SeenMachine{take_text(virConnectGetHostname(conn.get())).value_or(""), info.cpus,
                     *std::move(capabilities)};
}

// A VM that has ended since it was listed is left out.
std::optional<std::vector<SeenVm>> read_running(const Conn& conn) {
  const auto domains = all_domains(conn.get(), VIR_CONNECT_LIST_DOMAINS_ACTIVE);
  if (!domains) return std::nullopt;
  std::vector<SeenVm> out;
  for (const auto& domain : *domains) {
    virDomainInfo info{};
    if (virDomainGetInfo(domain.get(), &info) != 0 || info.state == VIR_DOMAIN_SHUTOFF) continue;
    out.push_back({id_of(domain.get()),
                   actors::clean_name(virDomainGetName(domain.get())),
                   std::max<std::int32_t>(info.nrVirtCpu, 1),
                   {to_figure(info.maxMem)},
                   info.cpuTime,
                   std::chrono::steady_clock::now()});
  }
  return virConnectIsAlive(conn.get()) == 1 ? std::optional{std::move(out)} : std::nullopt;
}

SeenStoragePool read_storage_pool(virStoragePoolPtr pool) {
  const std::string text = take_text(virStoragePoolGetXMLDesc(pool, 0)).value_or("");
  SeenStoragePool out{virStoragePoolGetName(pool), xml::first_text_at(text, "pool/@type"),
                      xml::first_text_at(text, "pool/target/path/text()")};
  for (const auto& volume : list_all(virStoragePoolListAllVolumes, pool, 0, virStorageVolFree))
    out.volumes.insert(virStorageVolGetName(volume.get()));
  return out;
}

SeenObjects read_objects(const Conn& conn) {
  SeenObjects out;
  for (const auto& pool : list_all(virConnectListAllStoragePools, conn.get(),
                                   VIR_CONNECT_LIST_STORAGE_POOLS_ACTIVE, virStoragePoolFree))
    out.storage_pools.push_back(read_storage_pool(pool.get()));
  for (const auto& network : list_all(virConnectListAllNetworks, conn.get(),
                                      VIR_CONNECT_LIST_NETWORKS_ACTIVE, virNetworkFree))
    if (const auto text = take_text(virNetworkGetXMLDesc(network.get(), 0));
        text && xml::uplink_of_network(*text).empty())
      out.local_networks.insert(virNetworkGetName(network.get()));
  return out;
}

std::string common_model_of(const Conn& conn, const std::vector<std::string>& cpus) {
  std::vector<const char*> texts(cpus.size());
  std::ranges::transform(cpus, texts.begin(), [](const std::string& cpu) { return cpu.c_str(); });
  const auto common =
      take_text(virConnectBaselineCPU(conn.get(), texts.data(), static_cast<unsigned>(texts.size()),
                                      VIR_CONNECT_BASELINE_CPU_MIGRATABLE));
  return xml::first_text_at(common.value_or(""), "cpu/model/text()");
}

// The definition of a VM that is stuck is read in a later look.
std::vector<actors::VmId> vms_to_read(const Conn& conn, const Look& look, const LookCall& call) {
  std::vector<actors::VmId> out;
  for (const SeenVm& vm : look.vms)
    if (!call.known.contains(vm.id)) out.push_back(vm.id);
  for (const actors::VmId& stuck : unreadable_among(conn, out))
    std::erase(out, stuck);
  return out;
}

}  // namespace

reactor::Result<Look> look_at(const Conn& conn, const LookCall& call) {
  const auto error = [] { return reactor::Error{reactor::Errc::unreachable, last_fault().text}; };
  auto running = read_running(conn);
  if (!running) return error();
  Look out{*std::move(running)};
  if (call.is_first) out.machine = read_machine(conn);
  if (call.is_first && !out.machine) return error();
  if (!call.host_cpus.empty()) out.common_model = common_model_of(conn, call.host_cpus);

  const std::vector<actors::VmId> unknown = vms_to_read(conn, out, call);
  if (!call.is_first && unknown.empty() && call.cpus.empty()) return out;
  auto inspection = inspect(conn, {{}, unknown, call.cpus});
  if (!inspection.ok()) return error();
  out.inspection = std::move(inspection).value();
  actors::clean_texts(*out.inspection);
  for (const actors::VmId& vm : unknown) {
    const Domain domain{conn, vm};
    const auto text = take_text(domain.get() ? virDomainGetXMLDesc(domain.get(), 0) : nullptr);
    out.resources[vm] = xml::read_resources(text.value_or(""));
  }
  out.objects = read_objects(conn);
  return out;
}

}  // namespace drivers::libvirt
