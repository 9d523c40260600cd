// The controller's side of a join (drivers/member.h). It also keeps a fresh certificate for each
// host in Redis, and the list of revoked ones. Hosts fetch both from there.
#pragma once

#include <filesystem>
#include <functional>

#include "actors/messages/input.h"
#include "drivers/config/config.h"
#include "drivers/config/members.h"
#include "drivers/pki/pki.h"
#include "drivers/redis/connection.h"
#include "drivers/redis/keys.h"

namespace tools::daemon {

/// None: the pool uses somebody else's certificates, or none.
std::optional<drivers::pki::Authority> authority_of(const std::string& state_dir);
/// Also makes the controller's own certificate. Errors: refused.
reactor::Result<reactor::Unit> create_authority(const std::string& state_dir,
                                                const std::string& pool);
/// Takes the password and the certificates away from a member. Errors: refused.
reactor::Result<reactor::Unit> lock_out(const std::string& state_dir, const std::string& host);

class Enrolment {
 public:
  using Joined = std::function<void(const actors::input::HostJoined&)>;

  /// `reload` reads the settings again, and so changes `config`. It is called whenever a member
  /// has been added or removed. `joined` is called once for each line that has admitted a host.
  Enrolment(reactor::Loop& loop, const drivers::redis::Endpoint& redis,
            const drivers::config::Loaded& config, std::function<void()> reload, Joined joined);

 private:
  void look();
  void follow_members();
  void publish_certificates();
  void answer(const drivers::Application& application, drivers::Invitation invitation);
  reactor::Result<reactor::Unit> admit(const std::string& host, drivers::Member member);
  std::optional<drivers::Welcome> welcome(const actors::HostConfig& host,
                                          const drivers::Member& member) const;
  const std::string& state_dir() const { return config_.drivers.state_dir; }

  const drivers::config::Loaded& config_;
  const drivers::redis::Keys keys_;
  std::function<void()> reload_;
  Joined joined_;
  drivers::config::Members members_;
  std::filesystem::file_time_type members_changed_;
  drivers::redis::Connection redis_;
  reactor::Timer looks_, renewals_;
};

}  // namespace tools::daemon
