#include "drivers/libvirt/event_loop.h"

#include <fcntl.h>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <mutex>
#include <utility>

#include "drivers/net/reach.h"
#include "drivers/os/log.h"
#include "reactor/invariant.h"

namespace drivers::libvirt {

namespace {

using Address = std::string;  ///< a sockaddr, by its bytes

constexpr reactor::Duration kGatherFor{3};

std::mutex mutex;  // protects `the_loop`, its members "Under the mutex", and `connecting`
std::map<Owner, std::vector<Address>> connecting;  // the addresses that each owner connects to
EventLoop* the_loop = nullptr;                     // see event_loop.h
thread_local Owner owner_here;                     // see OwnSockets
thread_local bool ssh_here;                        // this thread connects by ssh

// Asks libuv for hang-ups only if libvirt wants them. Otherwise libvirt reads until end of file.
int to_uv(int events) {
  int out = 0;
  if ((events & VIR_EVENT_HANDLE_READABLE) != 0) out |= UV_READABLE;
  if ((events & VIR_EVENT_HANDLE_WRITABLE) != 0) out |= UV_WRITABLE;
  if ((events & VIR_EVENT_HANDLE_HANGUP) != 0) out |= UV_DISCONNECT;
  return out;
}

int to_libvirt(int status, int events) {
  if (status < 0) return VIR_EVENT_HANDLE_ERROR;
  int out = 0;
  if ((events & UV_READABLE) != 0) out |= VIR_EVENT_HANDLE_READABLE;
  if ((events & UV_WRITABLE) != 0) out |= VIR_EVENT_HANDLE_WRITABLE;
  if ((events & UV_DISCONNECT) != 0) out |= VIR_EVENT_HANDLE_HANGUP;
  return out;
}

template <class Handle>
void close_and_delete(Handle* holder) {
  holder->handle.data = holder;
  uv_close(reinterpret_cast<uv_handle_t*>(&holder->handle),
           [](uv_handle_t* h) { delete static_cast<Handle*>(h->data); });
}

Address address_of(const sockaddr* address, socklen_t size) {
  return {reinterpret_cast<const char*>(address), size};
}

// Resolves the host name as libvirt will do.
std::vector<Address> addresses_of(const std::string& uri) {
  std::vector<Address> out;
  const auto endpoint = net::endpoint_of(uri);
  addrinfo hints{}, *found = nullptr;
  hints.ai_socktype = SOCK_STREAM;
  if (!endpoint || getaddrinfo(endpoint->host.c_str(), endpoint->port.c_str(), &hints, &found) != 0)
    return out;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next)
    out.push_back(address_of(one->ai_addr, one->ai_addrlen));
  freeaddrinfo(found);
  return out;
}

/// The address to which a descriptor is connected, or for which a thread waits in connect(). Empty:
/// it is no such socket. The loop's own sockets never block, so an unanswered ping does not count.
Address peer_of(int fd) {
  sockaddr_storage peer{};
  socklen_t size = sizeof peer;
  auto* address = reinterpret_cast<sockaddr*>(&peer);
  if (getpeername(fd, address, &size) == 0) return address_of(address, size);
  if ((fcntl(fd, F_GETFL) & O_NONBLOCK) != 0) return {};
  // SO_PEERNAME answers before the peer does, but only for the exact size of the address.
  for (const std::size_t of_family : {sizeof(sockaddr_in6), sizeof(sockaddr_in)}) {
    size = static_cast<socklen_t>(of_family);
    if (getsockopt(fd, SOL_SOCKET, SO_PEERNAME, address, &size) == 0)
      return address_of(address, size);
  }
  return {};
}

/// The process that this thread started last. 0: there is none.
pid_t newest_child() {
  std::ifstream children{"/proc/thread-self/children"};
  pid_t newest = 0;
  for (pid_t child = 0; children >> child;)
    newest = child;
  return newest;
}

}  // namespace

