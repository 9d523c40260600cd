#include "actors/pool/inhibited.h"

#include <algorithm>

namespace actors {

namespace {

const Inhibitor* strongest(Inhibitors::List list, const auto& counts,
                           const Inhibitor* best = nullptr) {
  for (const Inhibitor& one : list)
    if ((!best || one.what > best->what) && counts(one)) best = &one;
  return best;
}

bool operator_needs_room(const Host& host) {
  const auto waits = [](const auto& vm) { return vm.second.phase() == StartPhase::no_room; };
  return host.actor.in_maintenance() || std::ranges::any_of(host.starts, waits);
}

}  // namespace

HostId host_of(const Pool& pool, const Inhibitor& inhibitor) {
  const InhibitorId& id = inhibitor.id;
  if (!id.vm || !id.host.text.empty()) return id.host;
  const VmEntry& vm = pool.inventory.at(*id.vm);
  return vm.runs() ? vm.home : last_host_of(vm).value_or(HostId{});
}

const Inhibitor* keeps_in_place(const Pool& pool, const VmId& vm, Motive motive) {
  const Inhibitors& all = pool.inhibitors;
  if (all.all().empty()) return nullptr;
  const HostId& here = pool.vms.at(vm).actor.host();
  const auto forbids = [&](const Inhibitor& one) {
    if (!one.id.host.text.empty() && one.id.host != here) return false;
    if (one.what == Inhibit::grace)
      return one.id.vm && motive != Motive::asked && !operator_needs_room(pool.hosts.at(here));
    const bool forbids_drains = one.what == Inhibit::drain || one.what == Inhibit::sleep;
    return one.what == Inhibit::all || (forbids_drains && saves_power(motive));
  };
  const Inhibitor* out = nullptr;
  for (const Inhibitors::List list : {all.of(vm), all.of(here), all.of_pool()})
    out = strongest(list, forbids, out);
  return out;
}

const Inhibitor* keeps_definition(const Pool& pool, const VmId& vm, const HostId& host,
                                  bool for_start) {
  const auto forbids = [for_start](const Inhibitor& one) {
    return one.what == Inhibit::all && !(for_start && one.holder == Holder::call);
  };
  return strongest(pool.inhibitors.of(vm), forbids, strongest(pool.inhibitors.of(host), forbids));
}

const Inhibitor* stops_disk_copy(const Pool& pool, const VmId& vm, const HostId& source) {
  const auto forbids = [](const Inhibitor& one) { return one.what == Inhibit::all; };
  return strongest(pool.inhibitors.of_pool(), forbids, keeps_definition(pool, vm, source, true));
}

const Inhibitor* keeps_out(const Pool& pool, const Host& host) {
  return strongest(pool.inhibitors.of(host.name()),
                   [](const Inhibitor& one) { return one.what == Inhibit::all; });
}

const Inhibitor* keeps_awake(const Pool& pool, const Host& host) {
  const Inhibitors& all = pool.inhibitors;
  if (all.all().empty() || host.actor.in_maintenance()) return nullptr;
  const auto wakes = [&](const Inhibitor& one) {
    return one.wakes() && (!one.id.vm || host_of(pool, one) == host.name());
  };
  const Inhibitor* out = strongest(all.of(host.name()), wakes, strongest(all.of_pool(), wakes));
  return out || !host.use.residents.empty() ? out : strongest(all.of_vms(), wakes);
}

const Inhibitor* forbids_reboot(const Pool& pool, const Host& host) {
  const Inhibitors& all = pool.inhibitors;
  const auto needs_host = [&](const Inhibitor& one) {
    const bool is_only_against_sleep = one.holder == Holder::person && one.what == Inhibit::sleep;
    return one.wakes() && one.holder != Holder::nemuri && !is_only_against_sleep &&
           (!one.id.vm || host_of(pool, one) == host.name());
  };
  const Inhibitor* out = nullptr;
  for (const Inhibitors::List list : {all.of(host.name()), all.of_pool(), all.of_vms()})
    out = strongest(list, needs_host, out);
  return out;
}

const Inhibitor* pauses(const Pool& pool) {
  if (pool.inhibitors.all().empty()) return nullptr;
  return strongest(pool.inhibitors.of_pool(),
                   [](const Inhibitor& one) { return one.what >= Inhibit::pause; });
}

const Inhibitor* keeps_minimum(const Pool& pool) {
  if (pool.inhibitors.all().empty()) return nullptr;
  return strongest(pool.inhibitors.of_pool(),
                   [](const Inhibitor& one) { return one.what == Inhibit::minimum; });
}

std::int64_t minimum_of_hosts(const Pool& pool) {
  const Inhibitor* inhibitor = keeps_minimum(pool);
  return inhibitor ? inhibitor->hosts : 0;
}

Change about_subject(const Pool& pool, const Inhibitor& inhibitor, Reason reason) {
  const std::string host = host_of(pool, inhibitor).text;
  if (const auto& vm = inhibitor.id.vm)
    return {ActorKind::vm, vm->text(), pool.name_of_vm(*vm), {}, {}, std::move(reason), {}, host};
  const std::string& name = host.empty() ? pool.settings.pool : host;
  return {host.empty() ? ActorKind::pool : ActorKind::host,
          name,
          name,
          {},
          {},
          std::move(reason),
          {},
          {}};
}

}  // namespace actors
