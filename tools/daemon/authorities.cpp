#include "tools/daemon/authorities.h"

#include <algorithm>

#include "actors/base/json.h"
#include "drivers/config/members.h"
#include "drivers/os/private_files.h"
#include "drivers/redis/access.h"

namespace tools::daemon {

namespace pki = drivers::pki;
using drivers::config::kPki;
using drivers::config::revoked_keys;
using drivers::os::write_private_file;
using reactor::Result;
using reactor::Unit;

namespace {

constexpr int kHostCertificateDays = 365;

std::string prefix_of(Purpose purpose) {
  return purpose == Purpose::qemu ? "qemu-" : "";
}

std::string file_of(const std::string& state_dir, Purpose purpose, const char* name) {
  return state_dir + kPki + "/" + prefix_of(purpose) + name;
}

}  // namespace

std::optional<pki::Authority> authority_of(const std::string& state_dir, Purpose purpose) {
  const auto key = reactor::read_file(file_of(state_dir, purpose, "cakey.pem"));
  const auto certificate = reactor::read_file(file_of(state_dir, purpose, "cacert.pem"));
  if (!key.ok() || !certificate.ok()) return std::nullopt;
  return pki::Authority{key.value(), certificate.value()};
}

// The controller's certificate never expires, because its key lies beside that of the authority.
// The authority's certificate comes last, so that an interrupted call can be repeated.
Result<Unit> create_authority(const std::string& state_dir, Purpose purpose,
                              const std::string& pool) {
  const std::string key = pki::new_key();
  const std::string name = (prefix_of(purpose) + "nemuri " + pool).substr(0, 64);
  const pki::Authority authority{key, pki::self_signed(key, name)};
  drivers::PkiFiles files{{"cakey.pem", key}, {"cacert.pem", authority.certificate}};
  if (purpose == Purpose::libvirt) {
    const std::string own = pki::new_key();
    const pki::Subject controller{"nemuri controller", {}, pki::public_key_in(own).value()};
    files.insert(files.begin(),
                 {{"clientkey.pem", own},
                  {"clientcert.pem", authority.issue(controller, pki::kForEverDays).value()}});
  }
  auto done = drivers::os::make_private_folder(state_dir + kPki);
  for (const auto& [file, text] : files)
    if (done.ok()) done = write_private_file(file_of(state_dir, purpose, file.c_str()), text);
  return done;
}

std::string common_name(const std::string& host, const drivers::Member& member) {
  constexpr std::size_t kRoom = 47;  // X.509 allows 64 characters
  return host.substr(0, kRoom) + " " + pki::fingerprint_of(member.public_key);
}

// The host signs the certificates of its QEMUs itself (tools/agent/migration_tls.h). An agent of
// nemuri 1.0.0 cannot, so there are also two ready ones, of the kind `rsa`.
drivers::PkiFiles certificates_for(const std::string& state_dir, const std::string& host,
                                   const drivers::Member& member) {
  drivers::PkiFiles out;
  const auto add = [&](const char* file, Purpose purpose, const pki::Subject& subject) {
    if (const auto authority = authority_of(state_dir, purpose))
      if (const auto certificate = authority->issue(subject, kHostCertificateDays))
        out.push_back({file, *certificate});
  };
  const std::string name = common_name(host, member);
  add("cert.pem", Purpose::libvirt, {name, {member.address}, member.public_key});
  add(drivers::kQemuIssuer, Purpose::qemu,
      {.name = "issuer " + pki::fingerprint_of(member.public_key),
       .addresses = {},
       .public_key = member.public_key,
       .key_usage = "critical,keyCertSign",
       .is_issuer = true});
  pki::Subject qemu{name, {drivers::kMigrationPeer}, member.qemu_key, member.public_key};
  add("qemu-client.pem", Purpose::qemu, qemu);
  qemu.key_usage = "keyEncipherment";
  add("qemu-server.pem", Purpose::qemu, qemu);
  return out;
}

// Without Diffie-Hellman parameters, each arriving QEMU first searches for a prime.
drivers::PkiFiles files_of_authorities(const std::string& state_dir) {
  drivers::PkiFiles out{{"qemu-dh.pem", pki::dh_parameters()}};
  for (const Purpose purpose : {Purpose::libvirt, Purpose::qemu})
    if (const auto authority = authority_of(state_dir, purpose)) {
      out.push_back({prefix_of(purpose) + "ca.pem", authority->certificate});
      out.push_back({prefix_of(purpose) + "crl.pem",
                     authority->revoke(revoked_keys(state_dir)).value_or("")});
    }
  return out;
}

Result<Unit> lock_out(const std::string& state_dir, const std::string& host) {
  const auto members = drivers::config::read_members(state_dir);
  if (!members.ok()) return members.error();
  const std::string password = drivers::redis::password_file(state_dir, {host});
  std::remove(password.c_str());
  std::remove(drivers::redis::retired_file(password).c_str());
  std::vector<std::string> keys = revoked_keys(state_dir);
  const auto member = members.value().find(host);
  if (member == members.value().end() || std::ranges::count(keys, member->second.public_key) > 0)
    return Unit{};
  keys.push_back(member->second.public_key);
  auto done = drivers::os::make_private_folder(state_dir + kPki);
  if (!done.ok()) return done;
  return write_private_file(state_dir + drivers::config::kRevoked, actors::json_text(keys));
}

Result<Unit> write_revocation_list(const std::string& state_dir) {
  const auto authority = authority_of(state_dir, Purpose::libvirt);
  const auto list = authority ? authority->revoke(revoked_keys(state_dir)) : std::nullopt;
  if (!list) return Unit{};
  return write_private_file(file_of(state_dir, Purpose::libvirt, "cacrl.pem"), *list);
}

}  // namespace tools::daemon
