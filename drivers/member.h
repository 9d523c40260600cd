// How a host joins the pool. Source: design.md §5.
//
// 1. `nemuri host add` saves an Invitation in Redis, and prints a line with its token.
// 2. The host reads the invitation, and sends an Application until the invitation has a Welcome.
// 3. The controller saves the Member in its state folder, and writes the welcome.
// 4. The host sets itself up, and deletes the invitation. Until then it can repeat all of this.
#pragma once

#include <optional>
#include <string>

namespace drivers {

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
  static void fields(auto& archive, auto& self) {
    archive("token", self.token)("member", self.member);
  }
};

struct Welcome {
  std::string secret;                  ///< the password of the host's agent
  std::string authority, certificate;  ///< PEM; empty: the pool has no authority of its own
  std::string sleep;                   ///< how the host will sleep, for people
  static void fields(auto& archive, auto& self) {
    archive("secret", self.secret)("authority", self.authority);
    archive("certificate", self.certificate)("sleep", self.sleep);
  }
};

struct Invitation {
  std::string host;
  std::string address{};                   ///< empty: the host finds it out
  bool tls = false;                        ///< the pool has an authority of its own
  std::string public_key{};                ///< of the machine that has applied first
  std::optional<Welcome> welcome{};        ///< for that machine
  std::optional<std::string> objection{};  ///< why the controller has not admitted it
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("address", self.address)("tls", self.tls);
    archive("public_key", self.public_key)("welcome", self.welcome)("objection", self.objection);
  }
};

}  // namespace drivers
