// Commands for an operator, when nemuri cannot or may not continue by itself.
#pragma once

#include <string>
#include <string_view>

#include "actors/ports/preflight.h"
#include "actors/reason.h"

namespace actors {

/// A migration in trouble, with the names that virsh needs.
struct Trouble {
  VmId vm;
  std::string source_uri{}, target_uri{};
  /// What each host has of the VM (ports::DomainLook::run). 0: nothing.
  std::int64_t source_run = 0, target_run = 0;
  /// In the form that `ss` accepts. Empty: not known.
  std::string source_address{};
  std::int64_t first_port = ports::kFirstPort, last_port = ports::kLastPort;  ///< at its target
};

/// Text before commands to use if the earlier ones did not help.
inline constexpr std::string_view kGiveUp = "  # if that does not help, it is lost: ";

/// Commands, separated by "; ". Empty: this reason needs no operator.
std::string commands_for(ReasonCode code, const Trouble& trouble);

}  // namespace actors
