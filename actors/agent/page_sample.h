// Measures how much of its memory a guest uses, by a random sample of its pages.
//
// The guest's memory is divided into equal parts, and one random page stands for each part. The
// agent moves these pages to swap. A page that is in RAM again was used by the guest. It then stays
// for a while, and is moved to swap again, to see whether the guest still uses it. ESXi estimates
// the active memory of a VM in the same way. Pure. Source: swap.md.
#pragma once

#include <optional>
#include <vector>

#include "actors/base/units.h"
#include "reactor/time.h"

namespace actors::agent {

class PageSample {
 public:
  static constexpr reactor::Duration kCheckEvery{20'000};

  /// `size`: of the guest. A page counts as used until it has stayed in swap for `cold_after`.
  PageSample(Kib size, reactor::Duration cold_after);

  std::size_t pages() const { return pages_.size(); }
  reactor::Duration cold_after() const { return cold_after_; }
  bool is_due(reactor::Instant now) const { return !began_ || now >= checked_ + kCheckEvery; }

  /// `is_in_ram` has an entry for each page. Returns the numbers of the pages that must go to swap
  /// now.
  std::vector<std::size_t> check(reactor::Instant now, const std::vector<bool>& is_in_ram);

  /// What the guest has used. 0 until the sample has run for `cold_after`.
  Kib need() const { return need_; }

 private:
  struct Page {
    std::optional<reactor::Instant> used_at;  ///< when it was last found back in RAM
    bool is_watched = false;                  ///< it has left RAM, and was not seen there since
  };

  Kib size_, need_;
  reactor::Duration cold_after_;
  std::vector<Page> pages_;
  std::optional<reactor::Instant> began_;
  reactor::Instant checked_{};
};

}  // namespace actors::agent
