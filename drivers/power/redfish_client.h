// One conversation with a BMC over Redfish. The client blocks: use a thread.
//
// The client logs out at its end, because a BMC allows only a few sessions. Every request goes to
// `url` of the settings: of a link or a redirect, the client uses only the path.
#pragma once

#include <chrono>
#include <optional>

#include "drivers/http/client.h"
#include "drivers/power/redfish.h"
#include "drivers/settings.h"

namespace drivers::power {

/// None: the BMC accepted the request.
std::optional<reactor::Error> fault_of(const reactor::Result<http::Answer>& result);
/// Turns outcome_unknown into unreachable, because a login or a read cannot change the host.
reactor::Error fault_of_a_look(reactor::Error error);

class RedfishClient {
 public:
  RedfishClient(const RedfishSettings& settings, http::Client& http, const std::stop_token& stop)
      : settings_(settings),
        stop_(stop),
        http_(http),
        system_(settings.system),
        deadline_(std::chrono::steady_clock::now() + settings.limit - logout_limit()) {}
  ~RedfishClient() { log_out(); }
  RedfishClient(const RedfishClient&) = delete;
  RedfishClient& operator=(const RedfishClient&) = delete;

  /// Opens a session, or falls back to Basic authentication. Never retries a refused password.
  std::optional<reactor::Error> log_in();
  /// Sends the password with each request instead of taking a session.
  std::optional<reactor::Error> log_in_without_session();
  /// True if the BMC may have checked the password for a session, and now gets it again by Basic.
  bool sends_password_again() const { return sends_password_again_; }
  /// Follows a few redirects within the BMC.
  reactor::Result<http::Answer> ask(http::Request::Method method, const std::string& path,
                                    const std::string& body = {});
  /// Reads the host. Without `system` in the settings, the host is the only system of the BMC.
  reactor::Result<redfish::System> look();
  /// The time until the deadline. Zero if a stop was requested.
  reactor::Duration time_left() const;

 private:
  std::optional<reactor::Error> take_session(const http::Answer& answer,
                                             const std::string& password);
  reactor::Result<redfish::Root> root();
  reactor::Result<std::string> find_system();
  reactor::Result<http::Answer> ask_once(http::Request::Method method, const std::string& path,
                                         const std::string& body);
  void log_out();
  reactor::Duration logout_limit() const { return settings_.limit / 10; }

  const RedfishSettings& settings_;
  const std::stop_token& stop_;
  http::Client& http_;
  std::string system_;  ///< path of the host; empty: not found yet
  std::optional<redfish::Root> root_;
  std::chrono::steady_clock::time_point deadline_;  ///< only the logout may end later
  std::string token_, session_;                     ///< token and path of the session
  http::Login login_;                               ///< for BMCs that give us no session
  bool sends_password_again_ = false;
};

}  // namespace drivers::power
