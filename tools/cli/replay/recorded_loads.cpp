#include "tools/cli/replay/recorded_loads.h"

namespace tools::cli {

// A VM wants the CPU that it uses, plus what it waits for. After a migration it has no average for
// a while, so its last load continues.
void RecordedLoads::look(reactor::Instant now, const actors::Pool& pool) {
  constexpr reactor::Duration kEvery{10'000};
  const auto is_measured = [&](const auto& vm) { return pool.average(vm.first).has_value(); };
  if (loads_.empty() && std::ranges::none_of(pool.vms, is_measured)) return;
  if (loads_.empty()) began_ = now;
  for (const auto& [id, host] : pool.hosts)
    accounts_.calibrate(id, host.watts().model());
  accounts_.book(now, pool);
  for (; began_ + length_ <= now; length_ += kEvery)
    for (const auto& [id, vm] : pool.vms) {
      const auto used = pool.average(id);
      if (!used) continue;
      const std::int64_t lacks = pool.hosts.at(vm.actor.host()).load.cpu_wait(id).count;
      const std::int64_t wants = std::min(used->count + lacks, std::max(vm.vcpus, {1}) * 1'000);
      lacked_ += kEvery * lacks / 1'000;
      first_hosts_.try_emplace(id, vm.actor.host());
      loads_[id].push_back({length_, wants * drivers::sim::kUcoresPerMcore});
    }
}

std::optional<drivers::sim::Scenario> RecordedLoads::scenario(const actors::Pool& pool) const {
  if (loads_.empty()) return std::nullopt;
  std::set<actors::HostId> asleep_if_empty;
  for (const auto& [id, host] : pool.hosts)
    asleep_if_empty.insert(id);
  auto out = experiments::PoolCopy{pool}.scenario(began_, pool, first_hosts_, asleep_if_empty);
  out.name = "the journal";
  out.length = length_;
  for (drivers::sim::VmModel& vm : out.vms)
    vm.load = loads_.at(*vm.id);
  return out.vms.empty() ? std::nullopt : std::optional{out};
}

}  // namespace tools::cli
