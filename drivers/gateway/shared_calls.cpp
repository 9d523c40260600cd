// The changes of storage pools, networks, filters and secrets. A VM can move only to hosts that
// have these, so each change goes to all hosts: at once to those that are awake, and to the others
// when they return (backlog.h).
#include <algorithm>

#include "actors/base/text.h"
#include "drivers/gateway/call.h"
#include "drivers/xml/node_text.h"

namespace drivers::gateway {

namespace {

bool has_node(const std::string& definition, const char* path) {
  return !xml::texts_at(definition, path).empty();
}

// As for libvirt, a definition without a UUID is meant to be new. `present`: the object's
// definition on some host.
SharedChange change_for(const Message& call, const std::string& present) {
  const bool brings_xml = procedure_of(call).route == Route::shared_define;
  const std::string definition = brings_xml ? Decoder{call.body}.text() : present;
  return {.call = call,
          .is_new = brings_xml && (present.empty() || !has_node(definition, "*/uuid/text()")),
          .is_ephemeral = has_node(definition, "secret/@ephemeral[.='yes']")};
}

}  // namespace

// The hosts that have the object come first, so that most refusals need no undoing.
Call::Reply Call::change_all_hosts() {
  const auto woken = co_await wake({});
  if (!woken.ok()) co_return failure(woken.error());
  const ObjectName object = object_of(request_);
  Hosts awake = broker_.hosts();
  std::ranges::stable_partition(
      awake, [first = peer_.any_host()](const HostId& host) { return host == first; });
  std::erase_if(awake, [&](const HostId& host) { return shared_.backlog.concerns(host, object); });
  if (awake.empty()) awake = {woken.value()};
  std::vector<Present> hosts;
  std::optional<reactor::Error> doubt;
  for (const HostId& host : awake) {
    ObjectCalls there = objects_on(host);
    const auto present = co_await there.definition_of(object);
    if (!present.ok()) doubt = present.error();
    if (present.ok()) hosts.push_back({host, present.value()});
    if (present.ok() && is_on_local_devices(request_, present.value()))
      co_return failure(
          VIR_ERR_OPERATION_UNSUPPORTED,
          "this storage pool may be on the disks of a single host; use virsh on that host");
  }
  if (hosts.empty()) co_return failure(*doubt);
  std::ranges::stable_partition(hosts, [](const Present& one) { return !one.definition.empty(); });
  const SharedChange change = change_for(request_, hosts.front().definition);
  if (const auto owner =
          change.is_new && hosts.front().definition.empty() ? absent_owner(request_) : std::nullopt)
    co_return failure(VIR_ERR_OPERATION_FAILED,
                      actors::in_quotes(object.name) + " exists already on " + owner->text +
                          "; choose another name, or type `nemuri wake " + owner->text + "`");
  Message reply = co_await change_each(std::move(hosts), change, doubt);
  shared_.last_answers.clear();
  while (shared_.backlog.is_saving())
    co_await reactor::kNextPoll;
  co_return reply;
}

// The first host decides whether a definition is valid, and gives a new object its UUID. The folder
// of a storage pool may exist on only some hosts, and that is enough for the VMs that run there.
Call::Reply Call::change_each(std::vector<Present> hosts, SharedChange change,
                              std::optional<reactor::Error> doubt) {
  const bool brings_xml = procedure_.route == Route::shared_define;
  const bool may_fail_on_some =
      procedure_.object == Object::pool && deed_of(request_) == Deed::starts;
  Remainder later{shared_.backlog, broker_.all_hosts()};
  std::optional<Message> success, first_refusal;
  Undoing undoing;
  for (const auto& [host, before] : hosts) {
    Attempt asking = change.is_new ? ask(host, change.call, kHostAnswers)
                                   : ask_by_name(host, change.call, kHostAnswers);
    const auto reply = co_await std::move(asking);
    if (!reply.ok()) {
      if (!success) co_return failure(reply.error());
      undoing.emplace_back(host, std::nullopt);
      continue;
    }
    const Fault fault = fault_in(reply.value());
    const bool awaits_mount = may_fail_on_some && !broker_.missing_mounts(host).empty();
    if (reply.value().ok() || !awaits_mount) std::erase(later.hosts, host);
    if (reply.value().ok()) {
      undoing.emplace_back(host, gateway::undoing(change.call, reply.value(), before));
      if (!success && brings_xml) take_uuid(change.call, reply.value());
      if (!success) success = reply.value();
      later.change = change;
      continue;
    }
    const bool is_tolerated = may_fail_on_some || needs_no_change(change.call, fault);
    const bool is_invalid = brings_xml && !success && (!may_fail_on_some || !before.empty());
    if (!first_refusal) first_refusal = reply.value();
    if (is_tolerated && !is_invalid) continue;
    if (!success) co_return reply.value();
    later.change.reset();
    co_return co_await roll_back(std::move(undoing), host, fault);
  }
  if (success) co_return *success;
  co_return doubt ? failure(*doubt) : *first_refusal;
}

Call::Reply Call::roll_back(Undoing undoing, HostId refuser, Fault fault) {
  std::string stays;
  for (const auto& [host, call] : undoing) {
    bool is_undone = false;
    if (call) {
      const auto reply = co_await ask_by_name(host, *call, kHostAnswers);
      is_undone = reply.ok() && reply.value().ok();
    }
    if (!is_undone) stays += (stays.empty() ? "" : " and ") + host.text;
  }
  const std::string rest =
      stays.empty() ? "so no host has changed"
                    : "but it may be done on " + stays + "; repeat it when the cause is gone";
  co_return failure(VIR_ERR_OPERATION_FAILED,
                    refuser.text + " refuses this: " + actors::in_quotes(fault.text) + ", " + rest);
}

}  // namespace drivers::gateway
