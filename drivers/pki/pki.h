// Keys and X.509 certificates, all as PEM text. Keys are ECDSA P-256, except some for QEMU.
// Source: libvirt's kbase "TLS x509 certificate setup".
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace drivers::pki {

/// For a certificate that nobody renews.
inline constexpr int kForEverDays = 36'500;

std::string new_key();
std::string new_rsa_key();
bool is_private_key(const std::string& pem);
/// None: the text has neither a private key, a public key nor a certificate.
std::optional<std::string> public_key_in(const std::string& pem);
/// The certificate of an authority, signed by its own key.
std::string self_signed(const std::string& key, const std::string& name);

struct Subject {
  std::string name;
  std::vector<std::string> addresses;  ///< IP addresses or host names, at which others reach it
  std::string public_key;
  /// The certificate is revoked together with this public key. Empty: with `public_key`.
  std::string owner_key{};
  std::string key_usage{};  ///< as in OpenSSL's configuration; empty: any
  bool is_issuer = false;   ///< it may sign certificates, but none of further issuers
};

struct Authority {
  std::string key, certificate;

  /// A certificate for a client and a server. It is valid since yesterday, because clocks differ.
  /// None: the key or the certificate of either side is malformed.
  std::optional<std::string> issue(const Subject& subject, int days) const;
  /// A list that revokes all certificates that issue() has made for these public keys.
  std::optional<std::string> revoke(const std::vector<std::string>& public_keys) const;
};

/// The Diffie-Hellman group ffdhe2048 (RFC 7919).
std::string dh_parameters();

/// Proves that the text comes from the owner of this private key. Returns hex digits.
std::string signature_of(const std::string& text, const std::string& key);
bool is_signed_by(const std::string& text, const std::string& signature,
                  const std::string& public_key);

/// Encrypts a text for the owner of a key (CMS, RFC 5083). None: the key is malformed.
std::optional<std::string> seal(const std::string& text, const std::string& public_key);
/// None: the text is damaged, or was sealed for another key.
std::optional<std::string> unseal(const std::string& sealed, const std::string& key);

/// Negative: it has expired. None: the text has no certificate.
std::optional<int> days_left(const std::string& certificate);

}  // namespace drivers::pki
