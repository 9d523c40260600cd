// A stream of bytes over a unix socket, TCP or TLS.
//
// The hiredis of Debian 12 has no TLS, and libvirt's library passes on no raw calls. So this class
// sends and receives their bytes on the libuv loop.
#pragma once

#include <openssl/types.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "drivers/pki/certificate.h"
#include "reactor/loop.h"
#include "reactor/result.h"
#include "reactor/uv_handle.h"

namespace drivers::net {

/// The owner of a Channel may destroy it inside `received` and `ended`.
struct ChannelEvents {
  std::function<void(std::string_view)> received;     ///< with TLS, the text may be empty
  std::function<void(const std::string& why)> ended;  ///< the connection failed or was closed
  /// If set, says how many bytes to read now. With 0, the channel asks again in the next turn.
  std::function<std::size_t()> wanted{};
};

/// A server: either `unix_path`, or the rest.
struct Destination {
  std::string unix_path{};
  std::string name{}, address{};  ///< the name in its certificate, and its IP address
  int port = 0;
  pki::TlsContext tls{};  ///< null: plain TCP
};

/// These make a client's context. It trusts the system's authorities, or only the certificate with
/// this digest and its successors (pki::replace_certificate()).
pki::TlsContext trusting_the_system();
pki::TlsContext trusting_only(const std::string& digest);
/// For a client with a certificate of its own. All are PEM files; the list of `revoked` servers may
/// be missing. Errors: refused.
reactor::Result<pki::TlsContext> with_client_certificate(const std::string& authority,
                                                         const std::string& revoked,
                                                         const std::string& certificate,
                                                         const std::string& key);

class Channel {
 public:
  explicit Channel(ChannelEvents events);
  ~Channel();
  Channel(const Channel&) = delete;
  Channel& operator=(const Channel&) = delete;

  /// Begins to connect. Returns Errc::refused if it cannot even begin.
  reactor::Result<reactor::Unit> connect(reactor::Loop& loop, const Destination& server);

  /// Becomes the owner of the TCP connection `fd`, and speaks TLS there as the server.
  void accept(reactor::Loop& loop, int fd, SSL_CTX& tls);
  /// The same for a Unix socket, without TLS.
  void accept(reactor::Loop& loop, int fd);

  /// Sends the bytes now, or as soon as the channel is connected. With `more`, a large body can
  /// follow its header without a copy.
  void write(std::string bytes, std::string more = {});

  /// Stops reading from a connected channel, or continues.
  void set_reading(bool on);

  std::size_t bytes_received() const { return received_; }  ///< so far, before decryption
  std::size_t bytes_unsent() const { return bytes_unsent_; }
  bool is_writing() const { return busy_; }
  /// True while the server has not answered the first packet of TCP.
  bool is_connecting() const { return connecting_; }

 private:
  class Tls;
  struct Connecting;
  struct Writing;

  static void give_buffer(uv_handle_t* stream, std::size_t, uv_buf_t* buffer);
  static void read(uv_stream_t* stream, ssize_t size, const uv_buf_t* buffer);
  void make_pipe(reactor::Loop& loop);
  void make_tcp(reactor::Loop& loop);
  void connected(int status);
  void queue(std::string bytes);
  void flush();
  void written(int status);
  void heard(std::string_view bytes);

  ChannelEvents events_;
  reactor::Owned<uv_tcp_t> tcp_;
  reactor::Owned<uv_pipe_t> pipe_;
  uv_stream_t* stream_ = nullptr;  ///< points to tcp_ or pipe_
  std::unique_ptr<Tls> tls_;
  std::vector<std::string> out_;  ///< bytes for the other side
  std::size_t bytes_unsent_ = 0, received_ = 0;
  bool connecting_ = false;
  bool busy_ = true;  ///< connecting, or writing
};

}  // namespace drivers::net
