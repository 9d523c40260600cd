#include "tools/agent/guest_cgroup.h"

#include <algorithm>
#include <cerrno>
#include <utility>

namespace tools::agent {

using actors::Kib;

namespace {

constexpr std::int64_t kBytesOfKib = 1'024;

Kib bytes_in(std::string_view stat, std::string_view key) {
  return {value_of(stat, key).value_or(0) / kBytesOfKib};
}

}  // namespace

// libvirt puts QEMU's main thread into the cgroup `emulator`, below that of the domain.
std::optional<std::string> cgroup_of(const AgentSettings& settings, std::int64_t pid) {
  constexpr std::string_view kUnified = "0::", kEmulator = "/emulator";
  const std::string cgroups = text_of(settings.proc + '/' + std::to_string(pid) + "/cgroup");
  std::string_view rest = cgroups, line = next_line(rest);
  if (!line.starts_with(kUnified) || !line.ends_with(kEmulator)) return std::nullopt;
  line.remove_prefix(kUnified.size());
  line.remove_suffix(kEmulator.size());
  return settings.cgroup_root() + std::string{line};
}

SwapReader::SwapReader(std::string cgroup, std::string process)
    : cgroup_(std::move(cgroup)), process_(std::move(process)) {}

// Each page fault changes what QEMU has mapped. While that stays, the other counters need not be
// read.
void SwapReader::complete(actors::agent::GuestReading& reading, std::int64_t fault_us) {
  const bool has_changed = std::exchange(mapped_, reading.resident) != reading.resident;
  if (has_changed || ++unchanged_ >= kMaxUnchanged) read_all(fault_us);
  if (reading.resident > Kib{}) reading.resident += unmapped_;
  reading.swapped = swapped_;
  reading.stall_us = stall_us_;
}

// VmSwap also counts the pages that were read back, but that the guest has not used since. The
// pressure that Linux 6.1 reports for a guest misses most of its waits for swap (swap.md), so the
// major faults count instead if they say more.
void SwapReader::read_all(std::int64_t fault_us) {
  unchanged_ = 0;
  const std::string stat = text_of(cgroup_ + "/memory.stat");
  const Kib not_mapped{value_of(text_of(process_ + "/status"), "VmSwap:").value_or(0)};
  slots_ = {read_number(cgroup_ + "/memory.swap.current").value_or(0) / kBytesOfKib};
  swapped_ = std::clamp(slots_ - bytes_in(stat, "swapcached"), Kib{}, not_mapped);
  unmapped_ = not_mapped - swapped_;
  const std::int64_t faults = value_of(stat, "pgmajfault").value_or(faults_);
  const std::int64_t pressure_us = stall_us_in(cgroup_ + "/memory.pressure");
  stall_us_ += std::max({(faults - std::exchange(faults_, faults)) * fault_us,
                         pressure_us - std::exchange(pressure_us_, pressure_us), std::int64_t{0}});
}

// Linux may first drop the host's cache of the VM's disks, which frees none of the guest's memory.
// So this asks again. EAGAIN means that Linux has found less than it was asked for.
Failure reclaim_from(const std::string& cgroup, Kib amount) {
  constexpr reactor::Duration kTakesAtMost{500};
  constexpr Kib kMaxRequest{32 << 10};
  const auto anonymous = [&] { return bytes_in(text_of(cgroup + "/memory.stat"), "anon"); };
  const Kib goal = anonymous() - amount;
  const reactor::Duration end = steady_time() + kTakesAtMost;
  for (Kib left = amount; left > amount / 4 && steady_time() < end; left = anonymous() - goal) {
    const std::string request = std::to_string(std::min({left, amount, kMaxRequest}).count) + 'K';
    if (Failure failure = write_file(cgroup + "/memory.reclaim", request))
      return errno == EAGAIN ? std::nullopt : failure;
  }
  return std::nullopt;
}

void protect(const std::map<std::string, Kib>& cgroups, const std::string& root) {
  std::map<std::string, Kib> all;
  for (const auto& [cgroup, amount] : cgroups)
    for (std::string folder = cgroup; folder.size() > root.size(); folder.resize(folder.rfind('/')))
      all[folder] += amount;
  for (const auto& [folder, amount] : all)
    (void)write_file(folder + "/memory.low", std::to_string(amount.count) + 'K');
}

}  // namespace tools::agent
