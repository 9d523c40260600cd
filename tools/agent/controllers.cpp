#include "tools/agent/controllers.h"

#include <algorithm>
#include <utility>

#include "drivers/os/log.h"
#include "drivers/os/private_files.h"
#include "drivers/redis/keys.h"
#include "tools/agent/files.h"

namespace tools::agent {

namespace {

std::string controllers_file(const AgentSettings& settings) {
  return settings.state_dir + "/controllers";
}

reactor::Result<drivers::redis::Endpoint> with_controllers(const AgentSettings& settings,
                                                           const std::string& list) {
  auto given =
      drivers::redis::parse_url(settings.redis, settings.redis_user, settings.redis_password_file);
  const auto more = drivers::redis::parse_url(list);
  if (!given.ok() || !more.ok() || given.value().trust != drivers::redis::Trust::own) return given;
  drivers::redis::Endpoint out = std::move(given).value();
  for (const drivers::redis::HostPort& server : more.value().servers)
    if (std::ranges::count(out.servers, server) == 0) out.servers.push_back(server);
  return out;
}

}  // namespace

reactor::Result<drivers::redis::Endpoint> known_controllers(const AgentSettings& settings) {
  return with_controllers(settings, first_word(controllers_file(settings)));
}

// A single controller may listen on 0.0.0.0, which is no address for us.
void Controllers::learn(drivers::redis::Connection& connection) {
  const drivers::redis::Endpoint& endpoint = connection.endpoint();
  if (!endpoint.unix_path.empty() || endpoint.trust != drivers::redis::Trust::own) return;
  connection.command(
      {"GET", drivers::redis::Keys{settings_.pool}.proxies()},
      [this, &connection](const auto& reply) {
        if (!reply.ok()) return;
        const std::string& said = reply.value().text;
        const std::string list = said.find(',') == std::string::npos ? "" : said;
        if (std::exchange(visited_, list) != list) visit(connection.endpoint(), list);
        if (list == first_word(controllers_file(settings_))) return;
        drivers::log::info("the controllers of the pool are {}", said);
        connection.set_servers(with_controllers(settings_, list).value().servers);
        if (const auto saved = drivers::os::write_private_file(controllers_file(settings_), list);
            !saved.ok())
          drivers::log::warn("this host will not know the standby after a boot: {}",
                             saved.error().detail);
      });
}

// A connection must not be destroyed by its own event.
void Controllers::visit(drivers::redis::Endpoint endpoint, const std::string& list) {
  const auto end = [this] {
    loop_.post([this] { visits_.remove_if([](const auto& visit) { return visit.up(); }); });
  };
  visits_.clear();
  const auto all = drivers::redis::parse_url(list);
  if (!all.ok()) return;
  for (const drivers::redis::HostPort& server : all.value().servers) {
    endpoint.servers = {server};
    visits_.emplace_back(loop_, endpoint, drivers::redis::ConnectionEvents{end, {}},
                         std::random_device{}(), drivers::redis::Voice::silent);
  }
}

}  // namespace tools::agent
