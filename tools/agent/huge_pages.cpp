#include "tools/agent/huge_pages.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cinttypes>
#include <cstring>
#include <fstream>

#include "drivers/os/log.h"
#include "reactor/fd.h"
#include "tools/agent/files.h"

namespace tools::agent {

namespace {

constexpr std::uint64_t kSmallPage = 4 << 10, kHugePage = 2 << 20;
constexpr int kMaxTries = 5;
constexpr int kMadvCollapse = 25;             // Debian 12's headers lack it
constexpr reactor::Duration kStepTakes{700};  // less than the time between two answers of libvirt

// False: errno says why not. EAGAIN means that a page was locked or in transit for a moment.
bool join_pages(int process, std::uint64_t address) {
  // NOLINTNEXTLINE(performance-no-int-to-ptr): an address in the other process
  const iovec pages{reinterpret_cast<void*>(address), kHugePage};
  for (int tries = 1;; ++tries) {
    if (syscall(SYS_process_madvise, process, &pages, 1, kMadvCollapse, 0) >= 0) return true;
    if (errno != EAGAIN || tries == kMaxTries) return false;
  }
}

// MADV_COLLAPSE itself ignores this setting.
bool allows_huge_pages(const std::string& sys) {
  const auto setting = read_file(sys + "/kernel/mm/transparent_hugepage/enabled");
  return setting && setting->find("[never]") == std::string::npos &&
         sysconf(_SC_PAGESIZE) == kSmallPage;
}

}  // namespace

// proc(5): a page is present with bit 63, and mapped only here with bit 56. A postcopy maps each
// page of zeros to one shared page, and a real guest has some of those in most ranges.
bool is_resident(int pagemap, std::uint64_t address) {
  std::array<std::uint64_t, kHugePage / kSmallPage> pages{};
  const auto with_bit = [&](unsigned bit) {
    return std::ranges::count_if(pages,
                                 [=](std::uint64_t page) { return (page >> bit & 1U) != 0; });
  };
  const auto at = static_cast<off_t>(address / kSmallPage * sizeof(std::uint64_t));
  return pread(pagemap, pages.data(), sizeof pages, at) == sizeof pages &&
         with_bit(63) == std::ssize(pages) && with_bit(56) >= std::ssize(pages) / 2;
}

// QEMU marks a guest's memory with MADV_HUGEPAGE, which shows as the flag `hg`.
AddressRanges split_mappings(const std::string& proc, std::int64_t pid) {
  std::ifstream smaps{proc + '/' + std::to_string(pid) + "/smaps"};
  AddressRanges out;
  AddressRange range;
  std::uint64_t anonymous_kib = 0, huge_kib = 0;
  // NOLINTBEGIN(cert-err34-c,bugprone-unchecked-string-to-number-conversion): Linux writes them
  for (std::string line; std::getline(smaps, line);) {
    if (AddressRange next;
        std::sscanf(line.c_str(), "%" SCNx64 "-%" SCNx64, &next.begin, &next.end) == 2)
      range = {(next.begin + kHugePage - 1) / kHugePage * kHugePage,
               next.end / kHugePage * kHugePage};
    (void)std::sscanf(line.c_str(), "Anonymous: %" SCNu64, &anonymous_kib);
    (void)std::sscanf(line.c_str(), "AnonHugePages: %" SCNu64, &huge_kib);
    if (line.starts_with("VmFlags:") && line.find(" hg") != std::string::npos &&
        (anonymous_kib - huge_kib) * 1'024 >= kHugePage)
      out.push_back(range);
  }
  // NOLINTEND(cert-err34-c,bugprone-unchecked-string-to-number-conversion)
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
  const reactor::Fd process{static_cast<int>(syscall(SYS_pidfd_open, pid, 0))};
  if (process.get() < 0) return failure("pidfd_open");
  const reactor::Fd pagemap{
      open((proc + '/' + std::to_string(pid) + "/pagemap").c_str(), O_RDONLY | O_CLOEXEC)};
  if (pagemap.get() < 0) return failure("pagemap");
  for (const auto end = steady_time() + time; !ranges.empty() && steady_time() < end;) {
    const std::uint64_t address =
        std::exchange(ranges.back().begin, ranges.back().begin + kHugePage);
    if (address >= ranges.back().end) {
      ranges.pop_back();
    } else if (is_resident(pagemap.get(), address)) {
      if (join_pages(process.get(), address)) continue;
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
    const bool has_balloon = domain.guest.actual < domain.guest.size;
    if (!busy_ && !has_balloon && left != AddressRanges{}) work_on(domain, left);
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
