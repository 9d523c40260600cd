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

void World::set_balloon(std::size_t vm, Kib size) {
  vms_[vm].memory.set_balloon(size);
  stir(vm);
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
  for (const std::size_t place : std::exchange(restless_, {})) {
    Vm& vm = vms_[place];
    hosts.insert(vm.on.begin(), vm.on.end());
    const auto runs = [&](std::size_t host) { return executes(domain(host, place)->state); };
    const bool was_short = vm.memory.is_short();
    if (std::ranges::any_of(vm.on, runs) && vm.memory.run(vm.model)) stir(place);
    if (vm.memory.is_short() == was_short) continue;
    if (!was_short) ++totals_.sla.shortages;
    want(place, vm.wants);
  }
  for (const std::size_t host : hosts) {
    ++hosts_[host].memory_changes;
    if (oom_killer_) kill_if_full(host);
  }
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

// Only the VMs that are bound to the same nodes count. Other VMs use the memory that is left.
bool World::is_on_full_node(std::size_t host, std::size_t vm) const {
  const auto nodes_of = [this](std::size_t one) {
    const auto& binding = vms_[one].model.binding;
    const bool is_bound = binding && !binding->memory.empty() && !binding->memory[0].page_size;
    return is_bound ? binding->memory[0].nodes : actors::ports::NumaNodes{};
  };
  const auto& layout = hosts_[host].model.layout;
  const actors::ports::NumaNodes nodes = nodes_of(vm);
  if (!layout || nodes.empty()) return false;
  Kib left;
  for (const actors::ports::PagePool& pool : layout->pools)
    if (pool.page_size == Kib{} && std::ranges::count(nodes, pool.node) > 0) left += pool.size;
  for (const Domain& domain : hosts_[host].domains)
    if (nodes_of(domain.vm) == nodes) left -= resident(domain.vm);
  return left < Kib{};
}

// Linux kills the largest process of a full host or NUMA node. Hosts have no swap space, and a VM
// that arrives takes all its memory at once.
void World::kill_if_full(std::size_t host) {
  Kib used = own_memory(host);
  for (const Domain& domain : hosts_[host].domains)
    used += resident(domain.vm);
  const bool is_full = used > hosts_[host].model.memory;
  if (!is_full && !hosts_[host].model.layout) return;
  std::optional<std::size_t> largest;
  for (const Domain& domain : hosts_[host].domains) {
    const bool is_candidate = !domain.job && (is_full || is_on_full_node(host, domain.vm));
    if (is_candidate && (!largest || resident(domain.vm) > resident(*largest))) largest = domain.vm;
  }
  if (!largest) return;
  ++totals_.sla.killed;
  wish(*largest, Wish::off);
  end(host, *largest, actors::ports::ShutoffReason::crashed);
  kill_if_full(host);
}

}  // namespace drivers::sim
