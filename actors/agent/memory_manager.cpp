#include "actors/agent/memory_manager.h"

#include <utility>

namespace actors::agent {

using namespace std::chrono_literals;
using ActionKind = MemoryAction::Kind;

namespace {

constexpr Kib kHostReserve{512 << 10};  // without a plan; as admission.memory_reserve

Kib headroom_of(const HostMemory& host) {
  return host.available + host.free_swap;
}

}  // namespace

Kib MemoryManager::sum(const auto& of_guest) const {
  Kib out;
  for (const Guest& guest : guests_)
    out += of_guest(guest);
  return out;
}

Kib MemoryManager::sum(Kib Levels::* level) const {
  return sum([=](const Guest& guest) { return guest.levels.*level; });
}

void MemoryManager::follow(reactor::Instant now, ports::MemoryPlan plan) {
  plan_ = std::move(plan);
  plan_until_ = now + ports::MemoryPlan::kLasts;
}

// The reservations stay while there are balloons, so that a guest in need can get the cache of
// another one.
void MemoryManager::expire_plan() {
  plan_until_.reset();
  plan_.arrivals.clear();
  if (!has_balloons()) plan_.guests.clear();
  for (ports::Reservation& guest : plan_.guests)
    guest.leaves = false;
}

MemoryActions MemoryManager::step(reactor::Instant now, const HostMemory& host,
                                  const std::vector<GuestReading>& guests) {
  now_ = now;
  const Kib fall = std::max(headroom_of(std::exchange(host_, host)) - headroom_of(host), Kib{});
  if (plan_until_ <= now) expire_plan();
  read(guests);
  MemoryActions out;
  if (is_active()) {
    if (had_a_plan() || has_paused_a_vm()) prevent_kill(fall, out);
    share(ports::growth_room_of(host.total), out);
  }
  for (Guest& guest : guests_)
    if (const auto period = guest.balloon.take_period())
      out.push_back({ActionKind::set_period, guest.reading.vm, {}, *period});
  return out;
}

MemoryActions MemoryManager::hand_back() {
  MemoryActions out;
  expire_plan();
  for (Guest& guest : guests_)
    guest.balloon.read(now_, guest.reading, nullptr);
  share({}, out);
  return out;
}

void MemoryManager::read(const std::vector<GuestReading>& readings) {
  const auto is_same = [](const Guest& guest, const GuestReading& reading) {
    return guest.reading.vm == reading.vm;
  };
  if (!std::ranges::equal(guests_, readings, is_same)) {
    std::vector<Guest> next;
    for (const GuestReading& reading : readings) {
      const Guest* known = find(reading.vm);
      next.push_back(known != nullptr ? *known : Guest{reading, {now_, reading}, false, now_});
    }
    guests_ = std::move(next);
  }
  auto planned = plan_.guests.begin();
  for (std::size_t i = 0; i < readings.size(); ++i) {
    const GuestReading& reading = readings[i];
    while (planned != plan_.guests.end() && planned->vm < reading.vm)
      ++planned;
    const bool is_planned = planned != plan_.guests.end() && planned->vm == reading.vm;
    const Kib before = guests_[i].balloon.resident();
    guests_[i].reading = reading;
    if (!reading.paused_by_agent) guests_[i].ran_at = now_;
    guests_[i].balloon.read(now_, reading, is_planned ? &*planned : nullptr);
    const Kib taken = std::max(reading.resident - before, guests_[i].balloon.deflation());
    const Kib growth = before > Kib{} ? taken : Kib{};
    guests_[i].grows = growth > ports::kMib;
    if (!reading.paused_by_agent) guests_[i].growth = growth;
  }
}

const MemoryManager::Guest* MemoryManager::find(const VmId& vm) const {
  const auto found =
      std::ranges::lower_bound(guests_, vm, {}, [](const Guest& one) { return one.reading.vm; });
  return found != guests_.end() && found->reading.vm == vm ? &*found : nullptr;
}

void MemoryManager::refused(const VmId& vm) {
  for (Guest& guest : guests_)
    if (guest.reading.vm == vm) guest.balloon.refused();
}

// A VM that stays paused asks for all its memory, so that the controller makes room.
ports::GuestMemory MemoryManager::report(const VmId& vm) const {
  const Guest* guest = find(vm);
  if (guest == nullptr) return {};
  ports::GuestMemory out = guest->balloon.report();
  if (now_ >= guest->ran_at + 5s) out.need = guest->balloon.size();
  return out;
}

bool MemoryManager::has_balloons() const {
  return std::ranges::any_of(
      guests_, [](const Guest& one) { return one.balloon.held() < one.balloon.size(); });
}

bool MemoryManager::has_paused_a_vm() const {
  return std::ranges::any_of(guests_, [](const Guest& one) { return one.reading.paused_by_agent; });
}

// What the guests can have together.
Kib MemoryManager::capacity() const {
  const Kib limit = plan_until_
                        ? plan_.limit
                        : host_.available - kHostReserve + plan_.huge_pages.value_or(Kib{}) +
                              sum([](const Guest& one) { return one.balloon.resident(); });
  const Kib out = limit - plan_.overhead * std::ssize(guests_);
  if (sum([](const Guest& one) { return one.balloon.size(); }) <= out && arriving() == Kib{})
    return out;
  const Kib excess =
      sum([](const Guest& one) { return one.balloon.excess(); }) + plan_.huge_pages.value_or(Kib{});
  return out - ports::safety_of(host_.total) - std::max(excess, Kib{});
}

Kib MemoryManager::arriving() const {
  Kib out;
  for (const ports::Arrival& one : plan_.arrivals)
    if (find(one.vm) == nullptr) out += one.memory + plan_.overhead;
  return out;
}

// Somebody may start a VM on a full host. That VM needs minutes to fill its memory, so the other
// guests keep their margins meanwhile. Huge pages look untouched, but are not available.
Kib MemoryManager::loan() const {
  if (!plan_.arrivals.empty()) return {};
  const Kib untouched = sum([](const Guest& one) { return one.balloon.untouched(); });
  return std::clamp(host_.available - ports::safety_of(host_.total), {}, untouched) / 2;
}

// The surplus follows only large changes, so that balloons rest most of the time.
void MemoryManager::share(Kib kept_free, MemoryActions& out) {
  for (Guest& guest : guests_)
    guest.levels = guest.balloon.levels();
  const Kib all = capacity();
  set_goals(all, kept_free);
  limit_growth(all);
  for (Guest& guest : guests_) {
    const bool is_surplus = std::min(guest.goal, guest.balloon.held()) > guest.levels.reserved;
    const Kib tolerance = ports::kMib + guest.balloon.size() / (is_surplus ? 64 : 512);
    if (const auto size = guest.balloon.step_to(guest.goal, tolerance))
      out.push_back({ActionKind::set_size, guest.reading.vm, *size});
  }
}

// All guests rise from one level to the next by the same share. A VM that arrives takes only the
// surplus.
void MemoryManager::set_goals(Kib capacity, Kib kept_free) {
  constexpr std::int64_t kWhole = 1'024;
  const auto raise = [&](Kib Levels::* from, Kib Levels::* to, Kib limit) {
    const Kib base = sum(from), gap = sum(to) - base;
    const std::int64_t part =
        std::clamp(limit - base, {}, gap).count * kWhole / std::max(gap, Kib{1}).count;
    for (Guest& guest : guests_)
      guest.goal += (guest.levels.*to - guest.levels.*from) * part / kWhole;
  };
  for (Guest& guest : guests_)
    guest.goal = guest.levels.floor;
  const Kib left = capacity - arriving();
  raise(&Levels::floor, &Levels::needed, capacity + loan());
  raise(&Levels::needed, &Levels::reserved, capacity);
  raise(&Levels::reserved, &Levels::all, sum(&Levels::all) <= left ? left : left - kept_free);
}

// A guest gets only memory that the others have really given up, and the greatest need comes first.
// A migration begins when there is about enough room for it. From then on, no guest gets that room.
void MemoryManager::limit_growth(Kib capacity) {
  Kib free = capacity + loan() - sum([](const Guest& one) { return one.balloon.held(); });
  Kib promised = arriving();
  const Kib tolerance = host_.total / 100;
  if (free + tolerance >= promised) free -= std::exchange(promised, {});
  std::vector<std::pair<Guest*, Kib>> growing;
  for (Guest& guest : guests_)
    if (guest.goal > guest.balloon.held())
      growing.emplace_back(&guest, std::exchange(guest.goal, guest.balloon.held()));
  for (const auto level : {&Levels::floor, &Levels::needed, &Levels::reserved, &Levels::all}) {
    if (level == &Levels::reserved) free -= loan();
    if (level == &Levels::all) free -= promised;
    for (const auto& [guest, goal] : growing) {
      const Kib more =
          std::max(std::min(std::min(goal, guest->levels.*level) - guest->goal, free), Kib{});
      guest->goal += more;
      free -= more;
    }
  }
}

// The VMs that are paused, or may have to be. Those that can take least come first.
std::vector<MemoryManager::Guest*> MemoryManager::takers(bool in_danger) {
  std::vector<Guest*> out;
  for (Guest& guest : guests_)
    if (guest.reading.paused_by_agent ||
        (in_danger && guest.grows && std::ranges::count(plan_.excluded, guest.reading.vm) == 0))
      out.push_back(&guest);
  std::ranges::stable_sort(out, {}, [](const Guest* one) { return one->balloon.exposure(); });
  return out;
}

// True if a paused guest can grow as fast as it did before, for the time that the agent needs to
// pause it again, and then still has some room. Its pause alone never makes this true: the memory
// stops falling then, but nothing has been freed.
bool MemoryManager::may_grow_again(const Guest& guest, Kib danger) const {
  if (!guest.growth || now_ < try_resume_at_) return false;
  const Kib room_to_run = host_.total / 25;
  return headroom_of(host_) >= danger + *guest.growth * kSecondsToReact + room_to_run;
}

// Pauses the VMs that take the last memory, because Linux would kill the largest VM. They wait
// until the controller has moved some VM away. A VM runs on if all that it can still take fits. The
// others go on one by one, if there is room for their growth.
void MemoryManager::prevent_kill(Kib fall, MemoryActions& out) {
  fall = std::max(fall, sum([](const Guest& one) { return one.balloon.deflation(); }));
  Kib low = host_.total / 50;
  if (!has_balloons())
    low = std::min(low, kHostReserve / 2);  // such a host is filled up to its reserve
  const Kib danger = low + fall * kSecondsToReact;
  Kib left = headroom_of(host_) - low / 2;
  for (const Guest& guest : guests_)
    if (guest.grows && headroom_of(host_) >= danger && !guest.reading.paused_by_agent)
      left -= guest.balloon.exposure();
  for (Guest* guest : takers(headroom_of(host_) < danger)) {
    left -= guest->balloon.exposure();
    const bool waits = left < Kib{} && !may_grow_again(*guest, danger);
    if (waits == guest->reading.paused_by_agent) continue;
    try_resume_at_ = now_ + kSecondsToReact * 1s;
    out.push_back({waits ? ActionKind::pause : ActionKind::resume, guest->reading.vm});
  }
}

}  // namespace actors::agent
