#include "actors/agent/page_sample.h"

#include <algorithm>

namespace actors::agent {

namespace {

// Each page of the sample splits a huge page of 2 MiB, so most guests lose a sixteenth of those.
// With 32 pages, the standard error is at most 9 % of the guest's size. With 512, it is 2 %.
constexpr Kib kPart{32 << 10};
constexpr std::int64_t kMinPages = 32, kMaxPages = 512;

// A page that was used stays in RAM for this part of `cold_after`.
constexpr std::int64_t kRestDivisor = 4;

}  // namespace

PageSample::PageSample(Kib size, reactor::Duration cold_after)
    : size_(size),
      cold_after_(cold_after),
      pages_(static_cast<std::size_t>(std::clamp(size.count / kPart.count, kMinPages, kMaxPages))) {
}

// A page that Linux could not move to swap is found in RAM, and so counts as used.
std::vector<std::size_t> PageSample::check(reactor::Instant now,
                                           const std::vector<bool>& is_in_ram) {
  const reactor::Duration rest = cold_after_ / kRestDivisor;
  if (!began_) began_ = now;
  checked_ = now;
  std::vector<std::size_t> to_swap;
  std::int64_t used = 0;
  for (std::size_t number = 0; number < pages_.size(); ++number) {
    Page& page = pages_[number];
    if (page.is_watched && is_in_ram[number]) {
      page = {.used_at = now, .is_watched = false};
    } else if (!page.is_watched && page.used_at <= now - rest) {
      page.is_watched = true;
      to_swap.push_back(number);
    }
    if (page.used_at > now - rest - cold_after_) ++used;
  }
  if (now >= *began_ + cold_after_)
    need_ = size_ * std::max<std::int64_t>(used, 1) / std::ssize(pages_);
  return to_swap;
}

}  // namespace actors::agent
