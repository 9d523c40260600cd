// Finds the work of people and tools that a migration or a sleep would break. Source: design.md
// §11.
#pragma once

#include <mutex>
#include <set>

#include "tools/agent/inspection.h"

namespace tools::agent {

using VmUses = std::vector<actors::ports::VmUse>;

/// Make one for each round of questions, because it lists open files and connections only once.
class UseFinder {
 public:
  explicit UseFinder(const AgentSettings& settings);

  /// Finds all uses but a freeze. `vm.running` is empty if the VM is shut off.
  void look_at(const actors::VmId& id, const Definitions& vm);
  /// Call this after all VMs. Finds a program that has the image of another host's VM open.
  void look_at_other_images();
  VmUses take() { return std::move(found_); }

 private:
  std::optional<std::string> open_image(const std::string& xml) const;
  bool has_open_console(const std::string& xml) const;

  const AgentSettings& settings_;
  std::map<std::string, std::string> open_;
  std::map<std::string, std::string> by_name_;  ///< paths of `open_`, by their last part
  std::set<std::int64_t> connected_ports_;
  std::set<std::string> connected_sockets_;
  VmUses found_;
};

/// Only a guest's agent knows whether its file systems are frozen. nemuri asks it before each
/// migration, and then until they thaw. Several threads may call this class.
class Freezes {
 public:
  explicit Freezes(Prober& prober) : prober_(prober) {}

  /// Blocks for a second at most. If the guest does not answer, its last answer counts.
  void ask(virDomainPtr domain, const std::string& xml, VmUses& out);
  bool was_frozen(virDomainPtr domain);

 private:
  Prober& prober_;
  std::mutex mutex_;
  std::set<unsigned> frozen_;  ///< domain ids, so that a new start forgets a freeze; under mutex_
};

}  // namespace tools::agent
