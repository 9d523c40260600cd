// The connections to the libvirtds of all hosts. Broken ones are reopened.
//
// A new connection first registers for events and then lists all domains. If an event
// arrives meanwhile, it lists them again, a few times at most. Then it is up. So the list
// that `linked` gets is never older than an event that was reported before it. An event can still
// arrive after a list that already shows its effect, because events and answers are not ordered.
//
// Call all methods on the loop. They do not block, because threads connect and close. Connecting
// and listing the domains together may take `call_timeout`, and so may a close. After that, the
// socket is shut down, also during a TLS handshake. If an address does not answer at all, no thread
// is used (reach.h).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "drivers/libvirt/connection.h"
#include "drivers/net/reach.h"
#include "drivers/settings.h"
#include "reactor/thread_pool.h"

namespace drivers::libvirt {

struct HostConnectionEvents {
  std::function<void(const actors::HostId&, actors::ports::HostDomains)> connected;
  std::function<void(const actors::HostId&, std::string why)> disconnected;
  /// Called between linked and unlinked only. Never gets Closed.
  std::function<void(const actors::HostId&, const Announcement&)> announced;
};

/// A connection that is up.
struct OpenConnection {
  /// The connection's destructor calls libvirtd. Each call holds this pointer, so that the
  /// destructor never runs during a call.
  std::shared_ptr<const HostConnection> connection;
  Owner owner = 0;  ///< a new number after each reconnect
  std::string uri;
};

class HostConnections {
 public:
  HostConnections(reactor::Loop& loop, Scope& scope, EventLoop& events,
                  const LibvirtSettings& settings, Owner& last_owner, HostConnectionEvents told);
  ~HostConnections();
  HostConnections(const HostConnections&) = delete;
  HostConnections& operator=(const HostConnections&) = delete;

  void open(const actors::HostId& host, const std::string& uri);
  void close(const actors::HostId& host);
  /// Ends a connection that is up. The next one checks the host's certificate again.
  void reconnect(const actors::HostId& host, const std::string& why);
  std::optional<OpenConnection> find(const actors::HostId& host) const;
  /// Why the last attempt to connect failed. Empty: none has failed, or the connection is up.
  std::string why_down(const actors::HostId& host) const;
  /// Handles the event as if from the host, which can close the connection. So the caller must not
  /// hold an OpenConnection: the connection would then close on the loop, and block it.
  void add_event(const actors::HostId& host, const LifecycleEvent& event);

 private:
  enum class State { connecting, up, waiting };
  struct Peer {
    std::string uri;
    State state = State::waiting;
    Owner attempt = 0;  ///< new for each connection and wait; answers for older ones are ignored
    reactor::Duration pause{};
    int looks = 0;
    std::vector<Announcement> early;  ///< events since the last listing of domains began
    std::string why_down;
    int events = 0;  ///< number of events since `counted_since`
    reactor::Instant counted_since{};
    std::set<actors::VmId> named{};  ///< VMs named in events of this connection
  };
  using Looks = reactor::Result<actors::ports::HostDomains>;

  Peer* current(const actors::HostId& host, Owner attempt);
  void connect(const actors::HostId& host);
  void connect_after(reactor::Duration pause, const actors::HostId& host, Peer& link);
  void reached(const actors::HostId& host, Owner attempt, bool silent);
  void look(const actors::HostId& host, Owner attempt);
  void limit(const actors::HostId& host, Owner attempt);
  Looks connect_and_look(const std::string& uri, Owner attempt, const Hear& hear);
  void looked(const actors::HostId& host, Owner attempt, const Looks& looks);
  void settle(const actors::HostId& host, Owner attempt, const Looks& looks);
  void hear(const actors::HostId& host, Owner attempt, const Announcement& announcement);
  bool floods(Peer& link) const;
  void cut_off(const actors::HostId& host, Peer& link, const std::string& why);
  void lose(const actors::HostId& host, Peer& link, const std::string& why);
  void retry(const actors::HostId& host, Peer& link, const std::string& why);
  void retire(Owner attempt);
  void dispose(Owner attempt);

  Scope& scope_;
  EventLoop& events_;
  LibvirtSettings settings_;
  Owner& last_owner_;
  HostConnectionEvents told_;
  net::Reach reach_;
  std::map<actors::HostId, Peer> peers_;
  /// We do not reconnect to a host before this time, even if its URI changes.
  std::map<actors::HostId, reactor::Instant> cut_off_until_;
  /// Number of connection attempts that still use a thread, including those of closed connections.
  std::map<actors::HostId, int> threads_;

  mutable std::mutex mutex_;
  /// Protected by mutex_: threads add connections, and remove them to close them.
  std::map<Owner, std::shared_ptr<const HostConnection>> connections_;
  reactor::ThreadPool pool_;  ///< last member, so that its threads end first
};

}  // namespace drivers::libvirt
