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
void ControlQueue::enqueue(std::uint64_t id, std::function<bool()> start) {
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
  std::set<Owner>& busy = busy_[call.line.host];
  busy.erase(call.line.owner);
  if (busy.empty()) busy_.erase(call.line.host);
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
    std::deque<std::uint64_t>& calls = host->second;
    while (!calls.empty() && start(calls.front())) {
      calls.pop_front();
      served_ = host->first;
    }
  }
  std::erase_if(waiting_, [](const auto& none) { return none.second.empty(); });
}

bool ControlQueue::start(std::uint64_t id) {
  const auto lane = static_cast<std::size_t>(settings_.control_calls);
  if (fresh_ >= lane || fresh_ + hung_ >= 2 * lane) return false;
  Call& call = calls_.at(id);
  const auto busy = busy_.find(call.line.host);
  if (busy != busy_.end() && (busy->second.contains(call.line.owner) ||
                              busy->second.size() >= std::max<std::size_t>(lane / 2, 1)))
    return false;
  call.begun = call.start();
  if (!call.begun) return true;  // deadline() reports the error
  ++fresh_;
  busy_[call.line.host].insert(call.line.owner);
  return true;
}

void ControlQueue::deadline(std::uint64_t id) {
  const auto found = calls_.find(id);
  if (found == calls_.end()) return;
  if (!found->second.begun) {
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

void ControlQueue::let_go(std::function<bool()> start) {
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
  on_hung_(found->second.line.owner);
}

void ControlQueue::answer(Call& call, Errc code, const std::string& detail) {
  const auto fail = std::move(call.fail);
  fail({code, fmt::format("{} on {}, within {} ms: {}", call.what, call.line.host.text,
                          settings_.call_timeout.count(), detail)});
}

}  // namespace drivers::libvirt
