// How a host joins the pool. Source: design.md §5.
//
// 1. `nemuri host add` saves an Invitation in Redis, and prints a line with its token.
// 2. The host reads the invitation, and sends an Application until the invitation has a Welcome.
// 3. The controller checks the host's signature, and saves the Member in its state folder. It
//    writes the welcome so that only this host's key can read it.
// 4. The host sets itself up, and deletes the invitation. Until then it can repeat all of this.
// 5. From then on, its agent follows the pool's AccessList.
//
// After `nemuri pool rotate-secrets`, the host's old password is the token of an invitation that
// has a Welcome already. So a host that slept gets the new secrets, and a thief of the password
// does not.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "actors/base/json_text.h"

namespace drivers {

/// The name in the certificate of each QEMU. These certificates have an authority of their own, so
/// that a guest that breaks into its QEMU gets no access to libvirt.
inline constexpr const char* kMigrationPeer = "migration.nemuri.invalid";

/// The certificate with which a host signs those of its QEMUs (tools/agent/migration_tls.h).
inline constexpr const char* kQemuIssuer = "qemu-issuer.pem";
/// The file of the access list with the hosts whose crypto policy forbids RSA key exchange.
inline constexpr const char* kWithoutRsa = "without-rsa";

/// What a host has reported when it joined. An empty text: the host has no such thing.
struct Member {
  std::string address, migration_address;
  std::string mac, broadcast;  ///< of the network card that can wake it
  std::string bmc;             ///< the address of its BMC
  std::string public_key;      ///< PEM
  std::string qemu_key;        ///< PEM; the first key of its QEMUs, which an older agent keeps
  bool has_s3 = false;

  friend bool operator==(const Member&, const Member&) = default;
  static void fields(auto& archive, auto& self) {
    archive("address", self.address)("migration_address", self.migration_address);
    archive("mac", self.mac)("broadcast", self.broadcast)("bmc", self.bmc);
    archive("public_key", self.public_key)("qemu_key", self.qemu_key)("has_s3", self.has_s3);
  }
};

struct Application {
  std::string token;
  Member member;
  std::string signature{};  ///< of signed_text(), by the member's key

  std::string signed_text() const { return "nemuri join " + token + actors::json_text(member); }
  static void fields(auto& archive, auto& self) {
    archive("token", self.token)("member", self.member)("signature", self.signature);
  }
};

/// A file for /etc/nemuri/pki on a host.
struct PkiFile {
  std::string name, text;
  static void fields(auto& archive, auto& self) { archive("name", self.name)("text", self.text); }
};
using PkiFiles = std::vector<PkiFile>;

/// Who may reach the libvirt and the QEMUs of a host. It is the same for all hosts, and no secret.
struct AccessList {
  /// Changes whenever the list does.
  std::string revision;
  /// The authorities and their lists of revoked keys, and four lists with an entry on each line:
  /// `controllers` and `hosts` have addresses, `names` has those of their certificates, and
  /// kWithoutRsa.
  PkiFiles files;
  static void fields(auto& archive, auto& self) {
    archive("revision", self.revision)("files", self.files);
  }
};

struct Welcome {
  std::string secret;     ///< the password of the host's agent
  PkiFiles certificates;  ///< of this host
  AccessList access;
  std::string sleep;  ///< how the host will sleep, for people
  static void fields(auto& archive, auto& self) {
    archive("secret", self.secret)("certificates", self.certificates)("access", self.access);
    archive("sleep", self.sleep);
  }
};

/// Of the token in a line of `nemuri host add`. A password is longer.
inline constexpr std::size_t kTokenLength = 96;

struct Invitation {
  std::string host;
  std::string address{};                   ///< empty: the host finds it out
  std::string public_key{};                ///< of the machine that has applied first
  std::optional<std::string> welcome{};    ///< a Welcome as JSON, sealed for that key
  std::optional<std::string> objection{};  ///< why the controller has not admitted it
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("address", self.address);
    archive("public_key", self.public_key)("welcome", self.welcome)("objection", self.objection);
  }
};

}  // namespace drivers
