#include "drivers/power/secret.h"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <utility>

#include "reactor/fd.h"

namespace drivers::power {

namespace {

using reactor::Errc;
using reactor::Error;
using reactor::Result;

/// A file and the bits that its mode may not have.
struct Place {
  std::string path;
  mode_t forbidden;
};

Error refused(const std::string& path, const std::string& what) {
  return {Errc::refused, "secret " + path + ": " + what};
}

Result<Place> place_of(const std::string& source) {
  if (source.starts_with('/')) return Place{source, 0177};
  if (source.empty() || source.front() == '.' || source.contains('/'))
    return refused("'" + source + "'", "is neither an absolute path nor a name without a slash");
  const char* folder = std::getenv("CREDENTIALS_DIRECTORY");
  if (folder == nullptr || *folder != '/')
    return refused(source,
                   "has no slash, so it is one of systemd's, and there is no "
                   "$CREDENTIALS_DIRECTORY; use LoadCredential=, or an absolute path");
  return Place{std::string{folder} + "/" + source, 0137};
}

// Accepts one line, and removes its newline.
Result<std::string> line_of(const std::string& path, std::string text) {
  if (text.size() > kMaxSecretBytes)
    return refused(path, "is longer than " + std::to_string(kMaxSecretBytes) + " bytes");
  if (text.ends_with('\n')) text.pop_back();
  if (text.ends_with('\r')) text.pop_back();
  if (text.empty()) return refused(path, "is empty; expected one line");
  if (text.find_first_of(std::string_view{"\0\r\n", 3}) != text.npos)
    return refused(path, "has more than one line, or a zero byte; expected one line");
  return text;
}

/// Sources of secrets. The value is true if IPMI uses the secret.
using Secrets = std::map<std::string, bool>;

void add_secrets(const HostPower& host, Secrets& into) {
  for (const WakeMethodSettings& method : host.wake) {
    const bool is_ipmi = std::holds_alternative<IpmiSettings>(method);
    const auto add = [&](const auto& settings) {
      if constexpr (requires { settings.password_file; }) into[settings.password_file] |= is_ipmi;
      if constexpr (requires { settings.secure_on_file; })
        into.try_emplace(settings.secure_on_file);
    };
    std::visit(add, method);
  }
  into.erase("");
}

Secrets secrets_in_files(const DriverSettings& settings) {
  Secrets out{{settings.wake.bmc.password_file, true}};
  for (const auto& [name, host] : settings.wake.hosts)
    add_secrets(host, out);
  for (const MeterSettings& meter : settings.energy.meters)
    out.try_emplace(meter.password_file);
  std::erase_if(out, [](const auto& secret) { return !secret.first.starts_with('/'); });
  return out;
}

std::set<std::string> faults_of(const Secrets& secrets) {
  std::set<std::string> out;
  for (const auto& [source, is_ipmi] : secrets)
    if (const auto file = is_ipmi ? ipmi_password_file(source) : secret_file(source); !file.ok())
      out.insert(file.error().detail);
  return out;
}

}  // namespace

Result<std::string> read_secret(const std::string& source) {
  const auto place = place_of(source);
  if (!place.ok()) return place.error();
  const std::string& path = place.value().path;
  const auto file = reactor::read_secret_file(path, place.value().forbidden, kMaxSecretBytes + 3);
  if (!file.ok()) return refused(path, file.error().detail);
  if (const uid_t owner = file.value().owner; owner != 0 && owner != geteuid())
    return refused(path, "belongs to user " + std::to_string(owner) +
                             "; chown it to root or to the user that nemuri runs as");
  return line_of(path, file.value().text);
}

Result<std::string> secret_file(const std::string& source) {
  const auto text = read_secret(source);
  if (!text.ok()) return text.error();
  return place_of(source).value().path;
}

Result<std::string> ipmi_password_file(const std::string& source) {
  constexpr std::size_t kMaxBytes = 20;
  if (const auto password = read_secret(source);
      password.ok() && password.value().size() > kMaxBytes)
    return Error{Errc::refused,
                 "the password in " + source + " is too long; IPMI 2.0 takes at most 20 bytes"};
  return secret_file(source);
}

reactor::Duration next_hold(reactor::Duration last_hold, reactor::Duration since_last_refusal) {
  constexpr reactor::Duration kFirst = std::chrono::minutes{1}, kLongest = std::chrono::minutes{16};
  const bool is_in_a_row = since_last_refusal <= last_hold + kLongest;
  return is_in_a_row ? std::clamp(2 * last_hold, kFirst, kLongest) : kFirst;
}

Result<std::string> Password::read() {
  auto password = read_secret(source_);
  if (!password.ok()) return password;
  if (std::exchange(last_read_, password.value()) != password.value()) hold_ = {};
  if (std::chrono::steady_clock::now() - refused_at_ < hold_) return refusal_;
  return password;
}

Error Password::refused(Error why) {
  const auto now = std::chrono::steady_clock::now();
  hold_ = next_hold(hold_, std::chrono::ceil<reactor::Duration>(now - refused_at_));
  refused_at_ = now;
  refusal_ = why;
  return why;
}

std::set<std::string> faults_of_secrets(const HostPower& host) {
  Secrets secrets;
  add_secrets(host, secrets);
  return faults_of(secrets);
}

std::set<std::string> secret_files(const DriverSettings& settings) {
  std::set<std::string> out;
  for (const auto& [source, is_ipmi] : secrets_in_files(settings))
    out.insert(source);
  return out;
}

std::set<std::string> faults_of_secret_files(const DriverSettings& settings) {
  return faults_of(secrets_in_files(settings));
}

}  // namespace drivers::power
