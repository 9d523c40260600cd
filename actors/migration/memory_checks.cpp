// Checks that the target of a migration has the kind and the amount of memory that the VM needs.
#include <map>

#include "actors/memory/ledger.h"
#include "actors/migration/checks.h"

namespace actors::preflight {

using enum Severity;

namespace {

constexpr Kib kUsualHugePage{2'048}, kGiganticPage{1 << 20};

Kib default_page_size(const HostSide& side) {
  const auto& layout = layout_of(side.info);
  return layout && layout->default_page_size > Kib{} ? layout->default_page_size : kUsualHugePage;
}

}  // namespace

// A bare <hugepages/> takes each host's default size. QEMU migrates only between equal sizes.
void default_pages(const Move& move, Report& report) {
  const auto has_default = [](const ports::BoundMemory& part) { return part.page_size == Kib{}; };
  if (!move.vm.binding || std::ranges::none_of(move.vm.binding->memory, has_default)) return;
  const Kib here = default_page_size(move.source), there = default_page_size(move.target);
  if (here != there && layout_of(move.source.info) && layout_of(move.target.info))
    report.add(no, Check::memory_kind, "name the size in <hugepages>, and restart the VM",
               "its huge pages have {} KiB, but on {} they would have {} KiB", here.count,
               move.target.host.text, there.count);
  else if (here >= kGiganticPage)
    report.add(precopy, Check::memory_kind, kUseSmallerPages,
               "huge pages of 1 GiB or more: no postcopy");
}

// Checks that the VM's huge pages and NUMA nodes would fit on the target if the target were empty.
// The target's admission later counts the VMs that are there.
void memory_budgets(const Move& move, Report& report) {
  const auto& layout = layout_of(move.target.info);
  if (!move.vm.binding || !layout) return;
  const MemoryLedger empty{move.target.info->memory - layout->huge_pages(), layout};
  auto why = empty.why_not_bound(bindings_of(move.vm.binding));
  if (!why) return;
  why->about = move.target.host.text;
  report.add(no, Check::memory_kind,
             "reserve more huge pages there, or change <hugepages> or <numatune> of the VM", "{}",
             to_text(*why));
}

// Checks that the target has enough free huge pages of each size. It uses libvirt's count, because
// the ledger does not know the pages of other programs than VMs.
void huge_pages(const Move& move, Report& report) {
  if (!move.target.capabilities || !move.vm.binding) return;
  std::map<Kib, Kib> by_page_size;
  for (const ports::BoundMemory& part : move.vm.binding->memory)
    if (part.page_size)
      by_page_size[*part.page_size > Kib{} ? *part.page_size : default_page_size(move.target)] +=
          part.size;
  const std::string& host = move.target.host.text;
  for (const auto& [size, memory] : by_page_size) {
    const auto& there = move.target.capabilities->huge_pages;
    const auto pages = std::ranges::find(there, size, &ports::FreePages::size);
    const std::int64_t wanted = memory.count / size.count;
    const auto fix = fmt::format("reserve {} pages there (vm.nr_hugepages)", wanted);
    if (pages == there.end())
      report.add(no, Check::memory_kind, fix, "{} has no huge pages of {} KiB", host, size.count);
    else if (pages->free < wanted)
      report.add(warning, Check::memory_kind, fix,
                 "{} has {} huge pages of {} KiB free, the VM needs {}", host, pages->free,
                 size.count, wanted);
  }
}

void memory(const Move& move, Report& report) {
  const HostSide& to = move.target;
  if (!to.capabilities) return;
  const Kib total =
      to.info ? std::min(to.info->memory, to.capabilities->memory) : to.capabilities->memory;
  const std::int64_t need = move.vm.memory.count / 1024;
  if (total < move.vm.memory)
    report.add(no, Check::memory, "give the VM less memory, or the host more",
               "it needs {} MiB, but {} has {} MiB in all", need, to.host.text, total.count / 1024);
  else if (to.capabilities->free < ordinary_part(move.vm.memory, move.vm.binding))
    report.add(warning, Check::memory, "nothing to do if caches use the rest",
               "it needs {} MiB, but {} has {} MiB free", need, to.host.text,
               to.capabilities->free.count / 1024);
}

}  // namespace actors::preflight
