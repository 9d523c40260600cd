#include "tools/sim/campaign.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <fstream>
#include <utility>

#include "tools/sim/in_order.h"
#include "tools/sim/journal_lines.h"
#include "tools/sim/pictures.h"
#include "tools/sim/planners/planners.h"

namespace tools::sim {

namespace fs = std::filesystem;
using drivers::sim::Scenario;
using drivers::sim::SimStore;
using experiments::Outcome;
using reactor::Result;

namespace {

thread_local const char* last_words = nullptr;

// Handles SIGABRT, which a failed INVARIANT raises. Uses only async-signal-safe calls.
void say_last_words(int signal_number) {
  if (last_words && ::write(STDERR_FILENO, last_words, std::strlen(last_words)) < 0)
    last_words = nullptr;
  ::signal(signal_number, SIG_DFL);
  ::raise(signal_number);
}

// 1234 thousandths: "1.234".
std::string thousandths(std::int64_t count) {
  return fmt::format("{}.{:03}", count / 1'000, count % 1'000);
}

/// seconds.csv: a line for each simulated second.
struct SecondsFile final : experiments::Observer {
  void second_over(const experiments::Second& second) override {
    constexpr std::int64_t kUcoresPerMcore = 1'000, kNsPerMs = 1'000'000;
    out << fmt::format("{},{},{},{},{},{}\n", second.at.count() / 1'000, second.hosts_on,
                       thousandths(second.milliwatts), thousandths(second.wanted / kUcoresPerMcore),
                       thousandths(second.lost_ns / kNsPerMs), second.migrations);
  }
  void migration_over(const drivers::sim::MigrationRecord&) override {}

  std::ofstream out;
};

/// A progress bar on the terminal. The runs of all threads report to it.
class Progress final : public experiments::Observer {
 public:
  explicit Progress(const Plan& plan)
      : all_s_(std::ssize(plan.runs) * (plan.scenario.length.count() / 1'000 + 1)) {}
  ~Progress() override { fmt::print(stderr, "\r\033[K"); }

  void second_over(const experiments::Second&) override {
    const std::int64_t before = done_s_++, pct = (before + 1) * 100 / all_s_;
    if (pct > 100 || (before > 0 && pct == before * 100 / all_s_)) return;
    fmt::print(stderr, "\r[{:<50}] {} %", std::string(static_cast<std::size_t>(pct / 2), '#'), pct);
  }
  void migration_over(const drivers::sim::MigrationRecord&) override {}

 private:
  const std::int64_t all_s_;
  std::atomic<std::int64_t> done_s_{0};
};

/// One run of the plan.
class Run {
 public:
  Run(const Plan& plan, const PlannedRun& planned) : plan_(plan), planned_(planned) {}

  RunResult carry_out(std::optional<Progress>& progress) {
    if (plan_.out && planned_.asked && !plan_.compares && !open_files()) return std::move(result_);
    Scenario scenario = plan_.of_seed(planned_.seed);
    if (!planned_.policy.empty()) scenario.settings.policy = planned_.policy;
    if (planned_.pictured) pictures_.emplace(scenario, planned_.kind);
    experiments::RunOptions run_options{
        .on_entry = {}, .observers = {}, .must_settle = plan_.must_settle};
    run_options.policies = planners::factory(
        {.seed = planned_.seed, .failed = [this](const std::string& why) { fail(why); }});
    if (seconds_.out.is_open()) run_options.observers.push_back(&seconds_);
    if (pictures_) run_options.observers.push_back(&*pictures_);
    if (progress) run_options.observers.push_back(&*progress);
    if (journal_.is_open())
      run_options.on_entry = [this](const SimStore& stream,
                                    const actors::ports::JournalFields& entry) {
        add_to_journal(stream, entry);
      };
    Outcome outcome = experiments::run(std::move(scenario), planned_.kind, run_options);
    result_.summary = std::move(outcome.summary);
    result_.broken = std::move(outcome.broken);
    if (pictures_) result_.recording = pictures_->take();
    close(seconds_.out, "seconds.csv");
    close(journal_, "journal.ndjson");
    return std::move(result_);
  }

 private:
  bool open_files() {
    fs::path folder = plan_.out->path();
    if (several_asked()) {
      const Result<fs::path> own = plan_.out->for_run(planned_.seed, planned_.kind);
      if (!own.ok()) return fail(own.error().detail);
      folder = own.value();
    }
    if (!open(seconds_.out, folder / "seconds.csv")) return false;
    seconds_.out << "t_s,hosts_on,watts,load_cores,lost_cpu_s,migrations\n";
    const bool has_journal = plan_.journal && experiments::has_controller(planned_.kind);
    return !has_journal || open(journal_, folder / "journal.ndjson");
  }

  bool open(std::ofstream& file, const fs::path& path) {
    file.open(path, std::ios::binary);
    return file.is_open() || fail(path.string() + " cannot be created: " + std::strerror(errno));
  }

  bool several_asked() const { return std::ranges::count_if(plan_.runs, &PlannedRun::asked) > 1; }

  // Writes the lines that `nemuri replay --file` reads.
  void add_to_journal(const SimStore& stream, const actors::ports::JournalFields& entry) {
    const auto lines =
        lines_of(entry, [&](const auto& range) -> Result<std::vector<actors::ports::HostSample>> {
          return stream.samples(range.host, range.first, range.last);
        });
    if (lines.ok())
      journal_ << lines.value();
    else
      fail("journal.ndjson: " + lines.error().detail);
  }

  void close(std::ofstream& file, const std::string& name) {
    if (!file.is_open()) return;
    file.close();
    if (!file) fail(name + " can't be written; is the disk full?");
  }

  bool fail(const std::string& why) {
    result_.failure = why;
    return false;
  }

  const Plan& plan_;
  const PlannedRun& planned_;
  SecondsFile seconds_;
  std::ofstream journal_;
  std::optional<Pictures> pictures_;
  RunResult result_;
};

}  // namespace

// If the process aborts during a run, it prints the command that repeats this run.
std::vector<RunResult> carry_out(const Plan& plan) {
  ::signal(SIGABRT, say_last_words);
  std::optional<Progress> progress;
  if (plan.compares && ::isatty(STDERR_FILENO)) progress.emplace(plan);
  return in_order<RunResult>(plan.runs.size(), plan.at_once, [&](std::size_t i) {
    const std::string words = "nemuri sim: broken; again: " + plan.runs[i].repeat + "\n";
    last_words = words.c_str();
    RunResult result = Run{plan, plan.runs[i]}.carry_out(progress);
    last_words = nullptr;
    return result;
  });
}

}  // namespace tools::sim
