#include "actors/messages/swap_writes.h"

#include <algorithm>
#include <utility>

namespace actors {

namespace {

constexpr std::chrono::seconds kDay = std::chrono::days{1};
constexpr Kib kMaxBudget{std::int64_t{1} << 40};  // a host can report any size

}  // namespace

// The first value of the counter includes writes from before the swap was approved.
void SwapWrites::count(reactor::Instant now, Kib counter, bool is_new_boot, Kib budget) {
  const Kib before = is_new_boot && counter_ ? Kib{} : counter_.value_or(counter);
  const Kib written = std::max(counter - before, Kib{});
  counter_ = counter;
  total_ = std::min(total_ + written, Kib{kMaxAmount});
  budget = std::clamp(budget, Kib{1}, kMaxBudget);
  const std::chrono::seconds cost = kDay * std::min(written, budget).count / budget.count;
  full_at_ = std::min<reactor::Instant>(std::max(full_at_, now) + cost, now + kDay);
}

Kib SwapWrites::left(reactor::Instant now, Kib budget) const {
  const auto debt = std::chrono::ceil<std::chrono::seconds>(
      std::clamp<reactor::Duration>(full_at_ - now, {}, kDay));
  return std::min(budget, kMaxBudget) * (kDay - debt).count() / kDay.count();
}

}  // namespace actors
