// The memory of one guest, page by page: its PageSample, and the order in which it went to swap.
// All functions block. Source: swap.md.
#pragma once

#include <set>

#include "actors/agent/page_sample.h"
#include "tools/agent/process_pages.h"

namespace tools::agent {

class GuestPages {
 public:
  /// `pid`: of its QEMU.
  GuestPages(std::string proc, std::int64_t pid, actors::Kib size);

  /// True if check_sample() has something to do. No `cold_after`: the guest must have no sample.
  bool is_sample_due(reactor::Instant now, std::optional<reactor::Duration> cold_after) const;
  /// Without room in swap, the pages stay in RAM, and so count as used.
  void check_sample(reactor::Instant now, std::optional<reactor::Duration> cold_after,
                    bool has_room);
  /// See PageSample::need().
  actors::Kib need() const { return sample_ ? sample_->need() : actors::Kib{}; }

  /// Call this after Linux was asked to move `amount` to swap.
  void note_swap_out(reactor::Instant now, actors::Kib amount);
  /// Reads about `amount` from swap. It begins with the pages that have left last, because the
  /// guest has used these last.
  void swap_in(reactor::Instant now, actors::Kib amount);

  /// Linux splits huge pages for swap, also some that then stay in RAM. join() restores those that
  /// are back, in steps of under a second.
  bool is_join_due(reactor::Instant now) const {
    return join_at_ ? now >= *join_at_ : !to_join_.empty();
  }
  void join();

 private:
  /// The pages that could be one huge page.
  struct Block {
    std::uint64_t address = 0;
    std::uint32_t left_in = 0;  ///< the last scan that found more of its pages in swap
    std::uint16_t swapped = 0;  ///< pages
    bool is_fetched = false;    ///< swap_in() has read them, and they have not left again
    bool is_watched = false;    ///< a page of the sample is in swap, and a join would fetch it
    bool is_joined = false;     ///< it was made a huge page, and nothing has left since

    bool is_in_swap() const { return swapped > 0 && !is_fetched; }
  };

  struct SampledPage {
    std::size_t block = 0;  ///< its place in `blocks_`
    std::uint64_t address = 0;
  };

  void find_blocks();
  void choose_pages();
  void swap_out(const ProcessPages& process, SampledPage page);
  void note_watched(const std::vector<bool>& is_in_ram);
  static bool join_if_back(const ProcessPages& process, Block& block);
  void scan(const ProcessPages& process);
  void forget_fetches();
  bool has_pages_in_swap() const;
  std::vector<Block*> newest_in_swap();
  void swap_in_rest(const ProcessPages& process) const;

  std::string proc_;
  std::int64_t pid_;
  actors::Kib size_;
  std::vector<Block> blocks_;  ///< of the guest's RAM, by their addresses
  std::uint32_t scans_ = 0;
  actors::Kib unscanned_;                          ///< what has left since the last scan
  std::optional<reactor::Instant> look_again_at_;  ///< swap_in() has found nothing to read
  std::optional<reactor::Instant> join_at_;        ///< when join() looks at all blocks
  reactor::Instant split_since_{};                 ///< the first swap-out since the last join()
  std::set<std::size_t> to_join_;                  ///< the blocks that join() has yet to try
  std::optional<actors::agent::PageSample> sample_;
  std::vector<SampledPage> sampled_;
};

}  // namespace tools::agent
