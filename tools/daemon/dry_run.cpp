#include "tools/daemon/dry_run.h"

#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <utility>

#include "actors/base/json.h"
#include "actors/base/text.h"
#include "tools/base/wall_clock.h"
#include "tools/daemon/projection_text.h"
#include "tools/sim/result_folder.h"

namespace tools::daemon {

namespace {

constexpr const char* kSavings = "the savings of the dry run";
constexpr std::chrono::seconds kFirstProjection{90};
constexpr std::chrono::hours kLongestProjectionPause{1};

std::filesystem::path savings_file(const std::string& state_dir) {
  return state_dir + "/energy/dry-run.json";
}

}  // namespace

DryRun::DryRun(reactor::Loop& loop, drivers::os::DiskQueue& disk, EnergyLog& log,
               const drivers::DriverSettings& settings, const actors::Controller& controller,
               std::function<void(const api::TailLine&)> tail)
    : loop_(loop),
      disk_(disk),
      log_(log),
      settings_(settings),
      state_dir_(settings.state_dir),
      controller_(controller),
      tail_(std::move(tail)),
      projector_(loop),
      timer_(loop, [this] { second(); }) {
  timer_.start(std::chrono::seconds{1}, std::chrono::seconds{1});
}

// While the controller does not lead, the loads are old. That time does not count.
void DryRun::second() {
  const actors::Reconciler& reconciler = controller_.reconciler();
  if (start_of(kMinute) != minute_) {
    close_minute();
    save();  // at the same moment, so that the totals are the sum of the minutes
  }
  if (!reconciler.leads()) return;
  if (!reconciler.pool().settings.dry_run) return end();
  if (!without_) begin();
  without_->second(loop_.now(), reconciler.pool());
  if (may_reclaim(reconciler.pool().settings)) with_->second(loop_.now(), reconciler.pool());
  if (loop_.now() >= project_at_ && reconciler.synced()) project();
}

// Computes a year's saving, because the shadows need hours to come to rest and show one. That takes
// seconds of CPU, so it runs in a forked process, and less often the longer the dry run lasts.
void DryRun::project() {
  const reactor::Instant now = loop_.now();
  project_at_ = now + std::min<reactor::Duration>(now - began_, kLongestProjectionPause);
  const actors::Pool& pool = controller_.reconciler().pool();
  if (pool.vms.empty()) return;
  const auto work = [now, &pool] {
    return actors::json_text(
        planning::project(planning::picture_of(now, pool, planning::LoadRecord{pool.history})));
  };
  (void)projector_.start(work, [this](const reactor::Result<std::string>& text) {
    planning::Projection made;
    if (!without_ || !text.ok() || !actors::from_json_text(text.value(), made)) return;
    projection_ = made;
  });
}

// The tail shows what would happen with the present settings.
void DryRun::begin() {
  const auto tail_if = [this](bool reclaim) {
    return [this, reclaim](const actors::Change& change) {
      actors::JournalEntry entry;
      entry.t = loop_.now();
      entry.wall = wall_clock();
      if (reclaim == reclaims()) tail_(tail_line(entry, change));
    };
  };
  const BothSavings earlier =
      read_savings(state_dir_).value_or(BothSavings{{wall_clock()}, {wall_clock()}});
  without_.emplace(earlier.without, false, tail_if(false));
  with_.emplace(earlier.with, true, tail_if(true));
  projection_ = earlier.projection;
  began_ = loop_.now();
  project_at_ = began_ + kFirstProjection;
  may_have_file_ = true;
  save();
}

// The next dry run counts from its own start.
void DryRun::end() {
  if (!std::exchange(may_have_file_, false)) return;
  close_minute();
  without_.reset();
  with_.reset();
  disk_.save(kSavings, [file = savings_file(state_dir_)] {
    std::error_code none;
    remove(file, none);
    return reactor::Unit{};
  });
}

void DryRun::save() {
  if (!without_) return;
  disk_.save(kSavings, [file = savings_file(state_dir_), text = actors::json_text(savings())] {
    mkdir(file.parent_path().c_str(), 0750);
    return sim::write_file(file, text + '\n');
  });
}

// Closes the minute of both shadows, because a reload may change which of them counts.
void DryRun::close_minute() {
  const reactor::Duration began = std::exchange(minute_, start_of(kMinute));
  if (!without_) return;
  const auto without = without_->close_minute(began), with = with_->close_minute(began);
  log_.append(EnergyLog::Of::dry_run, reclaims() ? with : without);
}

void DryRun::stop() {
  timer_.stop();
  save();
  close_minute();
}

std::set<actors::HostId> DryRun::would_sleep() const {
  if (!without_) return {};
  return (reclaims() ? with_ : without_)->savings().asleep;
}

std::optional<DryRunReport> DryRun::view() const {
  if (!without_) return std::nullopt;
  return savings_view(savings(), reclaims(), settings_.energy);
}

std::optional<BothSavings> read_savings(const std::string& state_dir) {
  std::string text;
  std::getline(std::ifstream{savings_file(state_dir)}, text);
  return parse_savings(text);
}

std::optional<BothSavings> parse_savings(std::string_view text) {
  BothSavings out;
  const auto in_range = [](const experiments::Savings& one) {
    const auto [min, max] =
        std::minmax({one.since.count(), one.covered.count(), one.all_awake_j, one.used_j});
    return min >= 0 && max < 1LL << 52;
  };
  if (!actors::from_stored_text(text, out) || !in_range(out.without) || !in_range(out.with))
    return std::nullopt;
  return out;
}

DryRunReport savings_view(const BothSavings& both, bool reclaims,
                          const drivers::EnergySettings& settings) {
  const experiments::Savings& savings = reclaims ? both.with : both.without;
  const experiments::Savings& other = reclaims ? both.without : both.with;
  DryRunReport out{savings.since,       savings.covered.count() / 1'000,
                   savings.all_awake_j, savings.used_j,
                   savings.saved_j(),   savings.migrations,
                   savings.sleeps};
  if (const std::string text = to_text(cost_of(savings.saved_j(), settings)); !text.empty())
    out.saved_cost = text.substr(2);
  if (other.covered > reactor::Duration{})
    out.other = {!reclaims, other.saved_j(), other.migrations, both.with.donors};
  out.projection = both.projection;
  if (both.projection) out.projection_text = projection_text(*both.projection, settings);
  for (const auto& limit : savings.main_limits())
    out.limits.push_back({limit.text, limit.lasted.count() / 1'000});
  return out;
}

}  // namespace tools::daemon
