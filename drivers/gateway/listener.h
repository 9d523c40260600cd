// Accepts the connections of a Unix socket on the loop.
#pragma once

#include <functional>

#include "drivers/os/listening_socket.h"
#include "reactor/fd.h"
#include "reactor/loop.h"
#include "reactor/uv_handle.h"

namespace drivers::gateway {

class Listener {
 public:
  /// Gets each new connection, which does not block, and becomes its owner.
  using Accepted = std::function<void(int fd)>;

  /// Takes the descriptor of `socket` over. The owner removes the socket's file.
  Listener(reactor::Loop& loop, const os::BoundSocket& socket, Accepted accepted);
  Listener(Listener&&) = delete;

  const os::BoundSocket& socket() const { return socket_; }

 private:
  os::BoundSocket socket_;
  reactor::Fd fd_{socket_.fd};
  Accepted accepted_;
  reactor::Owned<uv_poll_t> arrivals_{new uv_poll_t{}};
};

}  // namespace drivers::gateway
