// Decides when an alert is sent (`alert.command`), when it is repeated, and when it ends.
//
// Alerts reads the changes of each turn, and the state of the hosts that a turn touches. Each alert
// is an effect of that turn, so the journal shows it. docs/alerts.md says when each alert begins
// and ends.
#pragma once

#include <map>

#include "actors/messages/change.h"
#include "actors/settings.h"

namespace actors {

struct Host;
struct Pool;
class RollingReboot;

class Alerts {
 public:
  /// Somebody else's migration may not converge. In this time, 1 Gbit/s carries 200 GiB.
  static constexpr std::chrono::minutes kLongMigration{30};

  /// Returns the alerts to send. Call it at the end of each turn.
  std::vector<Alert> on(reactor::Instant now, const AlertSettings& settings,
                        const std::vector<Change>& changes);
  /// Begins or ends the alerts about trouble that lasts on this host. Without `leads`, Redis is
  /// gone, or another controller leads.
  void watch(reactor::Instant now, const Pool& pool, const Host& host, bool leads);
  /// Begins or ends the alerts about a use, a command or somebody's migration that lasts too long.
  void watch_waits(reactor::Instant now, const Pool& pool);
  void watch_reboot(reactor::Instant now, const RollingReboot& reboot);
  /// `lacks_spare`: the pool cannot keep the room that `power.failover_hosts` asks for.
  void watch_spare(reactor::Instant now, const Settings& settings, bool lacks_spare);
  /// The host was removed from conf.yaml: ends its alerts.
  void dropped(const HostId& host);
  /// Alerts that were sent, and have not ended.
  std::vector<Alert> open() const;

  static void fields(auto& archive, auto& self) {
    archive("open", self.open_)("failures", self.failures_);
  }

 private:
  struct Open {
    Alert alert;
    reactor::Instant next{};  ///< when to send the alert next
    bool over = false;
    static void fields(auto& archive, auto& self) {
      archive("alert", self.alert)("next", self.next)("over", self.over);
    }
  };

  /// Migrations from one host that have failed in a row.
  struct Failures {
    std::int64_t count = 0;
    reactor::Instant last{};
    static void fields(auto& archive, auto& self) {
      archive("count", self.count)("last", self.last);
    }
  };

  /// Advances the alert to its next step. Returns true if the alert must be sent now.
  static bool take_step(reactor::Instant now, const AlertSettings& settings, Open& one);
  void take(reactor::Instant now, const AlertSettings& settings, const Change& change);
  void take_migration(reactor::Instant now, const Change& change);
  void count_failures(reactor::Instant now, const Change& change);
  void end_failures(const HostId& host, const std::string& why);
  void take_vm(reactor::Instant now, const Change& change);
  void take_host(reactor::Instant now, const Change& change);
  void take_pool(reactor::Instant now, const AlertSettings& settings, const Change& change);
  void raise(AlertKind kind, const Change& change, reactor::Instant now, reactor::Instant first);
  void raise_if_it_lasts(AlertKind kind, const Reason& why, reactor::Instant now, Duration after);
  bool is_open(AlertKind kind, const std::string& id) const;
  void clear(AlertKind kind, const std::string& id, const Reason& why);

  std::vector<Open> open_;  ///< oldest first; at most one of a kind for each VM, host or pool
  std::map<HostId, Failures> failures_;
};

/// The alert as JSON for `alert.command`, without a newline. `since` and `wall` count from 1970.
std::string alert_line(const Alert& alert, const std::string& pool, Duration since, Duration wall);

}  // namespace actors
