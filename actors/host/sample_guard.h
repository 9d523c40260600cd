// Finds samples that cannot be true.
//
// Such a sample is ignored, as if it had never arrived. If a host sends no good samples, it becomes
// unreachable after `host.unreachable_after`, with the reason from this list:
//
//   samples_zero      no CPU time and no memory in use. Even an idle host uses memory.
//
//   samples_frozen    kFrozenSamples samples in a row have the same CPU and memory figures, with
//                     at least 0.1 cores in use. The figures of a busy host change each second.
//                     Identical samples with less CPU may come from an idle host, so they are good.
//   samples_too_much  more than 150 % of the CPU time that all cores can give.
//   clock_back        a later sample (seq) of the same boot has an earlier time (t).
//   clock_ahead       the host's clock ran ahead of ours by more than five seconds since the last
//                     sample, and lost or late samples do not explain it.
// After a jump, a clock is trusted again after five good samples in a row. The host's
// averages then start again.
#pragma once

#include "actors/base/reason.h"
#include "actors/ports/facts.h"
#include "actors/settings.h"

namespace actors {

class SampleGuard {
 public:
  enum class Verdict {
    good,
    anew,  ///< good, but the clock has jumped: forget all earlier samples
    old,   ///< late, repeated, or too soon after the last one; ignore it
    wrong
  };

  /// Checks one sample. `cores`: the host's number of cores; none: unknown, so CPU is not checked.
  /// `gap_ended`: when the controller last began to read samples again.
  Verdict judge(reactor::Instant now, const ports::HostSample& sample,
                std::optional<std::int64_t> cores, std::optional<reactor::Instant> gap_ended = {});
  /// What is wrong with the newest sample; none: it is good.
  const std::optional<Reason>& wrong() const { return wrong_; }

  static void fields(auto& archive, auto& self) {
    archive("boot", self.boot_)("last", self.last_)("read_at", self.read_at_);
    archive("figures", self.figures_)("same", self.same_)("elsewhere", self.elsewhere_);
    archive("steady", self.steady_)("wrong", self.wrong_);
  }

 private:
  struct Mark {  ///< a sample's place in time
    std::int64_t seq = 0;
    Duration t{}, dt{};
    static void fields(auto& archive, auto& self) {
      archive("seq", self.seq)("t_ms", self.t)("dt_ms", self.dt);
    }
  };

  std::optional<Reason> clock_fault(reactor::Instant now, const Mark& mark, bool was_late) const;
  std::optional<Reason> figure_fault(const ports::HostSample& sample,
                                     std::optional<std::int64_t> cores);
  bool goes_on_elsewhere(const Mark& mark);

  BootId boot_;
  Mark last_;                    ///< the last sample with a correct time
  reactor::Instant read_at_{};   ///< when that sample was read
  std::int64_t figures_ = 0;     ///< hash of the last sample's figures
  std::int64_t same_ = 0;        ///< identical samples in a row, up to kFrozenSamples
  Mark elsewhere_;               ///< the last sample with a wrong time
  std::int64_t steady_ = 0;      ///< such samples in a row whose times fit each other
  std::optional<Reason> wrong_;  ///< kept until a good sample arrives
};

}  // namespace actors
