#include "actors/messages/host_record.h"

#include <algorithm>
#include <array>
#include <tuple>

#include "actors/ports/json.h"

namespace actors {

using ports::Ending;

using reactor::Instant;

namespace {

constexpr std::size_t kRemembered = 32;
constexpr std::int64_t kReliablePct = 90;
constexpr std::array kSteps{Duration{15'000}, Duration{30'000}, Duration{60'000},
                            Duration{120'000}};

// A managedsave image is fresh only while libvirt says that the VM ended by a save. Otherwise
// somebody may have run the VM without the image. We also assume so if libvirtd forgot the reason.
std::optional<SavedMemory> mark_after(std::optional<SavedMemory> known, Ending ending,
                                      std::optional<bool> has_memory) {
  using enum SavedMemory;
  if (ending != Ending::saved && has_memory == true) return outdated;
  if (ending != Ending::saved && ending != Ending::unknown) return std::nullopt;
  if (known == outdated || known == old_file)
    return has_memory ? std::optional{*has_memory ? outdated : old_file} : known;
  if (ending == Ending::saved) return has_memory == false ? in_file : fresh;
  return known ? std::optional{in_file} : std::nullopt;
}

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

void HostRecord::woke(Instant now, const HostPlan& plan, std::int64_t way, Duration took,
                      Duration by_way, bool resumed) {
  if (resumed) woke_at_ = now;
  count(true);
  took_.add(took);
  had_turns(plan, way);
  WayRecord& record = of(plan, way);
  ++record.woke;
  record.took.add(by_way);
}

void HostRecord::failed(const HostPlan& plan, std::int64_t way) {
  count(false);
  had_turns(plan, way);
}

void HostRecord::looked(const ports::DomainLook& domain) {
  if (domain.state != ports::DomainState::shut_off) return forget(domain.vm);
  if (!shut_off_) shut_off_.emplace();
  (*shut_off_)[domain.vm] = domain.name;
  const Ending ending = likely_ending(domain);
  if (is_meant(ending) && last_end(domain.vm) < kSavedUnseen && !is_old(domain.vm))
    ended(domain.vm, ending == Ending::saved ? kSavedUnseen : kEndedUnseen);
  if (domain.ending == Ending::migrated) ended(domain.vm, kOldDefinition);
  note_memory(domain.vm, domain.ending, domain.has_memory);
}

const HostRecord::Names& HostRecord::shut_off() const {
  static const Names kNone;
  return shut_off_ ? *shut_off_ : kNone;
}

std::int64_t HostRecord::length() const {
  return std::max(
      {std::ssize(shut_off()), ends_ ? std::ssize(*ends_) : 0, saved_ ? std::ssize(*saved_) : 0});
}

void HostRecord::forget(const VmId& vm) {
  if (shut_off_) shut_off_->erase(vm);
  if (ends_) ends_->erase(vm);
  if (saved_) saved_->erase(vm);
}

void HostRecord::note_memory(const VmId& vm, Ending ending, std::optional<bool> has_memory) {
  const auto mark = mark_after(saved_memory(vm), ending, has_memory);
  if (mark && !saved_) saved_.emplace();
  if (mark) (*saved_)[vm] = *mark;
  if (!mark && saved_) saved_->erase(vm);
}

bool HostRecord::ran_elsewhere(const VmId& vm) {
  if (!is_shut_off(vm)) return false;
  const auto known = saved_memory(vm);
  if (known == SavedMemory::fresh) (*saved_)[vm] = SavedMemory::outdated;
  if (known == SavedMemory::in_file) (*saved_)[vm] = SavedMemory::old_file;
  const bool changed = !is_old(vm) || saved_memory(vm) != known;
  ended(vm, kOldDefinition);
  return changed;
}

void HostRecord::left_unseen(const VmId& vm) {
  ended(vm, kOldDefinition);
  note_memory(vm, Ending::destroyed, true);
}

std::optional<SavedMemory> HostRecord::saved_memory(const VmId& vm) const {
  if (!saved_) return std::nullopt;
  const auto found = saved_->find(vm);
  return found == saved_->end() ? std::nullopt : std::optional{found->second};
}

bool HostRecord::listed(const std::vector<ports::DomainLook>& domains) {
  const auto before = std::tuple{shut_off_, saved_, ends_};
  shut_off_.reset();
  for (const ports::DomainLook& domain : domains)
    looked(domain);
  const auto is_gone = [this](const auto& entry) { return !is_shut_off(entry.first); };
  if (ends_) std::erase_if(*ends_, is_gone);
  if (saved_) std::erase_if(*saved_, is_gone);
  return std::tie(shut_off_, saved_, ends_) != before;
}

std::int64_t HostRecord::last_end(const VmId& vm) const {
  if (!ends_) return -1;
  const auto found = ends_->find(vm);
  return found == ends_->end() ? -1 : found->second;
}

void HostRecord::ended(const VmId& vm, std::int64_t number) {
  if (!ends_) ends_.emplace();
  (*ends_)[vm] = number;
}

void HostRecord::count(bool good) {
  ++tried_;
  if (good) ++woke_;
  if (last_.size() >= kRemembered) last_.erase(0, 1);
  last_ += good ? '+' : '-';
}

void HostRecord::had_turns(const HostPlan& plan, std::int64_t way) {
  for (std::int64_t i = 0; i <= way; ++i)
    ++of(plan, i).tried;
}

// Finds the way by name, because the order in conf.yaml may have changed.
WayRecord& HostRecord::of(const HostPlan& plan, std::int64_t way) {
  const std::string name = way_name(plan, way);
  const auto found = std::ranges::find(ways_, name, &WayRecord::name);
  if (found != ways_.end()) return *found;
  return ways_.emplace_back(WayRecord{name, 0, 0, {}});
}

bool HostRecord::proven(Instant now, const PowerSettings& settings) const {
  return woke_at_ && now - *woke_at_ < settings.proof_max_age;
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

std::string HostRecord::kept(Duration ahead) const {
  HostRecord out = *this;
  out.shift(ahead);
  return json_text(out);
}

std::optional<HostRecord> HostRecord::read(std::string_view text, Duration ahead) {
  HostRecord out;
  if (!from_json_text(text, out)) return std::nullopt;
  out.shift(-ahead);
  return out;
}

void HostRecord::shift(Duration by) {
  for (auto* time : {&woke_at_, &used_until_, &maintenance_until_})
    if (*time) **time += by;
}

}  // namespace actors
