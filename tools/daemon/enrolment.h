// The controller's side of a join (drivers/member.h). It also keeps the access list in Redis, and
// fresh certificates for each host. Hosts fetch both from there.
#pragma once

#include <filesystem>
#include <functional>
#include <set>

#include "actors/messages/input.h"
#include "actors/pool/pool.h"
#include "drivers/config/config.h"
#include "drivers/config/members.h"
#include "drivers/os/disk_queue.h"
#include "drivers/redis/connection.h"
#include "drivers/redis/keys.h"

namespace tools::daemon {

class Enrolment {
 public:
  struct Events {
    /// Reads the settings again, and so changes `config`. Called whenever a member has been added,
    /// revoked or removed.
    std::function<void()> reload;
    /// Called once for each line that has admitted a host.
    std::function<void(const actors::input::HostJoined&)> joined;
  };

  /// `pool` tells what the agents report.
  Enrolment(reactor::Loop& loop, drivers::os::DiskQueue& disk,
            const drivers::redis::Endpoint& redis, const drivers::config::Loaded& config,
            std::function<const actors::Pool&()> pool, Events events);

 private:
  void connected();
  void look();
  void follow_members();
  void follow_pool();
  void offer_new_secrets();
  void renew_all();
  void publish_certificates(const std::string& host);
  void consider(const drivers::Application& application, const drivers::Invitation& invitation);
  reactor::Result<drivers::Member> checked(const std::string& host, drivers::Member member) const;
  void admit(const std::string& host, const drivers::Member& applicant,
             const drivers::os::DiskQueue::Done& done);
  void answer(const drivers::Application& application, drivers::Invitation invitation,
              const reactor::Result<reactor::Unit>& admitted);
  std::optional<std::string> welcome(const actors::HostConfig& host,
                                     const drivers::Member& member) const;
  const std::string& state_dir() const { return config_.drivers.state_dir; }

  drivers::os::DiskQueue& disk_;
  const drivers::config::Loaded& config_;
  const drivers::redis::Keys keys_;
  const std::function<const actors::Pool&()> pool_;
  const Events events_;
  drivers::config::Members members_;
  std::vector<std::string> revoked_;
  std::filesystem::file_time_type members_changed_, revoked_changed_;
  drivers::AccessList access_;                 ///< as in Redis
  std::set<std::string> due_;                  ///< hosts that need new certificates in Redis
  std::map<std::string, std::string> offers_;  ///< by host: the Invitation for its old passwords
  bool admitting_ = false;  ///< an application waits for the disk, so no other is taken
  drivers::redis::Connection redis_;
  reactor::Timer looks_, pool_looks_, renewals_;
};

}  // namespace tools::daemon
