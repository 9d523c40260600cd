#include "drivers/gateway/listener.h"

#include <sys/socket.h>

namespace drivers::gateway {

// listen() cannot fail for a Unix socket that is bound.
Listener::Listener(reactor::Loop& loop, const os::BoundSocket& socket, Accepted accepted)
    : socket_(socket), accepted_(std::move(accepted)) {
  listen(fd_.get(), SOMAXCONN);
  uv_poll_init(loop.uv(), arrivals_.get(), fd_.get());
  arrivals_->data = this;
  uv_poll_start(arrivals_.get(), UV_READABLE, [](uv_poll_t* handle, int, int) {
    const auto& self = *static_cast<Listener*>(handle->data);
    const int fd = accept4(self.fd_.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd >= 0) self.accepted_(fd);
  });
}

}  // namespace drivers::gateway
