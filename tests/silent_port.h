// A port on loopback that drops the first packet of each connection, as a firewall does.
#pragma once

#include <arpa/inet.h>
#include <doctest/doctest.h>
#include <sys/socket.h>

#include "reactor/fd.h"

/// Linux drops a SYN while the queue of a listening socket is full, and one connection fills ours.
class SilentPort {
 public:
  SilentPort() {
    address_.sin_family = AF_INET;
    address_.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    auto* any = reinterpret_cast<sockaddr*>(&address_);
    socklen_t size = sizeof(address_);
    REQUIRE(bind(listener_.get(), any, size) == 0);
    REQUIRE(getsockname(listener_.get(), any, &size) == 0);
    REQUIRE(listen(listener_.get(), 0) == 0);
    REQUIRE(connect(first_.get(), any, size) == 0);
  }
  int number() const { return ntohs(address_.sin_port); }

 private:
  reactor::Fd listener_{socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  reactor::Fd first_{socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  sockaddr_in address_{};
};
