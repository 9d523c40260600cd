#include "actors/host/sample_guard.h"

#include <algorithm>

#include "reactor/fingerprint.h"

namespace actors {

using reactor::Instant;
using enum ReasonCode;

namespace {

constexpr Duration kClosest{50};  // agents send at most ten samples a second
constexpr Duration kClockSlack{5'000}, kCatchesUp{1'000};
// No sample is delayed longer than this. If only older samples arrive for this long, the last
// accepted sample must have had a time in the future.
constexpr Duration kLatest{60'000};
constexpr std::int64_t kSteadySamples = 5, kFrozenSamples = 10;
constexpr std::int64_t kMaxCpuPct = 150;  // of all cores: samples are not exactly one second apart
// An idle host may use the same few thousandths of a core every second.
constexpr std::int64_t kMinFrozen = 100;        // mcores
constexpr std::int64_t kMaxMissed = 1'000'000;  // samples; limited, so that no product overflows

/// A hash of all figures of a sample.
std::int64_t figures_of(const ports::HostSample& sample) {
  reactor::Fingerprint sum;
  const auto add = [&](const ports::Use& use) {
    sum.add(use.cpu.count);
    sum.add(use.memory.count);
  };
  add(sample.use);
  for (const ports::VmSample& vm : sample.vms)
    add(vm.use);
  return static_cast<std::int64_t>(sum.value() % std::uint64_t{kMaxAmount});
}

/// Number of samples between two marks.
template <class Mark>
std::int64_t missed(const Mark& from, const Mark& to) {
  return std::min(to.seq - from.seq, kMaxMissed);
}

std::int64_t max_cpu(const ports::HostSample& sample) {
  std::int64_t max = sample.use.cpu.count;
  for (const ports::VmSample& vm : sample.vms)
    max = std::max(max, vm.use.cpu.count);
  return max;
}

}  // namespace

SampleGuard::Verdict SampleGuard::judge(Instant now, const ports::HostSample& sample,
                                        std::optional<std::int64_t> cores,
                                        std::optional<Instant> gap_ended) {
  const Mark mark{sample.seq, sample.t, sample.dt};
  const bool first = sample.boot != boot_;
  const bool earlier = !first && mark.seq <= last_.seq && mark.t <= last_.t;
  if (earlier && now - read_at_ < kLatest) return Verdict::old;
  if (first || earlier) *this = {};
  if (!first && !earlier && mark.t > last_.t && mark.t - last_.t < kClosest) return Verdict::old;
  const auto figures = figure_fault(sample, cores);
  const bool was_late = gap_ended && read_at_ < *gap_ended + kCatchesUp;
  const auto clock = first || earlier ? std::nullopt : clock_fault(now, mark, was_late);
  // A sample with impossible figures does not count as a jump of the clock.
  const bool anew = clock && !figures && goes_on_elsewhere(mark);
  wrong_ = clock && !anew ? clock : figures;
  if (clock && !anew) return Verdict::wrong;
  if (first || earlier) boot_ = sample.boot;
  last_ = mark;
  read_at_ = now;
  steady_ = 0;
  if (wrong_) return Verdict::wrong;
  return anew || earlier ? Verdict::anew : Verdict::good;
}

// A restarted agent counts from 1 again. We cannot tell how many samples it missed, so we do not
// check its clock then. If the last sample `was_late`, we cannot tell how much time has passed.
std::optional<Reason> SampleGuard::clock_fault(Instant now, const Mark& mark, bool was_late) const {
  if (mark.seq <= last_.seq) return std::nullopt;
  if (mark.t <= last_.t) return Reason{.code = clock_back, .values = {(last_.t - mark.t).count()}};
  const Duration advanced = mark.t - last_.t;
  const Duration ahead = advanced - (now - read_at_);
  const Duration explained = last_.dt * missed(last_, mark) + kClockSlack;
  if (was_late || ahead <= kClockSlack || advanced <= explained) return std::nullopt;
  return Reason{.code = clock_ahead, .values = {ahead.count()}};
}

bool SampleGuard::goes_on_elsewhere(const Mark& mark) {
  const bool follows = steady_ > 0 && mark.seq > elsewhere_.seq && mark.t > elsewhere_.t &&
                       mark.t - elsewhere_.t <= mark.dt * missed(elsewhere_, mark) + kClockSlack;
  steady_ = follows ? steady_ + 1 : 1;
  elsewhere_ = mark;
  return steady_ >= kSteadySamples;
}

std::optional<Reason> SampleGuard::figure_fault(const ports::HostSample& sample,
                                                std::optional<std::int64_t> cores) {
  const std::int64_t figures = figures_of(sample);
  const bool same = same_ > 0 && figures == figures_;
  same_ = same ? std::min(same_ + 1, kFrozenSamples) : 1;
  figures_ = figures;
  const std::int64_t cpu = max_cpu(sample);
  if (sample.use.cpu.count == 0 && sample.use.memory.count == 0)
    return Reason{.code = samples_zero};
  if (cores && cpu > *cores * 10 * kMaxCpuPct)
    return Reason{.code = samples_too_much, .values = {cpu, *cores}};
  if (same_ >= kFrozenSamples && cpu >= kMinFrozen)
    return Reason{.code = samples_frozen, .values = {same_}};
  return std::nullopt;
}

}  // namespace actors
