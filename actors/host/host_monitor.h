// Decides when the VMs of a silent host start elsewhere, and when its power is cut before that
// (`host.on_failure`). The repair itself checks the proof again. Pure. Source: design.md §15.
#pragma once

#include <utility>

#include "actors/base/reason.h"
#include "actors/ports/host_wake.h"
#include "actors/settings.h"

namespace actors {

/// How the other hosts stand when one host is silent.
struct Votes {
  std::int64_t answering = 0;
  std::int64_t missing = 0;      ///< they do not answer, and may be on
  std::int64_t in_transit = 0;   ///< of the missing hosts: nemuri wakes them, or puts them to sleep
  bool is_one_lost = false;      ///< one of the missing hosts should answer: it does not just boot
  bool vms_are_missing = false;  ///< another host with VMs does not answer
  std::optional<reactor::Instant> last_loss{};  ///< when one of them last became unreachable

  /// True if the controller is on the healthy side of the network. One host that answers has no
  /// vote, because it may be the controller's own. A witness alone is not enough, because it may
  /// not be behind the switch of the hosts.
  bool is_quorum(bool witness_answers) const {
    const std::int64_t in_favour = answering - 1 + witness_answers;
    return !vms_are_missing && in_favour > missing;
  }
  /// The votes as they will probably be when the hosts in transit have arrived.
  Votes without_transit() const {
    Votes out = *this;
    out.missing -= std::exchange(out.in_transit, 0);
    return out;
  }
};

struct MonitorFacts {
  bool answers = false;
  bool fences = false;  ///< `host.on_failure` is `fence`
  /// The BMC belongs to the host, and said "on" when the host last answered. So "off" is news.
  bool trusts_bmc = false;
  bool names_witness = false;
  bool is_away = false;      ///< it has VMs, and its libvirt does not answer
  bool leads = false;        ///< this controller reads the hosts' samples
  bool is_silent = false;    ///< it is away, and its agent does not report either
  bool is_off = false;       ///< see HostActor::is_proven_off()
  bool was_stopped = false;  ///< somebody has begun to shut it down
  bool is_dead = false;
  bool may_repair = false;
  bool may_act = false;         ///< the pool is neither paused nor held
  bool is_unreachable = false;  ///< that is the state of the host
  bool was_heard = false;       ///< it has answered this controller
  bool in_maintenance = false;
  Votes votes{};
  Duration may_boot{};  ///< it may be booting, which takes so long
};

class HostMonitor {
 public:
  enum class Ask { read_power, ping_witnesses, wake_another, ping, plan_repair };
  /// Longer than a restart of a host's network, or a switch's spanning tree.
  static constexpr std::chrono::seconds kFenceAfter{60};
  /// The ports of a switch return one by one, and a slow one may need minutes.
  static constexpr std::chrono::minutes kFenceAfterPartition{5};

  /// Call this in each turn that concerns the host, and again at due().
  std::vector<Ask> on(reactor::Instant now, const MonitorFacts& facts);
  void power_read(std::optional<ports::Power> power);
  void witness_answered(reactor::Instant now) { witness_at_ = now; }
  /// Call this when Ask::ping has got no answer. The BMC's identity is checked next.
  void address_is_silent();
  /// Call this with each identity of the BMC. True: the plan of the repair is the next step.
  bool bmc_identified();
  /// Call this when a VM of the host could start elsewhere. True: cut the host's power now.
  bool fence(reactor::Instant now, const MonitorFacts& facts);
  void failover_begun() { ++failovers_; }
  /// After a failed failover, other hosts may do better.
  void repair_ended(reactor::Instant now, bool has_failed);
  /// True if people have not heard this during the present silence.
  bool is_news(const Reason& why);

  reactor::Instant due() const {
    return silence_ ? silence_->look_at : plan_again_at_.value_or(reactor::Instant::max());
  }
  /// How long the host has been away. None: it is not.
  std::optional<Duration> silent_for(reactor::Instant now) const {
    return silence_ ? std::optional{now - silence_->since} : std::nullopt;
  }
  /// What forbids a power cut during the present silence, other than the usual wait. Empty:
  /// nothing.
  std::string_view why_not_fence(reactor::Instant now, const MonitorFacts& facts) const;
  /// When the host last became unreachable after it had answered.
  std::optional<reactor::Instant> lost_at() const { return lost_at_; }
  /// What people were last told about the present silence.
  std::optional<Reason> said() const { return silence_ ? silence_->said : std::nullopt; }
  /// True if a witness has answered one of the last regular pings.
  bool has_witness(reactor::Instant now) const;

  static void fields(auto& archive, auto& self) {
    archive("silence", self.silence_)("witness_at", self.witness_at_);
    archive("witnesses_pinged_at", self.witnesses_pinged_at_);
    archive("failovers", self.failovers_)("plan_again_at", self.plan_again_at_);
    archive("lost_at", self.lost_at_)("is_lost", self.is_lost_);
  }

 private:
  struct Silence {
    reactor::Instant since{};
    reactor::Instant look_at{}, read_at{}, wake_at{}, act_at{};  ///< when each may happen next
    std::optional<reactor::Instant> quorum_since{};              ///< without a break
    bool saw_partition = false;
    std::optional<ports::Power> power{};  ///< the last reading during the silence
    bool was_off = false;                 ///< if it is on again, somebody has switched it on
    bool awaits_identity = false;
    std::int64_t power_offs = 0;
    std::optional<Reason> said{};
    static void fields(auto& archive, auto& self) {
      archive("since", self.since)("look_at", self.look_at)("read_at", self.read_at);
      archive("act_at", self.act_at)("quorum_since", self.quorum_since);
      archive("saw_partition", self.saw_partition)("power", self.power)("was_off", self.was_off);
      archive("awaits_identity", self.awaits_identity)("power_offs", self.power_offs);
      archive("wake_at", self.wake_at)("said", self.said);
    }
  };

  bool must_plan_again(reactor::Instant now, const MonitorFacts& facts);
  bool must_ping_witnesses(reactor::Instant now, const MonitorFacts& facts);
  bool must_wake_another(reactor::Instant now, const MonitorFacts& facts);
  bool must_read_power(reactor::Instant now, const MonitorFacts& facts);
  bool witness_answers(reactor::Instant now) const;
  void follow_quorum(reactor::Instant now, const MonitorFacts& facts);
  bool must_fence(reactor::Instant now, const MonitorFacts& facts) const;

  std::optional<Silence> silence_;
  std::optional<reactor::Instant> witnesses_pinged_at_, witness_at_, lost_at_;
  bool is_lost_ = false;
  std::int64_t failovers_ = 0;  ///< in a row
  std::optional<reactor::Instant> plan_again_at_;
};

}  // namespace actors
