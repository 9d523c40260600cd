#include "actors/pool/schedule.h"

#include <fmt/format.h>

#include <tuple>

namespace actors {

namespace {

// Of two entries for the same subject, the one with more hosts counts, and then the longer one.
void keep_stronger(std::map<InhibitorId, Inhibitor>& all, const Inhibitor& next) {
  const auto strength = [](const Inhibitor& one) {
    return std::tuple{one.hosts, one.until.value_or(reactor::Instant::max())};
  };
  Inhibitor& known = all.try_emplace(next.id, next).first->second;
  if (strength(next) > strength(known)) known = next;
}

}  // namespace

std::map<InhibitorId, Inhibitor> scheduled_inhibitors(reactor::Instant now, const Pool& pool) {
  const Duration local = now.time_since_epoch() + pool.history.local_time;
  std::map<InhibitorId, Inhibitor> out;
  for (const ScheduleEntry& entry : pool.settings.schedule) {
    if (!entry.time.contains(local)) continue;
    const auto left = entry.time.left_at(local);
    const auto until = left ? std::optional{now + *left} : std::nullopt;
    const std::string when = entry.during.empty() ? "" : " during " + entry.during;
    if (entry.min_hosts > 0)
      keep_stronger(out, {.id = {.name = kScheduleName},
                          .what = Inhibit::minimum,
                          .holder = Holder::schedule,
                          .why = fmt::format("`schedule` keeps at least {} of the hosts awake{}",
                                             entry.min_hosts, when),
                          .until = until,
                          .hosts = entry.min_hosts});
    if (entry.no_moves.empty()) continue;
    for (const auto& [id, vm] : pool.vms)
      if (is_named(entry.no_moves, id, vm))
        keep_stronger(out, {.id = {.vm = id, .name = kScheduleName},
                            .what = Inhibit::all,
                            .holder = Holder::schedule,
                            .why = "`schedule` forbids its moves" + when,
                            .until = until});
  }
  return out;
}

}  // namespace actors
