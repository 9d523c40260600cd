#include "drivers/sim/network.h"

#include <algorithm>
#include <utility>

namespace drivers::sim {

namespace {

constexpr std::int64_t kPerByte = 1'000;

}  // namespace

Network::FlowId Network::send(std::size_t from, std::size_t to, std::int64_t bytes,
                              reactor::Work done, std::int64_t max_bytes_s) {
  const FlowId id = ++last_;
  Flow flow{.from = from,
            .to = to,
            .max = max_bytes_s,
            .left = bytes * kPerByte,
            .since = loop_.now(),
            .done = std::move(done)};
  flows_.emplace(id, std::move(flow));
  ports_[from].sending.insert(id);
  ports_[to].receiving.insert(id);
  share({from, to});
  return id;
}

void Network::cancel(FlowId flow) {
  const auto ended = flows_.extract(flow);
  if (!ended) return;
  ports_[ended.mapped().from].sending.erase(flow);
  ports_[ended.mapped().to].receiving.erase(flow);
  share({ended.mapped().from, ended.mapped().to});
}

void Network::hold(std::size_t host, bool held) {
  const bool changes = held ? held_.insert(host).second : held_.erase(host) > 0;
  if (changes) share({host});
}

// A change on these hosts affects only their own flows.
void Network::share(std::initializer_list<std::size_t> hosts) {
  std::set<FlowId> affected;
  std::set<std::size_t> ends{hosts};
  for (const std::size_t host : hosts)
    for (const auto* ids : {&ports_[host].sending, &ports_[host].receiving})
      affected.insert(ids->begin(), ids->end());
  for (const FlowId id : affected) {
    Flow& flow = flows_.at(id);
    const std::int64_t rate = rate_of(flow);
    if (rate == flow.rate) continue;
    flow.left -= flow.rate * (loop_.now() - flow.since).count();
    flow.since = loop_.now();
    flow.rate = rate;
    set_alarm(id, flow);
    ends.insert({flow.from, flow.to});
  }
  for (const std::size_t host : ends)
    tell_rate(host);
}

std::int64_t Network::rate_of(const Flow& flow) const {
  if (held(flow.from) || held(flow.to)) return 0;
  const std::int64_t flows =
      std::max(std::ssize(ports_.at(flow.from).sending), std::ssize(ports_.at(flow.to).receiving));
  return std::min(bytes_s_ / flows, flow.max);
}

void Network::tell_rate(std::size_t host) {
  Port& port = ports_.at(host);
  std::int64_t rate = 0;
  for (const auto* ids : {&port.sending, &port.receiving})
    for (const FlowId id : *ids)
      rate += flows_.at(id).rate;
  if (std::exchange(port.rate, rate) != rate && on_rate_) on_rate_(host, rate);
}

std::int64_t Network::left(FlowId flow) const {
  const auto found = flows_.find(flow);
  if (found == flows_.end()) return 0;
  const Flow& here = found->second;
  const std::int64_t left = here.left - here.rate * (loop_.now() - here.since).count();
  return std::max(left, std::int64_t{0}) / kPerByte;
}

void Network::set_alarm(FlowId id, Flow& flow) {
  const int changes = ++flow.changes;
  if (flow.rate == 0) return;
  const std::int64_t left = std::max(flow.left, std::int64_t{0});
  const reactor::Duration takes{(left + flow.rate - 1) / flow.rate};
  loop_.after(takes, [this, id, changes] { end(id, changes); });
}

void Network::end(FlowId id, int changes) {
  const auto found = flows_.find(id);
  if (found == flows_.end() || found->second.changes != changes) return;
  const reactor::Work done = std::move(found->second.done);
  cancel(id);
  done();
}

}  // namespace drivers::sim
