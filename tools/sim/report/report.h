// The data that report.html shows: the figures of all runs, and one run of each mode second by
// second (recorder.h). It does not depend on how a run was made.
//
// A Recording holds only integers: CPU in millionths of a core, power in tenths of a watt.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace report {

struct Host {
  std::string name;
  std::string role;  ///< "warehouse", "server"
  std::int64_t capacity_mcores = 1'000;
};

struct Pool {
  std::vector<Host> hosts;
  std::vector<std::string> switches;
  std::vector<std::string> vms;
};

/// One value for each bucket of time. `low` and `high` are empty if a bucket is one second.
struct Track {
  std::vector<std::int32_t> low, mean, high;
};

/// What a VM used on a host in one bucket, as its mean over the whole bucket.
struct Share {
  std::int32_t bucket = 0;
  std::int32_t vm = 0, host = 0;  ///< indexes into Pool
  std::int32_t ucores = 0;
};

/// A migration from its call to its end, with or without success.
struct Move {
  std::int32_t vm = 0, source = 0, target = 0;
  std::int64_t from_s = 0, to_s = 0;
};

/// One run, second by second or, if it is long, in buckets. Hosts are in the order of Pool. Lists
/// are empty if their values are not known; for example, some modes have only sums and no hosts.
struct Recording {
  std::int64_t seconds = 0;
  std::int64_t bucket_s = 1;
  Track hosts_on;                  ///< number of hosts that are on, times 100
  Track deciwatts;                 ///< of all hosts and switches
  std::vector<Track> host_ucores;  ///< CPU use of each host, including its VMs
  std::vector<std::vector<std::int32_t>> host_deciwatts, switch_deciwatts;
  std::vector<Share> shares;  ///< sorted by bucket
  std::vector<Move> moves;
};

/// The figures of one run, by their names in summary.json. None: the figure has no meaning for this
/// run, such as saved_pct for the mode `none`.
using Figures = std::map<std::string, std::optional<double>>;

/// The 10th, 50th and 90th percentile of the runs.
struct Spread {
  double low = 0, median = 0, high = 0;
};

/// Published figures for this mode.
struct Reference {
  double energy_j = 0;
  std::optional<double> saved_pct, eliminated_pct;
};

/// A part of the energy, by what it was spent on (the ledger's causes: "vms", "idle", ...).
struct Booked {
  std::string cause;
  double energy_j = 0;
};

/// A policy with a migration mode, or a baseline.
struct Mode {
  std::string name;     ///< unique: "postcopy"
  std::string command;  ///< the command that repeats the run shown; empty for a baseline
  std::vector<Figures> runs;
  std::map<std::string, Spread> all;  ///< the spread of each figure over all runs
  std::optional<Reference> reference;
  std::optional<Recording> shown;
  std::vector<Booked> booked;  ///< energy of the run shown; none: not known
};

struct Report {
  std::string scenario, version;
  std::string command;    ///< the command that makes this whole report again
  std::int64_t seed = 0;  ///< of the runs shown
  std::string reference;  ///< where the modes' references come from: "the paper's Table IV"
  Pool pool;
  std::vector<Mode> modes;  ///< in the order of the table
};

}  // namespace report
