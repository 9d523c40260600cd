#include "drivers/sim/sim_copiers.h"

#include "actors/agent/disk_rules.h"

namespace drivers::sim {

using actors::ports::DiskOutcome;
using actors::ports::DiskState;
using actors::ports::DiskStep;

namespace {

constexpr Duration kCopierStarts{80}, kChangeTakes{300}, kThawTakes{1'500};
constexpr Duration kReportEvery{1'000};
constexpr std::int64_t kReadBytesS = 1'000'000'000;  // of an SSD
constexpr std::int64_t kChangedPctOfDay = 6, kMinutesOfDay = 1'440;

bool copies(DiskStep step) {
  return step == DiskStep::receive || step == DiskStep::send;
}

}  // namespace

void SimCopiers::start(std::size_t host, const actors::ports::DiskOrder& order, Tell tell) {
  const std::size_t vm = world_.find(order.vm).value();
  jobs_.push_back({++started_, host, vm, order, std::move(tell)});
  take_lock(host, vm);
}

void SimCopiers::take_lock(std::size_t host, std::size_t vm) {
  const auto first =
      std::ranges::find_if(jobs_, [&](const Job& job) { return job.host == host && job.vm == vm; });
  if (first != jobs_.end() && !std::exchange(first->has_lock, true))
    after(kCopierStarts, *first, &SimCopiers::begin);
}

SimCopiers::Job* SimCopiers::find(std::int64_t id) {
  const auto found = std::ranges::find(jobs_, id, &Job::id);
  return found == jobs_.end() ? nullptr : &*found;
}

void SimCopiers::after(Duration delay, const Job& job, Step step) {
  loop_.after(delay, [this, id = job.id, step] {
    if (Job* still = find(id)) (this->*step)(*still);
  });
}

// The other end of a copy notices the end a moment later.
void SimCopiers::end(Job& job, DiskOutcome outcome, std::string why) {
  if (outcome != DiskOutcome::done) {
    for (Job& sender : jobs_)
      if (sender.flow != 0 && (sender.id == job.id || sender.receiver == job.id))
        break_copy(sender);
    job.report = {outcome, std::move(why)};
  }
  job.report.outcome = outcome;
  const Job ended = std::move(job);
  jobs_.remove_if([&](const Job& one) { return one.id == ended.id; });
  take_lock(ended.host, ended.vm);
  if (ended.tell) ended.tell(ended.report);
}

void SimCopiers::hang_up(std::size_t host, const std::optional<Key>& key) {
  for (auto next = jobs_.begin(); next != jobs_.end();) {
    Job& job = *next++;
    const Key own = actors::agent::DiskJobs::key_of(job.order);
    if (job.host != host || own != key.value_or(own)) continue;
    job.tell = nullptr;
    if (copies(own.step)) fail(job, "the copy was called off");
  }
}

void SimCopiers::check() {
  for (auto next = jobs_.begin(); next != jobs_.end();)
    if (Job& job = *next++; world_.hosts()[job.host].power != HostPower::awake ||
                            meets(FaultKind::copier_killed, job.host))
      fail(job, "the copier was killed");
}

std::vector<actors::ports::DiskRecord> SimCopiers::records_of(std::size_t host) const {
  std::vector<actors::ports::DiskRecord> out;
  for (const auto& [vm, disk] : world_.hosts()[host].disks)
    if (disk.record.move != 0) out.push_back(disk.record);
  std::ranges::sort(out, {}, &actors::ports::DiskRecord::vm);
  return out;
}

bool SimCopiers::meets(FaultKind kind, std::size_t host) const {
  return faults_.now(kind, world_.hosts()[host].model.plan.name);
}

void SimCopiers::save(const Job& job, DiskState state) {
  LocalDisk& disk = disk_of(job);
  disk.record.vm = job.order.vm;
  disk.record.state = state;
  if (is_settled(state)) disk.was_released = false;
  if (is_settled(state)) disk.record.copy_size = state == DiskState::copy ? disk.copied : Kib{};
  changed_(job.host);
}

void SimCopiers::begin_move(const Job& job) {
  disk_of(job).record.move = job.order.move;
  disk_of(job).record.peer = job.order.peer;
}

void SimCopiers::begin(Job& job) {
  using actors::agent::DiskVerdict;
  if (meets(FaultKind::copier_killed, job.host)) return fail(job, "the copier was killed");
  const DiskVerdict verdict = actors::agent::judge(disk_of(job).record, job.order);
  if (verdict == DiskVerdict::refuse) return end(job, DiskOutcome::refused, "not in this state");
  if (verdict == DiskVerdict::fence) {
    begin_move(job);
    save(job, disk_of(job).copied > Kib{} ? DiskState::copy : DiskState::owned);
  }
  if (verdict != DiskVerdict::follow) return done(job);
  if (job.order.step != DiskStep::send && meets(FaultKind::libvirtd_killed, job.host))
    return fail(job, "cannot reach libvirt");
  switch (job.order.step) {
    case DiskStep::list: return list(job);
    case DiskStep::receive: return receive(job);
    case DiskStep::freeze: return freeze(job);
    case DiskStep::send: return send(job);
    case DiskStep::publish: return publish(job);
    case DiskStep::release: return release(job);
    case DiskStep::accept: return accept(job);
    case DiskStep::retire: return retire(job);
    case DiskStep::withdraw: return withdraw(job);
    case DiskStep::thaw: return thaw(job);
    case DiskStep::remove: return remove(job);
  }
}

void SimCopiers::list(Job& job) {
  const Vm& vm = world_.vms()[job.vm];
  if (!disk_of(job).has_real_name || !vm.defined_on.contains(job.host))
    return end(job, DiskOutcome::refused, "the VM is not on this host");
  job.report.files = {
      {.path = sim::disk_of(vm.id, vm.model).id, .allocated = vm.model.local_disks}};
  done(job);
}

void SimCopiers::receive(Job& job) {
  constexpr std::int64_t kPort = 49'215;
  if (world_.domain(job.host, job.vm)) return end(job, DiskOutcome::refused, "the VM runs here");
  if (disk_of(job).has_real_name)
    return end(job, DiskOutcome::refused, "another file has the disk's name");
  begin_move(job);
  save(job, DiskState::receiving);
  if (meets(FaultKind::disk_full, job.host))
    return end(job, DiskOutcome::lacks_space, "too little space");
  job.report.port = kPort;
  if (job.tell) job.tell(job.report);
}

void SimCopiers::freeze(Job& job) {
  const Domain* domain = world_.domain(job.host, job.vm);
  if (disk_of(job).record.state == DiskState::freezing)
    return fail(job, "the freeze has broken off");
  if (domain && (domain->job || domain->busy)) return fail(job, "libvirt has a job on the VM");
  if (!world_.vms()[job.vm].defined_on.contains(job.host))
    return end(job, DiskOutcome::refused, "the VM is not on this host");
  begin_move(job);
  save(job, DiskState::freezing);
  after(kChangeTakes, job, &SimCopiers::frozen);
}

void SimCopiers::frozen(Job& job) {
  disk_of(job).record.is_live = world_.domain(job.host, job.vm) != nullptr;
  disk_of(job).copied_at = loop_.now();
  save(job, DiskState::frozen);
  done(job);
}

// Both hosts read the whole disk, even if little of it has changed.
void SimCopiers::send(Job& job) {
  const auto receiver = std::ranges::find_if(jobs_, [&](const Job& other) {
    return other.vm == job.vm && other.order.move == job.order.move && other.report.port != 0;
  });
  if (receiver == jobs_.end() || meets(FaultKind::migration_cut, job.host))
    return fail(job, "cannot reach the other copier");
  LocalDisk& there = disk_of(*receiver);
  const Kib size = world_.vms()[job.vm].model.local_disks;
  const std::int64_t minutes = (loop_.now() - there.copied_at) / std::chrono::minutes{1};
  const Kib changed =
      std::min(there.copied * kChangedPctOfDay / 100 * minutes / kMinutesOfDay, there.copied);
  there = {.record = there.record, .copied = there.copied - changed, .copied_at = loop_.now()};
  job.receiver = receiver->id;
  job.bytes = std::max<std::int64_t>((size - there.copied).count * 1'024, 1'024);
  const std::int64_t reading_ms = size.count * 1'024 / (kReadBytesS / 1'000) + 1;
  const std::int64_t limit = job.order.link->bandwidth_mib_s << 20;
  const std::int64_t bytes_s =
      std::min({std::max<std::int64_t>(job.bytes * 1'000 / reading_ms, 1),
                migrator_.link().stream_bytes_s, limit > 0 ? limit : Network::kNoLimit});
  job.flow = migrator_.network().send(
      job.host, receiver->host, job.bytes,
      [this, id = job.id] {
        if (Job* still = find(id)) sent(*still);
      },
      bytes_s);
  after(kReportEvery, job, &SimCopiers::watch_copy);
}

void SimCopiers::watch_copy(Job& job) {
  if (job.flow == 0) return;
  Job& receiver = *find(job.receiver);
  if (meets(FaultKind::disk_full, receiver.host))
    return end(receiver, DiskOutcome::refused, "too little space");
  if (meets(FaultKind::migration_cut, job.host) || meets(FaultKind::migration_cut, receiver.host))
    return fail(job, "the connection has broken");
  const std::int64_t total = world_.vms()[job.vm].model.local_disks.count * 1'024;
  const std::int64_t sent = job.bytes - migrator_.network().left(job.flow);
  job.report.progress = {total, total / 10'000 * (sent * 10'000 / job.bytes), sent};
  if (job.tell) job.tell(job.report);
  after(kReportEvery, job, &SimCopiers::watch_copy);
}

void SimCopiers::sent(Job& job) {
  Job& receiver = *find(job.receiver);
  const Kib size = world_.vms()[job.vm].model.local_disks;
  job.flow = 0;
  job.report.progress = {size.count * 1'024, size.count * 1'024, job.bytes};
  disk_of(receiver).copied = size;
  disk_of(receiver).version =
      disk_of(job).record.is_live ? LocalDisk::kLacksOverlays : disk_of(job).version;
  save(receiver, DiskState::received);
  done(receiver);
  done(job);
}

void SimCopiers::break_copy(Job& sender) {
  Job& receiver = *find(sender.receiver);
  disk_of(receiver).copied += Kib{(sender.bytes - migrator_.network().left(sender.flow)) / 1'024};
  migrator_.network().cancel(std::exchange(sender.flow, 0));
  for (const std::int64_t id : {sender.id, receiver.id})
    loop_.after(kCopierStarts, [this, id] {
      if (Job* other = find(id)) fail(*other, "the connection has broken");
    });
}

void SimCopiers::publish(Job& job) {
  disk_of(job).has_real_name = true;
  save(job, DiskState::incoming);
  after(kChangeTakes, job, &SimCopiers::done);
}

void SimCopiers::release(Job& job) {
  const Domain* domain = world_.domain(job.host, job.vm);
  if ((domain != nullptr) != disk_of(job).record.is_live)
    return fail(job, "the VM has started or stopped meanwhile");
  if (domain && (domain->job || domain->busy)) return fail(job, "a block job runs");
  disk_of(job).was_released = true;
  save(job, DiskState::released);
  if (domain) job.report.mirrored = {"vda"};
  done(job);
}

void SimCopiers::accept(Job& job) {
  LocalDisk& disk = disk_of(job);
  if (!disk.has_real_name) return end(job, DiskOutcome::refused, "the disks lack their names");
  if (!world_.vms()[job.vm].defined_on.contains(job.host))
    return fail(job, "the VM is not defined");
  if (job.order.is_live && !world_.domain(job.host, job.vm)) return fail(job, "its QEMU has ended");
  disk.record.accepted = job.order.move;
  disk.copied = {};
  save(job, DiskState::owned);
  done(job);
}

void SimCopiers::retire(Job& job) {
  if (world_.domain(job.host, job.vm)) return fail(job, "the VM still has a QEMU on this host");
  save(job, DiskState::retiring);
  remove_domain(job);
  disk_of(job).copied = world_.vms()[job.vm].model.local_disks;
  after(kChangeTakes, job, &SimCopiers::hide);
}

void SimCopiers::withdraw(Job& job) {
  if (disk_of(job).record.state != DiskState::incoming) return hide(job);
  const Domain* domain = world_.domain(job.host, job.vm);
  if (domain && (executes(domain->state) || domain->job))
    return fail(job, "the VM is at work here");
  remove_domain(job);
  disk_of(job).has_real_name = false;
  after(kChangeTakes, job, &SimCopiers::hide);
}

void SimCopiers::hide(Job& job) {
  disk_of(job).has_real_name = false;
  save(job, DiskState::copy);
  done(job);
}

void SimCopiers::remove_domain(const Job& job) {
  if (world_.domain(job.host, job.vm)) {
    world_.end(job.host, job.vm, actors::ports::ShutoffReason::destroyed);
    if (world_.vms()[job.vm].on.empty()) world_.lose(job.vm);
  }
  if (!world_.vms()[job.vm].defined_on.contains(job.host)) return;
  world_.undefine(job.host, job.vm);
  world_.announce(job.host, job.vm, actors::ports::DomainEvent::changed);
}

void SimCopiers::thaw(Job& job) {
  const Domain* domain = world_.domain(job.host, job.vm);
  if (domain && (domain->job || domain->busy))
    return fail(job, "libvirt still has a job on the VM");
  if (!actors::agent::may_thaw(disk_of(job).record, job.order, domain != nullptr))
    return fail(job, "its target may still accept the disks");
  save(job, DiskState::thawing);
  after(kThawTakes, job, &SimCopiers::thawed);
}

void SimCopiers::thawed(Job& job) {
  if (meets(FaultKind::libvirtd_killed, job.host)) return fail(job, "cannot reach libvirt");
  if (disk_of(job).was_released && !world_.vms()[job.vm].defined_on.contains(job.host)) {
    world_.define(job.host, job.vm);
    world_.announce(job.host, job.vm, actors::ports::DomainEvent::changed);
  }
  save(job, DiskState::owned);
  done(job);
}

void SimCopiers::remove(Job& job) {
  LocalDisk& disk = disk_of(job);
  disk = {.record = disk.record};
  save(job, DiskState::owned);
  done(job);
}

}  // namespace drivers::sim
