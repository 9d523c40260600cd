// One call of a client, from its arrival to its reply and the end of its stream.
#pragma once

#include "drivers/gateway/events.h"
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
  Reply change_vm();
  reactor::Result<Claim> claim_for_vm();
  reactor::Result<Claim> claim_for_definition();

  // These are in screen_calls.cpp.
  Reply read_definition();
  Reply open_graphics();
  void restore_screens_of_device();

  // These are in host_calls.cpp.
  /// None: no host is awake. Errors: refused (those that are awake lack the mount).
  reactor::Task<reactor::Result<std::optional<HostId>>> host_for_call();
  /// Says why the host knows nothing of this call's storage. None: it may answer.
  reactor::Task<std::optional<reactor::Error>> why_not_ask(HostId host);
  /// The XML of the storage pool that the call names. Empty: the host has no such pool.
  reactor::Task<reactor::Result<std::string>> definition_of_pool(HostId host);
  Reply read_host(Message call);
  void remember(const Message& call, const Message& reply);
  Reply find_by_uuid();
  Reply find_volume();
  Attempt find_volume_on(HostId host);
  void note_volume(const HostId& host, const Message& reply);
  reactor::Task<bool> is_on_local_devices(HostId host);
  Reply change_volume();
  Reply change_all_hosts();
  Attempt ask_by_name(HostId host, Message call, std::optional<reactor::Duration> limit = {});
  Step refresh_volumes(HostId host);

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
  Stream stream_ = Stream::none;
  reactor::Fd screen_;  ///< goes to the client with the reply
  Step task_ = run();
};

/// A read is repeated for this long if its host fails, because a host may just have gone to sleep.
inline constexpr reactor::Duration kRetryFor{15'000}, kRetryPause{200};

}  // namespace drivers::gateway
