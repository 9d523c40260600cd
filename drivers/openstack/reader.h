// Puts together what Nova, Placement and Neutron know about the pool's hosts.
//
// A reading takes four requests, whatever the size of the cloud. Of the servers it reads only those
// that have changed, and what seldom changes is read once a minute.
#pragma once

#include "actors/ports/cloud.h"
#include "drivers/openstack/compute_service.h"

namespace drivers::openstack {

using actors::ports::Allocation;
using actors::ports::CloudHost;

class Reader {
 public:
  /// As Cloud::read(). Throws Failure; the next reading then repeats what is missing.
  actors::ports::CloudReading read(Api& api, const std::vector<HostId>& hosts);

 private:
  struct Server {
    std::string host, status, task;
    bool locked = false;
    Allocation size;
    std::optional<std::chrono::seconds> created;
  };
  struct Group {
    std::string id, policy;
    std::int64_t at_most = 1;
    std::size_t members = 0;
  };
  /// A host's resource provider in Placement.
  struct Provider {
    Allocation capacity, free;
    bool barred = false;
  };

  void read_servers(Api& api, bool all);
  void read_layout(Api& api);
  void read_groups(Api& api);
  std::optional<Provider> provider_of(const Json& summaries, const std::string& host) const;
  Allocation largest_flavor(const Allocation& capacity) const;
  actors::ports::CloudVm vm_of(const VmId& id, const Server& server) const;
  void add_servers(const std::map<std::string, CloudHost*>& hosts) const;
  std::vector<actors::ports::Creation> creations(
      const std::map<std::string, CloudHost*>& hosts) const;
  void check_for_leak(CloudHost& host);

  std::int64_t readings_ = 0;
  std::map<HostId, std::int64_t> unexplained_;  ///< readings in a row; see check_for_leak()
  bool groups_are_old_ = true;
  std::map<VmId, Server> servers_;
  std::string since_, newest_;  ///< the latest change of a server, in the last two readings
  std::map<VmId, Group> groups_;
  std::map<std::string, std::string> providers_, zones_;  ///< by Nova's name of the host
  std::vector<Allocation> flavors_;
};

}  // namespace drivers::openstack
