#include "tools/agent/tls_policy.h"

#include <gnutls/gnutls.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <memory>
#include <span>
#include <type_traits>

#include "drivers/member.h"
#include "reactor/fd.h"

namespace tools::agent {

namespace {

template <class Handle>
using GnutlsOwned = std::unique_ptr<std::remove_pointer_t<Handle>, void (*)(Handle)>;

/// Null: the string is not valid, or leaves no cipher.
GnutlsOwned<gnutls_priority_t> parse_priority(const std::string& text) {
  gnutls_priority_t parsed = nullptr;
  const bool is_valid = gnutls_priority_init(&parsed, text.c_str(), nullptr) == GNUTLS_E_SUCCESS;
  return {is_valid ? parsed : nullptr, gnutls_priority_deinit};
}

bool is_listed(int (*list)(gnutls_priority_t, const unsigned**), gnutls_priority_t priority,
               unsigned wanted) {
  const unsigned* first = nullptr;
  const int count = list(priority, &first);
  return count > 0 &&
         std::ranges::count(std::span{first, static_cast<std::size_t>(count)}, wanted) > 0;
}

/// The client or the server of a handshake. Source: QEMU's crypto/tlscredsx509.c and tlssession.c.
class TlsEnd {
 public:
  TlsEnd(unsigned role, const reactor::Fd& socket) : is_server_(role == GNUTLS_SERVER) {
    gnutls_certificate_credentials_t credentials = nullptr;
    gnutls_session_t session = nullptr;
    check(gnutls_certificate_allocate_credentials(&credentials), "GnuTLS");
    check(gnutls_init(&session, role | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL), "GnuTLS");
    credentials_.reset(credentials);
    session_.reset(session);
    if (!failure_) gnutls_transport_set_int(session, socket.get());
  }

  void set_up(const std::string& folder, const std::string& priority) {
    if (failure_) return;
    constexpr auto kPem = GNUTLS_X509_FMT_PEM;
    const std::string own = folder + (is_server_ ? "/server" : "/client");
    const std::string certificate = own + "-cert.pem", key = own + "-key.pem";
    const std::string trusted = folder + "/ca-cert.pem", revoked = folder + "/ca-crl.pem";
    check(gnutls_certificate_set_x509_trust_file(credentials_.get(), trusted.c_str(), kPem),
          trusted);
    check(gnutls_certificate_set_x509_crl_file(credentials_.get(), revoked.c_str(), kPem), revoked);
    check(gnutls_certificate_set_x509_key_file(credentials_.get(), certificate.c_str(), key.c_str(),
                                               kPem),
          certificate);
    check(gnutls_priority_set_direct(session_.get(), priority.c_str(), nullptr), priority);
    check(gnutls_credentials_set(session_.get(), GNUTLS_CRD_CERTIFICATE, credentials_.get()),
          certificate);
    if (is_server_) gnutls_certificate_server_set_request(session_.get(), GNUTLS_CERT_REQUIRE);
    gnutls_session_set_verify_cert(session_.get(), is_server_ ? nullptr : drivers::kMigrationPeer,
                                   0);
  }

  /// Continues the handshake until it must wait for the other end.
  void advance() {
    if (failure_ || is_done_) return;
    const int code = gnutls_handshake(session_.get());
    is_done_ = code == GNUTLS_E_SUCCESS;
    if (code == GNUTLS_E_CERTIFICATE_VERIFICATION_ERROR)
      failure_ = why_untrusted();
    else if (gnutls_error_is_fatal(code) != 0)
      check(code, "the handshake");
  }

  bool is_done() const { return is_done_; }
  const Failure& failure() const { return failure_; }

 private:
  void check(int code, const std::string& subject) {
    if (code < 0 && !failure_) failure_ = subject + ": " + gnutls_strerror(code);
  }

  std::string why_untrusted() const {
    gnutls_datum_t text{};
    const unsigned status = gnutls_session_get_verify_cert_status(session_.get());
    if (gnutls_certificate_verification_status_print(status, GNUTLS_CRT_X509, &text, 0) < 0)
      return "the certificate is not trusted";
    const GnutlsOwned<void*> owned{text.data, gnutls_free};
    std::string out{reinterpret_cast<const char*>(text.data), text.size};
    return out.erase(out.find_last_not_of(' ') + 1);
  }

  const bool is_server_;
  GnutlsOwned<gnutls_certificate_credentials_t> credentials_{nullptr,
                                                             gnutls_certificate_free_credentials};
  GnutlsOwned<gnutls_session_t> session_{nullptr, gnutls_deinit};
  bool is_done_ = false;
  Failure failure_;
};

}  // namespace

// Systems with crypto-policies build QEMU with --tls-priority=@QEMU,SYSTEM. Others define neither
// keyword, and keep QEMU's default.
std::string default_priority() {
  constexpr const char* kOfTheSystem = "@QEMU,SYSTEM";
  return parse_priority(kOfTheSystem) ? kOfTheSystem : "NORMAL";
}

TlsPolicy policy_with(const std::string& priority) {
  const auto parsed = parse_priority(priority);
  if (!parsed) return {};
  const bool tls12 = is_listed(gnutls_priority_protocol_list, parsed.get(), GNUTLS_TLS1_2);
  return {
      .tls12 = tls12,
      .tls13 = is_listed(gnutls_priority_protocol_list, parsed.get(), GNUTLS_TLS1_3),
      .rsa_key_exchange = tls12 && is_listed(gnutls_priority_kx_list, parsed.get(), GNUTLS_KX_RSA)};
}

Failure try_handshake(const std::string& folder, const std::string& priority) {
  constexpr int kMaxRoundTrips = 8;
  std::array<int, 2> sockets{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, sockets.data()) != 0)
    return "cannot create a socket";
  const reactor::Fd client_socket{sockets[0]}, server_socket{sockets[1]};
  TlsEnd client{GNUTLS_CLIENT, client_socket}, server{GNUTLS_SERVER, server_socket};
  client.set_up(folder, priority);
  server.set_up(folder, priority);
  for (int trip = 0; trip < kMaxRoundTrips; ++trip) {
    for (TlsEnd* end : {&client, &server}) {
      end->advance();
      if (end->failure()) return end->failure();
    }
    if (client.is_done() && server.is_done()) return std::nullopt;
  }
  return "the handshake does not end";
}

std::string crypto_policy() {
  return read_file("/etc/gnutls/config").value_or("") +
         read_file("/etc/crypto-policies/back-ends/gnutls.config").value_or("");
}

}  // namespace tools::agent
