#include "drivers/redis/sentinels.h"

#include "drivers/redis/connection.h"

namespace drivers::redis {

std::vector<HostPort> failing_sentinels(const Endpoint& endpoint) {
  std::vector<HostPort> out;
  if (endpoint.master.empty()) return out;
  for (const HostPort& sentinel : endpoint.servers) {
    Endpoint alone = endpoint;
    alone.servers = {sentinel};
    alone.probe_key.clear();  // a master without replicas is not the Sentinel's fault
    if (!ask_once(std::move(alone), {"PING"}).ok()) out.push_back(sentinel);
  }
  return out;
}

}  // namespace drivers::redis
