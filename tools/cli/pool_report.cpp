#include "tools/cli/pool_report.h"

#include <algorithm>
#include <utility>

#include "tools/base/wall_clock.h"
#include "tools/sim/report/recorder.h"

namespace tools::cli {

using actors::Cause;
using actors::ports::EnergyEntry;
using actors::ports::Joules;
using reactor::Duration;

namespace {

constexpr std::int64_t kHundredths = 100;
constexpr std::int64_t kDeciwatts = 10'000;  // 1 J/ms = 10 000 deciwatts

std::int64_t joules_of(const Joules& joules, Cause cause) {
  return joules.used[static_cast<std::size_t>(cause)];
}

/// The mean power during the time that `known` covers.
std::int32_t deciwatts(std::int64_t joules, const Joules& known) {
  return known.covered_ms > 0 ? static_cast<std::int32_t>(joules * kDeciwatts / known.covered_ms)
                              : 0;
}

report::Mode mode(std::string name, std::int64_t used, const Joules& all) {
  const auto percent = [&](std::int64_t whole) -> std::optional<double> {
    if (name == "none" || whole <= 0) return std::nullopt;
    return 100.0 * static_cast<double>(all.all_awake - used) / static_cast<double>(whole);
  };
  report::Mode out;
  out.runs = {{{"energy_j", used},
               {"saved_pct", percent(all.all_awake)},
               {"eliminated_pct", percent(all.all_awake - all.ideal)}}};
  if (name == "nemuri") out.runs[0]["waited_s"] = static_cast<double>(all.waited_ms) / 1'000;
  for (const auto& [figure, value] : out.runs[0])
    if (value) out.all[figure] = {*value, *value, *value};
  out.name = std::move(name);
  return out;
}

}  // namespace

void PoolReport::add(const EnergyEntry& minute) {
  if (slots_.empty()) {
    from_ = minute.at;
    const std::int64_t minutes = std::max((until_ - from_) / kMinute, std::int64_t{0}) + 1;
    step_ = kMinute * ((minutes + report::kBuckets - 1) / report::kBuckets);
    slots_.resize(static_cast<std::size_t>((minutes * kMinute + step_ - Duration{1}) / step_));
  }
  const std::int64_t place = std::max(minute.at - from_, Duration{}) / step_;
  Slot& slot = slots_[std::min(static_cast<std::size_t>(place), slots_.size() - 1)];
  slot.hosts[minute.name] += minute.joules;
  hosts_[minute.name] += minute.joules;
  if (minute.joules.total() >
      joules_of(minute.joules, Cause::sleep) + joules_of(minute.joules, Cause::network))
    ++slot.minutes_on;
}

report::Recording PoolReport::shown(const std::vector<report::Host>& hosts) const {
  report::Recording out;
  out.host_deciwatts.resize(hosts.size());
  for (const Slot& slot : slots_) {
    std::int32_t sum = 0;
    for (std::size_t i = 0; i < hosts.size(); ++i) {
      const auto found = slot.hosts.find(hosts[i].name);
      const Joules joules = found == slot.hosts.end() ? Joules{} : found->second;
      out.host_deciwatts[i].push_back(deciwatts(joules.total(), joules));
      sum += out.host_deciwatts[i].back();
    }
    out.deciwatts.mean.push_back(sum);
    out.hosts_on.mean.push_back(
        static_cast<std::int32_t>(slot.minutes_on * kHundredths / (step_ / kMinute)));
  }
  return out;
}

report::Recording PoolReport::baseline(std::int64_t Joules::* energy) const {
  report::Recording out;
  for (const Slot& slot : slots_) {
    std::int32_t sum = 0;
    for (const auto& [host, joules] : slot.hosts)
      sum += deciwatts(joules.*energy, joules);
    out.deciwatts.mean.push_back(sum);
  }
  return out;
}

report::Report PoolReport::made(std::string pool) const {
  report::Report out{.scenario = std::move(pool),
                     .version = NEMURI_VERSION,
                     .command = "",
                     .begin_s = from_.count() / 1'000,
                     .reference = "",
                     .pool = {},
                     .modes = {}};
  Joules all;
  for (const auto& [name, joules] : hosts_) {
    out.pool.hosts.push_back({.name = name, .role = ""});
    all += joules;
  }
  out.measured_pct = all.covered_ms > 0 ? all.metered_ms * kHundredths / all.covered_ms : 0;
  out.modes = {mode("none", all.all_awake, all), mode("ideal", all.ideal, all),
               mode("nemuri", all.total(), all)};
  out.modes[0].shown = baseline(&Joules::all_awake);
  out.modes[1].shown = baseline(&Joules::ideal);
  out.modes[2].shown = shown(out.pool.hosts);
  for (std::size_t i = 0; i < actors::kCauses; ++i)
    out.modes[2].booked.push_back(
        {std::string{names(Cause{})[i]}, static_cast<double>(all.used[i])});
  for (report::Mode& mode : out.modes) {
    mode.shown->bucket_s = step_.count() / 1'000;
    mode.shown->seconds = mode.shown->bucket_s * std::ssize(slots_);
  }
  return out;
}

}  // namespace tools::cli
