// Connections to libvirtd. All functions here block, so call them in a ThreadPool, not on the
// loop.
//
// If the host is gone, keepalives end a call. If libvirtd hangs, EventLoop::cut() ends it.
#pragma once

#include <libvirt/libvirt.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "actors/ports/hypervisor.h"
#include "drivers/libvirt/event_loop.h"
#include "drivers/libvirt/scope.h"
#include "drivers/libvirt_objects.h"

namespace drivers::libvirt {

/// The last error of libvirt in this thread.
struct Fault {
  int code = 0;
  std::string text;
};
Fault last_fault();

/// Builds an error with the text "<tried>: libvirt says: <fault>: <what_to_do>".
reactor::Error failed(reactor::Errc code, std::string_view tried, const Fault& fault,
                      std::string_view what_to_do);

/// A counted reference to a connection. The last reference closes the connection, so each call
/// holds its own copy.
class Conn {
 public:
  Conn() = default;
  /// Takes over the reference from virConnectOpen().
  explicit Conn(virConnectPtr taken, bool is_read_only = false)
      : conn_(taken), is_read_only_(is_read_only) {}
  Conn(const Conn& other);
  Conn(Conn&& other) noexcept
      : conn_(std::exchange(other.conn_, nullptr)), is_read_only_(other.is_read_only_) {}
  Conn& operator=(Conn other) noexcept {
    std::swap(conn_, other.conn_);
    is_read_only_ = other.is_read_only_;
    return *this;
  }
  ~Conn();
  virConnectPtr get() const { return conn_; }
  bool is_read_only() const { return is_read_only_; }

 private:
  virConnectPtr conn_ = nullptr;
  bool is_read_only_ = false;
};

/// Connects to `uri` with keepalives. The sockets belong to `owner`. Errors: unreachable.
reactor::Result<Conn> connect(const std::string& uri, Owner owner);
/// The same for a connection on which libvirt refuses every change. An error has only libvirt's
/// text.
reactor::Result<Conn> connect_read_only(const std::string& uri, Owner owner);

struct LifecycleEvent {
  actors::VmId vm;
  int event = 0, detail = 0;
};
struct PassBegun {
  actors::VmId vm;
  int pass = 0;  ///< number of the precopy pass, from 1
};
struct Closed {
  std::string why;
};
/// An event of a connection.
using Announcement = std::variant<LifecycleEvent, PassBegun, actors::ports::MigrationStats, Closed>;

/// Runs on the loop for each event, in libvirt's order.
using Hear = std::function<void(Announcement)>;

struct Ear;

/// A connection that reports events. The destructor blocks, because it must call libvirtd.
class HostConnection {
 public:
  /// `cut` shuts down the socket of the connection.
  HostConnection(Conn conn, std::function<void()> cut);
  ~HostConnection();
  HostConnection(const HostConnection&) = delete;
  HostConnection& operator=(const HostConnection&) = delete;

  /// Begins to listen. Errors: unreachable.
  reactor::Result<reactor::Unit> listen(Scope& scope, const Hear& hear);
  const Conn& conn() const { return conn_; }

 private:
  bool listen_to(int event_id, virConnectDomainEventGenericCallback call, Scope& scope,
                 const Hear& hear);

  Conn conn_;
  std::function<void()> cut_;
  std::vector<int> callbacks_;
  /// Data of the close callback. We free it, because libvirt drivers without a daemon never do.
  std::shared_ptr<Ear> close_ear_;
};

}  // namespace drivers::libvirt
