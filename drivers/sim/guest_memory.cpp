#include "drivers/sim/guest_memory.h"

namespace drivers::sim {

namespace {

// libvirt.md §7. Balloons move as slowly as in an emulated guest, but programs write faster.
constexpr Kib kWritten{1 << 20}, kInflated{256 << 10}, kDeflated{840 << 10};  // in a second
constexpr Kib kBooted{105 << 10};
constexpr std::int64_t kRebootS = 20;

Kib full_cache(const VmModel& model) {
  return model.memory * model.resident_pct / 100;
}

}  // namespace

GuestMemory::GuestMemory(const VmModel& model)
    : actual_(model.had_balloon ? actors::ports::own_size(model.memory - actors::ports::kMib)
                                : model.memory),
      target_(actual_),
      touched_(full_cache(model)) {
  if (!model.needs.empty() && model.needs.front().at == Duration{})
    need_ = model.needs.front().need;
  used_ = need_.value_or(std::min(model.memory / 4, touched_));
  run(model);
}

void GuestMemory::boot(const VmModel& model) {
  actual_ = target_ = model.memory;
  touched_ = std::min(model.fill_bytes_s > 0 ? kBooted : model.memory, full_cache(model));
  used_ = std::min(used_, touched_);
  reboot_s_ = 0;
  outdated_.reset();
  run(model);
}

void GuestMemory::follow(const NeedStep& step) {
  need_ = step.need;
  if (step.reboots) reboot_s_ = kRebootS;
}

// A guest that reboots writes to all its memory, as Windows does. QEMU shows the old balloon
// until the new driver moves it.
bool GuestMemory::run(const VmModel& model) {
  if (reboot_s_ > 0) {
    usable_.reset();
    used_ = {};
    touched_ = std::min(touched_ + kWritten, model.memory);
    outdated_ = shown();
    actual_ = model.memory;
    --reboot_s_;
    return true;
  }
  const GuestMemory before = *this;
  usable_ = model.balloon == BalloonModel::none ? std::nullopt
                                                : std::optional{std::max(actual_ - used_, Kib{})};
  used_ = std::min(
      {need_.value_or(std::min(model.memory / 4, touched_)), used_ + kWritten, model.memory});
  move_balloon(model.balloon);
  actual_ = std::min(actual_, model.memory);
  if (actual_ != before.actual_) outdated_.reset();
  const Kib read = model.fill_bytes_s > 0 ? Kib{model.fill_bytes_s / 1'024} : model.memory;
  touched_ = std::max({touched_, used_, std::min(touched_ + read, full_cache(model))});
  if (model.balloon != BalloonModel::lies) touched_ = std::min(touched_, actual_);
  return *this != before;
}

// Like Linux, it moves whole MiB until it arrives, and takes only what no program uses.
void GuestMemory::move_balloon(BalloonModel kind) {
  if (kind == BalloonModel::none || kind == BalloonModel::ignores) return;
  const auto whole = [](Kib memory) { return actors::ports::kMib * (memory.count >> 10); };
  const Kib spare = whole(actual_ - used_);
  const Kib taken =
      std::min(kind == BalloonModel::autodeflate ? spare : std::max(spare, Kib{}), kInflated);
  actual_ = std::max(std::min(target_, actual_ + kDeflated), actual_ - taken);
}

}  // namespace drivers::sim
