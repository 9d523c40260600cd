#include "tools/agent/process_pages.h"

#include <fcntl.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cinttypes>
#include <cstdio>
#include <fstream>

namespace tools::agent {

AddressRange Mapping::aligned() const {
  const std::uint64_t begin = (all.begin + kHugePage - 1) / kHugePage * kHugePage;
  return {begin, std::max(all.end / kHugePage * kHugePage, begin)};
}

std::vector<Mapping> mappings_of(const std::string& proc, std::int64_t pid) {
  std::ifstream smaps{proc + '/' + std::to_string(pid) + "/smaps"};
  std::vector<Mapping> out;
  Mapping next;
  // NOLINTBEGIN(cert-err34-c,bugprone-unchecked-string-to-number-conversion): Linux writes them
  for (std::string line; std::getline(smaps, line);) {
    if (AddressRange all;
        std::sscanf(line.c_str(), "%" SCNx64 "-%" SCNx64, &all.begin, &all.end) == 2)
      next.all = all;
    (void)std::sscanf(line.c_str(), "Anonymous: %" SCNu64, &next.anonymous_kib);
    (void)std::sscanf(line.c_str(), "AnonHugePages: %" SCNu64, &next.huge_kib);
    (void)std::sscanf(line.c_str(), "Swap: %" SCNu64, &next.swap_kib);
    if (line.starts_with("VmFlags:")) out.emplace_back(next).flags = line;
  }
  // NOLINTEND(cert-err34-c,bugprone-unchecked-string-to-number-conversion)
  return out;
}

ProcessPages::ProcessPages(const std::string& proc, std::int64_t pid)
    : pid_(pid),
      process_(static_cast<int>(syscall(SYS_pidfd_open, pid, 0))),
      pagemap_(
          open((proc + '/' + std::to_string(pid) + "/pagemap").c_str(), O_RDONLY | O_CLOEXEC)) {}

bool ProcessPages::read(std::uint64_t address, std::span<PageState> into) const {
  const auto at = static_cast<off_t>(address / kSmallPage * sizeof(PageState));
  return pread(pagemap_.get(), into.data(), into.size_bytes(), at) ==
         static_cast<ssize_t>(into.size_bytes());
}

bool ProcessPages::advise(int advice, std::uint64_t address, std::uint64_t size) const {
  // NOLINTNEXTLINE(performance-no-int-to-ptr): an address in the other process
  const iovec pages{reinterpret_cast<void*>(address), size};
  return syscall(SYS_process_madvise, process_.get(), &pages, 1, advice, 0) >= 0;
}

// MADV_POPULATE_WRITE works only in one's own process. process_vm_writev(2) first takes the write
// fault in the other process, and then reads the source. Our source is the null pointer, so the
// call ends with EFAULT before it has copied a byte.
void ProcessPages::make_writable(std::uint64_t address) const {
  const iovec unreadable{nullptr, 1};
  // NOLINTNEXTLINE(performance-no-int-to-ptr): an address in the other process
  const iovec page{reinterpret_cast<void*>(address), 1};
  (void)process_vm_writev(static_cast<pid_t>(pid_), &unreadable, 1, &page, 1, 0);
}

}  // namespace tools::agent
