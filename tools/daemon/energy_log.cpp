#include "tools/daemon/energy_log.h"

#include <utility>

#include "drivers/os/private_files.h"
#include "drivers/redis/text.h"

namespace tools::daemon {

using drivers::redis::Value;

EnergyLog::EnergyLog(drivers::redis::Connection& redis, drivers::os::DiskQueue& disk,
                     const drivers::redis::Keys& keys, const std::string& state_dir,
                     std::string name)
    : redis_(redis),
      disk_(disk),
      key_(keys.energy()),
      folder_(state_dir + "/energy"),
      name_(std::move(name)) {
  const auto saved = drivers::os::read_small_file(folder_ + "/position");
  position_ = saved.ok() && drivers::redis::is_stream_id(saved.value()) ? saved.value() : "0-0";
}

drivers::energy::MinuteFiles EnergyLog::files(Of of) const {
  return drivers::energy::MinuteFiles{of == Of::vms ? folder_ + "/vms" : folder_};
}

// The stream keeps about 64 MiB, which is some days for a small pool.
void EnergyLog::append(Of of, const std::vector<actors::ports::EnergyEntry>& lines) {
  constexpr std::size_t kMaxBytes = 64 << 20, kMaxUnsent = 60;
  if (lines.empty() || discards_) return;
  std::string text = drivers::energy::to_lines(lines);
  const std::string max = std::to_string(kMaxBytes / text.size() + kMaxUnsent);
  unsent_.push_back({"XADD", key_, "MAXLEN", "~", max, "*", "by", name_,
                     of == Of::vms ? "vms" : "hosts", std::move(text)});
  if (unsent_.size() > kMaxUnsent) unsent_.pop_front();
  write(of, lines);
}

void EnergyLog::write(Of of, std::vector<actors::ports::EnergyEntry> lines) {
  disk_.save(of == Of::vms ? "the energy of the VMs" : "the energy of the last minutes",
             [to = files(of), lines = std::move(lines)] { return to.append(lines); });
}

// An entry is not sent again, because it would then count twice.
void EnergyLog::push() {
  if (!redis_.up()) return;
  for (const auto& words : std::exchange(unsent_, {}))
    redis_.command(words, [this](const reactor::Result<Value>& id) {
      if (id.ok()) reached(id.value().text);
    });
}

void EnergyLog::pull() {
  constexpr std::size_t kAtOnce = 100;
  if (std::exchange(pulling_, true)) return;
  const auto read = [this](const reactor::Result<Value>& reply) {
    const auto entries = reply.ok() ? parse_entries(reply.value()) : reply.error();
    pulling_ = entries.ok() && !entries.value().empty();
    if (!entries.ok()) return;
    complete_ = entries.value().empty();
    if (complete_) return;
    for (const auto& [id, fields] : entries.value())
      if (fields.size() == 2 && fields[0].second != name_)
        write(fields[1].first == "vms" ? Of::vms : Of::hosts,
              drivers::energy::from_lines(fields[1].second));
    reached(entries.value().back().id.text);
    disk_.then([this, is_all = entries.value().size() < kAtOnce] {
      pulling_ = false;
      complete_ = is_all;
    });
  };
  redis_.command({"XRANGE", key_, "(" + position_, "+", "COUNT", std::to_string(kAtOnce)}, read);
}

void EnergyLog::reached(const std::string& id) {
  position_ = id;
  disk_.save("the position in the shared energy log", [file = folder_ + "/position", id] {
    return drivers::os::write_private_file(file, id);
  });
}

}  // namespace tools::daemon
