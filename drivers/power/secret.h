// Reads the passwords of BMCs from their files.
//
// They are read for each use, so a new password needs no restart. They never appear in settings,
// arguments, logs or errors.
#pragma once

#include <chrono>
#include <set>
#include <string>

#include "drivers/settings.h"
#include "reactor/result.h"

namespace drivers::power {

inline constexpr std::size_t kMaxSecretBytes = 1024;  ///< bytes

/// `source`: an absolute path, or a name without a slash in $CREDENTIALS_DIRECTORY
/// (systemd.exec(5)). The file must have one line, mode 0600 or stricter, and belong to root or to
/// our user. A systemd credential may also have the group's read bit, because it has an ACL.
/// Errors: refused. The text says what to do, and never has the content.
reactor::Result<std::string> read_secret(const std::string& source);

/// Returns the path of the file after the same checks, for a program that reads it.
reactor::Result<std::string> secret_file(const std::string& source);
/// The same, but also refuses a password that is too long for IPMI.
reactor::Result<std::string> ipmi_password_file(const std::string& source);

/// How long a password is held back after a refusal. This is an exponential backoff, from one
/// minute to 16. `last_hold` is 0 for the first refusal.
reactor::Duration next_hold(reactor::Duration last_hold, reactor::Duration since_last_refusal);

/// The password of one device. Devices lock an account after a few failed logins, and then no
/// password wakes the host. So nemuri holds a password back after the device has refused it. A new
/// password in the file is sent at once.
class Password {
 public:
  explicit Password(std::string source) : source_(std::move(source)) {}

  /// Call this before each request. Errors: those of read_secret(), or the last refusal.
  reactor::Result<std::string> read();
  /// Notes that the device has refused what read() returned last. Returns `why`.
  reactor::Error refused(reactor::Error why);

 private:
  std::string source_, last_read_;
  reactor::Error refusal_{};  ///< of `last_read_`; counts only during the hold
  reactor::Duration hold_{};
  std::chrono::steady_clock::time_point refused_at_;
};

/// Returns an error text for each password file of this host that cannot be used.
std::set<std::string> faults_of_secrets(const HostPower& host);

/// The password files of `bmc`, and of all hosts and meters. Skips systemd's credentials, because
/// they exist only inside the service.
std::set<std::string> secret_files(const DriverSettings& settings);
/// Like faults_of_secrets(), for these files.
std::set<std::string> faults_of_secret_files(const DriverSettings& settings);

}  // namespace drivers::power