OwnSockets::OwnSockets(Owner owner, const std::string& uri) {
  auto to = addresses_of(uri);
  const std::lock_guard lock{mutex};
  connecting[owner] = std::move(to);
  owner_here = owner;
  ssh_here = net::is_ssh(uri);
}
OwnSockets::~OwnSockets() {
  const std::lock_guard lock{mutex};
  connecting.erase(owner_here);
  owner_here = 0;
  ssh_here = false;
}

bool OwnSockets::allowed() const {
  const std::lock_guard lock{mutex};
  return the_loop != nullptr && !the_loop->cutting_all_;
}

// libvirt calls these functions, in any thread.
struct Callbacks {
  template <class Request>
  static int ask(Request what) {
    const std::lock_guard lock{mutex};
    return the_loop == nullptr ? -1 : what(*the_loop);
  }
  static int add_watch(int fd, int events, virEventHandleCallback call, void* opaque,
                       virFreeCallback free) {
    return ask([&](EventLoop& e) { return e.add_watch(fd, events, call, {free, opaque}); });
  }
  static void update_watch(int id, int events) {
    ask([&](EventLoop& e) { return e.update_watch(id, events); });
  }
  static int remove_watch(int id) {
    return ask([&](EventLoop& e) { return e.remove_watch(id); });
  }
  static int add_timeout(int every_ms, virEventTimeoutCallback call, void* opaque,
                         virFreeCallback free) {
    return ask([&](EventLoop& e) { return e.add_timeout(every_ms, call, {free, opaque}); });
  }
  static void update_timeout(int id, int every_ms) {
    ask([&](EventLoop& e) { return e.update_timeout(id, every_ms); });
  }
  static int remove_timeout(int id) {
    return ask([&](EventLoop& e) { return e.remove_timeout(id); });
  }
};

EventLoop::EventLoop(reactor::Loop& loop)
    : loop_(loop), wake_(new uv_async_t), gathered_(loop, [this] { end_gathering(); }) {
  std::signal(SIGPIPE, SIG_IGN);  // libvirt writes to sockets whose other end has gone
  wake_->data = this;
  const auto woken = [](uv_async_t* h) { static_cast<EventLoop*>(h->data)->begin_gathering(); };
  INVARIANT(uv_async_init(loop_.uv(), wake_, woken) == 0);
  {
    const std::lock_guard lock{mutex};
    INVARIANT(the_loop == nullptr);
    the_loop = this;
  }
  static std::once_flag once;
  std::call_once(once, [] {
    virEventRegisterImpl(Callbacks::add_watch, Callbacks::update_watch, Callbacks::remove_watch,
                         Callbacks::add_timeout, Callbacks::update_timeout,
                         Callbacks::remove_timeout);
  });
}

// A free callback of libvirt can remove more watches or timeouts, so repeat until none is queued.
EventLoop::~EventLoop() {
  for (bool left = true; left;) {
    carry_out();
    const std::lock_guard lock{mutex};
    left = !requests_.empty();
    if (!left) the_loop = nullptr;
  }
  for (const auto& [id, poll] : polls_)
    close_and_delete(poll);
  for (const auto& [id, watch] : watches_)
    close(watch.own);
  uv_close(reinterpret_cast<uv_handle_t*>(wake_),
           [](uv_handle_t* h) { delete reinterpret_cast<uv_async_t*>(h); });
}

void EventLoop::request(Request request) {
  requests_.push_back(request);
  uv_async_send(wake_);
}

// For each call to a host, libvirt stops its watch, restarts its keepalive, and starts the watch
// again. Waking the loop for each of these would cost half as much as the call itself. So after
// the loop has woken, it gathers such changes for a moment.
void EventLoop::request_soon(Request request) {
  requests_.push_back(request);
  if (!is_gathering_) uv_async_send(wake_);
}

void EventLoop::begin_gathering() {
  std::unique_lock lock{mutex};
  if (!std::exchange(is_gathering_, true)) gathered_.start(kGatherFor);
  lock.unlock();
  carry_out();
}

