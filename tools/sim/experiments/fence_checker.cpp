#include "tools/sim/experiments/fence_checker.h"

namespace experiments {

namespace {

using namespace std::chrono_literals;

/// The controller needs this long at most to notice a change of the network: libvirt's keepalive,
/// and then two pings.
constexpr reactor::Duration kNoticed = 25s;
// These are the waits of design.md §15. They are not taken from the code that is checked.
constexpr reactor::Duration kWait = 60s, kWaitAfterPartition = 5min;

}  // namespace

FenceChecker::FenceChecker(const reactor::Scheduler& loop, drivers::sim::Models& models)
    : loop_(loop), models_(models), hosts_(models.world().hosts().size()) {}

void FenceChecker::look() {
  const reactor::Instant now = loop_.now();
  const drivers::sim::SimHypervisor& network = models_.hypervisor();
  int heard = 0, missing_with_vms = 0;
  for (std::size_t host = 0; host < hosts_.size(); ++host) {
    Seen& seen = hosts_[host];
    const bool has_vms = !models_.world().hosts()[host].domains.empty();
    if (!network.is_pingable(host)) seen.unpingable = now;
    if (network.is_heard(host)) {
      ++heard;
      seen.heard = now;
      seen.had_vms = has_vms;
    } else if (seen.had_vms && has_vms && seen.unpingable == now) {
      ++missing_with_vms;
    }
  }
  if (heard >= 2 || (heard == 1 && network.gateway_answers())) witnessed_ = now;
  if (missing_with_vms < 2)
    partition_since_.reset();
  else if (!partition_since_)
    partition_since_ = now;
  if (partition_since_ && now - *partition_since_ >= kNoticed) partition_noticed_ = now;
}

void FenceChecker::controller_starts() {
  partition_since_.reset();
  partition_noticed_.reset();
}

std::optional<std::string> FenceChecker::broken_by_cut(std::size_t host) const {
  const reactor::Instant now = loop_.now();
  if (models_.wake().bmc_owner(host) != host) return "power cut of another server";
  if (models_.world().hosts()[host].power != drivers::sim::HostPower::awake) return std::nullopt;

  const Seen& seen = hosts_[host];
  if (now - seen.heard < kWait) return "power cut of a healthy host that has just answered";
  if (now - seen.unpingable > kNoticed) return "power cut of a healthy host that answers a ping";
  if (now - witnessed_ > kNoticed) return "power cut of a healthy host without a witness";
  const bool was_in_partition = partition_noticed_ && *partition_noticed_ > seen.heard + kNoticed;
  if (was_in_partition && now - *partition_noticed_ < kWaitAfterPartition)
    return "power cut of a healthy host in or after a network partition";
  return std::nullopt;
}

}  // namespace experiments
