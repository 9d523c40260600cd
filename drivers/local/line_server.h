// The tail socket: a Unix socket that sends the lines of the tail and answers requests.
//
// Both sides write lines of JSON, so `socat - UNIX:PATH` is a client. New lines go out every 10 ms,
// from one log for all clients. A client that is too slow loses lines, and gets
// api::LostLines instead. A client that reads nothing for 30 s is disconnected.
//
// The server itself handles the requests of actors/api/protocol.h. All others go to the function
// `answer`, which returns one line.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <string>

#include "drivers/local/line_client.h"
#include "drivers/local/tail_log.h"
#include "drivers/os/listening_socket.h"
#include "reactor/loop.h"

namespace drivers::local {

/// If one more client connects, nemuri closes a client of the user who has the most. It prefers a
/// client that never sent a request.
inline constexpr std::size_t kMaxClients = 64;

class LineServer {
 public:
  struct Options {
    std::string path;
    std::string group;                               ///< empty: only our own user may connect
    std::size_t client_bytes = 4UL * 1024 * 1024;    ///< a longer backlog loses lines
    std::size_t history_bytes = 16UL * 1024 * 1024;  ///< at least client_bytes are kept
    reactor::Duration no_progress{30'000};  ///< a client that reads nothing for so long is closed
    std::size_t max_request_bytes = 4'096;
  };
  /// Answers a request with one line of JSON, without a newline at the end.
  using Answer = std::function<std::string(const std::string& request)>;

  LineServer(reactor::Loop& loop, Options options, Answer answer, Confirm confirm = {});
  /// Closes all clients and removes the socket's file.
  ~LineServer();
  LineServer(const LineServer&) = delete;
  LineServer& operator=(const LineServer&) = delete;

  /// Errors: refused (see bind_socket()).
  reactor::Result<reactor::Unit> open();

  /// Sends a line to all clients. It must contain no newline.
  void publish(std::string_view line);

  /// See TailLog::add_earlier().
  bool add_earlier(const std::string& lines, reactor::Instant at) {
    return log_.add_earlier(lines, at);
  }

  const TailLog& log() const { return log_; }
  std::size_t clients() const { return clients_.size(); }

 private:
  void accept();
  void make_room();
  void flush();

  reactor::Loop& loop_;
  Options options_;
  TailLog log_;
  reactor::Budget budget_;
  LineClient::Setting setting_;
  os::BoundSocket socket_;
  reactor::Owned<uv_pipe_t> listener_;
  reactor::Timer flush_;
  bool due_ = false;  ///< the timer flush_ is started
  std::list<std::unique_ptr<LineClient>> clients_;
};

}  // namespace drivers::local
