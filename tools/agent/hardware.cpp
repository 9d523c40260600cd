#include "tools/agent/hardware.h"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <map>

#include "actors/base/text.h"
#include "tools/agent/files.h"

namespace tools::agent {

namespace {

using actors::Kib;
using actors::ports::MemoryLayout;

// Returns the number in a name such as "node1" or "hugepages-2048kB".
std::optional<std::int64_t> number_between(std::string_view prefix, std::string_view name,
                                           std::string_view suffix) {
  if (!name.starts_with(prefix) || !name.ends_with(suffix)) return std::nullopt;
  name.remove_prefix(prefix.size());
  name.remove_suffix(suffix.size());
  return actors::to_number(name);
}

// The lines of a meminfo read "MemTotal: 64 kB". Those of a node begin with "Node 0".
Kib meminfo_value(const std::string& text, std::string_view key) {
  const std::size_t at = text.find(key);
  if (at == std::string::npos) return {};
  std::string_view rest = std::string_view{text}.substr(at + key.size());
  return {actors::to_number(next_word(rest)).value_or(0)};
}

// MemTotal includes the huge pages. A node has no MemAvailable, so its parts are added here. Shared
// memory is on the lists of anonymous pages, and does not count as cache.
void add_node(std::int64_t node, const std::string& meminfo_path, const std::string& pages_folder,
              MemoryLayout& layout) {
  const std::string meminfo = read_file(meminfo_path).value_or("");
  Kib ordinary = meminfo_value(meminfo, "MemTotal:");
  for (const std::string& name : names_in(pages_folder)) {
    const Kib page_size{number_between("hugepages-", name, "kB").value_or(0)};
    const auto pages = [&](const char* file) {
      return page_size * read_number(fmt::format("{}/{}/{}", pages_folder, name, file)).value_or(0);
    };
    const Kib size = pages("nr_hugepages");
    if (size == Kib{}) continue;
    layout.pools.push_back({node, page_size, size, size - std::min(pages("free_hugepages"), size)});
    ordinary -= size;
  }
  if (ordinary <= Kib{}) return;
  Kib available;
  for (const char* key : {"MemFree:", "Active(file):", "Inactive(file):", "SReclaimable:"})
    available += meminfo_value(meminfo, key);
  layout.pools.push_back({node, {}, ordinary, ordinary - std::min(available, ordinary)});
}

}  // namespace

// A kernel without CONFIG_NUMA has no folders for nodes.
std::optional<MemoryLayout> read_memory_layout(const AgentSettings& settings) {
  if (!settings.cgroup.empty()) return std::nullopt;
  const std::string &proc = settings.proc, &sys = settings.sys;
  MemoryLayout layout{.default_page_size = meminfo_value(read_file(proc + "/meminfo").value_or(""),
                                                         "Hugepagesize:")};
  const std::string nodes = sys + "/devices/system/node/";
  for (const std::string& name : names_in(nodes))
    if (const auto node = number_between("node", name, ""))
      add_node(*node, nodes + name + "/meminfo", nodes + name + "/hugepages", layout);
  if (layout.pools.empty()) add_node(0, proc + "/meminfo", sys + "/kernel/mm/hugepages", layout);
  if (layout.pools.empty() || layout.pools.size() > MemoryLayout::kMaxPools) return std::nullopt;
  if (!layout.has_several_nodes())
    for (actors::ports::PagePool& pool : layout.pools)
      pool.taken = {};
  return layout;
}

// The lines read "cpu family<tab>: 6".
std::optional<std::string> cpu_kind(std::string_view cpuinfo) {
  std::map<std::string_view, std::string_view> values;
  while (!cpuinfo.empty()) {
    const std::string_view line = next_line(cpuinfo);
    const std::size_t colon = line.find(':');
    if (colon == std::string_view::npos) continue;
    std::string_view value = line.substr(colon + 1);
    values.emplace(line.substr(0, std::min(line.find('\t'), colon)), next_word(value));
  }
  if (!values.contains("vendor_id") || !values.contains("model")) return std::nullopt;
  return actors::clean(fmt::format("{} {}/{}/{}", values["vendor_id"], values["cpu family"],
                                   values["model"], values["stepping"]));
}

std::optional<std::string> read_cpu_kind(const std::string& proc) {
  std::ifstream file{proc + "/cpuinfo"};
  std::string first_cpu;
  for (std::string line; std::getline(file, line) && !line.empty();)
    first_cpu += line + '\n';
  return cpu_kind(first_cpu);
}

}  // namespace tools::agent
