#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>

#include "tests/redis/redis_fixture.h"
#include "tests/vm_id.h"
#include "tools/agent/host_facts.h"
#include "tools/agent/host_reader.h"

using namespace tools::agent;

namespace {

// Recorded on a Debian 12 host: two CPUs, one virtio disk, one network card, two guests.
constexpr auto kStat = R"(cpu  2683 40 2623 236009 1859 7 63 171 500 0
cpu0 707 20 824 120139 29 3 5 61 250 0
cpu1 1976 20 1799 115870 1830 4 58 110 250 0
intr 183822 0 0 0
ctxt 372052
btime 1795448571
)";
constexpr auto kMeminfo = R"(MemTotal:       24684084 kB
MemFree:        24410028 kB
MemAvailable:   24379256 kB
Buffers:             764 kB
)";
void write(const std::string& path, std::string_view text) {
  std::filesystem::create_directories(std::filesystem::path{path}.parent_path());
  std::ofstream{path} << text;
}

std::string process_stat(std::string_view name, int utime, int stime, int start, char state = 'S') {
  return "4711 (" + std::string{name} + ") " + state + " 1 4711 4711 0 -1 4194560 100 0 0 0 " +
         std::to_string(utime) + " " + std::to_string(stime) + " 0 0 20 0 4 0 " +
         std::to_string(start) + " 3133440 413 18446744073709551615 1 1 0 0 0 0 0 0 0 0 0 0 17 1\n";
}

}  // namespace

