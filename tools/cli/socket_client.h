// The client of the tail socket, for commands. It sends a request and reads lines of JSON. Blocks.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "actors/base/json_text.h"
#include "reactor/fd.h"
#include "reactor/result.h"

namespace tools::cli {

class SocketClient {
 public:
  /// Errors: unreachable (nobody listens there), refused (no permission). `timeout`: the time
  /// limit of each call; 0: none.
  static reactor::Result<SocketClient> connect(const std::string& path,
                                               std::chrono::seconds timeout = {});

  reactor::Result<reactor::Unit> send_line(const std::string& line);
  /// Sends a request and reads its answer. `before` gets the lines of the tail that come first.
  /// They include those of a command's own turn. Errors: the same as for the function ask() below.
  reactor::Result<actors::Json> ask(const actors::Json& question,
                                    std::vector<actors::Json>* before = nullptr);
  /// Reads the next line, without its newline. None: the other side closed. Errors: unreachable.
  reactor::Result<std::optional<std::string>> read_line();

 private:
  explicit SocketClient(int fd) : socket_(fd) {}

  reactor::Fd socket_;
  std::string buffer_;
};

/// Connects, sends one request and returns the answer. Errors: unreachable,
/// refused (with the controller's reason), malformed (the request is not UTF-8).
reactor::Result<actors::Json> ask(const std::string& socket, const actors::Json& question);

/// Begins to read the tail, with the lines of the last `since_ms`. Errors: as connect().
reactor::Result<SocketClient> open_tail(const std::string& socket, std::int64_t since_ms = 0);

/// The path of the socket for commands, which is next to the tail socket.
std::string command_socket(const std::string& tail_socket);

}  // namespace tools::cli
