// How a host joins the pool. Source: design.md §5.
//
// 1. `nemuri host add` saves an Invitation in Redis, and prints a line with its token.
// 2. The host reads the invitation, and sends an Application until the invitation has a Welcome.
// 3. The controller checks the host's signature, and saves the Member in its state folder. It
//    writes the welcome so that only this host's key can read it.
// 4. The host sets itself up, and deletes the invitation. Until then it can repeat all of this.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "actors/base/json_text.h"

namespace drivers {

/// The name in the certificate that all QEMUs of a pool share. It has an authority of its own, so
/// that a guest that breaks into its QEMU gets no access to libvirt.
inline constexpr const char* kMigrationPeer = "migration.nemuri.invalid";

/// What a host has reported when it joined. An empty text: the host has no such thing.
struct Member {
  std::string address, migration_address;
  std::string mac, broadcast;  ///< of the network card that can wake it
  std::string bmc;             ///< the address of its BMC
  std::string public_key;      ///< PEM
  bool has_s3 = false;
  bool migration_tls = false;  ///< its QEMU can encrypt migrations without the known crash

  friend bool operator==(const Member&, const Member&) = default;
  static void fields(auto& archive, auto& self) {
    archive("address", self.address)("migration_address", self.migration_address);
    archive("mac", self.mac)("broadcast", self.broadcast)("bmc", self.bmc);
    archive("public_key", self.public_key)("has_s3", self.has_s3);
    archive("migration_tls", self.migration_tls);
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

struct Welcome {
  struct File {
    std::string name, text;
    static void fields(auto& archive, auto& self) { archive("name", self.name)("text", self.text); }
  };

  std::string secret;  ///< the password of the host's agent
  /// For /etc/nemuri/pki. Empty: the pool has no authority of its own.
  std::vector<File> files;
  std::string sleep;  ///< how the host will sleep, for people
  static void fields(auto& archive, auto& self) {
    archive("secret", self.secret)("files", self.files)("sleep", self.sleep);
  }
};

struct Invitation {
  std::string host;
  std::string address{};                   ///< empty: the host finds it out
  bool tls = false;                        ///< the pool has an authority of its own
  std::string public_key{};                ///< of the machine that has applied first
  std::optional<std::string> welcome{};    ///< a Welcome as JSON, sealed for that key
  std::optional<std::string> objection{};  ///< why the controller has not admitted it
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("address", self.address)("tls", self.tls);
    archive("public_key", self.public_key)("welcome", self.welcome)("objection", self.objection);
  }
};

}  // namespace drivers
