#include "actors/commands/departures.h"

#include <fmt/ranges.h>

#include <ranges>

#include "actors/base/text.h"
#include "actors/pool/blockers.h"
#include "actors/pool/inhibited.h"

namespace actors::commands {

namespace {

// Passing work, such as a backup, only delays the move.
std::string why_vm_stays(const Context& context, const VmId& id) {
  const VmActor& vm = context.pool.vms.at(id).actor;
  if (vm.state() == VmState::unmanaged || vm.state() == VmState::stranded) {
    const auto why = vm.waits(context.now);
    return why ? to_text(*why) : std::string{name_of(vm.state())};
  }
  if (const auto why = why_none_leaves(context.pool, vm.host())) return to_text(*why);
  if (const auto why = why_source_keeps(context.pool, id)) return to_text(*why);
  const Inhibitor* held = keeps_in_place(context.pool, id, Motive::evacuation);
  return held && held->is_deliberate() ? to_text(held->reason()) : "";
}

// Says why no host takes the VM. It names a filter only if that keeps the VM from a host with room,
// because lifting another one would not help.
std::string why_no_place(ClusterView& cluster, const actors::VmView& vm) {
  for (const HostView& host : cluster.hosts()) {
    if (&host == vm.host || !host.fits(vm.need(), vm.bindings)) continue;
    if (const auto why = host.usable ? cluster.why_not(vm, host) : std::nullopt)
      return to_text(*why);
  }
  return "no host that may take VMs has room for it";
}

}  // namespace

Departures departures_from(const Context& context, ClusterView& cluster, const Host& host) {
  const Pool& pool = context.pool;
  Departures out;
  for (const VmId& id : host.use.residents) {
    const std::string name = vm_word(pool.name_of_vm(id), id);
    const auto stays = [&](const std::string& why) {
      out.staying.push_back(fmt::format("{} on {}: {}", name, host.name().text, why));
    };
    if (const std::string why = why_vm_stays(context, id); !why.empty()) {
      stays(why);
      continue;
    }
    actors::VmView& vm = cluster.vm(id);
    const bool is_on_its_way = !vm.vm->actor.target().text.empty();
    HostView* to = is_on_its_way ? vm.host : cluster.place(vm, Partners::follow);
    if (!to) {
      stays(why_no_place(cluster, vm));
      continue;
    }
    if (!is_on_its_way) cluster.move(vm, *to, Motive::evacuation, {});
    out.moves.push_back(name + " -> " + to->host->name().text);
    if (!to->awake) out.wakes.insert(to->host->name());
    out.takes += pool.speed.time_for(pool.memory_to_copy(id), host) +
                 transfer_of(pool, id, to->host).disk_time();
  }
  std::ranges::sort(out.moves);
  return out;
}

std::string summary_of(const Departures& departures) {
  const std::size_t count = departures.moves.size();
  if (count == 0) return "no VM would move";
  std::string out =
      fmt::format("{} VM{} would move, in about {}", count, count == 1 ? "" : "s",
                  age_text(std::chrono::ceil<std::chrono::seconds>(departures.takes)));
  const auto wakes = departures.wakes | std::views::transform(&HostId::text);
  if (!wakes.empty()) out += fmt::format(", after the wake of {}", fmt::join(wakes, ", "));
  return out;
}

}  // namespace actors::commands
