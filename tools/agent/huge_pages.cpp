#include "tools/agent/huge_pages.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>

#include "drivers/os/log.h"
#include "tools/agent/files.h"

namespace tools::agent {

namespace {

constexpr int kMaxTries = 5;
constexpr int kMadvCollapse = 25;             // Debian 12's headers lack it
constexpr reactor::Duration kStepTakes{700};  // less than the time between two answers of libvirt

}  // namespace

// EAGAIN means that a page was locked or in transit for a moment. Linux 6.1 says EINVAL for a range
// without a writable page, and a page that comes back from swap is read-only there until its first
// write. So a database's cache, which the guest only reads, would stay in small pages.
bool join_pages(const ProcessPages& process, std::uint64_t address) {
  for (int tries = 1;; ++tries) {
    if (process.advise(kMadvCollapse, address, kHugePage)) return true;
    if (tries == kMaxTries || (errno != EAGAIN && errno != EINVAL)) return false;
    if (errno == EINVAL) process.make_writable(address);
  }
}

// MADV_COLLAPSE itself ignores this setting.
bool allows_huge_pages(const std::string& sys) {
  const auto setting = read_file(sys + "/kernel/mm/transparent_hugepage/enabled");
  return setting && !setting->contains("[never]") && sysconf(_SC_PAGESIZE) == kSmallPage;
}

// A postcopy maps each page of zeros to one shared page, and a real guest has some of those in most
// ranges.
bool is_resident(const ProcessPages& process, std::uint64_t address) {
  HugePageStates pages;
  return process.read(address, pages) && std::ranges::all_of(pages, &PageState::is_present) &&
         std::ranges::count_if(pages, &PageState::is_own) >= std::ssize(pages) / 2;
}

// QEMU marks a guest's memory with MADV_HUGEPAGE, which shows as the flag `hg`.
AddressRanges split_mappings(const std::string& proc, std::int64_t pid) {
  AddressRanges out;
  for (const Mapping& mapping : mappings_of(proc, pid))
    if (mapping.has_flag("hg") && (mapping.anonymous_kib - mapping.huge_kib) * 1'024 >= kHugePage)
      out.push_back(mapping.aligned());
  return out;
}

// A range with a busy page stays as it is; Linux 6.1 then says EINVAL. Without a free huge page,
// the step ends, because each further attempt would reclaim memory from other guests.
reactor::Result<AddressRanges> collapse(const std::string& proc, std::int64_t pid,
                                        AddressRanges ranges, reactor::Duration time) {
  const auto failure = [](const char* call) {
    return reactor::Error{reactor::Errc::refused, std::string{call} + ": " + std::strerror(errno)};
  };
  if (madvise(nullptr, 0, kMadvCollapse) < 0) return failure("MADV_COLLAPSE");
  const ProcessPages process{proc, pid};
  if (!process.is_open()) return failure("opening its process");
  for (const auto end = steady_time() + time; !ranges.empty() && steady_time() < end;) {
    const std::uint64_t address =
        std::exchange(ranges.back().begin, ranges.back().begin + kHugePage);
    if (address >= ranges.back().end) {
      ranges.pop_back();
    } else if (is_resident(process, address)) {
      if (join_pages(process, address)) continue;
      if (errno == ENOMEM) break;
      if (errno != EAGAIN && errno != EINVAL && errno != EBUSY) return failure("MADV_COLLAPSE");
    }
  }
  return ranges;
}

HugePages::HugePages(reactor::Loop& loop, const AgentSettings& settings)
    : settings_(settings), thread_(loop, 1, 1) {}

void HugePages::take(const DomainList& domains) {
  std::map<actors::VmId, Left> before = std::exchange(guests_, {});
  for (const DomainCounters& domain : domains) {
    if (!domain.has_migrated) continue;
    const Left& left = guests_[domain.vm] = std::move(before[domain.vm]);
    if (!busy_ && left != AddressRanges{}) work_on(domain, left);
  }
}

void HugePages::work_on(const DomainCounters& domain, Left left) {
  const auto step = [proc = settings_.proc, sys = settings_.sys, left = std::move(left),
                     file = settings_.pid_folder + '/' + domain.name +
                            ".pid"]() -> reactor::Result<AddressRanges> {
    if (!allows_huge_pages(sys)) return AddressRanges{};
    const std::int64_t pid = read_number(file).value_or(0);
    return collapse(proc, pid, left ? *left : split_mappings(proc, pid), kStepTakes);
  };
  busy_ = thread_.submit(step, [this, vm = domain.vm](const reactor::Result<AddressRanges>& rest) {
    busy_ = false;
    if (!rest.ok())
      drivers::log::info("VM {} keeps its small pages: {}", vm.text(), rest.error().detail);
    if (guests_.contains(vm)) guests_[vm] = rest.ok() ? rest.value() : AddressRanges{};
  });
}

}  // namespace tools::agent
