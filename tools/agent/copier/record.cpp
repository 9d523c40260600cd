#include "tools/agent/copier/record.h"

#include <fcntl.h>
#include <sys/file.h>

#include "actors/base/json.h"
#include "drivers/os/private_files.h"
#include "tools/agent/copier/failure.h"
#include "tools/agent/disk_records.h"

namespace tools::copier {

LockedRecord::LockedRecord(const actors::VmId& id)
    : path_(Path{agent::records_folder()} / (id.text() + ".json")) {
  make_folder(path_.parent_path(), 0700);
  lock_ = open_file(Path{path_}.replace_extension(".lock"), O_RDWR | O_CREAT);
  check_call(flock(lock_.get(), LOCK_EX) == 0, "cannot lock", path_.native());
  vm = id;
  if (!is_taken(path_)) return;
  const std::string text = value_or_throw(reactor::read_file(path_, agent::kMaxRecordBytes));
  if (!actors::from_stored_text(text, static_cast<Record&>(*this)))
    refuse("{} is damaged, so it is not known which host has the current disks", path_.native());
}

void LockedRecord::save() const {
  const std::string text = actors::json_text(static_cast<const Record&>(*this));
  value_or_throw(drivers::os::write_private_file(path_, text));
}

void LockedRecord::save(actors::ports::DiskState next) {
  state = next;
  forbids_start = actors::ports::forbids_start(state);
  save();
}

}  // namespace tools::copier
