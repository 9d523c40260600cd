// Runs libvirt's event loop on libuv: libuv watches libvirt's sockets and timeouts.
//
// libvirt adds, changes and removes watches in every thread that calls it, for example in
// virConnectOpen(). But only the loop's thread may use libuv. So each request gets its id under a
// mutex and goes into a queue, and the loop carries it out. All callbacks of libvirt run on the
// loop's thread, without the mutex. Source: design.md §3; virEventRegisterImpl.
//
// libvirt accepts one implementation for the life of a process, and passes no pointer to it. So
// there is a global pointer to the current EventLoop (event_loop.cpp), and at most one EventLoop at
// a time. Without one, libvirt's requests fail.
#pragma once

#include <libvirt/libvirt.h>
#include <uv.h>

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "reactor/loop.h"
#include "reactor/timer.h"

namespace drivers::libvirt {

/// A number for the owner of libvirt's sockets, for example a connection. 0: no owner.
using Owner = std::uint64_t;

/// While this object lives, the sockets that libvirt opens in this thread belong to `owner`. During
/// a TLS handshake, libvirt does not watch the socket yet, so we find it by the address in `uri`.
class OwnSockets {
 public:
  OwnSockets(Owner owner, const std::string& uri);
  ~OwnSockets();
  /// True if new connections are allowed. They are not allowed after cut_all().
  bool allowed() const;
  OwnSockets(const OwnSockets&) = delete;
  OwnSockets& operator=(const OwnSockets&) = delete;
};

class EventLoop {
 public:
  /// Ignores SIGPIPE in the whole process.
  explicit EventLoop(reactor::Loop& loop);
  /// Call this on the loop's thread. Connections that are still open get no more events.
  ~EventLoop();
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;

  /// Runs all of libvirt's timeouts that have an interval of 0; they deliver queued events. Call
  /// this before you use the answer of a call, so that earlier events are handled first. Call it
  /// only on the loop's thread.
  void catch_up();

  /// Shuts down the sockets of `owner`, and kills its ssh. Every call that waits for one of them
  /// then ends with an error at once. Any thread may call this.
  void cut(Owner owner);
  /// Calls cut() if `owner` is still connecting. libvirt has no time limit for that.
  void cut_if_connecting(Owner owner);

  /// Shuts down all owned sockets, also those that are opened later. Call this before the driver is
  /// destroyed. False: a thread is still connecting; call this again.
  bool cut_all();

 private:
  friend struct Callbacks;
  friend class OwnSockets;

  struct Freed {
    virFreeCallback free = nullptr;
    void* opaque = nullptr;
  };
  struct Watch {
    int fd = -1;   ///< libvirt's descriptor, passed to its callback
    int own = -1;  ///< our duplicate, which libuv watches
    int events = 0;
    virEventHandleCallback call = nullptr;
    Freed opaque;
    Owner owner = 0;
    pid_t ssh = 0;  ///< the process at the other end of the socket; 0: the transport is not ssh
    void cut() const;
  };
  struct Timeout {
    int every_ms = -1;  ///< -1: off; 0: at once, again and again until libvirt changes it
    virEventTimeoutCallback call = nullptr;
    Freed opaque;
  };
  struct Request {
    enum class What { watch, timeout } what = What::watch;
    int id = 0;
    bool removed = false;  ///< false: added or changed
    int own = -1;          ///< if a watch was removed: the descriptor to close
    Freed freed;           ///< if removed: the data to free
  };
  struct Poll {
    uv_poll_t handle{};
    EventLoop* owner = nullptr;
    int id = 0;
  };

  // From any thread, under the mutex.
  int add_watch(int fd, int events, virEventHandleCallback call, Freed opaque);
  int update_watch(int id, int events);
  int remove_watch(int id);
  int add_timeout(int every_ms, virEventTimeoutCallback call, Freed opaque);
  int update_timeout(int id, int every_ms);
  int remove_timeout(int id);
  void request(Request request);
  void request_soon(Request request);
  void cut_handshakes(Owner owner);

  // On the loop.
  void begin_gathering();
  void end_gathering();
  void carry_out();
  void carry_out_watch(const Request& request);
  void carry_out_timeout(const Request& request);
  Poll* new_poll(int id, int own);
  void close_poll(int id);
  void ready(int id, int status, int events);
  void due(int id);

  reactor::Loop& loop_;
  uv_async_t* wake_;
  reactor::Timer gathered_;
  std::map<int, Poll*> polls_;            ///< by the watch's id; libuv's close callback frees them
  std::map<int, reactor::Timer> timers_;  ///< by the timeout's id

  // Under the mutex.
  std::map<int, Watch> watches_;
  std::map<int, Timeout> timeouts_;
  std::set<int> immediate_;  ///< the timeouts with an interval of 0
  std::vector<Request> requests_;
  int next_id_ = 1;
  bool cutting_all_ = false;
  bool is_gathering_ = false;  ///< gathered_ runs, and will carry the requests out
};

}  // namespace drivers::libvirt
