// Migrates a VM with virDomainMigrateToURI3, peer-to-peer. The call blocks until the migration has
// ended, so it runs on threads of the migration pool.
//
// Each migration has its own connection. libvirtd handles at most five calls of one client at a
// time (max_client_requests), and then reads nothing more from this client, not even keepalives.
// With a common connection, migrations would block the calls that switch or abort them. If this
// connection breaks, the source's libvirtd continues the migration.
#pragma once

#include <optional>
#include <string>

#include "drivers/libvirt/domain_calls.h"

namespace drivers::libvirt {

struct MigrateEnd {
  reactor::Result<reactor::Unit> result;
  /// Set if the VM is on the source without a job after the error. If no pass over its memory had
  /// begun, use this instead of `result`.
  std::optional<reactor::Error> if_no_pass;
};

enum class MigrateKind {
  whole,
  resume  ///< resumes a postcopy that has failed on both hosts
};
/// For messages: "migrating", "resuming the postcopy of".
std::string_view verb_of(MigrateKind kind);

/// Errors: busy (somebody else works on the VM), refused,
/// unreachable, outcome_unknown, vanished (the copy on the target has ended).
MigrateEnd migrate(const std::string& source_uri, Owner owner,
                   const actors::ports::MigrateCall& call, MigrateKind kind, OwnJob& job);

}  // namespace drivers::libvirt
