#include "actors/reconciler/turn_context.h"

namespace actors {

void TurnContext::touch_use(const HostId& host) {
  if (Host* known = pool.find(host)) touch_use(*known);
}

void TurnContext::touch_use(Host& host) {
  touch(host);
  ++room_changes;
}

void TurnContext::touch_all() {
  for (auto& [id, host] : pool.hosts)
    touch_use(host);
}

void TurnContext::may_run(const VmId& vm, Host& host) {
  pool.inventory.expect(vm, host.name());
  touch_use(host);
}

void TurnContext::ask(Effect effect) {
  out.ask(std::move(effect));
}

Change& TurnContext::report(const VmId& vm, const HostId& host, Reason reason, std::string name) {
  const auto known = pool.vms.find(vm);
  const std::string state{
      name_of(known == pool.vms.end() ? VmState::gone : known->second.actor.state())};
  if (name.empty()) name = pool.name_of_vm(vm);
  reason = for_vm(std::move(reason), name, vm);
  return out.changes.emplace_back(Change{
      ActorKind::vm, vm.text(), std::move(name), state, state, std::move(reason), {}, host.text});
}

Change& TurnContext::report_pool(Reason reason, std::string_view state) {
  const std::string &id = pool.settings.pool, same{state};
  return out.changes.emplace_back(
      Change{ActorKind::pool, id, id, same, same, std::move(reason), {}, {}});
}

}  // namespace actors
