#include "actors/messages/swap_writes.h"

#include <doctest/doctest.h>

namespace swap_writes_test {

using namespace std::chrono_literals;
using actors::Kib;

constexpr Kib kGib{1 << 20}, kBudget{96 << 20};
constexpr reactor::Instant kBegin{1h};

TEST_CASE("swap writes: the budget is used up by writes, and fills again within a day") {
  actors::SwapWrites writes;
  writes.count(kBegin, kGib * 500, false, kBudget);  // from before the swap was approved
  CHECK(writes.left(kBegin, kBudget) == kBudget);
  writes.count(kBegin, kGib * 572, false, kBudget);
  CHECK(writes.left(kBegin, kBudget) == kGib * 24);
  CHECK(writes.left(kBegin + 6h, kBudget) == kGib * 48);
  writes.count(kBegin + 6h, kGib * 2'000, false, kBudget);
  CHECK(writes.left(kBegin + 6h, kBudget) == Kib{});
  CHECK(writes.left(kBegin + 30h, kBudget) == kBudget);
  CHECK(writes.total() == kGib * 1'500);
}

TEST_CASE("swap writes: a reboot neither loses writes nor fills the budget") {
  actors::SwapWrites writes;
  writes.count(kBegin, {}, false, kBudget);
  writes.count(kBegin, kGib * 24, false, kBudget);
  writes.count(kBegin, kGib * 48, true, kBudget);
  CHECK(writes.total() == kGib * 72);
  CHECK(writes.left(kBegin, kBudget) == kGib * 24);
}

}  // namespace swap_writes_test
