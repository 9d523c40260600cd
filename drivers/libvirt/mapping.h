// Translates libvirt's events, states and reasons into our types. Pure.
//
// Source: libvirt 9.0 <libvirt/libvirt-domain.h>; the sequences of libvirt.md §1, §2.
#pragma once

#include <libvirt/libvirt.h>

#include <deque>
#include <optional>
#include <string>

#include "actors/ports/hypervisor.h"

namespace drivers::libvirt {

/// Translates a lifecycle event (virDomainEventType and its detail). None: the event can be
/// ignored, because another one follows. Events that we do not know become `changed`, so that the
/// domain is checked.
std::optional<actors::ports::DomainEvent> to_event(int event, int detail);

/// Translates the lifecycle events of one host. If `virsh destroy` ends the target's copy just as
/// the migration waits for it, libvirt reports a failure. Only the event before that shows that
/// QEMU got SIGTERM (libvirt.md §4).
class EventReader {
 public:
  std::optional<actors::ports::DomainEvent> read(const actors::VmId& vm, int event, int detail);

 private:
  std::deque<actors::VmId> terminated_;  ///< their QEMUs got SIGTERM, and STOPPED will follow
};

/// Translates the result of virDomainGetState. A domain that still has a process is never shut_off,
/// because its host is not empty. Examples are a crashed guest that libvirt keeps, and a guest that
/// is shutting down.
actors::ports::DomainState to_state(int state, int reason);

/// Translates the reason that virDomainGetState gives for a domain that is shut off.
actors::ports::ShutoffReason to_shutoff(int reason);

/// Limits a size or a count from a host's libvirt, which can send any number. The result is at most
/// 2^36 (in KiB: 64 TiB), so that sums and products cannot overflow.
std::int64_t to_figure(unsigned long long value);

/// True if libvirt returns this code only before a migration has begun.
bool refused_before_start(int error_code);

/// The kind of a running job, from its statistics.
actors::ports::Job to_job(const virTypedParameter* params, int count);

/// True if a running migration's statistics say that QEMU needs at most a second to send the rest.
/// QEMU cannot resume a postcopy that is stopped this late (libvirt.md §2 C10).
bool is_about_to_end(const virTypedParameter* params, int count);

/// None: the job is no outgoing migration, or QEMU has sent nothing yet.
std::optional<actors::ports::MigrationProgress> to_progress(const virTypedParameter* params,
                                                            int count);

/// Migration statistics of a job-completed event. None: the job was no outgoing migration.
std::optional<actors::ports::MigrationStats> to_stats(const virTypedParameter* params, int count);

}  // namespace drivers::libvirt
