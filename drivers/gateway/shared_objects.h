// Calls about the objects that each host has for itself, and that the pool shows as one: storage
// pools, networks, filters and secrets.
#pragma once

#include "drivers/gateway/link.h"
#include "drivers/gateway/procedures.h"
#include "reactor/task.h"

namespace drivers::gateway {

/// A host must answer a call about such an object within this time.
inline constexpr reactor::Duration kHostAnswers{120'000};

/// Identifies such an object on all hosts.
struct ObjectName {
  Object kind = Object::other;
  std::string name{};  ///< for a secret, its UUID; empty: the call names no object
  friend auto operator<=>(const ObjectName&, const ObjectName&) = default;
};
/// The object that a call defines, looks up by its name, or has as its first argument.
ObjectName object_of(const Message& call);

/// What a call does to the life of its object.
enum class Deed { other, defines, starts, stops, undefines };
Deed deed_of(const Message& call);

/// True if the host has answered that it lacks the call's object, or that this is not active there.
bool says_no(const Message& call, const Message& reply);
/// True if the host's libvirt has no driver for such objects.
bool lacks_driver(const Fault& fault);
/// True if the host lacks the object of this change, or has it in this state already.
bool needs_no_change(const Message& call, const Fault& fault);

/// True if this call concerns a storage pool that may be on the host's own disks. A build or a
/// deletion would format those of all hosts, and the client has seen only one. `present`: the
/// host's definition of the object.
bool is_on_local_devices(const Message& call, const std::string& present);

/// The volume that a call is about, copies, or takes as a backing file: its path or key, or
/// POOL/NAME. Empty: there is none.
std::string volume_of(const Message& call);

/// Sets the UUID in a definition to that of the object in `reply`.
void take_uuid(Message& definition, const Message& reply);

/// Makes such calls on one host. The link must outlive it.
class ObjectCalls {
 public:
  using Attempt = reactor::Task<reactor::Result<Message>>;

  /// `limit` is the time for each answer.
  ObjectCalls(const reactor::Loop& loop, Link& link, reactor::Duration limit = kHostAnswers)
      : loop_(loop), link_(link), limit_(limit) {}

  /// Makes the call as it is. Errors: those of Exchange::take().
  Attempt exchange(Message call, std::optional<reactor::Duration> limit = {});
  /// Makes the call with this host's own UUID of the object, so a definition replaces the host's
  /// object of that name. `limit` is the time for this call itself.
  Attempt ask(Message call, std::optional<reactor::Duration> limit = {});
  /// The object's permanent definition. Empty: the host has no such object.
  reactor::Task<reactor::Result<std::string>> definition_of(ObjectName object);

 private:
  reactor::Task<Message> without_live_part(Message update);

  const reactor::Loop& loop_;
  Link& link_;
  const reactor::Duration limit_;
};

/// The call that takes back one that has succeeded with this reply. `before`: the object's earlier
/// definition, if the call has replaced one. None: there is no such call.
std::optional<Message> undoing(const Message& call, const Message& reply,
                               const std::string& before);

}  // namespace drivers::gateway
