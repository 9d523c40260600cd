// Commands for an operator, when nemuri cannot or may not continue by itself.
#pragma once

#include <string>

#include "actors/ports/preflight.h"
#include "actors/reason.h"

namespace actors {

/// Data for the commands with which an operator repairs a migration, or removes a left-over copy.
struct Trouble {
  VmId vm;
  std::string source_uri{}, target_uri{};
  /// libvirt's id of the VM's domain on each host (ports::DomainStatus::run). 0: no domain.
  std::int64_t source_domain_id = 0, target_domain_id = 0;
  /// The source's address, in the form that `ss` accepts. Empty: not known.
  std::string source_address{};
  std::string migration_address{};  ///< the target's; empty: libvirt chooses an address
  std::int64_t first_port = ports::kFirstPort, last_port = ports::kLastPort;  ///< on the target
};

/// Returns shell commands for an operator, separated by "; ". Empty: this reason has none.
/// No command destroys a copy while the migration could still be repaired.
std::string commands_for(ReasonCode code, const Trouble& trouble);

}  // namespace actors
