#include "actors/messages/host_record.h"

#include <algorithm>
#include <array>
#include <tuple>

#include "actors/ports/json.h"

namespace actors {

using reactor::Instant;

namespace {

constexpr std::size_t kRemembered = 32;
constexpr std::int64_t kReliablePct = 90;
constexpr std::array kSteps{Duration{15'000}, Duration{30'000}, Duration{60'000},
                            Duration{120'000}};

}  // namespace

void RecentTimes::add(Duration took) {
  if (took_.size() >= kRemembered) took_.erase(took_.begin());
  took_.push_back(took);
}

std::optional<Duration> RecentTimes::percentile(std::int64_t pct) const {
  if (took_.empty()) return std::nullopt;
  std::vector<Duration> sorted = took_;
  std::ranges::sort(sorted);
  const std::int64_t rank = (std::ssize(sorted) * pct + 99) / 100;
  return sorted[static_cast<std::size_t>(std::max<std::int64_t>(rank, 1) - 1)];
}

void HostRecord::woke(Instant now, const HostConfig& config, std::int64_t method, Duration took,
                      Duration by_method, bool resumed) {
  if (resumed) woke_at_ = now;
  count(true);
  took_.add(took);
  count_tries(config, method);
  WakeMethodRecord& record = of(config, method);
  ++record.woke;
  record.took.add(by_method);
}

void HostRecord::failed(const HostConfig& config, std::int64_t method) {
  count(false);
  count_tries(config, method);
}

void HostRecord::count(bool good) {
  ++tried_;
  if (good) ++woke_;
  if (last_.size() >= kRemembered) last_.erase(0, 1);
  last_ += good ? '+' : '-';
}

void HostRecord::count_tries(const HostConfig& config, std::int64_t method) {
  for (std::int64_t i = 0; i <= method; ++i)
    ++of(config, i).tried;
}

// Finds the method by name, because the order in conf.yaml may have changed.
WakeMethodRecord& HostRecord::of(const HostConfig& config, std::int64_t method) {
  const std::string name = wake_method_name(config, method);
  const auto found = std::ranges::find(methods_, name, &WakeMethodRecord::name);
  if (found != methods_.end()) return *found;
  return methods_.emplace_back(WakeMethodRecord{name, 0, 0, {}});
}

bool HostRecord::proven(Instant now, const PowerSettings& settings) const {
  return woke_at_ && now - *woke_at_ < settings.wake_test_max_age;
}

std::optional<std::int64_t> HostRecord::reliability_pct() const {
  if (last_.empty()) return std::nullopt;
  return std::ranges::count(last_, '+') * 100 / std::ssize(last_);
}

std::int64_t HostRecord::grade() const {
  const auto p95 = percentile(95);
  const auto slow = p95 ? std::ranges::count_if(kSteps, [&](Duration d) { return *p95 >= d; }) : 0;
  const bool unreliable = reliability_pct().value_or(100) < kReliablePct;
  return slow + (unreliable ? std::ssize(kSteps) + 1 : 0);
}

void HostRecord::shift(Duration by) {
  for (auto* time : {&woke_at_, &used_until_, &maintenance_until_})
    if (*time) **time += by;
}

std::string SavedHost::to_text(Duration ahead) const {
  SavedHost out = *this;
  out.record.shift(ahead);
  return json_text(out);
}

std::optional<SavedHost> SavedHost::read(std::string_view text, Duration ahead) {
  SavedHost out;
  if (!from_json_text(text, out)) return std::nullopt;
  out.record.shift(-ahead);
  return out;
}

}  // namespace actors
