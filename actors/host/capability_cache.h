// What a host's libvirt offers to VMs. The answers stay valid while the host sleeps.
//
// One short event of a host causes an inspection, whose answer can be very long. So a host has one
// inspection at a time, and a pause after each answer. Requests of that time are merged.
#pragma once

#include <map>
#include <set>

#include "actors/ports/preflight.h"
#include "actors/settings.h"

namespace actors {

class CapabilityCache {
 public:
  const std::optional<ports::HostCapabilities>& last() const { return last_; }
  /// Null: the host was not asked about this CPU model.
  const ports::CpuVerdict* fit(const CpuId& cpu) const;
  /// True if the host has answered on this connection, or the wait for its answer has timed out.
  bool answered(reactor::Instant now) const { return last_ && now >= awaited_until_; }

  /// Replaces all open questions, because the host has just connected.
  void ask_first(reactor::Instant now, ports::InspectCall call);
  void ask(const VmId& vm);
  void ask(const std::vector<ports::GuestCpu>& cpus);
  /// Asks again, if that is useful and due. `unread`: the host's VMs with an unknown definition.
  /// `inactive`: how many other VMs the inventory has there, besides those that run.
  /// Returns when to call it again.
  reactor::Instant refresh(reactor::Instant now, const std::set<VmId>& unread,
                           std::ptrdiff_t inactive);
  /// When take_call() must be called.
  reactor::Instant due() const { return open_ ? send_at_ : reactor::Instant::max(); }
  ports::InspectCall take_call(reactor::Instant now, const HostId& host);
  /// Returns true if the answer may change which VMs the host can run.
  bool learn(const ports::Inspection& inspection);
  /// The call has ended, with or without an answer. It has added `bytes` to the journal.
  void call_ended(reactor::Instant now, std::size_t bytes);
  void keep_only(const std::set<CpuId>& cpus);

  static void fields(auto& archive, auto& self) {
    archive("capabilities", self.last_)("fits", self.fits_);
    archive("open", self.open_)("send_at", self.send_at_)("refresh_at", self.refresh_at_);
    archive("awaited_until", self.awaited_until_);
  }

 private:
  ports::InspectCall& open() { return open_ ? *open_ : open_.emplace(); }

  std::optional<ports::HostCapabilities> last_;
  std::map<CpuId, ports::CpuVerdict> fits_;
  std::optional<ports::InspectCall> open_;  ///< the questions that wait
  reactor::Instant send_at_{}, refresh_at_{}, awaited_until_{};
};

}  // namespace actors
