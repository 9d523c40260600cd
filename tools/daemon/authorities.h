// The pool's two certificate authorities, as files in the state folder. Source: security.md.
#pragma once

#include "drivers/member.h"
#include "drivers/pki/pki.h"
#include "reactor/result.h"

namespace tools::daemon {

/// See drivers::kMigrationPeer for why there are two.
enum class Purpose { libvirt, qemu };

/// None: the pool uses somebody else's certificates for this, or none.
std::optional<drivers::pki::Authority> authority_of(const std::string& state_dir, Purpose purpose);
/// Replaces an existing one. For libvirt, it also makes the controller's own certificate.
/// Errors: refused.
reactor::Result<reactor::Unit> create_authority(const std::string& state_dir, Purpose purpose,
                                                const std::string& pool);

/// The name in the host's certificates. It differs for another machine under the same name.
std::string common_name(const std::string& host, const drivers::Member& member);
/// New certificates for the libvirt and the QEMUs of this host. They last a year.
drivers::PkiFiles certificates_for(const std::string& state_dir, const std::string& host,
                                   const drivers::Member& member);
/// The certificates of the authorities, and their lists of revoked keys.
drivers::PkiFiles files_of_authorities(const std::string& state_dir);

/// Takes the password and the certificates away from a host. Errors: refused.
reactor::Result<reactor::Unit> lock_out(const std::string& state_dir, const std::string& host);
/// Writes the list that the controller's own connections check. Errors: refused.
reactor::Result<reactor::Unit> write_revocation_list(const std::string& state_dir);

}  // namespace tools::daemon
