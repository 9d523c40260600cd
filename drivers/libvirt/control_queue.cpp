#include "drivers/libvirt/control_queue.h"

#include <fmt/format.h>

#include <algorithm>

#include "drivers/os/log.h"

namespace drivers::libvirt {

using reactor::Errc;

ControlQueue::ControlQueue(Scope& scope, const LibvirtSettings& settings, OnHung on_hung)
    : scope_(scope),
      settings_(settings),
      on_hung_(std::move(on_hung)),
      pool_(scope, 2 * static_cast<std::size_t>(settings.control_calls), kMaxWaiting) {}

std::uint64_t ControlQueue::admit(Call call) {
  calls_.emplace(next_, std::move(call));
  return next_++;
}

// If too many calls wait, the time limit is 0. So `done` gets its error at once, but not from
// inside this call.
void ControlQueue::enqueue(std::uint64_t id, Start start) {
  calls_.at(id).start = std::move(start);
  std::deque<std::uint64_t>& calls = waiting_[calls_.at(id).line.host];
  const bool room = calls.size() < kMaxWaiting;
  if (room) calls.push_back(id);
  scope_.after(room ? settings_.call_timeout : reactor::Duration::zero(),
               [this, id] { deadline(id); });
  start_waiting();
}

bool ControlQueue::end(std::uint64_t id) {
  const auto found = calls_.find(id);
  const Call call = std::move(found->second);
  calls_.erase(found);
  --(call.overdue ? hung_ : fresh_);
  if (call.connection != call.line.owner) --spares_;
  std::set<std::uint64_t>& running = running_[call.line.host];
  running.erase(id);
  if (running.empty()) running_.erase(call.line.host);
  const bool answered = call.overdue && call.late;
  if (answered) log::warn("libvirt: {} has come back late", call.what);
  start_waiting();
  return !answered;
}

// Starts each host's waiting calls in order. The hosts take turns. A host must wait if it already
// uses its share of the threads.
void ControlQueue::start_waiting() {
  auto host = waiting_.upper_bound(served_);
  for (std::size_t left = waiting_.size(); left > 0; --left, ++host) {
    if (host == waiting_.end()) host = waiting_.begin();
    start_waiting(host->second);
  }
  std::erase_if(waiting_, [](const auto& none) { return none.second.empty(); });
}

void ControlQueue::start_waiting(std::deque<std::uint64_t>& calls) {
  for (auto next = calls.begin(); next != calls.end();) {
    const Call& call = calls_.at(*next);
    const Way way = way_of(call);
    if (way == Way::waits) return;
    if (way == Way::waits_for_its_vm) {
      ++next;
      continue;
    }
    start(*next, way == Way::spare_connection ? call.line.spare : call.line.owner);
    served_ = call.line.host;
    next = calls.erase(next);
  }
}

// The spare connections of all hosts together get only one host's share of the threads. A host that
// has died also has a slow call, and connecting to it blocks a thread in vain.
ControlQueue::Way ControlQueue::way_of(const Call& call) const {
  const auto lane = static_cast<std::size_t>(settings_.control_calls);
  const std::size_t share = std::max<std::size_t>(lane / 2, 1);
  if (fresh_ >= lane || fresh_ + hung_ >= 2 * lane) return Way::waits;
  const auto running = running_.find(call.line.host);
  if (running == running_.end()) return Way::host_connection;
  if (running->second.size() >= share) return Way::waits;
  const Call* on_host_connection = nullptr;
  bool vm_has_call = false;
  for (const std::uint64_t id : running->second) {
    const Call& other = calls_.at(id);
    if (other.line.owner != call.line.owner) continue;  // from before a reconnect
    if (other.connection == call.line.owner) on_host_connection = &other;
    if (other.line.vm == call.line.vm) vm_has_call = true;
  }
  if (on_host_connection == nullptr)
    return vm_has_call ? Way::waits_for_its_vm : Way::host_connection;
  const bool may_overtake = on_host_connection->slow && call.line.spare != 0 && spares_ < share;
  if (!may_overtake) return Way::waits;
  return vm_has_call ? Way::waits_for_its_vm : Way::spare_connection;
}

void ControlQueue::start(std::uint64_t id, Owner connection) {
  constexpr int kSlowAfterShare = 10;  // of the time limit, so 1 s by default
  Call& call = calls_.at(id);
  if (!call.start(connection)) return;  // deadline() reports the error
  call.connection = connection;
  ++fresh_;
  running_[call.line.host].insert(id);
  if (connection != call.line.owner) ++spares_;
  scope_.after(settings_.call_timeout / kSlowAfterShare, [this, id] { became_slow(id); });
}

void ControlQueue::became_slow(std::uint64_t id) {
  const auto found = calls_.find(id);
  if (found == calls_.end()) return;
  found->second.slow = true;
  start_waiting();
}

void ControlQueue::deadline(std::uint64_t id) {
  const auto found = calls_.find(id);
  if (found == calls_.end()) return;
  if (found->second.connection == 0) {
    Call call = std::move(found->second);
    std::erase(waiting_[call.line.host], id);
    calls_.erase(found);
    let_go(std::move(call.start));
    answer(call, Errc::unreachable, "not begun, as earlier calls to it have not ended");
    return;
  }
  --fresh_;
  ++hung_;
  Call& call = found->second;
  call.overdue = true;
  if (call.late) answer(call, *call.late, "no answer; it may still be carried out: look again");
  scope_.after((kHungLimits - 1) * settings_.call_timeout, [this, id] { still_hung(id); });
  start_waiting();
}

void ControlQueue::let_go(Start start) {
  const bool taken = pool_.submit(
      [held = std::move(start)]() mutable {
        held = nullptr;
        return reactor::Unit{};
      },
      [](reactor::Unit) {});
  if (!taken) log::warn("libvirt: too many calls wait: one is dropped on the loop");
}

void ControlQueue::still_hung(std::uint64_t id) {
  const auto found = calls_.find(id);
  if (found == calls_.end()) return;
  log::error("libvirt: {} hangs: its connection is cut", found->second.what);
  on_hung_(found->second.connection);
}

void ControlQueue::answer(Call& call, Errc code, const std::string& detail) {
  const auto fail = std::move(call.fail);
  fail({code, fmt::format("{} on {}, within {} ms: {}", call.what, call.line.host.text,
                          settings_.call_timeout.count(), detail)});
}

}  // namespace drivers::libvirt
