#include "tools/agent/migration_tls.h"

#include <cstdio>
#include <filesystem>

#include "actors/base/json.h"
#include "drivers/member.h"
#include "drivers/os/private_files.h"
#include "drivers/pki/certificate.h"
#include "drivers/pki/pki.h"
#include "tools/agent/files.h"
#include "tools/agent/tls_policy.h"

namespace tools::agent {

namespace {

using actors::ports::TlsKind;

// nemuri-renew.timer runs each hour. Renewals in between leave a young key alone.
constexpr std::chrono::minutes kYoungKey{30};
constexpr int kQemuCertificateDays = 365;  // a host may sleep for months; its issuer expires first

constexpr const char* kStamp = "qemu-stamp";  ///< the kind and the issuer of the present key
constexpr const char* kTestResult = "qemu-tls";

// `setup-host` writes the file `priority` when libvirt has restarted with the setting. Until then,
// and after a downgrade of libvirt, the setting has no effect.
std::string priority_of_qemu() {
  const std::string lens =
      read_file(path_of("/usr/share/augeas/lenses/libvirtd_qemu.aug")).value_or("");
  if (!lens.contains("migrate_tls_priority")) return default_priority();
  const std::string settings = read_file(path_of("/etc/libvirt/qemu.conf")).value_or("");
  for (const std::string_view key : {"migrate_tls_priority", "default_tls_priority"})
    for (std::string_view rest = settings; !rest.empty();) {
      std::string_view line = next_line(rest);
      line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
      const std::size_t first = line.find('"'), last = line.find('"', first + 1);
      const bool is_pending = line.ends_with("# set by nemuri") && !read_file(pki_file("priority"));
      if (line.starts_with(key) && last != std::string_view::npos && !is_pending)
        return std::string{line.substr(first + 1, last - first - 1)};
    }
  return default_priority();
}

TlsKind best_kind(const TlsPolicy& policy) {
  if (!policy.tls13) return TlsKind::tls12;
  const bool all_allow_rsa =
      policy.rsa_key_exchange && read_file(pki_file(drivers::kWithoutRsa)).value_or("").empty();
  return all_allow_rsa ? TlsKind::rsa : TlsKind::tls13;
}

bool is_young(const std::string& file) {
  std::error_code missing;
  const auto written = std::filesystem::last_write_time(file, missing);
  return !missing && abs(std::filesystem::file_time_type::clock::now() - written) < kYoungKey;
}

/// Empty: the issuer's key or certificate is damaged.
drivers::PkiFiles new_qemu_files(const drivers::pki::Authority& issuer, TlsKind kind) {
  const std::string key =
      kind == TlsKind::rsa ? drivers::pki::new_rsa_key() : drivers::pki::new_key();
  drivers::pki::Subject subject{
      "QEMU", {drivers::kMigrationPeer}, drivers::pki::public_key_in(key).value_or("")};
  const auto client = issuer.issue(subject, kQemuCertificateDays);
  if (kind == TlsKind::rsa) subject.key_usage = "keyEncipherment";
  const auto server = issuer.issue(subject, kQemuCertificateDays);
  if (!client || !server) return {};
  return {{"qemu-key.pem", key},
          {"qemu-client.pem", *client + issuer.certificate},
          {"qemu-server.pem", *server + issuer.certificate}};
}

// For `setup-host`. Empty: the host's policy has no TLS 1.2.
std::string priority_without_tls13() {
  std::string priority = default_priority() + ":-VERS-TLS1.3";
  return policy_with(priority).tls12 ? priority : "";
}

}  // namespace

// The stamp comes last, so that an interrupted call is repeated.
reactor::Result<reactor::Unit> renew_migration_keys() {
  using drivers::os::write_private_file;
  const auto certificate = read_file(pki_file(drivers::kQemuIssuer));
  if (!certificate) return reactor::Unit{};  // an older controller signs QEMU's certificates itself
  const TlsKind kind = best_kind(policy_with(priority_of_qemu()));
  const std::string stamp =
      std::string{actors::name_of(kind)} + ' ' + drivers::pki::digest_of(*certificate);
  if (read_file(pki_file(kStamp)) == stamp && is_young(pki_file(kStamp))) return reactor::Unit{};
  drivers::PkiFiles files =
      new_qemu_files({read_file(pki_file("key.pem")).value_or(""), *certificate}, kind);
  if (files.empty())
    return reactor::Error{reactor::Errc::refused,
                          pki_file(drivers::kQemuIssuer) + " or its key is damaged"};
  files.push_back({"wanted-priority", priority_without_tls13()});
  files.push_back({kStamp, stamp});
  std::remove(pki_file(kStamp).c_str());
  for (const auto& [name, text] : files)
    if (auto done = write_private_file(pki_file(name), text); !done.ok()) return done;
  return reactor::Unit{};
}

reactor::Result<reactor::Unit> test_migration_tls() {
  if (!has_migration_certificates()) return reactor::Unit{};
  const std::string priority = priority_of_qemu();
  const TlsPolicy policy = policy_with(priority);
  const actors::ports::MigrationTls result{
      .kind = read_file(pki_file(drivers::kQemuIssuer)) ? best_kind(policy) : TlsKind::rsa,
      .allows_rsa = policy.rsa_key_exchange,
      .fault = try_handshake(path_of("/etc/pki/qemu"), priority)};
  if (result.fault) std::printf("QEMU cannot encrypt migrations here: %s\n", result.fault->c_str());
  return drivers::os::write_private_file(pki_file(kTestResult), actors::json_text(result));
}

std::optional<actors::ports::MigrationTls> tested_migration_tls() {
  const auto text = read_file(pki_file(kTestResult));
  if (actors::ports::MigrationTls out; text && actors::from_json_text(*text, out)) return out;
  return std::nullopt;
}

bool has_migration_certificates() {
  return read_file(pki_file("installed")).value_or("").contains("/qemu/server-cert.pem");
}

}  // namespace tools::agent
