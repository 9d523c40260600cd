#include "drivers/power/secret.h"

#include <unistd.h>

#include <cstdlib>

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
  if (source.empty() || source.front() == '.' || source.find('/') != source.npos)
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

std::set<std::string> secrets_of(const HostPower& host) {
  std::set<std::string> out;
  const auto add = [&](const auto& method) {
    if constexpr (requires { method.password_file; }) out.insert(method.password_file);
    if constexpr (requires { method.secure_on_file; }) out.insert(method.secure_on_file);
  };
  for (const WakeMethodSettings& method : host.wake)
    std::visit(add, method);
  out.erase("");
  return out;
}

std::set<std::string> faults_of(const std::set<std::string>& sources) {
  std::set<std::string> out;
  for (const std::string& source : sources)
    if (const auto text = read_secret(source); !text.ok()) out.insert(text.error().detail);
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

std::set<std::string> faults_of_secrets(const HostPower& host) {
  return faults_of(secrets_of(host));
}

std::set<std::string> secret_files(const DriverSettings& settings) {
  std::set<std::string> sources;
  for (const auto& [name, host] : settings.wake.hosts)
    sources.merge(secrets_of(host));
  for (const MeterSettings& meter : settings.energy.meters)
    sources.insert(meter.password_file);
  std::erase_if(sources, [](const std::string& source) { return !source.starts_with('/'); });
  return sources;
}

std::set<std::string> faults_of_secret_files(const DriverSettings& settings) {
  return faults_of(secret_files(settings));
}

}  // namespace drivers::power
