// The last known definition of each VM, in one private file each. They outlive a dead host and a
// restart of the controller. They may contain passwords, and their host may have lied.
#pragma once

#include <map>

#include "actors/ports/hypervisor.h"
#include "tools/daemon/recover/judge.h"

namespace recover {

struct Definition {
  HostId host;  ///< where the VM last was
  std::string name{};
  bool runs = false, autostart = false;
  std::optional<std::string> unmovable{};  ///< as the host's agent last reported
  /// A dead host that may return with an outdated definition.
  std::optional<HostId> outdated_on{};
  /// Since 1970: when the VM was found deleted, or its host left conf.yaml.
  std::optional<reactor::Duration> gone_at{};
  std::string xml{};  ///< follows the other fields in the file
  friend bool operator==(const Definition&, const Definition&) = default;
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("name", self.name)("runs", self.runs)("autostart", self.autostart);
    archive("unmovable", self.unmovable)("outdated_on", self.outdated_on);
    archive("gone_at_ms", self.gone_at);
  }
};

/// None: the XML is not a definition of this VM.
std::optional<Definition> definition_of(const VmId& vm, const HostId& host,
                                        const actors::ports::Description& description);
Summary summary_of(const Definition& definition);

class Definitions {
 public:
  /// Each definition counts as at least kMinBytes, so a host has at most 2048 of them.
  static constexpr std::size_t kBytesOfHost = 32 << 20, kMinBytes = 16 << 10;

  /// Reads the folder, and skips damaged files.
  explicit Definitions(std::string folder);

  const std::map<VmId, Definition>& all() const { return all_; }
  /// Null: none is kept.
  const Definition* find(const VmId& vm) const;
  /// Errors: refused (the host is over its limit, or the file cannot be written).
  reactor::Result<reactor::Unit> put(const VmId& vm, Definition definition);
  void drop(const VmId& vm);

 private:
  bool make_room(const VmId& vm, const Definition& definition);

  std::string folder_;
  std::map<VmId, Definition> all_;
};

}  // namespace recover