void EventLoop::end_gathering() {
  std::unique_lock lock{mutex};
  is_gathering_ = false;
  lock.unlock();
  carry_out();
}

int EventLoop::add_watch(int fd, int events, virEventHandleCallback call, Freed opaque) {
  const int own = fcntl(fd, F_DUPFD_CLOEXEC, 0);
  if (own < 0) return -1;
  const int id = next_id_++;
  const Watch watch{fd, own, events, call, opaque, owner_here, ssh_here ? newest_child() : 0};
  watches_.emplace(id, watch);
  if (cutting_all_ && owner_here != 0) watch.cut();
  request({.what = Request::What::watch, .id = id, .freed = {}});
  return id;
}

int EventLoop::update_watch(int id, int events) {
  const auto found = watches_.find(id);
  if (found == watches_.end()) return -1;
  found->second.events = events;
  request_soon({.what = Request::What::watch, .id = id, .freed = {}});
  return 0;
}

int EventLoop::remove_watch(int id) {
  const auto found = watches_.find(id);
  if (found == watches_.end()) return -1;
  const Watch watch = found->second;
  watches_.erase(found);
  request({Request::What::watch, id, true, watch.own, watch.opaque});
  return 0;
}

int EventLoop::add_timeout(int every_ms, virEventTimeoutCallback call, Freed opaque) {
  const int id = next_id_++;
  timeouts_.emplace(id, Timeout{every_ms, call, opaque});
  update_timeout(id, every_ms);
  return id;
}

int EventLoop::update_timeout(int id, int every_ms) {
  const auto found = timeouts_.find(id);
  if (found == timeouts_.end()) return -1;
  found->second.every_ms = every_ms;
  if (every_ms == 0)
    immediate_.insert(id);
  else
    immediate_.erase(id);
  const Request change{.what = Request::What::timeout, .id = id, .freed = {}};
  every_ms > kGatherFor.count() ? request_soon(change) : request(change);
  return 0;
}

int EventLoop::remove_timeout(int id) {
  const auto found = timeouts_.find(id);
  if (found == timeouts_.end()) return -1;
  const Freed opaque = found->second.opaque;
  timeouts_.erase(found);
  immediate_.erase(id);
  request({Request::What::timeout, id, true, -1, opaque});
  return 0;
}

void EventLoop::carry_out() {
  std::vector<Request> batch;
  {
    const std::lock_guard lock{mutex};
    batch.swap(requests_);
  }
  for (const Request& request : batch) {
    if (request.what == Request::What::watch)
      carry_out_watch(request);
    else
      carry_out_timeout(request);
    if (request.freed.free != nullptr) request.freed.free(request.freed.opaque);
  }
}

void EventLoop::carry_out_watch(const Request& request) {
  if (request.removed) {
    close_poll(request.id);
    close(request.own);
    return;
  }
  std::unique_lock lock{mutex};
  const auto found = watches_.find(request.id);
  if (found == watches_.end()) return;  // already removed; the queue has that request
  const int events = to_uv(found->second.events);
  const int own = found->second.own;
  lock.unlock();
  const auto known = polls_.find(request.id);
  Poll* poll = known == polls_.end() ? new_poll(request.id, own) : known->second;
  const auto call = [](uv_poll_t* h, int status, int ready_events) {
    const auto* ready_poll = static_cast<Poll*>(h->data);
    ready_poll->owner->ready(ready_poll->id, status, ready_events);
  };
  if (poll != nullptr && events == 0) uv_poll_stop(&poll->handle);
  if (poll != nullptr && events != 0) uv_poll_start(&poll->handle, events, call);
}

EventLoop::Poll* EventLoop::new_poll(int id, int own) {
  auto poll = std::make_unique<Poll>();
  const int status = uv_poll_init(loop_.uv(), &poll->handle, own);
  if (status != 0) {
    log::error("libvirt: cannot watch a descriptor: {}", uv_strerror(status));
    return nullptr;
  }
  poll->owner = this;
  poll->id = id;
  poll->handle.data = poll.get();
  return polls_.emplace(id, poll.release()).first->second;
}

