// Keeps the state folder of a standby equal to the leader's, through Redis.
//
// This covers the files that change while the pool runs: members, their passwords, revoked keys,
// kept definitions and the calls that hosts have missed. The leader writes what differs between its
// folder and Redis, and a standby does the opposite. So it does not matter for how long either was
// away.
//
// The key `files` has a version, which changes with each write. It is missing while Redis has only
// a part of the files. The hashes `files:digests` and `files:texts` have a field for each file.
#pragma once

#include <filesystem>
#include <map>
#include <set>
#include <utility>

#include "drivers/os/disk_queue.h"
#include "drivers/redis/connection.h"
#include "drivers/redis/keys.h"

namespace drivers::redis {

class Mirror {
 public:
  /// `lease_value`: see Holder.
  Mirror(reactor::Loop& loop, Connection& connection, os::DiskQueue& disk, const Keys& keys,
         std::string state_dir, std::string lease_value);

  // Call one of these again and again, with the version that Redis has now.
  /// Writes only while this controller holds the lease.
  void push(const std::string& version);
  void pull(const std::string& version);

  /// True if pull() has nothing to do.
  bool has(const std::string& version) const { return version.empty() || version == version_; }
  /// True if this controller wrote this version. Its folder may then be newer than Redis.
  bool wrote(const std::string& version) const;
  /// True if pull() has changed a member or a password since the last call.
  bool take_changed_hosts() { return std::exchange(changed_hosts_, false); }
  /// Why the last pull() could not write a file. Empty: it could.
  const std::string& fault() const { return fault_; }

 private:
  using Digests = std::map<std::string, std::string>;  ///< by path in the state folder
  struct Folder {
    std::filesystem::file_time_type changed{};
    reactor::Instant next_scan{};
    std::map<std::string, std::filesystem::file_time_type> files{};
  };

  bool scan();
  void scan(const std::string& name, Folder& folder);
  std::vector<std::string> differences() const;
  void read_digests(std::function<void(const std::string& version)> then);
  void write_some();
  void fetch_some(std::vector<std::string> paths, const std::string& version);
  /// No `text`: deletes the file.
  void save(const std::string& path, const std::optional<std::string>& text);

  reactor::Loop& loop_;
  Connection& connection_;
  os::DiskQueue& disk_;
  const Words keys_;  ///< version, digests, texts, lease
  const std::string state_dir_, lease_value_;
  std::map<std::string, Folder> folders_;
  Digests here_, there_;
  std::set<std::string> unsaved_;  ///< pull() could not write them, so push() leaves them alone
  std::optional<std::string> version_;  ///< of `there_`; none: not known
  bool busy_ = false, differs_ = true, changed_hosts_ = false;
  std::string fault_;
};

}  // namespace drivers::redis
