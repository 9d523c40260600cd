#include "tools/agent/hardware.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "tests/temp_folder.h"

using namespace tools::agent;
using actors::ports::PagePool;

namespace {

void put(const TempFolder& root, const std::string& name, const std::string& text) {
  const std::filesystem::path path = root.file(name);
  std::filesystem::create_directories(path.parent_path());
  std::ofstream{path} << text;
}

}  // namespace

TEST_CASE("hardware: the huge pages of a node are no ordinary memory") {
  const TempFolder root;
  put(root, "proc/meminfo", "MemTotal: 9000000 kB\nHugepagesize:    1048576 kB\n");
  put(root, "sys/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages", "100\n");
  AgentSettings settings;
  settings.proc = root.file("proc");
  settings.sys = root.file("sys");
  const auto read = [&] { return read_memory_layout(settings).value(); };
  CHECK(read().pools == std::vector<PagePool>{{0, {2'048}, {204'800}}, {0, {}, {8'795'200}}});

  const std::string nodes = "sys/devices/system/node/";
  put(root, nodes + "online", "0-2\n");
  put(root, nodes + "node0/meminfo",
      "Node 0 MemTotal:       4000000 kB\nNode 0 MemFree: 500000 kB\n"
      "Node 0 Active(anon): 9 kB\nNode 0 Active(file): 300000 kB\nNode 0 Inactive(file): 200000 "
      "kB\n");
  put(root, nodes + "node0/hugepages/hugepages-2048kB/nr_hugepages", "0\n");
  put(root, nodes + "node1/meminfo", "Node 1 MemTotal:       0 kB\n");
  put(root, nodes + "node2/meminfo", "Node 2 MemTotal:       5000000 kB\n");
  put(root, nodes + "node2/hugepages/hugepages-1048576kB/nr_hugepages", "2\n");
  put(root, nodes + "node2/hugepages/hugepages-1048576kB/free_hugepages", "1\n");
  CHECK(read().default_page_size.count == 1'048'576);
  CHECK(read().pools == std::vector<PagePool>{{0, {}, {4'000'000}, {3'000'000}},
                                              {2, {1'048'576}, {2'097'152}, {1'048'576}},
                                              {2, {}, {2'902'848}, {2'902'848}}});
}

TEST_CASE("hardware: the layout of this machine has about its memory") {
  const auto layout = read_memory_layout(AgentSettings{}).value();
  std::int64_t kib = 0;
  for (const PagePool& pool : layout.pools)
    kib += pool.size.count;
  const auto pages = static_cast<double>(sysconf(_SC_PHYS_PAGES));
  CHECK(static_cast<double>(kib) == doctest::Approx(pages * getpagesize() / 1'024).epsilon(0.1));
}

TEST_CASE("hardware: the kind of a CPU is its generation, and not its product name") {
  CHECK(cpu_kind("processor\t: 0\nvendor_id\t: GenuineIntel\ncpu family\t: 6\nmodel\t\t: 85\n"
                 "model name\t: Intel(R) Xeon(R) Gold 6230\nstepping\t: 7\n") ==
        "GenuineIntel 6/85/7");
  CHECK_FALSE(cpu_kind("processor\t: 0\nCPU implementer\t: 0x41\n"));
}
