// A client's subscriptions, on all hosts that are awake or wake later. Migrations are left out.
#pragma once

#include "drivers/gateway/peer.h"

namespace drivers::gateway {

class Events {
 public:
  explicit Events(Peer& peer) : peer_(peer), shared_(peer.shared()) {}

  /// Returns the callback id for the client. None: it has too many.
  std::optional<std::uint32_t> subscribe(const Message& call);
  /// True if all hosts have answered.
  bool is_in_place(std::uint32_t id) const;
  void unsubscribe(std::uint32_t id);
  /// Subscribes on this host, if that is not done yet.
  void listen_to(const HostId& host);
  /// Passes the events on that have come.
  void poll();

 private:
  struct Registration {
    Registration(Link& link, const Message& call) : exchange(link, call) {}
    Exchange exchange;
    std::optional<Message> reply;  ///< has the host's callback id
  };
  struct Subscription {
    Message call;
    std::map<HostId, Registration> on{};
  };
  struct Held {
    Message event;
    actors::ports::Broker::Ticket refresh;
  };

  void read_replies();
  void take(const HostId& host, Message event);
  std::optional<std::uint32_t> id_for(const HostId& host, const Message& event) const;
  void pass_on(const HostId& host, Message event);

  Peer& peer_;
  Shared& shared_;
  std::uint32_t ids_ = 0;
  std::map<std::uint32_t, Subscription> subscriptions_;
  std::map<HostId, Held> held_;  ///< later events of that host wait behind it
  reactor::Instant next_round_{};
};

/// True if this event of a VM only tells of a migration.
bool is_of_migration(const Message& event, bool vm_migrates);

}  // namespace drivers::gateway
