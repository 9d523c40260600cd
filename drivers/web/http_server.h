// A small web server in the loop, without threads.
//
// The server is read-only: it answers only GET and HEAD. A request must name this machine by its
// address or host name, so that no other web site can read it (DNS rebinding). At most kMaxClients
// are connected.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "reactor/budget.h"
#include "reactor/loop.h"
#include "reactor/result.h"
#include "reactor/timer.h"
#include "reactor/uv_handle.h"

struct MHD_Daemon;
struct MHD_Connection;

namespace drivers::web {

inline constexpr unsigned kMaxClients = 128;
/// A browser keeps up to six connections, and all viewers behind a proxy have one address.
inline constexpr unsigned kMaxOfOneAddress = 32;

enum class Status {
  later = 0,  ///< the page is being made; the request waits for HttpServer::ask_again()
  ok = 200,
  forbidden = 403,
  not_found = 404,
  not_allowed = 405,
  unavailable = 503
};

struct Page {
  static Page html(std::string_view text) {
    return {"text/html; charset=utf-8", std::string{text}};
  }
  static Page json(std::string text, Status status = Status::ok) {
    return {"application/json", std::move(text), status};
  }
  static Page metrics(std::string text) {
    return {"text/plain; version=0.0.4; charset=utf-8", std::move(text)};
  }
  static Page refusal(Status status, const std::string& why) {
    return {"text/plain; charset=utf-8", "nemuri: " + why + '\n', status};
  }
  static Page not_found() { return refusal(Status::not_found, "there is no such page"); }

  std::string type{};  ///< the Content-Type
  std::string text{};
  Status status = Status::ok;
  bool is_public = false;  ///< the pages of other servers may learn that this one exists
};

class HttpServer {
 public:
  /// Returns the page at `path`. Runs on the event loop.
  using Answer = std::function<Page(const std::string& path)>;

  /// `other_servers`: to which the pages may connect, too, such as "http://10.0.0.2:7380".
  HttpServer(reactor::Loop& loop, const std::vector<std::string>& other_servers, Answer answer);
  ~HttpServer();
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  /// Starts listening at HOST:PORT and returns the address, such as "127.0.0.1:7380". With port 0,
  /// the system chooses a free port.
  /// Errors: refused (the address is in use, or not one of this machine).
  reactor::Result<std::string> open(const std::string& listen);

  /// Calls `answer` again for each request that got Status::later.
  void ask_again();

 private:
  struct Calls;  ///< what libmicrohttpd calls

  void watch();
  void run();
  void run_soon(reactor::Duration delay);
  int serve(MHD_Connection* connection, const std::string& path);
  int send(MHD_Connection* connection, const Page& page) const;

  reactor::Loop& loop_;
  std::string policy_;  ///< the Content-Security-Policy
  Answer answer_;
  MHD_Daemon* daemon_ = nullptr;
  reactor::Owned<uv_poll_t> poll_;
  reactor::Timer timer_;
  reactor::Budget budget_;
  std::set<MHD_Connection*> suspended_;
};

/// Whether a request with this Host header was meant for this machine: an IP address, `localhost`,
/// or `machine` (the host name as the system reports it), also without its domain.
bool names_this_machine(std::string_view host, std::string_view machine);

}  // namespace drivers::web
