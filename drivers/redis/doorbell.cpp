#include "drivers/redis/doorbell.h"

namespace drivers::redis {

Words ring_doorbell(const Keys& keys, const actors::HostId& host) {
  return {"XADD", keys.doorbell(), "MAXLEN", "256", "*", "host", host.text};
}

Doorbell::Doorbell(reactor::Loop& loop, Connection& guide, const Keys& keys,
                   std::function<void(const actors::HostId&)> rang)
    : key_(keys.doorbell()),
      rang_(std::move(rang)),
      connection_(loop, guide.endpoint(), {[this] { listen("0"); }, {}}, std::random_device{}(),
                  Voice::silent) {
  guide.guide(connection_);
}

void Doorbell::listen(const std::string& after) {
  constexpr reactor::Duration kBlock{1'000};
  const auto heard = [this, after](const reactor::Result<Value>& streams) {
    if (!streams.ok()) return connection_.drop(streams.error().detail);
    if (streams.value().items.empty()) return listen(after);
    const auto entries = parse_entries(streams.value().items[0].items.at(1));
    if (!entries.ok() || entries.value().empty()) return connection_.drop("no entries");
    for (const Entry& entry : entries.value())
      rang_({entry.fields.at(0).second});
    listen(entries.value().back().id.text);
  };
  connection_.command({"XREAD", "BLOCK", std::to_string(kBlock.count()), "STREAMS", key_, after},
                      heard, kBlock);
}

}  // namespace drivers::redis
