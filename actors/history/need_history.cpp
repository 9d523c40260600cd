#include "actors/history/need_history.h"

#include <algorithm>
#include <utility>

namespace actors {

namespace {

constexpr char kNoNeed = '#', kWholeSize = '~';
constexpr std::int64_t kShares = kWholeSize - kNoNeed;
constexpr std::int64_t kDay = 48, kWeek = 7 * kDay, kKept = kWeek + kDay;  // in half hours
constexpr std::int64_t kRecent = 4, kAhead = 2;

}  // namespace

// The clock goes back at the end of summer time. That hour then counts for the last half hour.
void NeedHistory::add(std::int64_t half_hour, Kib need, Kib size) {
  if (size <= Kib{} || (need <= Kib{} && peaks_.empty())) return;
  if (std::exchange(size_, size) != size || half_hour < half_hour_ - kDay) peaks_.clear();
  if (peaks_.empty()) half_hour_ = half_hour - 1;
  peaks_.append(
      static_cast<std::size_t>(std::clamp<std::int64_t>(half_hour - half_hour_, 0, kKept)),
      kNoNeed);
  if (std::ssize(peaks_) > kKept) peaks_.erase(peaks_.begin(), peaks_.end() - kKept);
  half_hour_ = std::max(half_hour_, half_hour);
  const std::int64_t share = (std::min(need, size).count * kShares + size.count - 1) / size.count;
  peaks_.back() = std::max(peaks_.back(), static_cast<char>(kNoNeed + share));
}

Kib NeedHistory::peak(std::int64_t from_ago, std::int64_t to_ago) const {
  char highest = kNoNeed;
  for (std::int64_t ago = to_ago; ago <= std::min(from_ago, std::ssize(peaks_) - 1); ++ago)
    highest = std::max(highest, peaks_.end()[-1 - ago]);
  return size_ * (highest - kNoNeed) / kShares;
}

// Unlike a CPU peak, a single day counts, because a guest waits long for memory in swap.
Kib NeedHistory::expected() const {
  return std::max(
      {peak(kRecent, 0), peak(kDay + kAhead, kDay - kAhead), peak(kWeek + kAhead, kWeek - kAhead)});
}

bool NeedHistory::is_recent() const {
  return peak(kRecent, 0) > Kib{};
}

bool NeedHistory::is_valid() const {
  return std::ssize(peaks_) <= kKept && half_hour_ >= 0 && half_hour_ <= INT32_MAX;
}

}  // namespace actors
