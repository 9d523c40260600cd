#include "tools/agent/memory_manager.h"

#include "tools/agent/hardware.h"
#include "tools/agent/host_reader.h"

namespace tools::agent {

using actors::ports::MemoryPressure;

MemoryManager::MemoryManager(reactor::Loop& loop, const AgentSettings& settings,
                             LocalLibvirt& libvirt)
    : ram_(read_size(settings).memory),
      huge_pages_(
          read_memory_layout(settings).value_or(actors::ports::MemoryLayout{}).huge_pages()),
      reclaim_(loop, settings, ram_),
      pauses_(loop, settings, libvirt),
      old_balloons_(loop, settings, libvirt) {}

void MemoryManager::follow(actors::ports::MemoryPlan plan) {
  reclaim_.follow(std::move(plan.reclaim));
  pauses_.follow(std::move(plan.excluded));
}

void MemoryManager::take(const HostCounters& host, const DomainList& domains) {
  const actors::agent::HostMemory memory{ram_ - huge_pages_, ram_ - host.memory, host.free_swap};
  pauses_.take(memory, domains, reclaim_.take(memory, domains));
  old_balloons_.take(domains, memory.available);
}

void MemoryManager::complete(actors::ports::HostSample& sample) const {
  reclaim_.complete(sample);
  if (old_balloons_.lacks_room()) sample.pressure = MemoryPressure::stalls;
  if (pauses_.has_paused_a_vm()) sample.pressure = MemoryPressure::exhausted;
}

}  // namespace tools::agent
