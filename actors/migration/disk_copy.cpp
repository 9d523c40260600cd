#include "actors/migration/disk_copy.h"

#include <algorithm>

#include "actors/base/text.h"

namespace actors {

using ports::DiskOutcome;
using ports::DiskStep;
using reactor::Instant;

namespace {

constexpr Duration kOrderAgain{2'000};  // the answer also brings the progress
constexpr Duration kMinSilence{10'000};
constexpr std::int64_t kStallIsLonger = 10;  // LVM, or the last fsync(), may take minutes
constexpr Duration kOtherEndFails{1'500};

std::int64_t bounded_bytes(std::int64_t bytes) {
  return std::clamp<std::int64_t>(bytes, 0, std::int64_t{1} << 50);
}

}  // namespace

void DiskCopy::begin(DiskStep step, Instant now) {
  step_ = step;
  has_ended_ = lacks_space_ = false;
  order_at_ = heard_at_ = advanced_at_ = now;
  if (step == DiskStep::send) sends_since_ = told_at_ = now;
}

// The target's copier goes on with `receive` while the source freezes and sends.
void DiskCopy::take(Instant now, const ports::DiskAnswer& answer, bool may_get_space) {
  const ports::DiskReport& report = answer.report;
  const bool is_current = answer.step == step_ && !has_ended_;
  const bool is_of_receiver =
      answer.step == DiskStep::receive && (step_ == DiskStep::freeze || step_ == DiskStep::send);
  if (answer.move != plan_.move || failure() || (!is_current && !is_of_receiver)) return;
  const bool has_failed = report.outcome > DiskOutcome::done;
  if (is_current) heard_at_ = now;
  lacks_space_ = is_current && step_ == DiskStep::receive &&
                 report.outcome == DiskOutcome::lacks_space && may_get_space;
  if (has_failed && !lacks_space_) fail(now, answer);
  if (!has_failed && is_current && !failure_) advance(now, report);
}

void DiskCopy::advance(Instant now, const ports::DiskReport& report) {
  if (const auto& next = report.progress; next && step_ == DiskStep::send) {
    if (next->compared_bytes > progress_.compared_bytes) advanced_at_ = now;
    progress_ = {bounded_bytes(next->total_bytes), bounded_bytes(next->compared_bytes),
                 bounded_bytes(next->sent_bytes)};
  }
  if (step_ == DiskStep::receive && report.port != 0) {
    port_ = report.port;
    return begin(DiskStep::freeze, now);
  }
  if (report.outcome != DiskOutcome::done) return;
  if (step_ == DiskStep::freeze) return begin(DiskStep::send, now);
  if (step_ == DiskStep::send) return begin(DiskStep::publish, now);
  if (step_ == DiskStep::publish) return begin(DiskStep::release, now);
  if (step_ == DiskStep::list) files_ = report.files;
  mirrored_ = report.mirrored;
  has_ended_ = !files_.empty();
  if (!has_ended_) failure_ = {.is_of_source = true, .why = "it has no local disk any more"};
}

// If one copier gives up, the other one only sees that the connection ends. A refusal is the cause.
void DiskCopy::fail(Instant now, const ports::DiskAnswer& answer) {
  const DiskOutcome outcome = answer.report.outcome;
  const bool may_be_effect = !failure_ && step_ == DiskStep::send && outcome == DiskOutcome::failed;
  if (!failure_ || outcome > failure_->outcome)
    failure_ = {
        outcome, is_for_source(answer.step),
        "the copier of " + host_of(answer.step).text + " says: " + in_quotes(answer.report.why)};
  fails_at_ = may_be_effect ? std::optional{now + kOtherEndFails} : std::nullopt;
}

bool DiskCopy::is_due(Instant now, const MigrationSettings& settings) {
  if (fails_at_ && now >= *fails_at_) fails_at_.reset();
  if (failure_ || has_ended_) return false;
  const Duration limit = std::max(settings.status_timeout, kMinSilence);
  const std::string& host = host_of(step_).text;
  if (now >= heard_at_ + limit)
    failure_ = {.why = "the agent of " + host + " has not answered for " + age_text(limit)};
  else if (now >= advanced_at_ + limit * kStallIsLonger)
    failure_ = {.why = "the copier of " + host + " has made no progress for " +
                       age_text(limit * kStallIsLonger)};
  if (failure_ || now < order_at_) return false;
  order_at_ = now + kOrderAgain;
  return true;
}

std::optional<Reason> DiskCopy::take_news(Instant now) {
  constexpr Duration kPause{3'000};
  constexpr std::int64_t kStepPct = 10;
  const auto left = time_left();
  if (!left || now < told_at_ + kPause || compared_pct() < told_pct_ + kStepPct)
    return std::nullopt;
  told_at_ = now;
  told_pct_ = compared_pct();
  return Reason{ReasonCode::disks_progress,
                {told_pct_, progress_.sent_bytes / 1'024, left->count()}};
}

ports::DiskOrder DiskCopy::order() const {
  ports::DiskOrder out{step_, plan_.vm, plan_.move};
  if (step_ == DiskStep::receive || step_ == DiskStep::freeze) out.files = files_;
  if (step_ == DiskStep::receive || step_ == DiskStep::send) out.link = {.port = port_};
  return out;
}

Reason DiskCopy::why_it_copies() const {
  std::int64_t kib = 0;
  for (const ports::DiskFile& file : files_)
    kib += bounded_bytes(file.allocated.count);
  return {ReasonCode::disks_listed, {kib}, plan_.target.text};
}

Reason DiskCopy::result(Instant now) const {
  return {ReasonCode::disks_copied,
          {progress_.sent_bytes / 1'024, (now - sends_since_).count()},
          plan_.target.text};
}

std::int64_t DiskCopy::compared_pct() const {
  if (step_ > DiskStep::send) return 100;
  return std::min<std::int64_t>(
      progress_.compared_bytes * 100 / std::max<std::int64_t>(progress_.total_bytes, 1), 99);
}

std::optional<Duration> DiskCopy::time_left() const {
  constexpr Duration kMax = std::chrono::days{30};
  const std::int64_t bytes_ms =
      progress_.compared_bytes / std::max<std::int64_t>((advanced_at_ - sends_since_).count(), 1);
  if (step_ != DiskStep::send || bytes_ms == 0) return std::nullopt;
  const Duration left{(progress_.total_bytes - progress_.compared_bytes) / bytes_ms};
  return std::chrono::ceil<std::chrono::seconds>(std::clamp(left, Duration{1}, kMax));
}

const HostId& DiskCopy::host_of(DiskStep step) const {
  return is_for_source(step) ? plan_.source : plan_.target;
}

}  // namespace actors
