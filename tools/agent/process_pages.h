// Looks at the pages of another process, and gives Linux advice on them. All calls block.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "reactor/fd.h"

namespace tools::agent {

inline constexpr std::uint64_t kSmallPage = 4 << 10, kHugePage = 2 << 20;

/// Addresses in a process, from `begin` to before `end`.
struct AddressRange {
  std::uint64_t begin = 0, end = 0;
  friend bool operator==(const AddressRange&, const AddressRange&) = default;
};
using AddressRanges = std::vector<AddressRange>;

/// An entry of /proc/PID/smaps.
struct Mapping {
  AddressRange all;
  std::uint64_t anonymous_kib = 0, huge_kib = 0, swap_kib = 0;
  std::string flags{};

  /// The part that could be huge pages. It may be empty.
  AddressRange aligned() const;
  /// `flag` has two letters; see VmFlags in proc(5).
  bool has_flag(const std::string& flag) const { return flags.contains(' ' + flag); }
};
std::vector<Mapping> mappings_of(const std::string& proc, std::int64_t pid);

/// An entry of /proc/PID/pagemap; see proc(5).
struct PageState {
  std::uint64_t bits = 0;

  bool is_present() const { return (bits >> 63U & 1U) != 0; }
  bool is_swapped() const { return (bits >> 62U & 1U) != 0; }
  /// False for the page of zeros, which all processes share.
  bool is_own() const { return is_present() && (bits >> 56U & 1U) != 0; }
};
using HugePageStates = std::array<PageState, kHugePage / kSmallPage>;

class ProcessPages {
 public:
  ProcessPages(const std::string& proc, std::int64_t pid);
  /// False: the process is gone, or we lack the rights; errno says which.
  bool is_open() const { return process_.get() >= 0 && pagemap_.get() >= 0; }

  /// Reads the states of the pages from `address` on. False: the process is gone.
  bool read(std::uint64_t address, std::span<PageState> into) const;
  /// Calls process_madvise(2). False: errno says why.
  bool advise(int advice, std::uint64_t address, std::uint64_t size) const;
  /// Makes the page at `address` writable for the process, as a write would, but writes nothing.
  void make_writable(std::uint64_t address) const;

 private:
  std::int64_t pid_;
  reactor::Fd process_, pagemap_;
};

}  // namespace tools::agent
