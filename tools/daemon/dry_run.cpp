#include "tools/daemon/dry_run.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <utility>

#include "actors/base/json.h"
#include "actors/base/text.h"
#include "drivers/os/log.h"
#include "tools/base/wall_clock.h"
#include "tools/sim/result_folder.h"

namespace tools::daemon {

namespace {

std::filesystem::path savings_file(const std::string& state_dir) {
  return state_dir + "/energy/dry-run.json";
}

}  // namespace

DryRun::DryRun(reactor::Loop& loop, const drivers::DriverSettings& settings,
               const actors::Controller& controller, std::function<void(const api::TailLine&)> tail)
    : loop_(loop),
      settings_(settings),
      state_dir_(settings.state_dir),
      controller_(controller),
      tail_(std::move(tail)),
      timer_(loop, [this] { second(); }) {
  timer_.start(std::chrono::seconds{1}, std::chrono::seconds{1});
}

// While the controller does not lead, the loads are old. That time does not count.
void DryRun::second() {
  const actors::Reconciler& reconciler = controller_.reconciler();
  if (!reconciler.leads()) return;
  if (!reconciler.pool().settings.dry_run) return end();
  if (!shadow_) begin();
  shadow_->second(loop_.now(), reconciler.pool());
  if (loop_.now() >= save_at_) save();
}

void DryRun::begin() {
  const auto earlier = read_savings(state_dir_);
  shadow_.emplace(earlier.value_or(experiments::Savings{.since = wall_clock()}),
                  [this](const actors::Change& change) {
                    actors::JournalEntry entry;
                    entry.t = loop_.now();
                    entry.wall = wall_clock();
                    tail_(tail_line(entry, change));
                  });
  save_at_ = {};
}

// The next dry run counts from its own start.
void DryRun::end() {
  if (std::exchange(save_at_, reactor::Instant::max()) == reactor::Instant::max()) return;
  shadow_.reset();
  std::error_code none;
  remove(savings_file(state_dir_), none);
}

void DryRun::save() {
  if (!shadow_) return;
  save_at_ = loop_.now() + std::chrono::minutes{1};
  const std::filesystem::path file = savings_file(state_dir_);
  mkdir(file.parent_path().c_str(), 0750);
  const auto written = sim::write_file(file, actors::json_text(shadow_->savings()) + '\n');
  if (!std::exchange(saving_fails_, !written.ok()) && saving_fails_)
    drivers::log::error("the savings of the dry run cannot be saved: {}", written.error().detail);
}

std::optional<DryRunReport> DryRun::view() const {
  if (!shadow_) return std::nullopt;
  return savings_view(shadow_->savings(), settings_.energy);
}

std::optional<experiments::Savings> read_savings(const std::string& state_dir) {
  std::string text;
  std::getline(std::ifstream{savings_file(state_dir)}, text);
  experiments::Savings out;
  const auto in_range = [](std::int64_t value) { return value >= 0 && value < 1LL << 52; };
  if (!actors::from_json_text(text, out) ||
      !std::ranges::all_of(
          std::array{out.since.count(), out.covered.count(), out.all_awake_j, out.used_j},
          in_range))
    return std::nullopt;
  return out;
}

std::string cost(std::int64_t joules, const drivers::EnergySettings& settings) {
  std::string out;
  const double used = static_cast<double>(joules) / kJoulesPerKwh;
  if (!settings.price.empty()) {
    char* currency = nullptr;
    const double price = std::strtod(settings.price.c_str(), &currency);
    out += fmt::format("  {:.2f}{}", used * price, currency);
  }
  if (settings.co2_g > 0)
    out += fmt::format("  {:.2f} kg CO2", used * static_cast<double>(settings.co2_g) / 1'000);
  return out;
}

DryRunReport savings_view(const experiments::Savings& savings,
                          const drivers::EnergySettings& settings) {
  DryRunReport out{savings.since,       savings.covered.count() / 1'000,
                   savings.all_awake_j, savings.used_j,
                   savings.saved_j(),   savings.migrations,
                   savings.sleeps};
  if (const std::string text = cost(savings.saved_j(), settings); !text.empty())
    out.saved_cost = text.substr(2);
  for (const auto& limit : savings.main_limits())
    out.limits.push_back({limit.text, limit.lasted.count() / 1'000});
  return out;
}

}  // namespace tools::daemon
