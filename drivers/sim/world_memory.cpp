// The memory of guests and hosts. Only guests whose memory changes cost time.
#include <algorithm>
#include <utility>

#include "drivers/sim/world.h"

namespace drivers::sim {

void World::follow_needs(std::size_t vm, std::size_t step) {
  const std::vector<NeedStep>& steps = vms_[vm].model.needs;
  if (step >= steps.size() || steps[step].at >= loads_end_) return;
  loop_.after(std::max(steps[step].at - loop_.now().time_since_epoch(), Duration{}),
              [this, vm, step] {
                need(vm, vms_[vm].model.needs[step]);
                follow_needs(vm, step + 1);
              });
}

void World::need(std::size_t vm, const NeedStep& step) {
  vms_[vm].memory.follow(step);
  stir(vm);
}

// The pool of zswap fills first, up to the limit that `nemuri doctor` advises.
Kib World::own_memory(std::size_t host) const {
  const HostModel& model = hosts_[host].model;
  const Kib zswap =
      model.swap > Kib{} ? std::min(swap_in_use(host) / 3, model.memory / 100) : Kib{};
  return own_memory_ + model.huge_pages() + zswap;
}

Kib World::used_memory(std::size_t host) const {
  Kib out = own_memory(host);
  for (const Domain& domain : hosts_[host].domains)
    out += resident(domain);
  return out;
}

void World::pause_for_memory(std::size_t host, std::size_t vm, bool paused) {
  using actors::ports::DomainEvent, actors::ports::DomainState;
  if (paused) ++totals_.sla.shortages;
  if (paused) find_domain(host, vm)->paused_on = host;
  set_state(host, vm, paused ? DomainState::paused : DomainState::running, false);
  announce(host, vm, paused ? DomainEvent::suspended : DomainEvent::resumed);
}

void World::copy_pause_mark(std::size_t vm, std::size_t source, std::size_t target) {
  find_domain(target, vm)->paused_on = domain(source, vm)->paused_on;
}

// Guests run just before the agents look, so an agent's answer takes effect almost a second later.
void World::stir(std::size_t vm) {
  constexpr Duration kSecond{1'000}, kEarlier{50};
  if (restless_.empty())
    loop_.after(kSecond - (loop_.now().time_since_epoch() + kEarlier) % kSecond,
                [this] { run_guests(); });
  restless_.insert(vm);
}

void World::run_guests() {
  std::set<std::size_t> hosts;
  for (const std::size_t vm : std::exchange(restless_, {}))
    for (const std::size_t host : vms_[vm].on) {
      hosts.insert(host);
      if (Domain& here = *find_domain(host, vm); executes(here.state)) run_guest(here);
    }
  for (const std::size_t host : hosts) {
    ++hosts_[host].memory_changes;
    if (hosts_[host].model.swap > Kib{}) {
      bring_up_to_date(hosts_[host]);
      read_from_swap(host);
      swap_if_full(host);
      share(hosts_[host]);
    }
    if (oom_killer_) kill_if_full(host);
  }
}

// A guest that waits for pages grows no further meanwhile.
void World::run_guest(Domain& domain) {
  Vm& vm = vms_[domain.vm];
  const GuestMemory before = vm.memory;
  if (domain.stall_pct == 100 || vm.memory.run(vm.model)) stir(domain.vm);
  if (vm.memory.used() > before.used()) domain.swap.grow(vm.memory.used() - before.used(), before);
}

bool World::has_huge_pages_for(std::size_t host, std::size_t vm) const {
  const auto pages_of = [this](std::size_t one) {
    const auto& binding = vms_[one].model.binding;
    return binding ? binding->huge_pages() : Kib{};
  };
  if (pages_of(vm) == Kib{}) return true;
  Kib wanted = pages_of(vm);
  for (const Domain& domain : hosts_[host].domains)
    wanted += pages_of(domain.vm);
  return wanted <= hosts_[host].model.huge_pages();
}

// VMs take their memory in the order in which they came, and Linux never moves it. An unbound VM
// begins on any node, and goes on to the next when that is full.
World::NodeUse World::node_use(std::size_t host) const {
  NodeUse out{hosts_[host].model.layout.value_or(actors::ports::MemoryLayout{}), {}};
  std::vector<actors::ports::PagePool>& pools = out.layout.pools;
  for (actors::ports::PagePool& pool : pools)
    pool.taken = {};
  for (const Domain& domain : hosts_[host].domains) {
    const auto& binding = vms_[domain.vm].model.binding;
    const auto part =
        binding && !binding->memory.empty() ? binding->memory[0] : actors::ports::BoundMemory{};
    Kib rest = part.page_size ? part.size : resident(domain);
    for (std::size_t step = 0; step < pools.size(); ++step) {
      actors::ports::PagePool& pool = pools[(domain.vm + step) % pools.size()];
      const bool has_node = part.nodes.empty() || std::ranges::count(part.nodes, pool.node) > 0;
      if (!has_node || (pool.page_size > Kib{}) != part.page_size.has_value()) continue;
      const Kib taken = std::min(rest, pool.size - pool.taken);
      pool.taken += taken;
      rest -= taken;
    }
    if (rest > Kib{} && !part.nodes.empty()) out.on_full_nodes.insert(domain.vm);
  }
  return out;
}

// Linux kills the largest process of a full host or NUMA node. A VM that arrives takes all its
// memory at once.
void World::kill_if_full(std::size_t host) {
  const bool is_full = used_memory(host) > hosts_[host].model.memory + free_swap(host);
  if (!is_full && !hosts_[host].model.layout) return;
  const std::set<std::size_t> on_full_nodes = node_use(host).on_full_nodes;
  const Domain* largest = nullptr;
  for (const Domain& domain : hosts_[host].domains) {
    const bool is_candidate = !domain.job && (is_full || on_full_nodes.contains(domain.vm));
    if (is_candidate && (!largest || resident(domain) > resident(*largest))) largest = &domain;
  }
  if (!largest) return;
  const std::size_t vm = largest->vm;
  ++totals_.sla.killed;
  wish(vm, Wish::off);
  end(host, vm, actors::ports::ShutoffReason::crashed);
  kill_if_full(host);
}

}  // namespace drivers::sim
