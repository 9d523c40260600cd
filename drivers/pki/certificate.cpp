#include "drivers/pki/certificate.h"

#include <fmt/ranges.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <sys/random.h>

#include <array>
#include <memory>

#include "drivers/os/private_files.h"
#include "drivers/pki/owned.h"
#include "drivers/pki/pki.h"
#include "reactor/invariant.h"

namespace drivers::pki {

namespace {

using reactor::Errc;
using reactor::Error;
using reactor::Result;

constexpr std::size_t kDigestLength = 64;

using Digest = std::array<unsigned char, EVP_MAX_MD_SIZE>;

// OpenSSL needs much time for a hello with long lists of signature algorithms.
int refuse_long_lists(SSL* ssl, int* /*alert*/, void* /*argument*/) {
  constexpr std::size_t kMax = 256;  // bytes; usual clients send about 50
  for (const unsigned list : std::array<unsigned, 2>{TLSEXT_TYPE_signature_algorithms,
                                                     TLSEXT_TYPE_signature_algorithms_cert}) {
    std::size_t size = 0;
    if (SSL_client_hello_get0_ext(ssl, list, nullptr, &size) == 1 && size > kMax)
      return SSL_CLIENT_HELLO_ERROR;
  }
  return SSL_CLIENT_HELLO_SUCCESS;
}

// This reads the message, because OpenSSL 3.2 has renumbered the values of SSL_get_state().
void refuse_key_update(int is_sent, int /*version*/, int type, const void* message,
                       std::size_t size, SSL* ssl, void* /*argument*/) {
  if (is_sent == 0 && type == SSL3_RT_HANDSHAKE && size > 0 &&
      *static_cast<const unsigned char*>(message) == SSL3_MT_KEY_UPDATE)
    SSL_set_shutdown(ssl, SSL_RECEIVED_SHUTDOWN);
}

Error no_certificate(const std::string& path) {
  return {Errc::malformed, path + ": no certificate; delete this file, and nemuri makes a new one"};
}

}  // namespace

Result<std::string> own_certificate(const std::string& path) {
  auto text = os::read_small_file(path);
  if (!text.ok()) return text;
  if (text.value().empty()) {
    const std::string key = new_key();
    text = key + self_signed(key, "nemuri");
    const auto written = os::write_private_file(path, text.value());
    if (!written.ok()) return written.error();
  }
  const Owned<BIO> file{
      BIO_new_mem_buf(text.value().data(), static_cast<int>(text.value().size()))};
  const Owned<X509> certificate{PEM_read_bio_X509(file.get(), nullptr, nullptr, nullptr)};
  if (certificate) return digest_of(*certificate);
  return no_certificate(path);
}

Result<reactor::Unit> replace_certificate(const std::string& path) {
  if (const auto digest = own_certificate(path); !digest.ok()) return digest.error();
  const auto old = os::read_small_file(path);
  if (!old.ok()) return old.error();
  const std::string key = new_key(), &text = old.value();
  const auto next =
      Authority{text, text}.issue({"nemuri", {}, public_key_in(key).value()}, kForEverDays);
  if (!next) return no_certificate(path);
  return os::write_private_file(path,
                                key + *next + text.substr(text.find("-----BEGIN CERT")) + "\n");
}

// Allows only one signature algorithm, small key-exchange groups, and no key updates. Otherwise a
// client could cause much work with few bytes.
Result<TlsContext> tls_of_server(const std::string& path) {
  TlsContext tls{SSL_CTX_new(TLS_server_method()), SSL_CTX_free};
  INVARIANT(tls);
  SSL_CTX_set_min_proto_version(tls.get(), TLS1_3_VERSION);
  SSL_CTX_set1_groups_list(tls.get(), "X25519:P-256");
  SSL_CTX_set1_sigalgs_list(tls.get(), "ecdsa_secp256r1_sha256");
  SSL_CTX_set_client_hello_cb(tls.get(), refuse_long_lists, nullptr);
  SSL_CTX_set_num_tickets(tls.get(), 0);
  SSL_CTX_set_msg_callback(tls.get(), refuse_key_update);
  if (SSL_CTX_use_certificate_chain_file(tls.get(), path.c_str()) != 1 ||
      SSL_CTX_use_PrivateKey_file(tls.get(), path.c_str(), SSL_FILETYPE_PEM) != 1)
    return no_certificate(path);
  return tls;
}

std::string certificate_in(const std::string& password) {
  if (password.size() <= kDigestLength) return {};
  return password.substr(password.size() - kDigestLength);
}

std::string digest_of(const X509& certificate) {
  Digest digest{};
  unsigned int size = 0;
  X509_digest(&certificate, EVP_sha256(), digest.data(), &size);
  return to_hex(digest.data(), size);
}

std::string digest_of(std::string_view text) {
  Digest digest{};
  unsigned int size = 0;
  const int done =
      EVP_Digest(text.data(), text.size(), digest.data(), &size, EVP_sha256(), nullptr);
  INVARIANT(done == 1);
  return to_hex(digest.data(), size);
}

std::string to_hex(const unsigned char* bytes, std::size_t size) {
  return fmt::format("{:02x}", fmt::join(bytes, bytes + size, ""));
}

std::string random_hex(std::size_t bytes) {
  std::array<unsigned char, 256> random{};
  INVARIANT(bytes <= random.size() &&
            getrandom(random.data(), bytes, 0) == static_cast<ssize_t>(bytes));
  return to_hex(random.data(), bytes);
}

}  // namespace drivers::pki
