// Sends requests to a BMC over Redfish, and logs in for them. The client blocks: use a thread.
//
// It prefers a session, because some BMCs write each login into their log, and with Basic
// authentication each request is a login (github.com/mrlhansen/idrac_exporter/pull/137). Every
// request goes to `url` of the settings: of a link or a redirect, the client uses only the path.
#pragma once

#include <optional>

#include "drivers/http/client.h"
#include "drivers/power/bmc.h"
#include "drivers/power/redfish.h"
#include "drivers/power/secret.h"

namespace drivers::power {

/// None: the BMC accepted the request.
std::optional<reactor::Error> fault_of(const reactor::Result<http::Answer>& result);

class RedfishClient {
 public:
  explicit RedfishClient(RedfishSettings settings)
      : settings_(std::move(settings)), password_(settings_.password_file) {}

  /// Logs in first if necessary, and again if the BMC has ended the session. Follows a few
  /// redirects within the BMC. A refused login is an error, so no answer has the status 401. Only a
  /// request with a body can fail with outcome_unknown.
  reactor::Result<http::Answer> ask(const Deadline& deadline, http::Request::Method method,
                                    const std::string& path, const std::string& body = {});
  /// Reads the host. Without `system` in the settings, the host is the only system of the BMC.
  reactor::Result<redfish::System> look(const Deadline& deadline);

  bool has_session() const { return login_ && !login_->session.empty(); }
  /// Logs out, and forgets the BMC's paths and its kind of login.
  void start_over(const Deadline& deadline);

 private:
  struct Login {
    std::string password;
    std::string token{};      ///< empty: the BMC gives no session, so each request has the password
    std::string session{};    ///< the path for the logout; empty: there is none
    bool is_stopgap = false;  ///< the BMC was too busy for a session; the next request tries again
  };

  std::optional<reactor::Error> log_in(const Deadline& deadline, const std::string& password);
  void log_out(const Deadline& deadline);
  reactor::Result<redfish::Root> root(const Deadline& deadline);
  reactor::Result<std::string> find_system(const Deadline& deadline);
  /// Sends the request with the present login, and follows redirects.
  reactor::Result<http::Answer> send(const Deadline& deadline, http::Request::Method method,
                                     const std::string& path, const std::string& body = {});
  http::Request request_for(http::Request::Method method, const std::string& path,
                            const std::string& body) const;

  const RedfishSettings settings_;
  Password password_;
  /// Its connection stays open, because a TLS handshake costs a BMC much more than a reading.
  http::Client http_{{}};
  std::optional<redfish::Root> root_;
  std::string system_ = settings_.system;  ///< path of the host; empty: not found yet
  std::optional<Login> login_;
};

}  // namespace drivers::power
