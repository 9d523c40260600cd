// A stream of bytes to a Redis server, over a unix socket, TCP or TLS.
//
// The hiredis of Debian 12 has no TLS. So this class sends and receives the bytes on the libuv
// loop, and hiredis only parses the replies.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "drivers/redis/endpoint.h"
#include "reactor/loop.h"
#include "reactor/result.h"
#include "reactor/uv_handle.h"

namespace drivers::redis {

/// Receives the events of a Channel. The owner may destroy the channel inside these calls.
class ChannelOwner {
 public:
  virtual ~ChannelOwner() = default;
  virtual void received(std::string_view bytes) = 0;
  virtual void ended(const std::string& why) = 0;  ///< the connection failed or was closed
};

class Channel {
 public:
  explicit Channel(ChannelOwner& owner);
  ~Channel();
  Channel(const Channel&) = delete;
  Channel& operator=(const Channel&) = delete;

  /// Begins to connect. `address` is the IP address of the endpoint's host. With Trust::own, the
  /// server's certificate must have the digest `certificate`. Returns Errc::refused if it cannot
  /// even begin.
  reactor::Result<reactor::Unit> connect(reactor::Loop& loop, const Endpoint& endpoint,
                                         const std::string& address, std::string certificate);

  /// Sends the bytes now, or as soon as the channel is connected.
  void write(std::string_view bytes);

 private:
  class Tls;
  struct Connecting;
  struct Writing;

  static void read(uv_stream_t* stream, ssize_t size, const uv_buf_t* buffer);
  void connected(int status);
  void flush();
  void written(int status);
  void heard(std::string_view bytes);

  ChannelOwner& owner_;
  reactor::Owned<uv_tcp_t> tcp_;
  reactor::Owned<uv_pipe_t> pipe_;
  uv_stream_t* stream_ = nullptr;  ///< points to tcp_ or pipe_
  std::unique_ptr<Tls> tls_;
  std::string out_;   ///< bytes for the server
  bool busy_ = true;  ///< connecting, or writing
};

}  // namespace drivers::redis
