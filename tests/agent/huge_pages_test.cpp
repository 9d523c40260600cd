// On the memory of this process.
#include "tools/agent/huge_pages.h"

#include <doctest/doctest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstring>
#include <fstream>

using namespace tools::agent;

namespace {

constexpr std::uint64_t kHuge = 2 << 20, kSmall = 4 << 10;

/// A figure in KiB of the mapping that begins there.
std::int64_t figure_of(std::uint64_t address, const std::string& name) {
  std::ifstream smaps{"/proc/self/smaps"};
  std::ostringstream begin;
  begin << std::hex << address << '-';
  bool found = false;
  for (std::string line; std::getline(smaps, line);) {
    found = found || line.starts_with(begin.str());
    if (found && line.starts_with(name)) return std::stoll(line.substr(name.size()));
  }
  return -1;
}

}  // namespace

TEST_CASE("huge pages: full ranges are joined, also with a page of zeros; unused memory is not") {
  void* all = mmap(nullptr, 6 * kHuge, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  const std::uint64_t begin = (reinterpret_cast<std::uint64_t>(all) / kHuge + 1) * kHuge;
  auto* memory = reinterpret_cast<char*>(begin);
  madvise(memory, 4 * kHuge, MADV_NOHUGEPAGE);  // as QEMU does during a postcopy
  std::memset(memory, 1, 4 * kHuge);
  madvise(memory + 2 * kHuge, kSmall, MADV_DONTNEED);
  const auto zeros = [](char* at, std::uint64_t size) {
    madvise(at, size, MADV_DONTNEED);
    for (std::uint64_t page = 0; page < size; page += kSmall)
      REQUIRE(*static_cast<volatile char*>(at + page) == 0);
  };
  zeros(memory + kHuge, kSmall);
  zeros(memory + 3 * kHuge, kHuge - kSmall);
  const std::int64_t before = figure_of(begin, "Anonymous:");
  const AddressRange range{begin, begin + 4 * kHuge};
  const bool has_huge_pages = madvise(memory, 4 * kHuge, MADV_HUGEPAGE) == 0;
  if (has_huge_pages) CHECK(std::ranges::count(split_mappings("/proc", getpid()), range) == 1);

  constexpr int kMadvCollapse = 25;
  if (geteuid() == 0 && madvise(nullptr, 0, kMadvCollapse) == 0) {
    const auto left = collapse("/proc", getpid(), {range}, std::chrono::minutes{1});
    REQUIRE_MESSAGE(left.ok(), left.error().detail);
    CHECK(left.value().empty());
    CHECK(figure_of(begin, "AnonHugePages:") == 2 * 2'048);
    CHECK(figure_of(begin, "Anonymous:") == before + 4);
  } else {
    MESSAGE("skipped: this needs root and Linux 6.1");
  }
  munmap(all, 6 * kHuge);
}