void EventLoop::close_poll(int id) {
  const auto found = polls_.find(id);
  if (found == polls_.end()) return;
  close_and_delete(found->second);
  polls_.erase(found);
}

// Calls libvirt's callback without our mutex, to avoid a deadlock: the callback can take locks that
// other threads hold while they add a watch. If the watch is removed meanwhile, its data stays
// valid: this thread frees it later, in carry_out().
void EventLoop::ready(int id, int status, int events) {
  std::unique_lock lock{mutex};
  const auto found = watches_.find(id);
  if (found == watches_.end()) return;
  const Watch watch = found->second;
  lock.unlock();
  const int told = to_libvirt(status, events & to_uv(watch.events));
  if (told == 0) return carry_out();  // libvirt has changed the watch, and libuv must learn that
  watch.call(id, watch.fd, told, watch.opaque.opaque);
}

void EventLoop::carry_out_timeout(const Request& request) {
  if (request.removed) return void(timers_.erase(request.id));
  reactor::Timer& timer =
      timers_.try_emplace(request.id, loop_, [this, id = request.id] { due(id); }).first->second;
  int every_ms = -1;
  {
    const std::lock_guard lock{mutex};
    const auto found = timeouts_.find(request.id);
    if (found != timeouts_.end()) every_ms = found->second.every_ms;
  }
  if (every_ms < 0) return timer.stop();
  timer.start(reactor::Duration{every_ms}, reactor::Duration{std::max(every_ms, 1)});
}

void EventLoop::due(int id) {
  std::unique_lock lock{mutex};
  const auto found = timeouts_.find(id);
  if (found == timeouts_.end() || found->second.every_ms < 0) return;
  const Timeout timeout = found->second;
  lock.unlock();
  timeout.call(id, timeout.opaque.opaque);
}

void EventLoop::catch_up() {
  carry_out();
  std::unique_lock lock{mutex};
  const std::set<int> at_once = immediate_;
  lock.unlock();
  for (const int id : at_once)
    due(id);
}

// When the socket ends, libvirt reads ssh's error text until ssh has ended, and holds a lock that
// the loop needs. libvirt reaps ssh only after it has removed the watch, so the PID is still ssh's.
void EventLoop::Watch::cut() const {
  if (ssh > 0) kill(ssh, SIGKILL);
  shutdown(own, SHUT_RDWR);
}

void EventLoop::cut(Owner owner) {
  const std::lock_guard lock{mutex};
  for (const auto& [id, watch] : watches_)
    if (watch.owner == owner) watch.cut();
  cut_handshakes(owner);
}

void EventLoop::cut_if_connecting(Owner owner) {
  std::unique_lock lock{mutex};
  if (!connecting.contains(owner)) return;
  lock.unlock();
  cut(owner);
}

// libvirt waits two minutes for TCP's handshake, and for that of TLS without a limit. It does not
// register the socket before. So this searches our open descriptors for connections to the
// addresses of this host, and shuts them down.
void EventLoop::cut_handshakes(Owner owner) {
  const auto found = connecting.find(owner);
  if (found == connecting.end() || found->second.empty()) return;
  std::error_code none;
  for (const auto& entry : std::filesystem::directory_iterator{"/proc/self/fd", none}) {
    const int fd = std::atoi(entry.path().filename().c_str());
    if (std::ranges::count(found->second, peer_of(fd)) == 0) continue;
    const bool watched = std::ranges::any_of(watches_, [fd](const auto& watch) {
      return watch.second.fd == fd || watch.second.own == fd;
    });
    if (!watched) shutdown(fd, SHUT_RDWR);
  }
}

bool EventLoop::cut_all() {
  const std::lock_guard lock{mutex};
  cutting_all_ = true;
  for (const auto& [id, watch] : watches_)
    if (watch.owner != 0) watch.cut();
  for (const auto& [owner, addresses] : connecting)
    cut_handshakes(owner);
  return connecting.empty();
}

}  // namespace drivers::libvirt
