// Counts the energy of each host and network switch, by cause.
//
// Once a second, takes each host's power from its meter, or else estimates it from state and load.
// For comparison, also computes two imagined pools under the same load: one with all hosts awake,
// and one with as few hosts awake as the CPU load needs (the paper's ideal). Both use each host's
// idle power, which is learned from its meter.
#pragma once

#include <map>
#include <vector>

#include "actors/energy/ledger.h"
#include "actors/messages/change.h"
#include "actors/pool/pool.h"
#include "actors/ports/meter.h"
#include "actors/ports/power_model.h"

namespace actors {

class EnergyAccounts final : public ports::MeterListener {
 public:
  explicit EnergyAccounts(ports::PowerModel model) : model_(std::move(model)) {}

  /// Sets the default power model. Also forgets all meters, until they report again.
  void configure(ports::PowerModel model);
  /// This host has a model of its own from now on.
  void calibrate(const HostId& host, ports::PowerModel model) {
    accounts_[host.text].model = std::move(model);
  }
  void read(const ports::MeterReading& reading) override;

  /// Call it with each line of the tail, so that the moves are counted.
  void note(const Change& line);
  /// Call it once a second.
  void book(reactor::Instant now, const Pool& pool);

  /// Milliwatts of all hosts and switches whose power was known at the last call of book().
  struct Power {
    std::int64_t now = 0, all_awake = 0, ideal = 0;
  };
  const Power& power() const { return power_; }
  /// The power of one host; none: not known.
  std::optional<std::int64_t> power_of(const HostId& host) const;
  /// True if the host's power comes from its meter, not from an estimate.
  bool is_metered(const HostId& host) const;

  /// The state of a meter at the last call of book().
  struct Gauge {
    ports::MeterReading last;
    std::optional<reactor::Instant> heard_at{};  ///< when book() first saw `last`; none: not yet
    std::string refused{};  ///< why the reading does not count; empty: it counts
  };
  /// By the name of the host or switch.
  const std::map<std::string, Gauge>& meters() const { return meters_; }

  /// The energy of all hosts and switches since the beginning.
  ports::Joules sum() const;

  /// Returns the energy booked since the last call. `at`: the beginning of the minute.
  std::vector<ports::EnergyEntry> close(Duration at);
  /// Like close(), but for each VM: the energy that its CPU use adds to its hosts' idle power.
  std::vector<ports::EnergyEntry> close_vms(Duration at, const Pool& pool);

 private:
  struct HostAccount {
    HostAccount();

    Account used, all_awake, ideal;
    Duration metered{}, busy{}, waited{}, slept{};
    std::int64_t moves = 0;
    Kib swap_written{};
    std::optional<Kib> swap_total;  ///< of the host's record, at the last call of book()
    ports::Joules told;             ///< the energy that close() has already returned
    std::optional<ports::PowerModel> model;
    std::optional<std::int64_t> milliwatts;
    bool is_metered = false;           ///< `milliwatts` is what the meter said
    std::optional<std::int64_t> idle;  ///< idle power in milliwatts, learned from the meter
    std::int64_t weight = 0;           ///< total weight of the readings in `idle`

    ports::Joules sum() const;
  };
  /// A host and its load in the second that is being booked.
  struct Second {
    const Host& host;
    std::int64_t capacity, used;  ///< thousandths of a core
    std::int64_t ideal;  ///< load that it would have if as few hosts as possible were awake
  };

  void book(reactor::Instant now, const Second& second);
  void book_switch(reactor::Instant now, const std::string& name);
  void enter(reactor::Instant now, HostAccount& account, const Power& power, const Doing& doing);
  /// The meter's milliwatts, if they are plausible. `runs`: the target is on, so 0 W is wrong.
  std::optional<std::int64_t> measured(reactor::Instant now, const std::string& target, bool runs);
  const ports::PowerModel& model(const HostAccount& account) const {
    return account.model ? *account.model : model_;
  }
  /// What the load adds to the idle power.
  std::int64_t extra(const HostAccount& account, std::int64_t used, std::int64_t capacity) const;
  std::optional<std::int64_t> estimate(const HostAccount& account, const Second& second) const;
  void learn(reactor::Instant now, HostAccount& account, const Second& second) const;
  std::int64_t idle(const HostAccount& account) const {
    return account.idle.value_or(model(account).awake.front());
  }
  std::int64_t asleep(const HostAccount& account, const Host& host) const {
    return host.actor.profile().powers_off() ? model(account).off : model(account).asleep;
  }
  Doing doing(const HostAccount& account, const Second& second);

  ports::PowerModel model_;
  std::map<std::string, HostAccount> accounts_;
  std::map<std::string, Gauge> meters_;
  Power power_;
  std::vector<VmShare> shares_;
};

}  // namespace actors
