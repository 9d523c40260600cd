#include "tools/daemon/energy_log.h"

#include <algorithm>
#include <array>
#include <utility>

#include "drivers/os/private_files.h"
#include "drivers/redis/text.h"
#include "tools/base/wall_clock.h"

namespace tools::daemon {

using drivers::redis::Value;

namespace {

/// The fields of the stream, by EnergyLog::Of.
constexpr std::array<std::string_view, 3> kStreamFields{"hosts", "vms", "dry_run"};

}  // namespace

EnergyLog::EnergyLog(drivers::redis::Connection& redis, drivers::os::DiskQueue& disk,
                     const drivers::redis::Keys& keys, const std::string& state_dir,
                     std::string name)
    : redis_(redis), disk_(disk), folders_(state_dir), key_(keys.energy()), name_(std::move(name)) {
  const auto saved = drivers::os::read_small_file(folders_.hosts + "/position");
  position_ = saved.ok() && drivers::redis::is_stream_id(saved.value()) ? saved.value() : "0-0";
  sum_up_ended_days();
}

drivers::energy::MinuteFiles EnergyLog::files(Of of) const {
  const std::array folders{folders_.hosts, folders_.vms, folders_.dry_run};
  return drivers::energy::MinuteFiles{folders.at(std::to_underlying(of))};
}

// The stream keeps about 64 MiB, which is some days for a small pool.
void EnergyLog::append(Of of, const std::vector<actors::ports::EnergyEntry>& lines) {
  constexpr std::size_t kMaxBytes = 64 << 20, kMaxUnsent = 60;
  if (lines.empty() || discards_) return;
  std::string text = drivers::energy::to_lines(lines);
  const std::string max = std::to_string(kMaxBytes / text.size() + kMaxUnsent);
  unsent_.push_back({"XADD", key_, "MAXLEN", "~", max, "*", "by", name_,
                     std::string{kStreamFields.at(std::to_underlying(of))}, std::move(text)});
  if (unsent_.size() > kMaxUnsent) unsent_.pop_front();
  write(of, lines);
}

void EnergyLog::write(Of of, std::vector<actors::ports::EnergyEntry> lines) {
  disk_.save(of == Of::vms ? "the energy of the VMs" : "the energy of the last minutes",
             [to = files(of), lines = std::move(lines)] { return to.append(lines); });
  if (wall_clock() >= next_sums_at_) sum_up_ended_days();
}

// Looks again each hour, because a standby may get the minutes of a day after its end.
void EnergyLog::sum_up_ended_days() {
  if (!days_to_sum_up_.empty()) return;
  next_sums_at_ = wall_clock() + std::chrono::hours{1};
  for (const Of of : {Of::dry_run, Of::hosts})
    for (std::string& day : files(of).days_to_sum_up(wall_clock()))
      days_to_sum_up_.emplace_back(of, std::move(day));
  sum_up_next_day();
}

// Gives the queue one day at a time, so that a year of old files delays no other write.
void EnergyLog::sum_up_next_day() {
  if (days_to_sum_up_.empty()) return;
  const auto& [of, day] = days_to_sum_up_.back();
  disk_.save("the energy of each hour", [to = files(of), day] { return to.sum_up(day); });
  disk_.then([this] {
    days_to_sum_up_.pop_back();
    sum_up_next_day();
  });
}

// An entry is not sent again, because it would then count twice.
void EnergyLog::push() {
  if (!redis_.up()) return;
  for (const auto& words : std::exchange(unsent_, {}))
    redis_.command(words, [this](const reactor::Result<Value>& id) {
      if (id.ok()) reached(id.value().text);
    });
}

void EnergyLog::pull() {
  constexpr std::size_t kAtOnce = 100;
  if (std::exchange(pulling_, true)) return;
  const auto read = [this](const reactor::Result<Value>& reply) {
    const auto entries = reply.ok() ? parse_entries(reply.value()) : reply.error();
    pulling_ = entries.ok() && !entries.value().empty();
    if (!entries.ok()) return;
    complete_ = entries.value().empty();
    if (complete_) return;
    for (const auto& [id, fields] : entries.value()) {
      if (fields.size() != 2 || fields[0].second == name_) continue;
      const auto* field = std::ranges::find(kStreamFields, fields[1].first);
      if (field != kStreamFields.end())
        write(static_cast<Of>(field - kStreamFields.begin()),
              drivers::energy::from_lines(fields[1].second));
    }
    reached(entries.value().back().id.text);
    disk_.then([this, is_all = entries.value().size() < kAtOnce] {
      pulling_ = false;
      complete_ = is_all;
    });
  };
  redis_.command({"XRANGE", key_, "(" + position_, "+", "COUNT", std::to_string(kAtOnce)}, read);
}

void EnergyLog::reached(const std::string& id) {
  position_ = id;
  disk_.save("the position in the shared energy log", [file = folders_.hosts + "/position", id] {
    return drivers::os::write_private_file(file, id);
  });
}

}  // namespace tools::daemon
