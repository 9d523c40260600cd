// What the agent reports about the host's copier. It only reads. Source: design.md §18.
#pragma once

#include "actors/ports/disks.h"
#include "tools/agent/agent_settings.h"

namespace tools::agent {

inline constexpr std::size_t kMaxRecordBytes = 16 << 20;

/// The folder with the copier's record of each VM, as UUID.json.
std::string records_folder();

/// All records, sorted by VM.
std::vector<actors::ports::DiskRecord> read_disk_records();

/// True if the copier's socket is there.
bool has_copier(const AgentSettings& settings);

/// Keeps the first four binary digits of a size. Each change of a reported size renews the host's
/// info, and disks grow all the time.
actors::Kib coarse(actors::Kib size);

}  // namespace tools::agent
