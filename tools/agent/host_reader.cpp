#include "tools/agent/host_reader.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "actors/base/text.h"
#include "tools/agent/files.h"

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

std::optional<std::int64_t> value_of(std::string_view rest, std::string_view key) {
  while (!rest.empty()) {
    std::string_view line = next_line(rest);
    if (next_word(line) == key) return actors::to_number(next_word(line));
  }
  return std::nullopt;
}

std::string text_of(const std::string& path) {
  return read_file(path).value_or("");
}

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

// The first line of the pressure is "some avg10=0.00 avg60=0.00 avg300=0.00 total=0".
void read_pressure(const std::string& proc, HostCounters& counters) {
  const std::string pressure = text_of(proc + "/pressure/memory");
  const std::string some = pressure.substr(0, pressure.find('\n'));
  counters.memory_stall_us = actors::to_number(some.substr(some.rfind('=') + 1)).value_or(0);
  counters.pages_swapped_out = value_of(text_of(proc + "/vmstat"), "pswpout").value_or(0);
}

std::optional<Memory> machine_memory(const AgentSettings& settings) {
  return memory_use(text_of(settings.proc + "/meminfo"));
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

std::optional<Memory> memory_use(std::string_view meminfo) {
  const auto total = value_of(meminfo, "MemTotal:"), available = value_of(meminfo, "MemAvailable:");
  if (!total || !available) return std::nullopt;
  return Memory{{*total},
                {std::max<std::int64_t>(*total - *available, 0)},
                {value_of(meminfo, "SwapFree:").value_or(0)}};
}

// The second field is the program's name in brackets, and it can contain any character. So this
// reads the fields after the last bracket.
std::optional<ProcessCpu> process_cpu(std::string_view stat, std::int64_t ticks_per_second) {
  const auto bracket = stat.rfind(')');
  if (bracket == stat.npos) return std::nullopt;
  std::string_view rest = stat.substr(bracket + 1);
  if (const auto state = next_word(rest); state == "Z" || state == "X") return std::nullopt;
  const auto fields = numbers(rest);  // from field 4 of proc(5) on: 14 utime, 15 stime, 22 start
  if (fields.size() < 19) return std::nullopt;
  return ProcessCpu{fields[18], (fields[10] + fields[11]) * (1'000'000 / ticks_per_second)};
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

ProcessReader::ProcessReader(std::string proc, std::string pid_folder)
    : proc_(std::move(proc)), pid_folder_(std::move(pid_folder)) {}

std::map<actors::VmId, ProcessCpu> ProcessReader::read(const DomainList& domains) {
  std::map<actors::VmId, Process> known;
  std::map<actors::VmId, ProcessCpu> found;
  for (const DomainCounters& domain : domains) {
    const auto last = known_.find(domain.vm);
    auto process = read_one(domain.name, last == known_.end() ? nullptr : &last->second);
    if (!process) continue;
    read_wait(*process, domain.vcpus);
    found.emplace(domain.vm, process->cpu);
    known.emplace(domain.vm, *std::move(process));
  }
  known_ = std::move(known);
  return found;
}

// Tries the known PID first, because the pid file may be gone while libvirtd is down. If the start
// time differs, another process has reused the PID. A pid file that still has that PID is outdated.
std::optional<ProcessReader::Process> ProcessReader::read_one(const std::string& name,
                                                              const Process* known) const {
  if (known != nullptr) {
    const auto cpu = read_process(known->pid);
    if (cpu && cpu->started == known->cpu.started) return Process{known->pid, *cpu, known->vcpus};
  }
  const auto pid = read_number(pid_folder_ + "/" + name + ".pid").value_or(0);
  if (pid == 0 || (known != nullptr && pid == known->pid)) return std::nullopt;
  const auto cpu = read_process(pid);
  return cpu ? std::optional{Process{pid, *cpu}} : std::nullopt;
}

// QEMU names a vCPU's thread "CPU 0/KVM". The second number of `schedstat` is its wait in ns.
void ProcessReader::read_wait(Process& process, std::int32_t vcpus) const {
  if (std::ssize(process.vcpus) != vcpus) {
    const std::string threads = proc_ + '/' + std::to_string(process.pid) + "/task/";
    process.vcpus.clear();
    for (const std::string& thread : names_in(threads))
      if (first_word(threads + thread + "/comm") == "CPU")
        process.vcpus.push_back(threads + thread + "/schedstat");
  }
  for (const std::string& file : process.vcpus)
    if (const auto times = numbers(text_of(file)); times.size() > 1)
      process.cpu.wait_us += times[1] / 1'000;
}

std::optional<ProcessCpu> ProcessReader::read_process(std::int64_t pid) const {
  const auto text = read_file(proc_ + "/" + std::to_string(pid) + "/stat");
  return process_cpu(text.value_or(""), sysconf(_SC_CLK_TCK));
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
