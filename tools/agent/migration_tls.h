// The keys and certificates with which this host's QEMUs encrypt migrations.
//
// The problem: with TLS 1.3, GnuTLS renews its AES key after 32 GiB, and QEMU then crashes
// (libvirt.md §8). TLS 1.2 renews no key. But before libvirt 11.6, the only way to ask for it is
// the target's certificate: a server whose RSA key may not sign cannot speak TLS 1.3. That leaves
// RSA key exchange, which some crypto policies forbid, and whose key opens recorded migrations.
//
// So each host takes the first of these kinds (actors::ports::TlsKind) that it can have:
//
// 1. `tls12`: qemu.conf or the host's own policy rules TLS 1.3 out. `setup-host` sets that up.
// 2. `rsa`: all hosts of the pool allow RSA key exchange. The key is replaced each hour, so an
//    attacker who gets it can open only the migrations of that hour.
// 3. `tls13`: the controller keeps each migration away from the crash (may_crash_at_rekey()).
//
// The pool's authority for QEMU makes each host an issuer, and the host signs its own certificates.
// So new keys need no answer of the controller, and no key leaves the host. When the host is
// removed, the certificate of its issuer is revoked.
//
// A client certificate that may not sign also rules TLS 1.3 out, but GnuTLS then refuses to use it.
#pragma once

#include <optional>

#include "actors/ports/preflight.h"
#include "reactor/result.h"

namespace tools::agent {

/// Writes a new key and certificates into /etc/nemuri/pki if the present ones are old, are of the
/// wrong kind, or have another issuer. `setup-host access` gives them to QEMU. Errors: refused.
reactor::Result<reactor::Unit> renew_migration_keys();

/// Tries a handshake with the files that QEMU has, and saves the result. Errors: refused.
reactor::Result<reactor::Unit> test_migration_tls();

/// The result of the last test. None: there was none.
std::optional<actors::ports::MigrationTls> tested_migration_tls();

/// True if a join has given QEMU its certificates.
bool has_migration_certificates();

}  // namespace tools::agent
