#include "tools/daemon/requests.h"

#include <algorithm>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "actors/base/json.h"
#include "actors/base/text.h"
#include "actors/pool/blockers.h"
#include "actors/pool/start_checks.h"
#include "actors/views/explanation.h"
#include "actors/views/live_view.h"
#include "actors/views/status.h"
#include "drivers/xml/domain_xml.h"

namespace tools::daemon {

namespace input = actors::input;
using actors::HostId;
using actors::Json;
using reactor::Duration;
using reactor::Errc;
using reactor::Error;

struct Requests::Request {
  std::string op;
  std::optional<std::string> name;  ///< a VM or a host
  std::optional<HostId> to;
  std::optional<std::vector<HostId>> hosts;
  std::optional<std::set<actors::VmId>> vms;
  std::optional<bool> all_empty;
  std::optional<bool> on;
  std::optional<Duration> time;    ///< none: until it is ended
  std::optional<std::string> xml;  ///< of a new VM
  std::optional<bool> at_once;
  static void fields(auto& archive, auto& self) {
    archive("op", self.op)("name", self.name)("to", self.to)("hosts", self.hosts);
    archive("all_empty", self.all_empty)("on", self.on)("time_ms", self.time);
    archive("xml", self.xml)("at_once", self.at_once)("vms", self.vms);
  }
};

namespace {

Error no_host(const HostId& host) {
  return {Errc::refused, "no host '" + host.text + "' in the pool"};
}

/// True if the host is already in a maintenance that ends later than `until`.
bool lasts_longer(const actors::HostRecord& record, std::optional<reactor::Instant> until) {
  const auto known = record.maintenance_until();
  return record.in_maintenance() && (!known || (until && *known > *until));
}

}  // namespace

Requests::Requests(const reactor::Scheduler& loop, actors::Controller& controller,
                   const actors::EnergyAccounts& accounts,
                   std::function<void(Json&)> complete_status)
    : loop_(loop),
      controller_(controller),
      accounts_(accounts),
      complete_status_(std::move(complete_status)) {}

std::string Requests::answer(const std::string& text, bool may_act) {
  changed_ = false;
  Request request;
  const Answer out = actors::from_json_text(text, request)
                         ? answer(request, may_act)
                         : reactor::Error{reactor::Errc::malformed,
                                          "the request does not parse: " + text.substr(0, 200)};
  changed_ = changed_ && out.ok();
  return actors::print_json(out.ok() ? out.value()
                                     : Json{{"type", "error"}, {"error", out.error().detail}});
}

// Ends the turn first, because pending events of libvirt may change the answer to a command.
Requests::Answer Requests::answer(const Request& request, bool may_act) {
  if (may_act) controller_.end_turn();
  const actors::Reconciler& reconciler = controller_.reconciler();
  if (request.op == "status" && request.hosts)
    return actors::status_of(loop_.now(), reconciler, *request.hosts,
                             request.vms.value_or(std::set<actors::VmId>{}));
  if (request.op == "status") return status();
  if (request.op == "meters") return actors::meters_view(loop_.now(), accounts_);
  if (request.op == "explain")
    return actors::explanation_of(loop_.now(), reconciler, request.name.value_or(""));
  if (!may_act)
    return Error{Errc::refused,
                 "op must be tail, status, meters or explain; commands have a socket of their own"};
  changed_ = request.op != "place";
  if (request.op == "pause") return pause(request);
  if (request.op == "want") return want(request);
  const auto acts = {
      std::pair{"maintenance", &Requests::maintain}, std::pair{"wake_test", &Requests::wake_test},
      std::pair{"migrate", &Requests::migrate},      std::pair{"sleep", &Requests::let_sleep},
      std::pair{"start", &Requests::start},          std::pair{"stop", &Requests::stop},
      std::pair{"place", &Requests::place},          std::pair{"create", &Requests::place}};
  for (const auto& [op, act] : acts) {
    if (request.op != op) continue;
    if (!reconciler.leads())
      return Error{Errc::refused, "nemuri cannot act now: " + *reconciler.why_not_leading()};
    return (this->*act)(request);
  }
  return Error{Errc::refused, "there is no op " + actors::in_quotes(request.op)};
}

Requests::Answer Requests::status() const {
  Json out = actors::status_of(loop_.now(), controller_.reconciler());
  complete_status_(out);
  return out;
}

Requests::Answer Requests::maintain(const Request& request) {
  const actors::Reconciler& reconciler = controller_.reconciler();
  const auto hosts = request.hosts.value_or(std::vector<HostId>{});
  for (const HostId& host : hosts)
    if (!reconciler.pool().hosts.contains(host)) return no_host(host);
  const bool on = request.on.value_or(true);
  const auto until = request.time ? std::optional{loop_.now() + *request.time} : std::nullopt;
  Json out{{"type", "maintenance"}, {"longer", Json::array()}};
  std::vector<actors::Input> all;  // in one turn, so that no VM moves from one of them to the next
  for (const HostId& host : hosts)
    if (on && lasts_longer(reconciler.pool().hosts.at(host).actor.record(), until))
      out["longer"].push_back(host.text);
    else
      all.emplace_back(input::MaintenanceAsked{host, on, until});
  controller_.commands(std::move(all));
  return out;
}

// Starts sleep and wake tests. The results appear in the tail, not in the answer.
Requests::Answer Requests::wake_test(const Request& request) {
  const actors::Pool& pool = controller_.reconciler().pool();
  const auto named = request.hosts.value_or(std::vector<HostId>{});
  std::set<HostId> hosts{named.begin(), named.end()};
  if (request.all_empty.value_or(false))
    for (const auto& [id, host] : pool.hosts)
      if (host.actor.may_sleep() && actors::Pool::needed_by(host) == 0) hosts.insert(id);
  Json out{{"type", "wake_test"}, {"hosts", Json::array()}};
  for (const HostId& host : hosts) {
    if (!pool.hosts.contains(host)) return no_host(host);
    out["hosts"].push_back(host.text);
  }
  controller_.command(input::WakeTestAsked{{hosts.begin(), hosts.end()}});
  return out;
}

Requests::Answer Requests::want(const Request& request) {
  Json out{{"type", "want"}, {"maintenance", Json::array()}};
  for (const HostId& id : request.hosts.value_or(std::vector<HostId>{})) {
    controller_.command(input::HostWanted{id});
    const auto& hosts = controller_.reconciler().pool().hosts;
    if (hosts.contains(id) && hosts.at(id).actor.in_maintenance())
      out["maintenance"].push_back(id.text);
  }
  return out;
}

// Lets hosts sleep even if a person has just used them. Refuses if anything else keeps one awake.
Requests::Answer Requests::let_sleep(const Request& request) {
  const actors::Reconciler& reconciler = controller_.reconciler();
  const auto hosts = request.hosts.value_or(std::vector<HostId>{});
  for (const HostId& id : hosts) {
    const auto host = reconciler.pool().hosts.find(id);
    if (host == reconciler.pool().hosts.end()) return no_host(id);
    std::string why = actors::why_awake(reconciler.pool(), reconciler.pool_state(), host->second);
    if (why.empty() && host->second.reserve)
      why = "it is a reserve for growing load, power.reserve_hosts or power.failover_hosts";
    if (!why.empty()) return Error{Errc::refused, id.text + " stays awake: " + why};
  }
  for (const HostId& host : hosts)
    controller_.command(input::HostReleased{host});
  return Json{{"type", "sleep"}};
}

Requests::Answer Requests::migrate(const Request& request) {
  const auto found =
      actors::destination_of(loop_.now(), controller_.reconciler(), request.name.value_or(""),
                             request.to.value_or(HostId{}));
  if (!found.ok()) return found.error();
  const actors::Destination& there = found.value();
  controller_.command(input::MoveAsked{there.vm, there.to});
  return Json{{"type", "migrate"}, {"id", there.vm.text()}, {"to", there.to.text}};
}

// For `place` and `create`.
Requests::Answer Requests::place(const Request& request) {
  const auto facts = drivers::xml::read_domain(request.xml.value_or(""));
  if (!facts || facts->requirements.vm == actors::VmId{})
    return Error{Errc::refused, "xml must be the definition of a VM, with a name and a UUID"};
  const actors::ports::VmRequirements& vm = facts->requirements;
  const auto host =
      actors::host_for(controller_.reconciler().pool(), vm, request.to.value_or(HostId{}));
  if (!host.ok()) return host.error();
  if (request.op == "create")
    controller_.create({vm.vm, host.value(), vm.name, vm.memory}, *request.xml);
  return Json{{"type", request.op}, {"id", vm.vm.text()}, {"host", host.value().text}};
}

Requests::Answer Requests::stop(const Request& request) {
  const actors::Pool& pool = controller_.reconciler().pool();
  const auto vm = actors::vm_to_stop(pool, request.name.value_or(""));
  if (!vm.ok()) return vm.error();
  Json out{{"type", "stop"}, {"id", vm.value().text()}};
  if (pool.vms.contains(vm.value())) out["host"] = pool.vms.at(vm.value()).actor.host().text;
  controller_.command(input::StopAsked{vm.value(), request.at_once.value_or(false)});
  return out;
}

// A UUID never matches a name. Otherwise a VM named after another VM's UUID could take its place.
Requests::Answer Requests::start(const Request& request) {
  const actors::Pool& pool = controller_.reconciler().pool();
  const std::string name = request.name.value_or("");
  const auto uuid = actors::VmId::parse(name);
  for (const auto& [id, vm] : pool.vms)
    if (uuid ? id == *uuid : vm.name == name)
      return Error{Errc::refused, "a VM '" + name + "' runs or migrates on " +
                                      vm.actor.host().text + "; see nemuri explain " +
                                      actors::shell_word(name)};
  const auto found = actors::find_inactive(pool, name);
  if (!found.ok()) return found.error();
  const actors::InactiveVm& vm = found.value();
  if (!vm.defined || !actors::may_try_start(pool, *vm.defined->last, vm.id))
    return Error{Errc::refused, actors::as_name(vm.name) + " is defined on " + vm.host.text +
                                    ", but not started: " + actors::why_not_start(pool, vm)};
  controller_.command(input::StartAsked{vm.id, vm.host});
  return Json{{"type", "start"}, {"id", vm.id.text()}, {"host", vm.host.text}};
}

Requests::Answer Requests::pause(const Request& request) {
  if (const auto& why = controller_.reconciler().why_not_leading())
    return Error{Errc::refused,
                 "nemuri cannot save this now: " + *why +
                     ". Try again when this controller leads, or ask the one that does"};
  const bool on = request.on.value_or(true);
  const auto until = on && request.time ? std::optional{loop_.now() + *request.time} : std::nullopt;
  const auto known = controller_.saved_pause();
  const auto never = reactor::Instant::max();
  const bool shortens =
      on && known && known->on && known->until.value_or(never) > until.value_or(never);
  if (!shortens) controller_.command(input::PauseAsked{on, until});
  Json out{{"type", "pause"}, {"was_on", known && known->on}, {"longer", shortens}};
  if (const auto end = shortens ? known->until : until)
    out["ends_in_ms"] = (*end - loop_.now()).count();
  return out;
}

}  // namespace tools::daemon
