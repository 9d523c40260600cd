// The certificate of the proxy (proxy.h), digests and random words.
//
// nemuri makes the certificate at its first start. No authority signs it. Instead, each agent's
// password ends with the certificate's digest, and the agent checks it. So a false server on the
// proxy's port cannot collect the passwords.
#pragma once

#include <openssl/types.h>

#include <memory>
#include <string>
#include <string_view>

#include "reactor/result.h"

namespace drivers::pki {

/// Returns the digest of the certificate in this file. If the file is missing, makes a certificate
/// and writes it there, with its key. Errors: refused, malformed.
reactor::Result<std::string> own_certificate(const std::string& path);

/// Gives that file a new key. The old key signs the new certificate, and is then gone. So an agent
/// that knows only an old digest can trust the new certificate. Errors: refused, malformed.
reactor::Result<reactor::Unit> replace_certificate(const std::string& path);

using TlsContext = std::shared_ptr<SSL_CTX>;

/// Returns the TLS settings of a server that uses the file of own_certificate(). Errors: malformed.
reactor::Result<TlsContext> tls_of_server(const std::string& path);

/// Returns the certificate's digest at the end of the password. Empty if the password is too short.
std::string certificate_in(const std::string& password);

/// SHA-256, as hex digits in lower case.
std::string digest_of(const X509& certificate);
std::string digest_of(std::string_view text);

/// The beginning of a public key's digest, which people can compare.
inline std::string fingerprint_of(std::string_view public_key) {
  constexpr std::size_t kDigits = 16;
  return digest_of(public_key).substr(0, kDigits);
}

std::string to_hex(const unsigned char* bytes, std::size_t size);
/// Random bytes from the kernel, as hex digits.
std::string random_hex(std::size_t bytes);

}  // namespace drivers::pki
