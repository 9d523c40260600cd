#include "actors/messages/host_record.h"

#include <algorithm>
#include <array>
#include <tuple>

#include "actors/base/json.h"

namespace actors {

using reactor::Instant;

namespace {

constexpr std::size_t kRemembered = 32;
constexpr std::int64_t kReliablePct = 90;
constexpr Duration kCycleWindow = std::chrono::days{1};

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

void HostRecord::set_sleep_mode(ports::SleepMode mode) {
  mode_ = mode;
  took_ = {};
  sleep_took_.reset();
  woke_at_.reset();
  alarm_works_.reset();
}

void HostRecord::slept(std::optional<Duration> took) {
  ++sleeps_;
  if (took) (sleep_took_ ? *sleep_took_ : sleep_took_.emplace()).add(*took);
}

std::span<const VmId> HostRecord::probe_vms() const {
  return probe_vms_ ? *probe_vms_ : std::span<const VmId>{};
}

void HostRecord::add_probe_vm(const VmId& vm) {
  constexpr std::size_t kMax = 4;
  std::vector<VmId>& all = probe_vms_ ? *probe_vms_ : probe_vms_.emplace();
  std::erase(all, vm);
  if (all.size() >= kMax) all.erase(all.begin());
  all.push_back(vm);
}

void HostRecord::went_down(Instant now) {
  std::vector<Instant>& times = slept_at_ ? *slept_at_ : slept_at_.emplace();
  std::erase_if(times, [&](Instant then) { return now - then >= kCycleWindow; });
  if (std::ssize(times) >= kMaxCyclesPerDay) times.erase(times.begin());
  times.push_back(now);
}

std::optional<Instant> HostRecord::next_cycle_at(Instant now, std::int64_t limit) const {
  if (limit <= 0 || !slept_at_ || std::ssize(*slept_at_) < limit) return std::nullopt;
  const Instant free = *(slept_at_->end() - limit) + kCycleWindow;
  return free > now ? std::optional{free} : std::nullopt;
}

void HostRecord::woke(Instant now, const HostConfig& config, std::int64_t method, Duration took,
                      Duration by_method, bool proves) {
  if (proves) woke_at_ = now;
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

// `method` may be beyond the list, because conf.yaml can change during a wake.
void HostRecord::count_tries(const HostConfig& config, std::int64_t method) {
  const std::int64_t last = std::min<std::int64_t>(method, std::ssize(config.wake_methods));
  for (std::int64_t i = 0; i <= last; ++i)
    ++of(config, i).tried;
}

// Finds the method by name, because the order in conf.yaml may have changed.
WakeMethodRecord& HostRecord::of(const HostConfig& config, std::int64_t method) {
  const std::string name = wake_method_name(config.wake_methods, method);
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

bool HostRecord::is_reliable() const {
  return reliability_pct().value_or(100) >= kReliablePct;
}

void HostRecord::shift(Duration by) {
  for (auto* time : {&woke_at_, &maintenance_until_})
    if (*time) **time += by;
  if (swap_writes_) swap_writes_->shift(by);
  if (!slept_at_) return;
  for (Instant& time : *slept_at_)
    time += by;
}

std::string SavedHost::to_text(Duration ahead) const {
  SavedHost out = *this;
  out.record.shift(ahead);
  return json_text(out);
}

std::optional<SavedHost> SavedHost::read(std::string_view text, Duration ahead) {
  SavedHost out;
  if (!from_stored_text(text, out)) return std::nullopt;
  out.record.shift(-ahead);
  return out;
}

}  // namespace actors
