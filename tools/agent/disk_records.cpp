#include "tools/agent/disk_records.h"

#include <bit>
#include <filesystem>

#include "actors/base/json.h"
#include "reactor/fd.h"
#include "tools/agent/files.h"

namespace tools::agent {

using actors::ports::DiskRecord;

std::string records_folder() {
  return path_of("/var/lib/nemuri-copier");
}

// The names of the files sort as their UUIDs do.
std::vector<DiskRecord> read_disk_records() {
  std::vector<DiskRecord> out;
  for (const std::filesystem::path name : names_in(records_folder())) {
    const auto vm = actors::VmId::parse(name.stem().native());
    if (!vm || name != vm->text() + ".json") continue;
    const auto text = reactor::read_file(records_folder() / name, kMaxRecordBytes);
    DiskRecord& record = out.emplace_back();
    if (!text.ok() || !actors::from_stored_text(text.value(), record) || record.vm != *vm)
      record = {*vm, actors::ports::DiskState::damaged};
  }
  return out;
}

bool has_copier(const AgentSettings& settings) {
  std::error_code missing;
  return std::filesystem::is_socket(path_of(settings.copier_socket), missing);
}

actors::Kib coarse(actors::Kib size) {
  constexpr int kDigits = 4;
  const int dropped = std::max(std::bit_width(static_cast<std::uint64_t>(size.count)) - kDigits, 0);
  return {size.count >> dropped << dropped};
}

}  // namespace tools::agent
