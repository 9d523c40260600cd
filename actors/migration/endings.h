// Finds out whether somebody ended the VM on purpose while it migrated. Such a VM is not lost, and
// must not be started again.
//
// A guest shuts down only on purpose, and only people save a VM. But "destroyed" can also be the
// work of libvirt: it destroys the incoming VM on the target when it loses the source's libvirt.
// nemuri cannot tell this from `virsh destroy`, so it does not start such a VM again either.
#pragma once

#include <optional>

#include "actors/migration/events.h"

namespace actors {

class Endings {
 public:
  /// The VM runs on this host.
  void runs_on(End end) {
    runs_on_ = end;
    ran_at_target_ = ran_at_target_ || end == End::target;
  }
  /// The VM runs on no host: its migration broke, or nemuri removes the remains.
  void stands_still() { runs_on_.reset(); }

  /// Records that the VM ended on this host. `whole`: the host had the complete VM.
  void heard(End end, ports::Ending how, bool whole);
  /// Records a look at one host. The look may show how an earlier domain of this name ended.
  void looked(const Looked& look, bool whole);

  /// The domain that ended on the target was this VM, because the VM had left its source.
  void target_was_the_vm() { heard(End::target, target_, false); }
  /// The copy on the source has ended, and an incomplete copy still runs on the target.
  void only_target_is_left();
  /// The copy on the target ended while the two libvirts were connected. So libvirt had no reason
  /// to destroy it, and perhaps a person did.
  void ended_connected() { heard_person_ = true; }

  /// Where and how somebody ended the VM; none: nobody did, as far as is known.
  struct Meant {
    End end = End::source;
    ports::Ending how = ports::Ending::unknown;
    static void fields(auto& archive, auto& self) { archive("end", self.end)("how", self.how); }
  };
  const std::optional<Meant>& meant() const { return meant_; }
  /// Events of this host may have been missed.
  void unheard(End end) { (end == End::source ? source_unheard_ : target_unheard_) = true; }
  bool target_unheard() const { return target_unheard_; }
  /// True if a person may have ended the VM. Then nemuri must not start it again.
  bool may_be_meant(ports::DomainState source, ports::DomainState target) const;
  /// True if a copy disappeared while nemuri could not watch its host, and the host's reboot state
  /// was `rebooted`. If the host did not reboot, a person probably ended the copy.
  bool vanished(Rebooted rebooted) const;
  /// How the domain on this host ended, as far as is known.
  ports::Ending at(End end) const { return end == End::source ? source_ : target_; }

  static void fields(auto& archive, auto& self) {
    archive("meant", self.meant_)("runs_on", self.runs_on_)("target_unheard", self.target_unheard_);
    archive("source", self.source_)("target", self.target_)("ran_at_target", self.ran_at_target_);
    archive("heard_person", self.heard_person_)("source_unheard", self.source_unheard_);
    archive("source_vanished", self.source_vanished_)("target_vanished", self.target_vanished_);
  }

 private:
  std::optional<Meant> meant_;
  std::optional<End> runs_on_;
  bool source_unheard_ = false, target_unheard_ = false;
  /// Set if the copy on that host is gone for no known reason. Says whether the host rebooted.
  std::optional<Rebooted> source_vanished_, target_vanished_;
  bool ran_at_target_ = false;
  bool heard_person_ = false;  ///< an event showed that a person may have ended the VM
  ports::Ending source_ = ports::Ending::unknown, target_ = ports::Ending::unknown;
};

}  // namespace actors
