#include "tools/agent/copier/tls_stream.h"

#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/err.h>

#include "drivers/net/channel.h"
#include "reactor/resolver.h"
#include "tools/agent/copier/failure.h"
#include "tools/agent/files.h"

namespace tools::copier {

namespace {

constexpr int kHandshakeSeconds = 10;

using Addresses = std::unique_ptr<addrinfo, void (*)(addrinfo*)>;

Addresses addresses_of(const std::string& address, std::int64_t port) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* list = nullptr;
  if (const int code = getaddrinfo(address.c_str(), std::to_string(port).c_str(), &hints, &list))
    throw std::runtime_error{fmt::format("cannot resolve {}: {}", address, gai_strerror(code))};
  return {list, freeaddrinfo};
}

// 0: no limit.
void limit_waits(const reactor::Fd& socket, int seconds) {
  const timeval limit{seconds, 0};
  for (const int option : {SO_RCVTIMEO, SO_SNDTIMEO})
    setsockopt(socket.get(), SOL_SOCKET, option, &limit, sizeof limit);
}

// A side is silent for long if all blocks are equal, so only TCP can tell that its host is gone.
void keep_alive(const reactor::Fd& socket) {
  constexpr int kOn = 1, kEverySeconds = 5, kProbes = 5;
  setsockopt(socket.get(), SOL_SOCKET, SO_KEEPALIVE, &kOn, sizeof kOn);
  for (const auto& [option, value] : {std::pair{TCP_NODELAY, kOn},
                                      {TCP_KEEPIDLE, kEverySeconds},
                                      {TCP_KEEPINTVL, kEverySeconds},
                                      {TCP_KEEPCNT, kProbes}})
    setsockopt(socket.get(), IPPROTO_TCP, option, &value, sizeof value);
}

void check_tls(bool has_worked, const char* what) {
  if (has_worked) return;
  const char* why = ERR_reason_error_string(ERR_get_error());
  ERR_clear_error();
  throw std::runtime_error{fmt::format("{}: {}", what, why ? why : "the connection has broken")};
}

// From qemu.conf, as `setup-host` reads it for the firewall.
std::int64_t qemu_setting(const std::string& key, std::int64_t otherwise) {
  std::string text = agent::text_of("/etc/libvirt/qemu.conf");
  std::ranges::replace(text, '=', ' ');
  return agent::value_of(text, key).value_or(otherwise);
}

}  // namespace

drivers::pki::TlsContext tls_of(Side side) {
  const std::string role = side == Side::source ? "client" : "server";
  auto out = value_or_throw(drivers::net::with_client_certificate(
      agent::path_of("/etc/pki/CA/cacert.pem"), agent::path_of("/etc/pki/CA/cacrl.pem"),
      agent::path_of("/etc/pki/libvirt/" + role + "cert.pem"),
      agent::path_of("/etc/pki/libvirt/private/" + role + "key.pem")));
  SSL_CTX_set_verify(out.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  SSL_CTX_set_min_proto_version(out.get(), TLS1_3_VERSION);
  SSL_CTX_set_num_tickets(out.get(), 0);  // one side never reads, so it would end with a reset
  SSL_CTX_set_read_ahead(out.get(), 1);
  return out;
}

// libvirt takes the lowest free port for QEMU, so this begins with the highest. A host's own name
// may mean a loopback address, so a name listens on all addresses.
std::pair<reactor::Fd, std::int64_t> listen_on(const std::string& address) {
  constexpr int kBacklog = 8;
  const std::int64_t first = qemu_setting("migration_port_min", 49'152);
  for (std::int64_t port = qemu_setting("migration_port_max", 49'215); port >= first; --port) {
    const Addresses own = addresses_of(reactor::is_address(address) ? address : "::", port);
    reactor::Fd out{socket(own->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    if (bind(out.get(), own->ai_addr, own->ai_addrlen) == 0 && listen(out.get(), kBacklog) == 0)
      return {std::move(out), port};
    check_call(errno == EADDRINUSE, "cannot listen on", address);
  }
  throw std::runtime_error{"all ports for migrations are taken"};
}

reactor::Fd connect_to(const std::string& address, std::int64_t port) {
  const Addresses target = addresses_of(address, port);
  reactor::Fd out{socket(target->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  limit_waits(out, kHandshakeSeconds);
  const bool is_connected = connect(out.get(), target->ai_addr, target->ai_addrlen) == 0;
  if (errno == EINPROGRESS) errno = ETIMEDOUT;
  check_call(is_connected, "cannot reach the copier at", address);
  return out;
}

TlsStream::TlsStream(reactor::Fd socket, SSL_CTX& context, Side side, const std::string& peer_name)
    : socket_(std::move(socket)), tls_(SSL_new(&context), SSL_free) {
  keep_alive(socket_);
  limit_waits(socket_, kHandshakeSeconds);
  check_tls(tls_ && SSL_set_ssl_method(tls_.get(), TLS_method()) == 1 && !peer_name.empty() &&
                SSL_set1_host(tls_.get(), peer_name.c_str()) == 1 &&
                SSL_set_fd(tls_.get(), socket_.get()) == 1,
            "cannot set up TLS");
  check_tls((side == Side::source ? SSL_connect : SSL_accept)(tls_.get()) == 1,
            "the TLS handshake with the other copier has failed");
  limit_waits(socket_, 0);
}

TlsStream TlsStream::accept(const reactor::Fd& listener, SSL_CTX& context,
                            const std::string& peer_name) {
  for (;;) {
    reactor::Fd socket{accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC)};
    check_call(socket.get() >= 0 || errno == ECONNABORTED, "cannot accept a connection");
    try {
      return {std::move(socket), context, Side::target, peer_name};
    } catch (const std::runtime_error& error) {
      fmt::print(stderr, "{}\n", error.what());
    }
  }
}

void TlsStream::read(std::span<std::byte> bytes) {
  for (std::size_t got = 0; !bytes.empty(); bytes = bytes.subspan(got))
    check_tls(SSL_read_ex(tls_.get(), bytes.data(), bytes.size(), &got) == 1,
              "cannot read from the other copier");
}

void TlsStream::write(std::span<const std::byte> bytes) {
  std::size_t written = 0;
  check_tls(SSL_write_ex(tls_.get(), bytes.data(), bytes.size(), &written) == 1,
            "cannot write to the other copier");
}

void TlsStream::derive_secret(std::span<std::byte> bytes) {
  constexpr std::string_view kLabel = "EXPERIMENTAL nemuri copier";
  check_tls(
      SSL_export_keying_material(tls_.get(), reinterpret_cast<unsigned char*>(bytes.data()),
                                 bytes.size(), kLabel.data(), kLabel.size(), nullptr, 0, 0) == 1,
      "cannot derive a key");
}

void TlsStream::cut() const {
  shutdown(socket_.get(), SHUT_RDWR);
}

}  // namespace tools::copier
