// How a host's memory is divided, and to which parts of a host a VM is bound.
// actors/memory/ledger.h compares the two. Source: design.md §13.
#pragma once

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string>
#include <vector>

#include "actors/base/fields.h"

namespace actors::ports {

using NumaNodes = std::vector<std::int64_t>;  ///< sorted

/// The memory of one NUMA node in one size of pages.
struct PagePool {
  std::int64_t node = 0;
  Kib page_size{};  ///< 0: ordinary memory
  Kib size{};
  /// What is in use, and Linux cannot drop. Only a host with several nodes measures it.
  Kib taken{};
  friend bool operator==(const PagePool&, const PagePool&) = default;
  static void fields(auto& archive, auto& self) {
    archive("node", self.node)("page_size_kib", self.page_size)("size_kib", self.size);
    archive("taken_kib", self.taken);
  }
};

/// All memory of a host, as its agent reports it.
struct MemoryLayout {
  static constexpr std::size_t kMaxPools = 128;
  std::vector<PagePool> pools{};
  Kib default_page_size{};  ///< of huge pages

  bool has_several_nodes() const {
    return std::ranges::any_of(pools,
                               [&](const PagePool& one) { return one.node != pools[0].node; });
  }
  /// The memory that Linux has set aside as huge pages. No other program can get it.
  Kib huge_pages() const {
    Kib sum;
    for (const PagePool& pool : pools)
      if (pool.page_size > Kib{}) sum = std::min(sum + pool.size, Kib{kMaxAmount});
    return sum;
  }
  friend bool operator==(const MemoryLayout&, const MemoryLayout&) = default;
  static void fields(auto& archive, auto& self) {
    archive("pools", self.pools)("default_page_size_kib", self.default_page_size);
  }
};

/// An agent measures its nodes once in this number of samples. It reports them again only if a pool
/// has changed by more than 3 %, because each report goes into the journal.
inline constexpr std::int64_t kLayoutEvery = 5;
inline bool is_about_the_same(const MemoryLayout& one, const MemoryLayout& other) {
  return std::ranges::equal(one.pools, other.pools, [](const PagePool& a, const PagePool& b) {
    return a.node == b.node && a.page_size == b.page_size && a.size == b.size &&
           std::abs((a.taken - b.taken).count) <= a.size.count / 32;
  });
}

/// A part of a VM's memory that must be in huge pages, on certain NUMA nodes, or both.
struct BoundMemory {
  Kib size{};
  std::optional<Kib> page_size{};  ///< none: ordinary memory; 0: the host's default huge pages
  NumaNodes nodes{};               ///< empty: any node
  friend bool operator==(const BoundMemory&, const BoundMemory&) = default;
  static void fields(auto& archive, auto& self) {
    archive("size_kib", self.size)("page_size_kib", self.page_size)("nodes", self.nodes);
  }
};

/// What a VM needs of a host besides ordinary memory on any node. Most VMs have no binding.
struct Binding {
  static constexpr const char* kCore = "core ";
  std::vector<BoundMemory> memory{};
  /// What only one VM of a host can have, by its name for people: "core 4", "TCP port 5901".
  std::vector<std::string> exclusive{};  ///< sorted

  Kib huge_pages() const {
    Kib sum;
    for (const BoundMemory& part : memory)
      if (part.page_size) sum = std::min(sum + part.size, Kib{kMaxAmount});
    return sum;
  }
  bool names_nodes() const {
    return std::ranges::any_of(memory, [](const BoundMemory& part) { return !part.nodes.empty(); });
  }
  /// VMs on one core only get slower, while the second VM with a port does not start.
  void share_cores() {
    std::erase_if(exclusive, [](const std::string& name) { return name.starts_with(kCore); });
  }
  friend bool operator==(const Binding&, const Binding&) = default;
  static void fields(auto& archive, auto& self) {
    archive("memory", self.memory)("exclusive", self.exclusive);
  }
};

/// The part of a VM's memory that is not in huge pages.
inline Kib ordinary_part(Kib memory, const std::optional<Binding>& binding) {
  return binding ? memory - std::min(binding->huge_pages(), memory) : memory;
}

}  // namespace actors::ports
