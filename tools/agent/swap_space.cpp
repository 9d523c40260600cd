#include "tools/agent/swap_space.h"

#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "actors/base/text.h"
#include "tools/agent/files.h"
#include "tools/agent/mounts.h"
#include "tools/agent/process_pages.h"

namespace tools::agent {

using actors::Kib;
using actors::ports::kSwapPriority;
using std::filesystem::path;

namespace {

/// A line of /proc/swaps.
struct Area {
  std::string name;
  bool is_file = false;
  Kib size, used;
  std::int64_t priority = 0;
};

std::vector<Area> areas_in(std::string_view swaps) {
  std::vector<Area> out;
  next_line(swaps);  // the names of the columns
  while (!swaps.empty()) {
    std::string_view line = next_line(swaps);
    const auto number = [&] { return actors::to_number(next_word(line)).value_or(0); };
    out.push_back({std::string{next_word(line)},
                   next_word(line) == "file",
                   {number()},
                   {number()},
                   number()});
  }
  return out;
}

struct Disks {
  Failure fault;
  bool is_encrypted = false;
  DiskReads reads{};
};

// Returns the disk's counters of reads. They are the first and the fourth number of its file `stat`
// (Linux's Documentation/block/stat.rst).
DiskReads reads_of(const path& disk) {
  const std::string text = text_of(disk / "stat");
  std::string_view rest = text;
  const auto number = [&] { return actors::to_number(next_word(rest)).value_or(0); };
  const std::int64_t count = number();
  next_word(rest);  // merged reads
  next_word(rest);  // sectors
  return {count, number()};
}

// `disk`: the real folder in /sys of a device that lies on no other device.
bool is_on_network(const path& disk) {
  const std::string name = disk.filename(), folder = disk;
  const auto has_transport = [&](const std::string& controller) {
    const std::string transport = first_word(disk / "device" / controller / "transport");
    return !transport.empty() && transport != "pcie";
  };
  const bool is_iscsi_or_fc = folder.contains("/session") || folder.contains("/rport-");
  return is_iscsi_or_fc || name.starts_with("nbd") || name.starts_with("rbd") ||
         has_transport(".") || std::ranges::any_of(names_in(disk / "device"), has_transport);
}

// Looks through partitions, LVM, RAID and encryption, down to each disk.
Disks disks_below(const path& device) {
  std::error_code missing;
  path disk = std::filesystem::canonical(device, missing);
  if (missing) return {"nemuri cannot find out on which disk it lies"};
  if (read_file(disk / "partition")) disk = disk.parent_path();
  const std::string name = disk.filename();
  if (name.starts_with("drbd") || is_on_network(disk)) return {"it lies on the network"};
  const std::vector<std::string> lower = names_in(disk / "slaves");
  if (lower.empty()) {
    if (name.starts_with("zram") || name.starts_with("loop") || name.starts_with("zd"))
      return {name + " is no real disk"};
    if (read_number(disk / "queue/rotational") != 0) return {name + " is a rotating disk"};
    return {.fault = {}, .reads = reads_of(disk)};
  }
  Disks out{.fault = {}, .is_encrypted = true};
  for (const std::string& one : lower) {
    const Disks below = disks_below(disk / "slaves" / one);
    if (below.fault) return below;
    out.is_encrypted &= below.is_encrypted;
    out.reads.add(below.reads);
  }
  out.is_encrypted |= first_word(disk / "dm/uuid").starts_with("CRYPT-");
  return out;
}

// The device number of a file on Btrfs names no device, so the mount's source comes first.
Disks disks_of(const AgentSettings& settings, const Area& area) {
  if (!area.is_file)
    return disks_below(settings.sys / ("class/block" / path{area.name}.filename()));
  const Mount mount = mount_of(settings, area.name);
  if (is_shared_type(mount)) return {"it lies on the network"};
  struct stat found{};
  const bool names_device =
      stat(reach(settings, resolve(settings, mount.source)).c_str(), &found) == 0 &&
      S_ISBLK(found.st_mode);
  if (!names_device && stat(reach(settings, area.name).c_str(), &found) != 0)
    return {"nemuri cannot find this file"};
  const dev_t device = names_device ? found.st_rdev : found.st_dev;
  return disks_below(settings.sys + "/dev/block/" + std::to_string(major(device)) + ':' +
                     std::to_string(minor(device)));
}

Failure fault_of_kernel(const AgentSettings& settings) {
  if (access((settings.cgroup_root() + "/memory.reclaim").c_str(), F_OK) != 0)
    return "the host needs Linux 5.19 or later, with cgroup v2 and its memory controller";
  if (sysconf(_SC_PAGESIZE) != kSmallPage) return "the host needs pages of 4 KiB";
  if (read_number(settings.proc + "/sys/vm/swappiness") == 0)
    return "vm.swappiness is 0, so Linux moves nothing to swap; set it to 60";
  return std::nullopt;
}

}  // namespace

// Linux fills the area with the highest priority first, and has no other way to choose one. It goes
// on with the others when that one is full, so their encryption counts, too.
ApprovedSwap read_approved_swap(const AgentSettings& settings) {
  ApprovedSwap out;
  if (!settings.cgroup.empty()) return out;  // the swap belongs to the whole machine
  const std::vector<Area> areas = areas_in(text_of(settings.proc + "/swaps"));
  if (std::ranges::count(areas, kSwapPriority, &Area::priority) == 0) return out;
  actors::ports::SwapSpace& space = out.space;
  space.fault = fault_of_kernel(settings);
  space.is_encrypted = true;
  for (const Area& area : areas) {
    if (area.priority > kSwapPriority)
      space.fault = area.name + " has a higher priority, so guests would go there; lower it";
    const Disks disks = disks_of(settings, area);
    space.is_encrypted &= disks.is_encrypted || area.name.starts_with("/dev/zram");
    if (area.priority != kSwapPriority) continue;
    if (disks.fault) space.fault = "nemuri refuses " + area.name + ": " + *disks.fault;
    space.size += area.size;
    out.used += area.used;
    out.reads.add(disks.reads);
  }
  const Kib page{kSmallPage / 1'024};
  space.written = page * value_of(text_of(settings.proc + "/vmstat"), "pswpout").value_or(0);
  if (space.fault) space.size = out.used = {};
  return out;
}

// Takes a new mean when enough reads have come, because Linux counts only whole milliseconds. Keeps
// the old mean if a counter has fallen, as after an overflow or a change of the swap's disks.
void FaultLatency::note(const DiskReads& reads) {
  constexpr std::int64_t kEnoughReads = 100, kUsOfMs = 1'000;
  const DiskReads recent{reads.count - before_.count, reads.took_ms - before_.took_ms};
  const bool has_fallen = recent.count < 0 || recent.took_ms < 0;
  if (!has_fallen && recent.count < kEnoughReads) return;
  if (!has_fallen) us_ = std::max(kLeastUs, recent.took_ms * kUsOfMs / recent.count);
  before_ = reads;
}

}  // namespace tools::agent
