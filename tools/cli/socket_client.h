// The client of the controller's sockets. Blocks.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "actors/api/requests.h"
#include "reactor/fd.h"
#include "reactor/result.h"
#include "tools/base/command.h"

namespace tools::cli {

class SocketClient {
 public:
  /// Errors: unreachable (nobody listens there), refused (no permission). `timeout`: the time
  /// limit of each call; 0: none.
  static reactor::Result<SocketClient> connect(const std::string& path,
                                               std::chrono::seconds timeout = {});

  reactor::Result<reactor::Unit> send_line(const std::string& line);
  /// Errors: unreachable; refused or busy, with the controller's reason; malformed.
  template <class Request>
  reactor::Result<typename Request::Answer> ask(const Request& request) {
    const auto line = exchange(api::request_line(request));
    if (!line.ok()) return line.error();
    typename Request::Answer out;
    if (actors::from_json_text(line.value(), out)) return out;
    return reactor::Error{reactor::Errc::malformed,
                          "the controller's answer does not parse; restart it after an upgrade"};
  }
  /// Reads the next line, without its newline. None: the other side closed. Errors: unreachable.
  reactor::Result<std::optional<std::string>> read_line();

 private:
  explicit SocketClient(int fd) : socket_(fd) {}
  reactor::Result<std::string> exchange(const std::string& request);

  reactor::Fd socket_;
  std::string buffer_;
};

/// Connects, sends one request and returns the answer. Errors: those of SocketClient.
template <class Request>
reactor::Result<typename Request::Answer> ask(const std::string& socket, const Request& request,
                                              std::chrono::seconds timeout = {}) {
  auto connected = SocketClient::connect(socket, timeout);
  if (!connected.ok()) return connected.error();
  return std::move(connected).value().ask(request);
}

/// The path of the socket for commands, which is next to the tail socket.
std::string command_socket(const std::string& tail_socket);

}  // namespace tools::cli
