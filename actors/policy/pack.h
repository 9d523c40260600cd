// The policy that weighs one cost (cost.h). It decides when to search, and packer.h searches.
// docs/planner.md has the rules.
#pragma once

#include "actors/policy/growth.h"
#include "actors/policy/slow_drains.h"

namespace actors {

class Pack final : public Policy {
 public:
  Terms terms(const Pool& pool, const Host& host) const override;
  Plan plan(ClusterView& cluster) override;
  std::string state() const override;
  bool restore(std::string_view state) override;
  std::vector<Reason> explain(ClusterView& cluster, const Host& host) const override;
  std::optional<Reason> explain(ClusterView& cluster, const VmId& vm,
                                const Host& to) const override;

  static void fields(auto& archive, auto& self) {
    archive("overloads", self.overloads_)("review_at", self.review_at_)("began", self.began_);
    archive("next_drain", self.next_drain_)("growth", self.growth_)("headroom", self.headroom_);
    archive("roomy_since", self.roomy_since_)("slow_drains", self.slow_drains_);
  }

 private:
  struct Overload {
    reactor::Instant since{}, retry_at{};
    std::optional<Reason> why{};  ///< the last search has found nothing
    static void fields(auto& archive, auto& self) {
      archive("since", self.since)("retry_at", self.retry_at)("why", self.why);
    }
  };

  void relieve(ClusterView& cluster, const Host& host, Plan& plan);
  void review(ClusterView& cluster, Plan& plan);
  void observe_growth(ClusterView& cluster);

  std::map<HostId, Overload> overloads_;
  reactor::Instant review_at_{};  ///< when the whole pool is looked at again
  std::optional<reactor::Instant> began_;
  std::optional<reactor::Instant> roomy_since_;  ///< see could_end_swapping()
  std::int64_t next_drain_ = 0;  ///< hosts take turns, because a review tries only a few
  SlowDrains slow_drains_;
  Growth growth_;
  Mcores headroom_;  ///< CPU that stays free on awake hosts, because the others wake slowly
};

}  // namespace actors