TEST_CASE("/proc/stat: work of all CPUs: without idling, waiting for disks and stolen time") {
  CHECK(busy_time(kStat, 100) == (2683 + 40 + 2623 + 7 + 63) * 10'000);
}

TEST_CASE("/proc/stat: something else: none") {
  CHECK(!busy_time("", 100));
  CHECK(!busy_time("cpu 1 2", 100));
  CHECK(!busy_time("intr 1 2 3 4 5 6 7 8", 100));
}

TEST_CASE("/proc/meminfo: used is what is not available") {
  const auto memory = memory_use(kMeminfo);
  REQUIRE(memory);
  CHECK(memory->total.count == 24684084);
  CHECK(memory->used.count == 24684084 - 24379256);
  CHECK(!memory_use("MemTotal: 5 kB\n"));
}

TEST_CASE("host reader: the cache of ZFS is available, down to its minimum") {
  const TempFolder folder;
  AgentSettings settings;
  settings.proc = folder.file("proc");
  write(settings.proc + "/stat", kStat);
  write(settings.proc + "/meminfo", "MemTotal: 67108864 kB\nMemAvailable: 3145728 kB\n");
  const auto used_gib = [&](std::int64_t cache_gib) {
    write(settings.proc + "/spl/kstat/zfs/arcstats",
          "9 1 0x01 147 39984 5211436513 88151043923744\n"
          "name                            type data\n"
          "c                               4    51539607552\n"
          "c_min                           4    2147483648\n"
          "c_max                           4    67645734912\n"
          "size                            4    " +
              std::to_string(cache_gib << 30) +
              "\n"
              "compressed_size                 4    1048576\n");
    return read_host(settings).value().memory.count >> 20;
  };
  CHECK(read_host(settings).value().memory.count == 61 << 20);
  CHECK(used_gib(44) == 19);
  CHECK(used_gib(1) == 61);
}

TEST_CASE("/proc/PID/stat: a name with brackets and blanks: CPU and start are found") {
  const auto cpu = process_counters(process_stat("qemu (vm) 1", 50, 25, 9000), 100);
  REQUIRE(cpu);
  CHECK(cpu->cpu_us == 750'000);
  CHECK(cpu->started == 9000);
  CHECK(cpu->resident.count == 413 * getpagesize() / 1024);
}

TEST_CASE("/proc/PID/stat: a dead process or a cut text: none") {
  CHECK(!process_counters(process_stat("qemu", 50, 25, 9000, 'Z'), 100));
  CHECK(!process_counters("4711 (qemu) S 1 2 3", 100));
  CHECK(!process_counters("", 100));
}

TEST_CASE("cgroup: v1: usage in nanoseconds, memory without droppable file pages") {
  const TempFolder folder;
  write(folder.file("cpuacct.usage"), "57690120063\n");
  CHECK(read_cgroup(folder.path)->cpu_us == 57690120);
  CHECK(!read_cgroup(folder.path)->memory);
  write(folder.file("memory.usage_in_bytes"), "89485312\n");
  write(folder.file("memory.limit_in_bytes"), "9223372036854771712\n");
  write(folder.file("memory.stat"),
        "cache 9228288\ninactive_file 1024\ntotal_inactive_file 1048576\n");
  CHECK(read_cgroup(folder.path)->memory->count == (89485312 - 1048576) / 1024);
  CHECK(!read_cgroup(folder.path)->memory_limit);
  write(folder.file("memory.limit_in_bytes"), "1073741824\n");
  CHECK(read_cgroup(folder.path)->memory_limit->count == 1024 * 1024);
}

TEST_CASE("cgroup: v2: usage_usec, memory.current, memory.max") {
  const TempFolder folder;
  write(folder.file("cpu.stat"), "usage_usec 123456\nuser_usec 100000\nsystem_usec 23456\n");
  write(folder.file("memory.current"), "10485760\n");
  write(folder.file("memory.max"), "max\n");
  write(folder.file("memory.stat"), "anon 5\ninactive_file 5242880\n");
  const auto use = read_cgroup(folder.path);
  REQUIRE(use);
  CHECK(use->cpu_us == 123456);
  CHECK(use->memory->count == 5 * 1024);
  CHECK(!use->memory_limit);
}

TEST_CASE("cgroup: no such folder: none") {
  CHECK(!read_cgroup("/nonexistent"));
}

TEST_CASE("host reader: with a cgroup: CPU and capacity are the cgroup's, not the machine's") {
  const TempFolder folder;
  AgentSettings settings;
  settings.proc = folder.file("proc");
  write(settings.proc + "/stat", kStat);
  write(settings.proc + "/meminfo", kMeminfo);
  CHECK(read_host(settings).value().cpu_us == 54'160'000);
  CHECK(read_size(settings).memory.count == 24684084);
  settings.cgroup = folder.file("cgroup");
  CHECK(!read_host(settings).ok());
  write(settings.cgroup + "/cpuacct.usage", "5000000\n");
  settings.capacity = {800};
  CHECK(read_host(settings).value().cpu_us == 5'000);
  CHECK(read_size(settings).capacity.count == 800);
}

TEST_CASE("process reader: finds a domain's process, its vCPUs and its cgroup") {
  const TempFolder folder;
  AgentSettings settings;
  settings.proc = folder.file("proc");
  settings.sys = folder.file("sys");
  settings.pid_folder = folder.file("run");
  ProcessReader reader{settings, "web 1"};
  CHECK(!reader.read(2));

  write(folder.file("run/web 1.pid"), "4711");
  write(folder.file("proc/4711/stat"), process_stat("qemu", 10, 10, 100));
  CHECK(reader.read(2).value().cpu_us == 200'000);
  for (const std::string thread : {"4711", "4712", "4713"}) {
    write(folder.file("proc/4711/task/" + thread + "/comm"),
          thread == "4711" ? "qemu\n" : "CPU 0/KVM\n");
    write(folder.file("proc/4711/task/" + thread + "/schedstat"), "9000000 2000000 17\n");
  }
  write(folder.file("proc/4711/cgroup"), "0::/machine.slice/web.scope/libvirt/emulator\n");
  write(folder.file("sys/fs/cgroup/machine.slice/web.scope/libvirt/emulator/cpu.stat"),
        "usage_usec 7\n");
  write(folder.file("sys/fs/cgroup/machine.slice/web.scope/libvirt/cpu.stat"),
        "usage_usec 234567\n");
  const ProcessCounters running = reader.read(2).value();
  CHECK(running.wait_us == 4'000);
  CHECK(running.cpu_us == 234'567);

  SUBCASE("it goes on without the pid file") {
    std::filesystem::remove(folder.file("run/web 1.pid"));
    CHECK(reader.read(2));
  }
  SUBCASE("another process with its number does not count, but the next start does") {
    write(folder.file("proc/4711/stat"), process_stat("bash", 10, 10, 777));
    CHECK(!reader.read(2));
    write(folder.file("run/web 1.pid"), "4800");
    write(folder.file("proc/4800/stat"), process_stat("qemu", 1, 1, 900));
    CHECK(reader.read(2).value().cpu_us == 20'000);
  }
}

TEST_CASE("terminals: somebody typed there a moment ago, or long ago") {
  const TempFolder folder;
  CHECK_FALSE(person_at_work(folder.path, reactor::Duration{600'000}));
  write(folder.file("ptmx"), "");
  CHECK_FALSE(person_at_work(folder.path, reactor::Duration{600'000}));
  write(folder.file("3"), "");
  const auto person = person_at_work(folder.path, reactor::Duration{600'000});
  REQUIRE(person);
  CHECK(person->ends_with(" works in " + folder.file("3")));
  const timespec long_ago[2] = {{1'000'000, 0}, {1'000'000, 0}};
  REQUIRE(utimensat(AT_FDCWD, folder.file("3").c_str(), long_ago, 0) == 0);
  CHECK_FALSE(person_at_work(folder.path, reactor::Duration{600'000}));
}
