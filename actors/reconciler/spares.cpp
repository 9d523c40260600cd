#include "actors/reconciler/spares.h"

#include <utility>

namespace actors {

void Spares::plan(std::set<HostId> wakes) {
  if (reserve_.plan(std::move(wakes))) reserve_at_ = {};
}

void Spares::choose() {
  constexpr Duration kEvery{1'000};
  const PowerSettings& power = pool_.settings.power;
  const bool changed = std::exchange(reserved_, context_.room_changes) != context_.room_changes;
  const bool wanted = power.reserve != 0 || power.failover_hosts != 0 || reserve_.is_planned() ||
                      pool_.settings.reclaim || pool_.settings.manager ||
                      !pool_.settings.schedule.empty();
  if (reserve_at_ != reactor::Instant{} && (!wanted || (!changed && context_.now < reserve_at_)))
    return;
  reserve_at_ = context_.now + kEvery;
  const std::set<const Host*> chosen = reserve_.choose(context_.now, pool_);
  for (auto& [id, host] : pool_.hosts)
    if (const bool now = chosen.contains(&host); std::exchange(host.reserve, now) != now)
      context_.touch(host);
}

}  // namespace actors
