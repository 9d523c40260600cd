// A small web server in the loop, without threads: pages, and server-sent events.
//
// The server is read-only: it answers only GET and HEAD. A request must name this machine by its
// address or host name, so that no other web site can read it (DNS rebinding). At most kMaxClients
// are connected. A client that does not read its events loses them, and delays nothing else. If
// there are too many event listeners, the server takes the IP address with the most listeners, and
// closes its oldest one.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "reactor/budget.h"
#include "reactor/loop.h"
#include "reactor/result.h"
#include "reactor/timer.h"
#include "reactor/uv_handle.h"

struct MHD_Daemon;
struct MHD_Connection;

namespace drivers::web {

inline constexpr unsigned kMaxClients = 64;
inline constexpr unsigned kMaxOfOneAddress = 16;
/// Limits for event listeners. They are below those for connections, so that pages still load.
inline constexpr std::size_t kMaxListeners = 48, kMaxListenersOfOneAddress = 12;
inline constexpr std::size_t kMaxUnsent = 1UL << 20;  ///< bytes of events waiting per client

struct Page {
  std::string type;  ///< the Content-Type, such as "text/html; charset=utf-8"
  std::string text;
};

class HttpServer {
 public:
  /// Returns the page at `path`, or nullopt if there is none. Runs on the event loop.
  using Answer = std::function<std::optional<Page>(const std::string& path)>;

  /// `listen`: HOST:PORT. Events are at `events_path`.
  HttpServer(reactor::Loop& loop, std::string listen, std::string events_path, Answer answer);
  ~HttpServer();
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  /// Starts listening and returns the address, such as "127.0.0.1:7380". With port 0, the system
  /// chooses a free port.
  /// Errors: refused (the address is in use, or not one of this machine).
  reactor::Result<std::string> open();

  bool has_listeners() const { return !clients_.empty(); }
  /// Sends one event to all listeners. `data` must be one line.
  void publish(std::string_view event, std::string_view data);

 private:
  struct Client;
  struct Calls;  ///< what libmicrohttpd calls

  void watch();
  void run();
  void run_soon(reactor::Duration delay);
  int serve(MHD_Connection* connection, const std::string& path);
  int listen_to_events(MHD_Connection* connection);
  void make_room(const std::string& address);
  void end(Client& client);

  reactor::Loop& loop_;
  std::string listen_, events_path_;
  Answer answer_;
  MHD_Daemon* daemon_ = nullptr;
  reactor::Owned<uv_poll_t> poll_;
  reactor::Timer timer_;
  reactor::Budget budget_;
  std::list<Client> clients_;
};

/// Whether a request with this Host header was meant for this machine: an IP address, `localhost`,
/// or `machine` (the host name as the system reports it), also without its domain.
bool names_this_machine(std::string_view host, std::string_view machine);

}  // namespace drivers::web
