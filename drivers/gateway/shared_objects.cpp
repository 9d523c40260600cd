#include "drivers/gateway/shared_objects.h"

#include <libvirt/libvirt.h>

#include <algorithm>

#include "drivers/xml/domain_xml.h"
#include "drivers/xml/edits.h"
#include "drivers/xml/node_text.h"

namespace drivers::gateway {

namespace {

/// The procedures for one kind of object. 0: it has none.
struct ObjectProcedures {
  std::uint32_t lookup, get_xml, undefine, start, stop;
  std::uint32_t inactive_xml;  ///< the flag for the permanent definition
};

const std::map<Object, ObjectProcedures> kObjectProcedures{
    {Object::pool,
     {proc::storage_pool_lookup_by_name, proc::storage_pool_get_xml_desc,
      proc::storage_pool_undefine, proc::storage_pool_create, proc::storage_pool_destroy,
      VIR_STORAGE_XML_INACTIVE}},
    {Object::network,
     {proc::network_lookup_by_name, proc::network_get_xml_desc, proc::network_undefine,
      proc::network_create, proc::network_destroy, VIR_NETWORK_XML_INACTIVE}},
    {Object::filter,
     {proc::nwfilter_lookup_by_name, proc::nwfilter_get_xml_desc, proc::nwfilter_undefine, 0, 0,
      0}},
    {Object::secret,
     {proc::secret_lookup_by_uuid, proc::secret_get_xml_desc, proc::secret_undefine, 0, 0, 0}}};

bool is_missing(const Fault& fault) {
  constexpr auto kCodes =
      std::to_array<std::uint32_t>({VIR_ERR_NO_STORAGE_POOL, VIR_ERR_NO_STORAGE_VOL,
                                    VIR_ERR_NO_NETWORK, VIR_ERR_NO_NWFILTER, VIR_ERR_NO_SECRET});
  return std::ranges::contains(kCodes, fault.code);
}

Message lookup_call(const ObjectName& object) {
  const std::uint32_t procedure = kObjectProcedures.at(object.kind).lookup;
  if (object.kind != Object::secret) return Encoder{}.text(object.name).call(procedure);
  return Encoder{}.uuid(VmId::parse(object.name).value_or(VmId{})).call(procedure);
}

Message definition_call(const Message& found, Object kind) {
  const ObjectProcedures& its = kObjectProcedures.at(kind);
  return Encoder{}.raw(found.body).number(its.inactive_xml).call(its.get_xml);
}

/// `reply` has the object as libvirt names it in calls.
VmId uuid_in(const Message& reply, Object kind) {
  Decoder in{reply.body};
  if (kind != Object::secret) in.text();
  return in.uuid();
}

}  // namespace

ObjectName object_of(const Message& call) {
  const Procedure procedure = procedure_of(call);
  Decoder in{call.body};
  for (const auto& [kind, its] : kObjectProcedures)
    if (call.procedure == its.lookup && kind != Object::secret) return {kind, in.text()};
  if (!kObjectProcedures.contains(procedure.object)) return {};
  const bool is_secret = procedure.object == Object::secret;
  if (procedure.route != Route::shared_define)
    return {procedure.object, is_secret ? in.uuid().text() : in.text()};
  if (!is_secret) return {procedure.object, xml::name_in(in.text())};
  const auto uuids = xml::texts_at(in.text(), "secret/uuid/text()");
  const auto uuid = uuids.empty() ? std::nullopt : xml::read_uuid(uuids.front());
  return {Object::secret, uuid ? uuid->text() : ""};
}

Deed deed_of(const Message& call) {
  constexpr auto kTransient = std::to_array<std::uint32_t>(
      {proc::storage_pool_create_xml, proc::network_create_xml, proc::network_create_xml_flags});
  if (std::ranges::contains(kTransient, call.procedure)) return Deed::starts;
  if (procedure_of(call).route == Route::shared_define) return Deed::defines;
  for (const auto& [kind, its] : kObjectProcedures) {
    if (call.procedure == its.start) return Deed::starts;
    if (call.procedure == its.stop) return Deed::stops;
    if (call.procedure == its.undefine) return Deed::undefines;
  }
  return Deed::other;
}

// The answers to these questions begin with 0 for an object that is not active.
bool says_no(const Message& call, const Message& reply) {
  constexpr auto kAskIfActive = std::to_array<std::uint32_t>(
      {proc::storage_pool_is_active, proc::storage_pool_get_info, proc::network_is_active});
  if (reply.ok())
    return std::ranges::contains(kAskIfActive, call.procedure) && Decoder{reply.body}.number() == 0;
  const Fault fault = fault_in(reply);
  const Object object = procedure_of(call).object;
  const bool is_of_storage = object == Object::pool || object == Object::volume;
  return is_missing(fault) || (is_of_storage && fault.code == VIR_ERR_OPERATION_INVALID);
}

bool lacks_driver(const Fault& fault) {
  return fault.code == VIR_ERR_NO_SUPPORT || fault.code == VIR_ERR_NO_CONNECT;
}

// A shared folder is deleted only once. libvirt has one code for "is active already" and for "is in
// use".
bool needs_no_change(const Message& call, const Fault& fault) {
  const Deed deed = deed_of(call);
  const bool may_be_so_already =
      deed == Deed::starts || deed == Deed::stops || call.procedure == proc::storage_pool_build;
  return call.procedure == proc::storage_pool_delete || is_missing(fault) ||
         fault.code == VIR_ERR_OK || (may_be_so_already && fault.code == VIR_ERR_OPERATION_INVALID);
}

bool is_on_local_devices(const Message& call, const std::string& present) {
  const auto is_local = [](const std::string& definition) {
    return !xml::texts_at(definition, "pool/@type[.='fs' or .='disk' or .='logical' or .='zfs']")
                .empty();
  };
  const Procedure procedure = procedure_of(call);
  if (procedure.object != Object::pool) return false;
  return is_local(present) ||
         (procedure.route == Route::shared_define && is_local(Decoder{call.body}.text()));
}

// A call names a volume by its pool, its name and its key.
std::string volume_of(const Message& call) {
  const Procedure procedure = procedure_of(call);
  Decoder in{call.body};
  const auto key_of_volume = [&in] {
    in.text();
    in.text();
    return in.text();
  };
  if (procedure.object == Object::volume) return key_of_volume();
  if (procedure.route != Route::volume_lookup && procedure.route != Route::volume_change) return {};
  std::string first = in.text();
  if (procedure.object != Object::pool) return first;
  in.uuid();
  const std::string second = in.text();
  if (procedure.route == Route::volume_lookup) return first + '/' + second;
  if (call.procedure == proc::storage_vol_create_xml_from) return key_of_volume();
  const auto backing_files = xml::texts_at(second, "volume/backingStore/path/text()");
  return backing_files.empty() ? "" : backing_files.front();
}

void take_uuid(Message& definition, const Message& reply) {
  Decoder in{definition.body};
  const VmId uuid = uuid_in(reply, procedure_of(definition).object);
  const std::string text = xml::replace_uuid(in.text(), uuid.text());
  definition.body = Encoder{}.text(text).raw(in.rest()).take();
}

ObjectCalls::Attempt ObjectCalls::exchange(Message call, std::optional<reactor::Duration> limit) {
  Exchange asked{link_, std::move(call)};
  for (const auto end = loop_.now() + limit.value_or(limit_);
       !asked.is_ready() && loop_.now() < end;)
    co_await reactor::kNextPoll;
  co_return asked.take();
}

// libvirt finds a storage pool or a network by its UUID. Where people have defined it on each host,
// only its name is the same.
ObjectCalls::Attempt ObjectCalls::ask(Message call, std::optional<reactor::Duration> limit) {
  const Procedure procedure = procedure_of(call);
  const bool defines = procedure.route == Route::shared_define;
  if (has_name(procedure.object)) {
    const ObjectName object = object_of(call);
    auto found = co_await exchange(lookup_call(object));
    if (!found.ok() || (!found.value().ok() && !defines)) co_return found;
    if (defines && found.value().ok()) take_uuid(call, found.value());
    Decoder in{call.body};
    in.text();
    in.uuid();
    if (!defines) call.body = Encoder{}.raw(found.value().body).raw(in.rest()).take();
  }
  if (call.procedure == proc::network_update) call = co_await without_live_part(std::move(call));
  co_return co_await exchange(std::move(call), limit);
}

// A network may be active on only some hosts. The others still need the permanent change.
reactor::Task<Message> ObjectCalls::without_live_part(Message update) {
  constexpr std::uint32_t kBoth = VIR_NETWORK_UPDATE_AFFECT_LIVE | VIR_NETWORK_UPDATE_AFFECT_CONFIG;
  if (!update.body.ends_with(Encoder{}.number(kBoth).take())) co_return update;
  Decoder in{update.body};
  const std::string name = in.text();
  const Message question = Encoder{}.text(name).uuid(in.uuid()).call(proc::network_is_active);
  const auto reply = co_await exchange(question);
  if (reply.ok() && says_no(question, reply.value()))
    update.body.back() = VIR_NETWORK_UPDATE_AFFECT_CONFIG;
  co_return update;
}

reactor::Task<reactor::Result<std::string>> ObjectCalls::definition_of(ObjectName object) {
  if (object.name.empty()) co_return std::string{};
  auto reply = co_await exchange(lookup_call(object));
  if (reply.ok() && reply.value().ok()) {
    reply = co_await exchange(definition_call(reply.value(), object.kind));
  }
  if (!reply.ok()) co_return reply.error();
  if (reply.value().ok()) co_return Decoder{reply.value().body}.text();
  const Fault fault = fault_in(reply.value());
  if (is_missing(fault) || lacks_driver(fault)) co_return std::string{};
  co_return reactor::Error{reactor::Errc::refused, fault.text};
}

std::optional<Message> undoing(const Message& call, const Message& reply,
                               const std::string& before) {
  const Procedure procedure = procedure_of(call);
  const ObjectProcedures& its = kObjectProcedures.at(procedure.object);
  Decoder in{call.body};
  const std::string first = in.text();
  const Deed deed = deed_of(call);
  if (deed == Deed::defines && before.empty()) return Message{its.undefine, reply.body};
  if (deed == Deed::defines) return Encoder{}.text(before).raw(in.rest()).call(call.procedure);
  if (deed == Deed::undefines && procedure.object == Object::filter)
    return Encoder{}.text(before).call(proc::nwfilter_define_xml);
  if (deed != Deed::starts) return std::nullopt;
  if (procedure.route == Route::shared_define) return Message{its.stop, reply.body};
  return Encoder{}.text(first).uuid(in.uuid()).call(its.stop);
}

}  // namespace drivers::gateway
