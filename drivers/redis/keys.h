// The names that nemuri uses in Redis: the keys of a pool, and the users of the hosts.
#pragma once

#include <string>
#include <string_view>

#include "actors/base/ids.h"

namespace drivers::redis {

/// The name of the host's user, and of the file with its secret.
inline std::string agent_user(const actors::HostId& host) {
  return "agent-" + host.text;
}

/// The user of a host that joins the pool.
inline constexpr const char* kNewcomer = "nemuri-newcomer";

/// The keys of one pool. Because of the braces, a Redis cluster keeps all of them on one node.
class Keys {
 public:
  explicit Keys(std::string_view pool) : prefix_("nemuri:{" + std::string{pool} + "}:") {}

  const std::string& prefix() const { return prefix_; }
  std::string stats(const actors::HostId& host) const { return prefix_ + "stats:" + host.text; }
  std::string replies(const actors::HostId& host) const { return prefix_ + "replies:" + host.text; }
  std::string journal() const { return prefix_ + "journal"; }
  std::string tail() const { return prefix_ + "tail"; }
  std::string lease() const { return prefix_ + "lease"; }
  std::string epoch() const { return prefix_ + "epoch"; }
  std::string leader() const { return prefix_ + "leader"; }
  std::string pool() const { return prefix_ + "pool"; }
  std::string host(const actors::HostId& host) const { return prefix_ + "host:" + host.text; }
  std::string commands(const actors::HostId& host) const {
    return prefix_ + "commands:" + host.text;
  }
  std::string wakes(const actors::HostId& host) const { return prefix_ + "wakes:" + host.text; }
  std::string holds() const { return prefix_ + "holds"; }
  std::string doorbell() const { return prefix_ + "doorbell"; }
  std::string proxies() const { return prefix_ + "proxies"; }
  std::string visitors(const std::string& proxy) const { return prefix_ + "visitors:" + proxy; }
  std::string controllers() const { return prefix_ + "controllers"; }
  std::string files() const { return prefix_ + "files"; }
  std::string energy() const { return prefix_ + "energy"; }
  std::string test() const { return prefix_ + "test"; }
  std::string histories() const { return prefix_ + "histories"; }
  std::string moves() const { return prefix_ + "moves"; }
  std::string join(const std::string& word) const { return prefix_ + "join:" + word; }
  std::string access_list() const { return prefix_ + "access"; }
  std::string access_revision() const { return access_list() + ":revision"; }
  std::string application() const { return prefix_ + "application"; }
  std::string certificate(const actors::HostId& host) const {
    return prefix_ + "certificate:" + host.text;
  }
  std::string definition(const std::string& vm) const { return prefix_ + "domain:" + vm; }
  std::string damaged(const std::string& row) const { return prefix_ + "damaged:" + row; }
  std::string snapshots() const { return prefix_ + "snapshots"; }
  std::string snapshots(const std::string& vm) const { return snapshots() + ":" + vm; }

 private:
  std::string prefix_;
};

}  // namespace drivers::redis
