// Keeps the definition of each VM in a private file: one line of JSON, and then the XML.
#pragma once

#include "actors/ports/definitions.h"
#include "drivers/os/disk_queue.h"

namespace drivers::local {

/// Reads the text of such a file. None: it is damaged.
std::optional<actors::ports::KeptDefinition> parse_definition(std::string_view text);

class DefinitionFolder final : public actors::ports::Definitions {
 public:
  /// Each definition counts as at least kMinBytes, so a host has at most 2048 of them.
  static constexpr std::size_t kBytesOfHost = 32 << 20, kMinBytes = 16 << 10;
  /// A standby gets no larger file (drivers/redis/mirror.cpp).
  static constexpr std::size_t kMaxFileBytes = 4 << 20;

  /// Reads the folder, and logs damaged files. `disk` writes the files.
  DefinitionFolder(os::DiskQueue& disk, std::string folder);
  reactor::Result<reactor::Unit> put(const actors::VmId& vm,
                                     actors::ports::KeptDefinition definition) override;
  void drop(const actors::VmId& vm) override;
  void confirm(const std::vector<actors::VmId>& vms,
               const actors::ports::Done<reactor::Unit>& done) override;

 private:
  bool make_room(const actors::VmId& vm, const actors::ports::KeptDefinition& definition);
  os::DiskQueue::Job writing(const std::vector<actors::VmId>& vms) const;
  void log_if_new(const reactor::Error& error);

  os::DiskQueue& disk_;
  std::string folder_;
  /// The VMs whose newest write still waits, or has failed; with the number of that write.
  std::map<actors::VmId, std::uint64_t> unsaved_;
  std::uint64_t writes_ = 0;
  std::string last_error_;  ///< only prevents repeated lines in the log
};

}  // namespace drivers::local
