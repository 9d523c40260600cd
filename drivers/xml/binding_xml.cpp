#include "drivers/xml/binding_xml.h"

#include <algorithm>
#include <set>

#include "drivers/xml/amounts.h"
#include "drivers/xml/node_text.h"

namespace drivers::xml {

namespace {

using actors::Kib;
using actors::ports::BoundMemory;
using actors::ports::NumaNodes;
using pugi::xml_node;

// The controller keeps the binding of each VM, so a host must not be able to make it large.
constexpr std::size_t kMaxCells = 32, kMaxNodes = 32, kMaxExclusive = 512;

/// The number of a guest's NUMA cell. None: memory outside of the cells, such as a DIMM.
using GuestCell = std::optional<std::int64_t>;

// A <page> with a `nodeset` is for these cells of the guest. One without is for all other memory.
std::optional<Kib> page_size_of(const xml_node& domain, GuestCell cell) {
  const xml_node pages = domain.child("memoryBacking").child("hugepages");
  if (!pages) return std::nullopt;
  if (!pages.child("page")) return Kib{};
  std::optional<Kib> for_the_rest;
  std::size_t read = 0;
  for (const xml_node& page : pages.children("page")) {
    if (++read > kMaxCells) break;
    if (!page.attribute("nodeset"))
      for_the_rest = kib(page, "size");
    else if (cell && numbers_in(attribute(page, "nodeset")).contains(*cell))
      return kib(page, "size");
  }
  return for_the_rest;
}

// With the modes `preferred` and `interleave`, Linux takes memory from other nodes if it must. With
// placement='auto', numad chooses the nodes at each start.
NumaNodes nodes_of(const xml_node& domain, GuestCell cell) {
  const xml_node numatune = domain.child("numatune");
  xml_node rule = numatune.find_child(
      [&](const xml_node& one) { return cell && one.attribute("cellid").as_llong(-1) == *cell; });
  if (!rule) rule = numatune.child("memory");
  const std::string_view mode = rule.attribute("mode").as_string("strict");
  const bool is_hard_limit = mode == "strict" || mode == "restrictive";
  if (!is_hard_limit || attribute(rule, "placement") == "auto") return {};
  const std::set<std::int64_t> nodes = numbers_in(attribute(rule, "nodeset"));
  return nodes.size() <= kMaxNodes ? NumaNodes{nodes.begin(), nodes.end()} : NumaNodes{};
}

void add_part(const xml_node& domain, GuestCell cell, Kib size, std::vector<BoundMemory>& parts) {
  constexpr Kib kOrdinaryPage{4};  // a <page> may name it, to exempt a cell
  BoundMemory part{size, page_size_of(domain, cell), nodes_of(domain, cell)};
  if (part.page_size == kOrdinaryPage) part.page_size.reset();
  if (size == Kib{} || (!part.page_size && part.nodes.empty())) return;
  const auto same = std::ranges::find_if(parts, [&](const BoundMemory& other) {
    return other.page_size == part.page_size && other.nodes == part.nodes;
  });
  if (same == parts.end())
    parts.push_back(std::move(part));
  else
    same->size += size;
}

std::vector<BoundMemory> bound_memory(const xml_node& domain, Kib memory) {
  std::vector<BoundMemory> parts;
  Kib rest = memory;
  std::size_t cells = 0;
  for (const xml_node& cell : domain.child("cpu").child("numa").children("cell")) {
    if (cells == kMaxCells) break;
    const Kib size = std::min(kib(cell, "memory"), rest);
    add_part(domain, cell.attribute("id").as_llong(static_cast<long long>(cells)), size, parts);
    rest -= size;
    ++cells;
  }
  // libvirt treats a guest without cells as one cell with the number 0.
  add_part(domain, cells == 0 ? GuestCell{0} : std::nullopt, rest, parts);
  return parts;
}

// A vCPU that may use several cores shares them on purpose, for example all those of one socket.
std::vector<std::string> exclusive_names(const xml_node& domain) {
  std::set<std::string> names;
  for (const std::string& cpuset : texts_at(domain, "cputune/vcpupin/@cpuset"))
    if (const auto cores = numbers_in(cpuset); cores.size() == 1)
      names.insert(actors::ports::Binding::kCore + std::to_string(*cores.begin()));
  const auto add = [&](const char* kind, const char* xpath) {
    for (const pugi::xpath_node& found : domain.select_nodes(xpath))
      if (const int number = found.attribute().as_int(); number > 0)
        names.insert(kind + std::to_string(number));
  };
  add("TCP port ", "devices/graphics[not(@autoport='yes')]/@*[name()='port' or name()='tlsPort']");
  add("vsock address ", "devices/vsock/cid[not(@auto='yes')]/@address");
  std::vector<std::string> out{names.begin(), names.end()};
  out.resize(std::min(out.size(), kMaxExclusive));
  return out;
}

}  // namespace

std::optional<actors::ports::Binding> read_binding(const xml_node& domain, Kib memory) {
  actors::ports::Binding out{bound_memory(domain, memory), exclusive_names(domain)};
  if (out.memory.empty() && out.exclusive.empty()) return std::nullopt;
  return out;
}

}  // namespace drivers::xml
