#include "drivers/xml/capabilities_xml.h"

#include <algorithm>
#include <pugixml.hpp>
#include <set>
#include <sstream>

#include "drivers/xml/node_text.h"

namespace drivers::xml {

namespace {

using actors::ports::GuestKind;
using pugi::xml_node;

constexpr int kUsualPageKib = 4;

// A real host needs about 100 KB for all architectures of QEMU.
constexpr std::size_t kMaxGuestBytes = 512 << 10, kMaxPageSizes = 16;

std::vector<std::string> machines_of(const xml_node& node) {
  std::set<std::string> out;
  for (const xml_node& machine : node.children("machine")) {
    out.insert(machine.child_value());
    if (const auto canonical = machine.attribute("canonical")) out.insert(canonical.as_string());
  }
  return {out.begin(), out.end()};
}

std::size_t bytes_of(const GuestKind& guest) {
  std::size_t bytes = sizeof(guest) + guest.virt.size() + guest.arch.size();
  for (const std::string& machine : guest.machines)
    bytes += sizeof(std::string) + machine.size();
  return bytes;
}

// A <domain> that lists no machine types gets a copy of its architecture's list. So a short XML
// could fill the memory, and the result needs a size limit.
std::vector<GuestKind> guests_of(const xml_node& capabilities) {
  std::vector<GuestKind> out;
  std::size_t bytes = 0;
  for (const xml_node& guest : capabilities.children("guest")) {
    const xml_node arch = guest.child("arch");
    const auto common = machines_of(arch);
    for (const xml_node& domain : arch.children("domain")) {
      const auto own = machines_of(domain);
      GuestKind kind{domain.attribute("type").as_string(), arch.attribute("name").as_string(),
                     own.empty() ? common : own};
      if ((bytes += bytes_of(kind)) > kMaxGuestBytes) return out;
      out.push_back(std::move(kind));
    }
  }
  return out;
}

// Returns <cpu> as text, without page sizes and microcode, which guests do not see. They stay in
// the tree, because pugixml removes nodes by recursion: deep XML could overflow the stack.
std::string cpu_of(const xml_node& cpu) {
  if (!cpu.child("model")) return {};
  std::string out = "<cpu>";
  for (const xml_node& part : cpu.children())
    if (const std::string_view name = part.name(); name != "pages" && name != "microcode")
      out += text_of(part);
  return out + "</cpu>";
}

std::string kind_of_cpu(const xml_node& cpu) {
  const xml_node signature = cpu.child("signature");
  if (!cpu.child("model")) return {};
  return std::string{cpu.child_value("vendor")} + ' ' + cpu.child_value("model") + ' ' +
         attribute(signature, "family") + '/' + attribute(signature, "model") + '/' +
         attribute(signature, "stepping");
}

// The default size of huge pages is not in the XML. It is the smallest one, unless the kernel's
// command line names another.
std::optional<actors::ports::MemoryLayout> layout_of_cells(const xml_node& cells) {
  constexpr long long kMaxKib = 1LL << 36;
  actors::ports::MemoryLayout out;
  for (const xml_node& cell : cells.children("cell")) {
    const std::int64_t node = cell.attribute("id").as_int();
    actors::Kib ordinary{std::clamp(cell.child("memory").text().as_llong(), 0LL, kMaxKib)};
    for (const xml_node& pages : cell.children("pages")) {
      const actors::Kib size{pages.attribute("size").as_int()};
      if (size.count <= kUsualPageKib || pages.text().as_int() <= 0) continue;
      const actors::Kib all = std::min(size * pages.text().as_int(), ordinary);
      out.pools.push_back({node, size, all});
      ordinary -= all;
      if (out.default_page_size == actors::Kib{} || size < out.default_page_size)
        out.default_page_size = size;
    }
    out.pools.push_back({node, {}, ordinary});
    if (out.pools.size() > actors::ports::MemoryLayout::kMaxPools) return std::nullopt;
  }
  return out.pools.size() > 1 ? std::optional{std::move(out)} : std::nullopt;
}

}  // namespace

std::optional<Capabilities> read_capabilities(std::string_view xml) {
  constexpr std::size_t kMax = 2 << 20;
  pugi::xml_document document;
  if (xml.size() > kMax || !document.load_buffer(xml.data(), xml.size())) return std::nullopt;
  const xml_node host = document.child("capabilities").child("host");
  if (!host) return std::nullopt;
  Capabilities out;
  out.uuid = host.child_value("uuid");
  for (const xml_node& pages : host.child("cpu").children("pages"))
    if (const int size = pages.attribute("size").as_int(); size > kUsualPageKib)
      out.huge_page_sizes.push_back({size});
  std::ranges::sort(out.huge_page_sizes);
  out.huge_page_sizes.resize(std::min(out.huge_page_sizes.size(), kMaxPageSizes));
  out.cpu = cpu_of(host.child("cpu"));
  out.cpu_kind = kind_of_cpu(host.child("cpu"));
  out.layout = layout_of_cells(host.child("topology").child("cells"));
  out.guests = guests_of(document.child("capabilities"));
  return out;
}

}  // namespace drivers::xml
