#include "drivers/sim/guest_memory.h"

namespace drivers::sim {

namespace {

constexpr Kib kWritten{1 << 20};   // in a second
constexpr Kib kBooted{105 << 10};  // libvirt.md §7

Kib full_cache(const VmModel& model) {
  return model.memory * model.resident_pct / 100;
}

}  // namespace

GuestMemory::GuestMemory(const VmModel& model) : touched_(full_cache(model)) {
  if (!model.needs.empty() && model.needs.front().at == Duration{})
    need_ = model.needs.front().need;
  used_ = need_.value_or(std::min(model.memory / 4, touched_));
  run(model);
}

void GuestMemory::boot(const VmModel& model) {
  touched_ = std::min(model.fill_bytes_s > 0 ? kBooted : model.memory, full_cache(model));
  used_ = std::min(used_, touched_);
  reboots_ = false;
  run(model);
}

void GuestMemory::follow(const NeedStep& step) {
  need_ = step.need;
  reboots_ |= step.reboots;
}

bool GuestMemory::run(const VmModel& model) {
  const GuestMemory before = *this;
  reboots_ &= used_ < model.memory;
  const Kib need = reboots_ ? model.memory : need_.value_or(std::min(model.memory / 4, touched_));
  used_ = std::min({need, used_ + kWritten, model.memory});
  const Kib read = model.fill_bytes_s > 0 ? Kib{model.fill_bytes_s / 1'024} : model.memory;
  touched_ = std::max({touched_, used_, std::min(touched_ + read, full_cache(model))});
  return *this != before;
}

}  // namespace drivers::sim
