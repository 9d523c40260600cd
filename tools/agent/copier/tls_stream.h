// A TCP connection between two copiers. Both prove themselves by the certificates with which their
// hosts' libvirts migrate. All functions block, and throw.
#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <span>

#include "drivers/pki/certificate.h"
#include "reactor/fd.h"

namespace tools::copier {

enum class Side { source, target };

/// Reads this host's key and certificates.
drivers::pki::TlsContext tls_of(Side side);

/// Listens on a free port of those that QEMU uses for migrations, so that firewalls let it pass.
std::pair<reactor::Fd, std::int64_t> listen_on(const std::string& address);
reactor::Fd connect_to(const std::string& address, std::int64_t port);

class TlsStream {
 public:
  /// Makes the handshake. `peer_name` must be in the certificate of the other side.
  TlsStream(reactor::Fd socket, SSL_CTX& context, Side side, const std::string& peer_name);
  /// Waits for a connection of that peer. Others are closed.
  static TlsStream accept(const reactor::Fd& listener, SSL_CTX& context,
                          const std::string& peer_name);

  void read(std::span<std::byte> bytes);
  void write(std::span<const std::byte> bytes);
  /// Fills `bytes` with a secret that only the two ends of this connection know.
  void derive_secret(std::span<std::byte> bytes);
  /// Ends a read or write of another thread.
  void cut() const;

 private:
  reactor::Fd socket_;
  std::unique_ptr<SSL, void (*)(SSL*)> tls_;
};

}  // namespace tools::copier
