#include "actors/pool/work_queue.h"

namespace actors {

using reactor::Instant;

void WorkQueue::begin(Instant now) {
  while (!timers_.empty() && timers_.front().first <= now) {
    std::ranges::pop_heap(timers_, std::greater{}, &Timer::first);
    const auto [when, host] = timers_.back();
    timers_.pop_back();
    QueueEntry& entry = host->queue;
    if (when != entry.timer) continue;
    if (entry.next() <= now) add(*host);
    entry.alarms.erase(entry.alarms.begin(), entry.alarms.upper_bound(now));
    entry.timer = Instant::max();
    if (!entry.queued) arm(*host);
  }
}

void WorkQueue::add(Host& host) {
  if (!std::exchange(host.queue.queued, true)) hosts_.push_back(&host);
  if (planning_) again_.push_back(&host);
}

void WorkQueue::add_at(Host& host, Instant when) {
  host.queue.alarms.insert(when);
  arm(host);
}

void WorkQueue::set_deadline(Host& host, Instant when) {
  if (when >= host.queue.deadline.value_or(Instant::max())) return;
  host.queue.deadline = when;
  arm(host);
}

// A deadline that moves later, as it does with each sample, keeps its early timer.
void WorkQueue::arm(Host& host) {
  if (host.queue.next() >= host.queue.timer) return;
  timers_.emplace_back(host.queue.timer = host.queue.next(), &host);
  std::ranges::push_heap(timers_, std::greater{}, &Timer::first);
}

std::vector<Host*> WorkQueue::hosts() {
  if (std::exchange(sorted_, hosts_.size()) != hosts_.size())
    std::ranges::sort(hosts_, {}, &Host::name);
  return hosts_;
}

std::vector<Host*> WorkQueue::take_hosts() {
  std::vector<Host*> taken = hosts();
  hosts_.clear();
  sorted_ = 0;
  planning_ = false;
  for (Host* host : taken) {
    host->queue.queued = false;
    host->queue.deadline.reset();
    arm(*host);
  }
  for (Host* host : std::exchange(again_, {}))
    add(*host);
  return taken;
}

void WorkQueue::rebuild(Pool& pool) {
  *this = {};
  for (auto& [id, host] : pool.hosts) {
    if (host.queue.queued) hosts_.push_back(&host);
    host.queue.timer = Instant::max();
    arm(host);
  }
}

}  // namespace actors
