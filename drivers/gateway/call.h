// One call of a client, from its arrival to its reply and the end of its stream.
#pragma once

#include "drivers/gateway/events.h"
#include "drivers/gateway/merged_list.h"
#include "reactor/fd.h"
#include "reactor/task.h"

namespace drivers::gateway {

class Call {
 public:
  Call(Peer& peer, Events& events, Message request);
  ~Call() { release(); }
  Call(Call&&) = delete;

  /// True: the call is over.
  bool poll() { return task_.poll(); }
  /// A message of the client for this call's stream.
  void write(Message message);
  /// True if the client has all data of the stream. Terraform never finishes such a stream.
  bool is_drained() const { return stream_ == Stream::drained; }

 private:
  enum class Stream { none, open, drained };
  using Claim = actors::ports::Claim;
  using Grant = actors::ports::Grant;
  using Reply = reactor::Task<Message>;
  using Attempt = reactor::Task<reactor::Result<Message>>;
  using Step = reactor::Task<reactor::Unit>;

  bool is_early() const;
  Step run();
  Reply answer();
  Reply answer_alone();
  Reply subscribe();
  Step relay_stream();
  Message as_reply(Message message) const;

  reactor::Task<reactor::Result<Grant>> acquire(Claim claim);
  void release();
  /// Errors: those of Exchange::take().
  Attempt ask(HostId host, Message call, std::optional<reactor::Duration> limit = {});
  /// Sends the client's call under the claim, and notes its outcome.
  Reply forward(HostId host);
  Step wait(reactor::Duration time);
  reactor::Instant now() const { return shared_.loop.now(); }

  // These are in vm_calls.cpp.
  Domain domain() const;
  Reply read_vm(Message call);
  std::optional<Message> read_without_host(const Message& call, const PoolVm& vm);
  Reply read_stats();
  Message stats_call(const std::vector<const PoolVm*>& vms, std::uint32_t groups,
                     std::uint32_t flags);
  Reply destroy_vm();
  Reply change_vm();
  reactor::Result<Claim> claim_for_vm();
  reactor::Result<Claim> claim_for_definition();

  // These are in screen_calls.cpp.
  Reply read_definition();
  Reply open_graphics();
  void restore_screens_of_device();

  // These are in host_calls.cpp.
  using Hosts = std::vector<HostId>;
  Reply read_host(Message call);
  /// The hosts to ask, in their order. Empty: no host is awake. Errors: the only host that knows
  /// cannot wake.
  reactor::Task<reactor::Result<Hosts>> hosts_for(Message call);
  Attempt ask_until_found(Hosts hosts, Message call);
  Attempt ask_absent_owner(HostId host, Message call);
  Attempt ask_for_lists(Hosts hosts, MergedList list);
  /// Errors: refused (the host lacks the mount of the call's storage), and those of the link.
  Attempt read_on(HostId host, Message call);
  /// A host that takes no calls now, and has the call's object or volume.
  std::optional<HostId> absent_owner(const Message& call) const;
  /// Claims this host, and waits until it has caught up. An empty `host` stands for any.
  reactor::Task<reactor::Result<HostId>> wake(HostId host);
  Step await_backlog();
  void remember(const Message& call, const Message& reply);
  Reply find_by_uuid();
  /// The time for a read. It is short for a host whose libvirt may hang on a mount.
  reactor::Duration limit_on(const HostId& host) const;
  ObjectCalls objects_on(const HostId& host);
  Attempt ask_by_name(HostId host, Message call, std::optional<reactor::Duration> limit = {});

  // These are in volume_calls.cpp. A `key` is a result of volume_of().
  /// The hosts of the VMs that may name this local volume. They may sleep.
  /// `name`: its POOL/NAME, if that is known.
  Hosts users_of(const std::string& key, const std::string& name = {}) const;
  /// The hosts whose agents have reported such a local volume.
  Hosts holders_of(const std::string& key) const;
  /// The hosts that probably have this volume, the most likely first.
  Hosts hosts_of_volume(const std::string& key) const;
  /// The one host that may speak of this volume, if its VM has one of its own there.
  std::optional<HostId> owner_of_volume(const std::string& key) const;
  void note_volume(const HostId& host, const Message& reply, bool is_new);
  /// Where this file of a new VM is, or is about to be made. None: no client has shown that.
  std::optional<Shared::Volume> place_of(const std::string& file) const;
  Reply change_volume();
  /// An error for the client if the pool has the volume that this call would make, or may have it.
  reactor::Task<std::optional<Message>> why_not_create();
  /// Leaves the host for the change in `answered_by_`, unless it returns an error.
  Reply find_host_for_change();
  /// Returns the path of the call's volume on this host. The host must have that volume.
  reactor::Task<reactor::Result<std::string>> path_on(HostId host);
  /// Says why the client may mean the volume of another host than this one. None: it does not.
  reactor::Task<std::optional<std::string>> why_ambiguous(HostId host);

  // These are in storage_state.cpp.
  /// Says why the host knows nothing of this call's storage. None: it may answer.
  reactor::Task<std::optional<reactor::Error>> why_not_ask(HostId host, Message call);
  /// The name of the storage pool that the call concerns on this host. Empty: none is known.
  reactor::Task<std::string> pool_on(HostId host, Message call);
  /// True if all hosts share the call's storage pool, so that one host's answer is enough.
  reactor::Task<bool> speaks_for_all(HostId host, Message call);
  /// These let the host see the volumes that others have made: all of them, or those for this call.
  Step refresh_volumes(HostId host);
  Step refresh_for(HostId host, Message call);
  bool is_fresh(const HostId& host, const std::string& pool) const;

  // These are in shared_calls.cpp.
  /// A host that has answered, with its definition of the call's object. Empty: it has none.
  struct Present {
    HostId host;
    std::string definition;
  };
  /// For each host that may have made the change, the call that takes it back.
  using Undoing = std::vector<std::pair<HostId, std::optional<Message>>>;
  Reply change_all_hosts();
  /// `doubt`: why a host that is awake is not among `hosts`.
  Reply change_each(std::vector<Present> hosts, SharedChange change,
                    std::optional<reactor::Error> doubt);
  Reply roll_back(Undoing undoing, HostId refuser, Fault fault);

  Peer& peer_;
  Events& events_;
  Shared& shared_ = peer_.shared();
  actors::ports::Broker& broker_ = shared_.broker;
  Message request_;
  const Procedure procedure_ = procedure_of(request_);
  std::optional<actors::ports::Broker::Ticket> ticket_;
  std::optional<reactor::Error> outcome_{
      {reactor::Errc::refused, "the libvirt client has given up"}};
  std::optional<Exchange> exchange_;  ///< of the last ask()
  HostId answered_by_;                ///< the last read_on()
  Stream stream_ = Stream::none;
  reactor::Fd screen_;  ///< goes to the client with the reply
  Step task_ = run();
};

/// A read is repeated for this long if its host fails, because a host may just have gone to sleep.
inline constexpr reactor::Duration kRetryFor{15'000}, kRetryPause{200};

}  // namespace drivers::gateway
