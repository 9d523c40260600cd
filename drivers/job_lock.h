// Finds out whether a call to libvirt would wait for the job lock of a domain.
//
// libvirt lets one call at a time talk to a domain's QEMU. If that QEMU is stuck, for example on
// storage that hangs, the call never ends, and each later call for this domain waits 30 s for the
// lock and then fails. virDomainGetControlInfo() shows the state of the lock, and never waits.
//
// These functions can only see a lock that is held already. The first call that meets a stuck QEMU
// still hangs, so the controller and the agent also keep such a call from blocking others.
// Source: libvirt's src/conf/virdomainjob.c and src/qemu/qemu_driver.c; libvirt.md §3.
#pragma once

#include <libvirt/libvirt.h>
#include <libvirt/virterror.h>

#include <chrono>
#include <thread>

namespace drivers::job_lock {

/// A healthy QEMU answers well within this time.
inline constexpr std::chrono::milliseconds kUsualHold{500};

/// True if the lock is free, or becomes free within kUsualHold. It has to ask repeatedly, because
/// during a migration or a backup libvirt reports the age of that job and not of the lock.
inline bool is_free(virDomainPtr domain) {
  constexpr std::chrono::milliseconds kAskEvery{10};
  const auto end = std::chrono::steady_clock::now() + kUsualHold;
  for (;;) {
    virDomainControlInfo control{};
    const bool is_inactive = virDomainGetControlInfo(domain, &control, 0) != 0;
    const bool calls_fail_at_once = control.state == VIR_DOMAIN_CONTROL_ERROR &&
                                    control.details == VIR_DOMAIN_CONTROL_ERROR_REASON_MONITOR;
    if (is_inactive || calls_fail_at_once || control.state == VIR_DOMAIN_CONTROL_OK) return true;
    const bool is_held_long = control.state == VIR_DOMAIN_CONTROL_OCCUPIED &&
                              std::chrono::milliseconds(control.stateTime) > kUsualHold;
    if (is_held_long || std::chrono::steady_clock::now() >= end) return false;
    std::this_thread::sleep_for(kAskEvery);
  }
}

/// True if this error of virDomainGetJobStats() means that the domain is the target of a migration.
/// libvirt has statistics only on the source (qemuDomainGetJobStatsInternal).
inline bool means_incoming(int error_code) {
  return error_code == VIR_ERR_OPERATION_UNSUPPORTED;
}

/// True if the domain has a long job that admits no other call: a start, an internal snapshot or an
/// incoming migration. The control state shows such a job only while it talks to QEMU.
inline bool has_exclusive_job(virDomainPtr domain) {
  int state = 0;
  int reason = 0;
  if (virDomainGetState(domain, &state, &reason, 0) != 0) return false;
  if (state == VIR_DOMAIN_RUNNING)
    return reason == VIR_DOMAIN_RUNNING_POSTCOPY || reason == VIR_DOMAIN_RUNNING_POSTCOPY_FAILED;
  if (state != VIR_DOMAIN_PAUSED) return false;
  if (reason == VIR_DOMAIN_PAUSED_STARTING_UP || reason == VIR_DOMAIN_PAUSED_SNAPSHOT) return true;
  if (reason != VIR_DOMAIN_PAUSED_MIGRATION) return false;
  virDomainJobInfo job{};
  return virDomainGetJobInfo(domain, &job) != 0 && means_incoming(virGetLastErrorCode());
}

/// The version of the host's libvirt; 11.3.0 is 11'003'000. 0: it does not answer.
inline unsigned long libvirt_version(virConnectPtr connection) {
  unsigned long version = 0;
  return virConnectGetLibVersion(connection, &version) == 0 ? version : 0;
}

/// From this version, virDomainGetXMLDesc() takes the lock.
inline constexpr unsigned long kDefinitionNeedsLock = 11'000'000;

/// True if virDomainGetXMLDesc() would wait. Before libvirt 11.5, it also waits for the end of an
/// exclusive job (libvirt's NEWS.rst, v11.5.0).
inline bool definition_would_wait(virDomainPtr domain) {
  constexpr unsigned long kPassesExclusiveJobs = 11'005'000;
  const unsigned long version = libvirt_version(virDomainGetConnect(domain));
  if (version < kDefinitionNeedsLock) return false;
  return !is_free(domain) || (version < kPassesExclusiveJobs && has_exclusive_job(domain));
}

}  // namespace drivers::job_lock
