#include "tools/agent/host_reader.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

#include "actors/base/text.h"
#include "tools/agent/files.h"
#include "tools/agent/guest_cgroup.h"

namespace tools::agent {

namespace {

std::vector<std::int64_t> numbers(std::string_view text) {
  std::vector<std::int64_t> all;
  for (auto word = next_word(text); !word.empty(); word = next_word(text))
    all.push_back(actors::to_number(word).value_or(0));
  return all;
}

// cgroup v1 shows "no limit" as a number near 2^63.
constexpr std::int64_t kNoLimit = std::int64_t{1} << 60;

struct Names {
  const char *usage, *limit, *droppable;
};
constexpr Names kV1{"/memory.usage_in_bytes", "/memory.limit_in_bytes", "total_inactive_file"};
constexpr Names kV2{"/memory.current", "/memory.max", "inactive_file"};

void read_memory(const std::string& folder, const Names& names, CgroupUse& use) {
  const auto limit = read_number(folder + names.limit);
  if (limit && *limit < kNoLimit) use.memory_limit = actors::Kib{*limit / 1024};
  const auto usage = read_number(folder + names.usage);
  if (!usage) return;
  const auto droppable = value_of(text_of(folder + "/memory.stat"), names.droppable).value_or(0);
  use.memory = actors::Kib{std::max<std::int64_t>(*usage - droppable, 0) / 1024};
}

reactor::Error unreadable(const std::string& path) {
  return {reactor::Errc::refused,
          "reading " + path + ": not there, or not what was expected in it"};
}

void read_pressure(const std::string& proc, HostCounters& counters) {
  counters.memory_stall_us = stall_us_in(proc + "/pressure/memory");
  counters.pages_swapped_out = value_of(text_of(proc + "/vmstat"), "pswpout").value_or(0);
}

reactor::Fd open_counters(const std::string& path) {
  return reactor::Fd{open(path.c_str(), O_RDONLY | O_CLOEXEC)};
}

using CounterText = std::array<char, 1'024>;

/// Returns the beginning of the file. Empty: its process or cgroup is gone.
std::string_view read_again(const reactor::Fd& file, CounterText& into) {
  const ssize_t size = file.get() < 0 ? 0 : pread(file.get(), into.data(), into.size(), 0);
  return {into.data(), static_cast<std::size_t>(std::max<ssize_t>(size, 0))};
}

// Returns the part of ZFS's cache (the ARC) that ZFS gives up when programs need memory. Linux does
// not count the ARC in MemAvailable, although it can fill nearly all RAM. It shrinks down to c_min:
// see arc_evictable_memory() in OpenZFS. The lines have the form "NAME TYPE BYTES".
actors::Kib reclaimable_arc(std::string_view arcstats) {
  std::optional<std::int64_t> size, minimum;
  while (!arcstats.empty() && !(size && minimum)) {
    std::string_view line = next_line(arcstats);
    const std::string_view name = next_word(line);
    next_word(line);
    if (name == "size") size = actors::to_number(next_word(line));
    if (name == "c_min") minimum = actors::to_number(next_word(line));
  }
  if (!size || !minimum) return {};
  return {std::max<std::int64_t>(*size - *minimum, 0) / 1'024};
}

std::optional<Memory> machine_memory(const AgentSettings& settings) {
  return memory_use(text_of(settings.proc + "/meminfo"),
                    text_of(settings.proc + "/spl/kstat/zfs/arcstats"));
}

}  // namespace

std::optional<std::int64_t> busy_time(std::string_view stat, std::int64_t ticks_per_second) {
  std::string_view line = next_line(stat);
  if (next_word(line) != "cpu") return std::nullopt;
  const auto ticks = numbers(line);  // user nice system idle iowait irq softirq steal ...
  if (ticks.size() < 7) return std::nullopt;
  const auto busy = ticks[0] + ticks[1] + ticks[2] + ticks[5] + ticks[6];
  return busy * (1'000'000 / ticks_per_second);
}

std::optional<Memory> memory_use(std::string_view meminfo, std::string_view arcstats) {
  const auto total = value_of(meminfo, "MemTotal:"), available = value_of(meminfo, "MemAvailable:");
  if (!total || !available) return std::nullopt;
  return Memory{{*total},
                {std::max<std::int64_t>(*total - *available - reclaimable_arc(arcstats).count, 0)},
                {value_of(meminfo, "SwapFree:").value_or(0)}};
}

// The second field is the program's name in brackets, and it can contain any character. So this
// reads the fields after the last bracket.
std::optional<ProcessCounters> process_counters(std::string_view stat,
                                                std::int64_t ticks_per_second) {
  const auto bracket = stat.rfind(')');
  if (bracket == stat.npos) return std::nullopt;
  std::string_view rest = stat.substr(bracket + 1);
  if (const auto state = next_word(rest); state == "Z" || state == "X") return std::nullopt;
  std::array<std::string_view, 21> fields;  // from field 4 of proc(5) on
  std::ranges::generate(fields, [&] { return next_word(rest); });
  if (fields.back().empty()) return std::nullopt;
  const auto field = [&](std::size_t n) { return actors::to_number(fields.at(n - 4)).value_or(0); };
  constexpr std::size_t kUserTime = 14, kSystemTime = 15, kStartTime = 22, kResidentPages = 24;
  return ProcessCounters{
      .started = field(kStartTime),
      .cpu_us = (field(kUserTime) + field(kSystemTime)) * (1'000'000 / ticks_per_second),
      .resident = {field(kResidentPages) * (getpagesize() / 1'024)}};
}

std::optional<CgroupUse> read_cgroup(const std::string& folder) {
  CgroupUse use;
  if (const auto nanoseconds = read_number(folder + "/cpuacct.usage")) {
    use.cpu_us = *nanoseconds / 1'000;
    read_memory(folder, kV1, use);
    return use;
  }
  const auto microseconds = value_of(text_of(folder + "/cpu.stat"), "usage_usec");
  if (!microseconds) return std::nullopt;
  use.cpu_us = *microseconds;
  read_memory(folder, kV2, use);
  return use;
}

// The cgroup also counts the kernel's threads for the domain's network cards. The second number of
// `schedstat` is the thread's wait in ns.
std::optional<ProcessCounters> ProcessReader::read(std::int32_t vcpus) {
  CounterText text;
  auto out = process_counters(read_again(stat_, text), sysconf(_SC_CLK_TCK));
  if (!out || out->started != started_) out = find_process();
  if (!out) return out;
  out->pid = pid_;
  if (std::ssize(vcpus_) != vcpus) find_threads(vcpus);
  out->cpu_us = value_of(read_again(cgroup_, text), "usage_usec").value_or(out->cpu_us);
  for (const reactor::Fd& thread : vcpus_) {
    std::string_view times = read_again(thread, text);
    next_word(times);
    out->wait_us += actors::to_number(next_word(times)).value_or(0) / 1'000;
  }
  return out;
}

// A pid file that still names our ended process is outdated.
std::optional<ProcessCounters> ProcessReader::find_process() {
  const auto pid = read_number(settings_.pid_folder + '/' + name_ + ".pid").value_or(0);
  if (pid == 0 || std::exchange(pid_, pid) == pid) return std::nullopt;
  CounterText text;
  stat_ = open_counters(folder() + "/stat");
  const auto out = process_counters(read_again(stat_, text), sysconf(_SC_CLK_TCK));
  started_ = out ? out->started : -1;
  vcpus_.clear();
  searches_ = 0;
  return out;
}

// QEMU names a vCPU's thread "CPU 0/KVM", but an emulated domain may have no such threads. So the
// pauses between searches double. Once a vCPU exists, libvirt has put QEMU into its cgroup.
void ProcessReader::find_threads(std::int32_t vcpus) {
  if (!std::has_single_bit(++searches_)) return;
  const auto cgroup = cgroup_of(settings_, pid_);
  cgroup_ = cgroup ? open_counters(*cgroup + "/cpu.stat") : reactor::Fd{};
  const std::string threads = folder() + "/task/";
  vcpus_.clear();
  for (const std::string& thread : names_in(threads))
    if (first_word(threads + thread + "/comm") == "CPU")
      vcpus_.push_back(open_counters(threads + thread + "/schedstat"));
  if (std::ssize(vcpus_) == vcpus) searches_ = 0;
}

reactor::Result<HostCounters> read_host(const AgentSettings& settings) {
  HostCounters counters;
  const Memory memory = machine_memory(settings).value_or(Memory{});
  counters.memory = memory.used;
  if (settings.cgroup.empty()) {
    counters.free_swap = memory.free_swap;
    read_pressure(settings.proc, counters);
    const auto busy = busy_time(text_of(settings.proc + "/stat"), sysconf(_SC_CLK_TCK));
    if (!busy) return unreadable(settings.proc + "/stat");
    counters.cpu_us = *busy;
  } else {
    const auto use = read_cgroup(settings.cgroup);
    if (!use) return unreadable(settings.cgroup + "/cpuacct.usage and cpu.stat");
    counters.cpu_us = use->cpu_us;
    if (use->memory) counters.memory = *use->memory;
  }
  return counters;
}

HostSize read_size(const AgentSettings& settings) {
  HostSize size{settings.capacity, sysconf(_SC_NPROCESSORS_ONLN), {}};
  if (size.capacity.count == 0) size.capacity.count = 1'000 * size.cores;
  if (const auto memory = machine_memory(settings)) size.memory = memory->total;
  const auto use = settings.cgroup.empty() ? std::nullopt : read_cgroup(settings.cgroup);
  if (use && use->memory_limit) size.memory = std::min(size.memory, *use->memory_limit);
  return size;
}

}  // namespace tools::agent
