#include "drivers/local/tail_log.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "reactor/invariant.h"

namespace drivers::local {

namespace {

constexpr std::size_t kFullBatch = 64UL * 1024;

}  // namespace

bool TailLog::add(std::string_view line) {
  open_.text += line;
  open_.text += '\n';
  ++open_.lines;
  return open_.text.size() >= kFullBatch;
}

void TailLog::seal(reactor::Instant now) {
  if (open_is_empty()) return;
  open_.at = now;
  Batch next;
  next.first_line = open_.first_line + open_.lines;
  next.begin = open_.begin + static_cast<std::int64_t>(open_.text.size());
  batches_.push_back(std::exchange(open_, std::move(next)));
  for (; open_.begin - batches_.front().begin > max_bytes_ && batches_.size() > 1; ++first_) {
    begins_ = batches_.front().at;
    batches_.pop_front();
  }
}

// The times must not fall, but the lines of a standby are older than those of its last leader.
bool TailLog::add_earlier(const std::string& lines, reactor::Instant at) {
  const Batch& next = batches_.empty() ? open_ : batches_.front();
  const std::int64_t begin = next.begin - std::ssize(lines),
                     count = std::ranges::count(lines, '\n');
  if (open_.begin - begin > max_bytes_) return false;
  batches_.push_front({lines, next.first_line - count, count, begin, at});
  --first_;
  earlier_lines_ += count;
  begins_ = at;
  for (auto later = batches_.begin() + 1; later != batches_.end() && later->at < at; ++later)
    later->at = at;
  return true;
}

const TailLog::Batch& TailLog::at(std::int64_t number) const {
  INVARIANT(number >= first_ && number < end());
  return batches_[static_cast<std::size_t>(number - first_)];
}

std::int64_t TailLog::since(reactor::Instant from) const {
  const auto found = std::ranges::lower_bound(batches_, from, {}, &Batch::at);
  return first_ + (found - batches_.begin());
}

std::int64_t TailLog::within(std::size_t bytes) const {
  const std::int64_t min = open_.begin - static_cast<std::int64_t>(bytes);
  const auto found = std::ranges::lower_bound(batches_, min, {}, &Batch::begin);
  return first_ + (found - batches_.begin());
}

void TailLog::visit_back(reactor::Instant from,
                         const std::function<bool(std::string_view line)>& visitor) const {
  std::vector<std::string_view> lines;
  for (auto batch = batches_.rbegin(); batch != batches_.rend() && batch->at >= from; ++batch) {
    lines.clear();
    for (std::string_view rest = batch->text; !rest.empty();) {
      lines.push_back(rest.substr(0, rest.find('\n')));
      rest.remove_prefix(std::min(lines.back().size() + 1, rest.size()));
    }
    if (!std::all_of(lines.rbegin(), lines.rend(), std::cref(visitor))) return;
  }
}

}  // namespace drivers::local
