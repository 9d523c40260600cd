// Keeps the definition of each VM in a private file: one line of JSON, and then the XML.
#pragma once

#include "actors/ports/definitions.h"

namespace drivers::local {

class DefinitionFolder final : public actors::ports::Definitions {
 public:
  /// Each definition counts as at least kMinBytes, so a host has at most 2048 of them.
  static constexpr std::size_t kBytesOfHost = 32 << 20, kMinBytes = 16 << 10;

  /// Reads the folder, and skips damaged files.
  explicit DefinitionFolder(std::string folder);
  reactor::Result<reactor::Unit> put(const actors::VmId& vm,
                                     actors::ports::KeptDefinition definition) override;
  void drop(const actors::VmId& vm) override;

 private:
  bool make_room(const actors::VmId& vm, const actors::ports::KeptDefinition& definition);
  reactor::Result<reactor::Unit> write(const actors::VmId& vm,
                                       const actors::ports::KeptDefinition& definition);

  std::string folder_;
  std::string last_error_;  ///< only prevents repeated lines in the log
};

}  // namespace drivers::local
