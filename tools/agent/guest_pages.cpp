#include "tools/agent/guest_pages.h"

#include <sys/mman.h>

#include <algorithm>
#include <cerrno>
#include <random>
#include <ranges>
#include <utility>

#include "tools/agent/files.h"
#include "tools/agent/huge_pages.h"

namespace tools::agent {

using actors::Kib;

namespace {

constexpr Kib kPageKib{kSmallPage / 1'024};
constexpr std::int64_t kScansOfSize = 32;  // a scan reads 2 MiB for each GiB of the guest
// While memory leaves, Linux would split the same huge pages again, and write them again.
constexpr reactor::Duration kJoinAfterPause = std::chrono::minutes{2};
constexpr reactor::Duration kJoinAtLatest = std::chrono::hours{2};
constexpr reactor::Duration kLookAgainAfter{30'000};
constexpr reactor::Duration kJoinStepTakes{500};

}  // namespace

GuestPages::GuestPages(std::string proc, std::int64_t pid, Kib size)
    : proc_(std::move(proc)), pid_(pid), size_(size) {}

// QEMU marks a guest's memory with MADV_DONTFORK, which shows as the flag `dc`. The largest of
// these mappings are its RAM. The others belong to devices, such as a graphics card.
void GuestPages::find_blocks() {
  if (!blocks_.empty()) return;
  std::vector<Mapping> mappings = mappings_of(proc_, pid_);
  std::erase_if(mappings, [](const Mapping& one) { return !one.has_flag("dc"); });
  std::ranges::stable_sort(mappings, std::ranges::greater{},
                           [](const Mapping& one) { return one.all.end - one.all.begin; });
  const auto wanted = static_cast<std::size_t>(size_.count) * 1'024 / kHugePage;
  for (const Mapping& mapping : mappings)
    for (std::uint64_t address = mapping.aligned().begin;
         address < mapping.aligned().end && blocks_.size() < wanted; address += kHugePage)
      blocks_.push_back({address});
}

// A guest cannot know these pages, so it cannot seem smaller than it is.
void GuestPages::choose_pages() {
  constexpr std::size_t kPagesOfBlock = kHugePage / kSmallPage;
  const std::size_t part = blocks_.size() * kPagesOfBlock / sample_->pages();
  std::random_device random;
  for (std::size_t number = 0; number < sample_->pages(); ++number) {
    const std::size_t page =
        number * part + std::uniform_int_distribution<std::size_t>{0, part - 1}(random);
    sampled_.push_back(
        {.block = page / kPagesOfBlock,
         .address = blocks_[page / kPagesOfBlock].address + page % kPagesOfBlock * kSmallPage});
  }
}

bool GuestPages::is_sample_due(reactor::Instant now,
                               std::optional<reactor::Duration> cold_after) const {
  return sample_ ? sample_->cold_after() != cold_after || sample_->is_due(now)
                 : cold_after.has_value();
}

void GuestPages::check_sample(reactor::Instant now, std::optional<reactor::Duration> cold_after,
                              bool has_room) {
  if (sample_ && sample_->cold_after() != cold_after) {
    sample_.reset();
    sampled_.clear();
    for (Block& block : blocks_)
      block.is_watched = false;
    join_at_ = now;
  }
  if (!cold_after) return;
  find_blocks();
  const ProcessPages process{proc_, pid_};
  if (!sample_) {
    sample_.emplace(size_, *cold_after);
    if (!blocks_.empty()) choose_pages();
  }
  std::vector<bool> is_in_ram(sample_->pages(), true);  // if we cannot look, all counts as used
  for (std::size_t number = 0; number < sampled_.size(); ++number)
    if (PageState page; process.read(sampled_[number].address, {&page, 1}))
      is_in_ram[number] = page.is_own();
  for (const std::size_t number : sample_->check(now, is_in_ram)) {
    if (number >= sampled_.size() || !has_room) break;
    swap_out(process, sampled_[number]);
    is_in_ram[number] = false;
  }
  note_watched(is_in_ram);
}

// Moves a page of the sample to swap. MADV_COLD comes first. Otherwise its neighbours would all
// look as used as their huge page did, and khugepaged would fetch the page to join them again.
void GuestPages::swap_out(const ProcessPages& process, SampledPage page) {
  Block& block = blocks_[page.block];
  process.advise(MADV_COLD, block.address, kHugePage);
  process.advise(MADV_PAGEOUT, page.address, kSmallPage);
  block.is_joined = false;
}

// Marks the blocks that have a page of the sample in swap, and queues those for join() whose page
// has returned. The guest uses such a block, so it should be a huge page until the next look.
void GuestPages::note_watched(const std::vector<bool>& is_in_ram) {
  for (const SampledPage& page : sampled_)
    if (std::exchange(blocks_[page.block].is_watched, false)) to_join_.insert(page.block);
  for (std::size_t number = 0; number < sampled_.size(); ++number) {
    if (is_in_ram[number]) continue;
    blocks_[sampled_[number].block].is_watched = true;
    to_join_.erase(sampled_[number].block);
  }
}

void GuestPages::scan(const ProcessPages& process) {
  find_blocks();
  ++scans_;
  unscanned_ = {};
  HugePageStates pages;
  for (Block& block : blocks_) {
    if (!process.read(block.address, pages)) return;
    const auto swapped =
        static_cast<std::uint16_t>(std::ranges::count_if(pages, &PageState::is_swapped));
    if (swapped <= std::exchange(block.swapped, swapped)) continue;
    block.left_in = scans_;
    block.is_fetched = block.is_joined = false;
  }
}

void GuestPages::note_swap_out(reactor::Instant now, Kib amount) {
  if (!join_at_) split_since_ = now;
  join_at_ = std::min(now + kJoinAfterPause, split_since_ + kJoinAtLatest);
  unscanned_ += amount;
  look_again_at_.reset();
  forget_fetches();
  for (Block& block : blocks_)
    block.is_joined = false;
  if (unscanned_ >= size_ / kScansOfSize) scan({proc_, pid_});
}

// A page that was read back, but not used since, still shows as swapped. Linux drops such pages
// first, and nothing shows that.
void GuestPages::forget_fetches() {
  for (Block& block : blocks_)
    block.is_fetched = false;
}

bool GuestPages::has_pages_in_swap() const {
  return std::ranges::any_of(blocks_, &Block::is_in_swap);
}

// Linux also takes QEMU's own pages, and the memory of devices. A page that is in RAM already costs
// no read.
void GuestPages::swap_in_rest(const ProcessPages& process) const {
  for (const Mapping& mapping : mappings_of(proc_, pid_)) {
    const bool is_ram = std::ranges::count(blocks_, mapping.aligned().begin, &Block::address) > 0;
    if (mapping.swap_kib > 0 && !is_ram)
      process.advise(MADV_WILLNEED, mapping.all.begin, mapping.all.end - mapping.all.begin);
  }
}

std::vector<GuestPages::Block*> GuestPages::newest_in_swap() {
  std::vector<Block*> out;
  for (Block& block : blocks_)
    if (block.is_in_swap()) out.push_back(&block);
  std::ranges::stable_sort(out, std::ranges::greater{}, &Block::left_in);
  return out;
}

// MADV_WILLNEED does not map the pages, so the sample still sees which ones the guest uses. Linux
// may have moved pages to swap by itself. They are found when the known ones have run out.
void GuestPages::swap_in(reactor::Instant now, Kib amount) {
  if (look_again_at_ && now < *look_again_at_) return;
  if (std::exchange(look_again_at_, std::nullopt)) forget_fetches();
  const ProcessPages process{proc_, pid_};
  if (unscanned_ > Kib{} || !has_pages_in_swap()) scan(process);
  if (!has_pages_in_swap()) {
    look_again_at_ = now + kLookAgainAfter;
    return swap_in_rest(process);
  }
  join_at_ = now;
  for (Block* block : newest_in_swap()) {
    if (amount <= Kib{} || !process.advise(MADV_WILLNEED, block->address, kHugePage)) return;
    block->is_fetched = true;
    amount -= kPageKib * block->swapped;
  }
}

// Makes the block a huge page if all its pages are in RAM. Returns false if no further block should
// be tried: without a free huge page, Linux would take memory from other guests for each attempt.
bool GuestPages::join_if_back(const ProcessPages& process, Block& block) {
  if (block.is_joined || block.is_watched) return true;
  HugePageStates pages;
  if (!process.read(block.address, pages)) return false;
  const bool is_back = std::ranges::all_of(pages, [&](PageState page) {
    return page.is_own() || (page.is_swapped() && block.is_fetched);
  });
  if (!is_back) return true;
  block.is_joined = join_pages(process, block.address);
  return block.is_joined || errno != ENOMEM;
}

void GuestPages::join() {
  const ProcessPages process{proc_, pid_};
  const reactor::Duration end = steady_time() + kJoinStepTakes;
  if (std::exchange(join_at_, std::nullopt))
    to_join_.insert_range(std::views::iota(0UZ, blocks_.size()));
  while (!to_join_.empty() && steady_time() < end)
    if (!join_if_back(process, blocks_[to_join_.extract(to_join_.begin()).value()]))
      to_join_.clear();
}

}  // namespace tools::agent
