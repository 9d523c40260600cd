#include "drivers/redis/roster.h"

#include <algorithm>

#include "actors/base/json.h"
#include "drivers/redis/lease.h"

namespace drivers::redis {

namespace {

// KEYS: lease, version of the files, controllers. ARGV: name, report. Each report is saved behind
// Redis's time in seconds.
constexpr const char* kHeartbeat = R"(
local now = redis.call('TIME')[1]
redis.call('HSET', KEYS[3], ARGV[1], now .. ' ' .. ARGV[2])
local out = {redis.call('GET', KEYS[1]) or '', redis.call('GET', KEYS[2]) or ''}
local all = redis.call('HGETALL', KEYS[3])
for i = 1, #all, 2 do
  local at, report = string.match(all[i + 1], '^(%d+) (.*)')
  if at and math.abs(now - at) <= 3 then
    table.insert(out, report)
  else
    redis.call('HDEL', KEYS[3], all[i])
  end
end
return out)";

Roster roster_of(const std::vector<Value>& items) {
  Roster out{holder_of(items.at(0).text), items.at(1).text, {}};
  for (std::size_t i = 2; i < items.size(); ++i)
    if (Peer peer; actors::from_stored_text(items[i].text, peer)) out.peers.push_back(peer);
  std::ranges::sort(out.peers, {}, &Peer::name);
  return out;
}

}  // namespace

void send_heartbeat(Replication& redis, const Keys& keys, const Peer& self,
                    actors::ports::Done<Roster> done) {
  redis.write({"EVAL", std::string{kAllowOom} + kInMemory + kHeartbeat, "3", keys.lease(),
               keys.files(), keys.controllers(), self.name, actors::json_text(self)},
              [done = std::move(done)](const reactor::Result<Value>& reply) {
                reply.ok() ? done(roster_of(reply.value().items)) : done(reply.error());
              });
}

}  // namespace drivers::redis
