// On the memory of this process.
#include "tools/agent/huge_pages.h"

#include <doctest/doctest.h>
#include <sys/mman.h>
#include <sys/prctl.h>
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
  REQUIRE(prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0) == 0);  // or khugepaged may fill the holes
  std::memset(memory, 1, 4 * kHuge);
  madvise(memory + 2 * kHuge, kSmall, MADV_DONTNEED);
  const auto zeros = [](char* at, std::uint64_t size) {
    madvise(at, size, MADV_DONTNEED);
    for (std::uint64_t page = 0; page < size; page += kSmall)
      REQUIRE(*static_cast<volatile char*>(at + page) == 0);
  };
  zeros(memory + kHuge, kSmall);
  zeros(memory + 3 * kHuge, kHuge - kSmall);
  const ProcessPages process{"/proc", getpid()};
  for (std::uint64_t n = 0; n < 4; ++n)
    CHECK(is_resident(process, begin + n * kHuge) == (n < 2));
  const AddressRange range{begin, begin + 2 * kHuge};
  const bool has_huge_pages = madvise(memory, 2 * kHuge, MADV_HUGEPAGE) == 0;
  if (has_huge_pages) CHECK(std::ranges::count(split_mappings("/proc", getpid()), range) == 1);

  madvise(memory + 2 * kHuge, 2 * kHuge, MADV_NOHUGEPAGE);
  REQUIRE(prctl(PR_SET_THP_DISABLE, 0, 0, 0, 0) == 0);
  constexpr int kMadvCollapse = 25;
  if (geteuid() == 0 && madvise(nullptr, 0, kMadvCollapse) == 0) {
    const auto left = collapse("/proc", getpid(), {range}, std::chrono::minutes{1});
    REQUIRE_MESSAGE(left.ok(), left.error().detail);
    CHECK(left.value().empty());
    CHECK(figure_of(begin, "AnonHugePages:") == 2 * 2'048);
  } else {
    MESSAGE("skipped: this needs root and Linux 6.1");
  }
  munmap(all, 6 * kHuge);
}

TEST_CASE("huge pages: a page becomes writable, and keeps its content") {
  auto* memory = static_cast<char*>(
      mmap(nullptr, 2 * kSmall, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
  const auto begin = reinterpret_cast<std::uint64_t>(memory);
  const ProcessPages process{"/proc", getpid()};
  const auto is_own = [&] {
    PageState page;
    return process.read(begin, {&page, 1}) && page.is_own();
  };
  REQUIRE(*static_cast<volatile char*>(memory) == 0);  // maps the read-only page of zeros
  REQUIRE_FALSE(is_own());
  std::memset(memory + kSmall, 'a', kSmall);
  process.make_writable(begin);
  process.make_writable(begin + kSmall);
  CHECK(is_own());
  CHECK(std::string(memory, 2 * kSmall) == std::string(kSmall, '\0') + std::string(kSmall, 'a'));
  munmap(memory, 2 * kSmall);
}
