// Asks GnuTLS, the library with which QEMU encrypts, what this host's crypto policy allows.
//
// GnuTLS reads the policy when a process starts. So only a short-lived process gets current
// answers.
#pragma once

#include <optional>
#include <string>

#include "tools/agent/files.h"

namespace tools::agent {

struct TlsPolicy {
  bool tls12 = false, tls13 = false;
  bool rsa_key_exchange = false;  ///< only TLS 1.2 has it
};

/// The priority string that QEMU uses unless libvirt gives it another one.
std::string default_priority();

/// What is left of the host's policy with this priority string. Nothing, if the string is not
/// valid.
TlsPolicy policy_with(const std::string& priority);

/// Makes a handshake between a client and a server that use the files in this folder as QEMU does.
/// Returns the words of GnuTLS if it fails.
Failure try_handshake(const std::string& folder, const std::string& priority);

/// The text of the policy's files. It changes whenever the policy does, also in an old process.
std::string crypto_policy();

}  // namespace tools::agent
