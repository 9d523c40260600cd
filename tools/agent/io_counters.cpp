#include "tools/agent/io_counters.h"

#include <net/if_arp.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>

#include "actors/base/text.h"
#include "tools/agent/files.h"

namespace tools::agent {

namespace {

using actors::ports::Io;
using SysPath = std::filesystem::path;

std::vector<SysPath> sys_entries(const SysPath& folder) {
  std::vector<SysPath> entries;
  for (const std::string& name : names_in(folder))
    entries.push_back(folder / name);
  return entries;
}

bool has_entry(const SysPath& folder, const char* name) {
  return access((folder / name).c_str(), F_OK) == 0;
}

bool is_hardware(const SysPath& device) {
  return has_entry(device, "device");
}

// Bonds, VLANs and macvtaps pass their bytes to a lower interface.
bool is_stacked(const SysPath& interface) {
  return std::ranges::any_of(sys_entries(interface), [](const SysPath& entry) {
    return entry.filename().string().starts_with("lower_");
  });
}

bool is_virtual_uplink(const SysPath& interface) {
  return !has_entry(interface, "tun_flags") && !has_entry(interface, "bridge") &&
         read_number(interface / "type") == ARPHRD_ETHER;
}

// The network cards. A host in a container has none, and uses a veth instead.
std::vector<SysPath> lowest_interfaces(const std::string& sys) {
  auto all = sys_entries(sys + "/class/net");
  const auto counts = std::ranges::any_of(all, is_hardware) ? is_hardware : is_virtual_uplink;
  std::erase_if(all, [&](const SysPath& one) { return !counts(one) || is_stacked(one); });
  return all;
}

// /sys/block has no partitions. It lists an NVMe disk with multipath once for each path, and once
// more for its subsystem.
bool is_lowest_disk(const SysPath& disk) {
  std::error_code error;
  const std::string place = std::filesystem::read_symlink(disk, error);
  return is_hardware(disk) && !place.contains("/nvme-subsystem/");
}

std::optional<Io> interface_bytes(const SysPath& interface) {
  const auto in = actors::to_number(first_word(interface / "statistics/rx_bytes"), 0, INT64_MAX);
  const auto out = actors::to_number(first_word(interface / "statistics/tx_bytes"), 0, INT64_MAX);
  if (!in || !out) return std::nullopt;
  return Io{.net_in = *in, .net_out = *out};
}

std::optional<Io> disk_bytes(const SysPath& disk) {
  constexpr std::int64_t kSector = 512;  // in this file, for all disks
  const std::string text = read_file(disk / "stat").value_or("");
  std::string_view rest{text};
  std::array<std::optional<std::int64_t>, 7> fields;
  for (auto& field : fields)
    field = actors::to_number(next_word(rest), 0, INT64_MAX / kSector);
  const auto read = fields[2], written = fields[6];
  if (!read || !written) return std::nullopt;
  return Io{.disk_read = *read * kSector, .disk_write = *written * kSector};
}

void add_vm_interfaces(const virDomainStatsRecord& record, IoCounters& counters) {
  unsigned count = 0;
  virTypedParamsGetUInt(record.params, record.nparams, "net.count", &count);
  for (unsigned i = 0; i < count; ++i) {
    const auto get = [&](auto function, const char* field, auto& value) {
      const std::string key = "net." + std::to_string(i) + field;
      return function(record.params, record.nparams, key.c_str(), &value) == 1;
    };
    const char* name = nullptr;
    unsigned long long in = 0, out = 0;
    if (get(virTypedParamsGetString, ".name", name) &&
        get(virTypedParamsGetULLong, ".rx.bytes", in) &&
        get(virTypedParamsGetULLong, ".tx.bytes", out))
      counters.devices[name] = {static_cast<std::int64_t>(in), static_cast<std::int64_t>(out)};
  }
}

// Neither call waits for a job. A broken postcopy may have no job, but its monitor can hang.
bool is_monitor_free(virDomainPtr domain) {
  int state = 0, reason = 0;
  virDomainControlInfo control{};
  return virDomainGetState(domain, &state, &reason, 0) == 0 && state == VIR_DOMAIN_RUNNING &&
         reason != VIR_DOMAIN_RUNNING_POSTCOPY && reason != VIR_DOMAIN_RUNNING_POSTCOPY_FAILED &&
         virDomainGetControlInfo(domain, &control, 0) == 0 &&
         control.state == VIR_DOMAIN_CONTROL_OK;
}

// Only QEMU counts the bytes of every kind of disk. The bulk statistics of disks would touch the
// storage (libvirt.md §3).
void add_vm_disks(virDomainPtr domain, IoCounters& counters) {
  virDomainBlockStatsStruct sum{};
  if (is_monitor_free(domain) && virDomainBlockStats(domain, "", &sum, sizeof sum) == 0)
    counters.devices["all disks"] = {.disk_read = sum.rd_bytes, .disk_write = sum.wr_bytes};
}

}  // namespace

IoCounters read_host_io(const std::string& sys) {
  IoCounters counters{boottime(), {}};
  for (const SysPath& interface : lowest_interfaces(sys))
    if (const auto bytes = interface_bytes(interface)) counters.devices[interface] = *bytes;
  for (const SysPath& disk : sys_entries(sys + "/block"))
    if (const auto bytes = is_lowest_disk(disk) ? disk_bytes(disk) : std::nullopt)
      counters.devices[disk] = *bytes;
  return counters;
}

IoCounters read_vm_io(const virDomainStatsRecord& record) {
  IoCounters counters{boottime(), {}};
  add_vm_interfaces(record, counters);
  add_vm_disks(record.dom, counters);
  return counters;
}

// The controller would refuse the whole sample for a rate above kMaxAmount.
void IoRate::add(IoCounters now) {
  const std::int64_t ms = (now.t - last_.t).count();
  if (ms <= 0) return;
  rate_ = {};
  for (const auto& [name, bytes] : now.devices) {
    const auto before = last_.devices.find(name);
    if (before == last_.devices.end()) continue;
    for (const auto& [kind, field] : actors::ports::kIoKinds) {
      const std::int64_t from = before->second.*field, to = bytes.*field;
      if (from < 0 || to < from) continue;  // libvirt gives -1 for "unknown"
      const std::int64_t per_second = std::min(to - from, actors::kMaxAmount) * 1'000 / ms;
      rate_.*field = std::min(rate_.*field + per_second, actors::kMaxAmount);
    }
  }
  until_ = now.t + 3 * (now.t - last_.t);
  last_ = std::move(now);
}

}  // namespace tools::agent
