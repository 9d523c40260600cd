// A stream of bytes between a Redis client and its server, over a unix socket, TCP or TLS.
//
// The hiredis of Debian 12 has no TLS. So this class sends and receives the bytes on the libuv
// loop, and hiredis only parses the replies.
#pragma once

#include <openssl/types.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "drivers/redis/endpoint.h"
#include "reactor/loop.h"
#include "reactor/result.h"
#include "reactor/uv_handle.h"

namespace drivers::redis {

/// The owner of a Channel may destroy it inside `received` and `ended`.
struct ChannelEvents {
  std::function<void(std::string_view)> received;     ///< with TLS, the text may be empty
  std::function<void(const std::string& why)> ended;  ///< the connection failed or was closed
  /// If set, says how many bytes to read now. With 0, the channel asks again in the next turn.
  std::function<std::size_t()> wanted{};
};

class Channel {
 public:
  explicit Channel(ChannelEvents events);
  ~Channel();
  Channel(const Channel&) = delete;
  Channel& operator=(const Channel&) = delete;

  /// Begins to connect. `address` is the IP address of `server`. With Trust::own, the
  /// server's certificate must have the digest `certificate`. Returns Errc::refused if it cannot
  /// even begin.
  reactor::Result<reactor::Unit> connect(reactor::Loop& loop, const Endpoint& endpoint,
                                         const HostPort& server, const std::string& address,
                                         std::string certificate);

  /// Becomes the owner of the TCP connection `fd`, and speaks TLS there as the server.
  void accept(reactor::Loop& loop, int fd, SSL_CTX& tls);

  /// Sends the bytes now, or as soon as the channel is connected.
  void write(std::string_view bytes);

  /// Stops reading from a connected channel, or continues.
  void set_reading(bool on);

  std::size_t bytes_received() const { return received_; }  ///< so far, before decryption
  std::size_t bytes_unsent() const { return out_.size(); }

 private:
  class Tls;
  struct Connecting;
  struct Writing;

  static void give_buffer(uv_handle_t* stream, std::size_t, uv_buf_t* buffer);
  static void read(uv_stream_t* stream, ssize_t size, const uv_buf_t* buffer);
  void make_tcp(reactor::Loop& loop);
  void connected(int status);
  void flush();
  void written(int status);
  void heard(std::string_view bytes);

  ChannelEvents events_;
  reactor::Owned<uv_tcp_t> tcp_;
  reactor::Owned<uv_pipe_t> pipe_;
  uv_stream_t* stream_ = nullptr;  ///< points to tcp_ or pipe_
  std::unique_ptr<Tls> tls_;
  std::string out_;  ///< bytes for the other side
  std::size_t received_ = 0;
  bool busy_ = true;  ///< connecting, or writing
};

}  // namespace drivers::redis
