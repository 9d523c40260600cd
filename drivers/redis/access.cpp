#include "drivers/redis/access.h"

#include <algorithm>
#include <iterator>
#include <sstream>

#include "drivers/os/log.h"
#include "drivers/os/private_files.h"
#include "drivers/redis/protocol.h"

namespace drivers::redis {

using actors::HostId;
using reactor::Errc;
using reactor::Result;

Result<std::string> own_secret(const std::string& state_dir, const std::string& name,
                               const std::string& certificate) {
  constexpr std::size_t kSecretBytes = 32;
  const std::string path = state_dir + kSecrets + "/" + name;
  auto kept = os::read_password(path);
  const bool missing = !kept.ok() && kept.error().code == Errc::unreachable;
  if (!missing && (!kept.ok() || kept.value().ends_with(certificate))) return kept;
  if (!missing)
    log::warn(
        "new password for {}, as Redis has another certificate: join this host again "
        "(nemuri host add)",
        name);
  const std::string secret = pki::random_hex(kSecretBytes) + certificate;
  auto written = os::make_private_folder(state_dir + kSecrets);
  if (written.ok()) written = os::write_private_file(path, secret + "\n");
  if (!written.ok()) return written.error();
  return secret;
}

Result<reactor::Unit> retire_secret(const std::string& path) {
  const auto secret = os::read_password(path);
  if (!secret.ok()) return reactor::Unit{};
  std::string all;
  for (const std::string& earlier : retired_secrets(path))
    all += earlier + "\n";
  auto written = os::write_private_file(retired_file(path), all + secret.value() + "\n");
  if (written.ok()) std::remove(path.c_str());
  return written;
}

std::vector<std::string> retired_secrets(const std::string& path) {
  const auto text = reactor::read_file(retired_file(path));
  std::istringstream words{text.ok() ? text.value() : ""};
  return {std::istream_iterator<std::string>{words}, {}};
}

Result<Credentials> read_credentials(const std::string& state_dir, const std::vector<HostId>& hosts,
                                     Missing missing) {
  if (const auto made = os::make_private_folder(state_dir + kSecrets); !made.ok())
    return made.error();
  const auto certificate = pki::own_certificate(state_dir + kCertificate);
  if (!certificate.ok()) return certificate.error();
  const auto tls = pki::tls_of_server(state_dir + kCertificate);
  if (!tls.ok()) return tls.error();
  Credentials out{tls.value(), certificate.value(), {}};
  for (const HostId& host : hosts) {
    const auto secret = missing == Missing::create
                            ? own_secret(state_dir, agent_user(host), certificate.value())
                            : os::read_password(password_file(state_dir, host));
    if (secret.ok()) out.digests.emplace(host, pki::digest_of(secret.value()));
    if (!secret.ok() && missing == Missing::create) return secret.error();
  }
  return out;
}

// With one list of keys for all commands, a host could replace its stream `stats:H` by a hash, and
// the controller's read of all streams would fail.
Rights Rights::of_host(const Keys& keys, const HostId& host) {
  return Rights{{{"XADD", keys.stats(host)},
                 {"XADD", keys.replies(host)},
                 {"HSET", keys.host(host)},
                 {"XREAD", keys.commands(host)},
                 {"XREVRANGE", keys.commands(host)},
                 {"GET", keys.certificate(host)},
                 {"GET", keys.access_list()},
                 {"GET", keys.access_revision()},
                 {"GET", keys.proxies()},
                 {"TIME", ""},
                 {"PING", ""}}};
}

Rights Rights::of_newcomer(const Keys& keys, const std::string& token,
                           const std::string& certificate) {
  if (!token.ends_with(certificate)) return Rights{{{"GET", keys.join(token)}, {"PING", ""}}};
  return Rights{{{"GET", keys.join(token)},
                 {"GETDEL", keys.join(token)},
                 {"SET", keys.application()},
                 {"PING", ""}}};
}

bool Rights::allow(const Words& command) const {
  if (!is_agent_command(command)) return false;
  const std::size_t place = command[0] == "XREAD" ? command.size() - 2 : 1;
  const std::string_view key = place < command.size() ? std::string_view{command[place]} : "";
  return std::ranges::any_of(allowed_, [&](const auto& right) {
    return right.first == command[0] && right.second == key;
  });
}

}  // namespace drivers::redis
