#include "tools/agent/controllers.h"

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
  const auto told = drivers::redis::parse_url(list);
  if (!given.ok() || !told.ok() || given.value().trust != drivers::redis::Trust::own) return given;
  drivers::redis::Endpoint out = std::move(given).value();
  out.servers = told.value().servers;
  return out;
}

// The file also has the value of agent.ini, so that a change there wins.
std::string saved_list(const AgentSettings& settings) {
  const std::string text = read_file(controllers_file(settings)).value_or("");
  std::string_view rest = text;
  const std::string_view list = next_word(rest);
  return next_word(rest) == settings.redis ? std::string{list} : "";
}

}  // namespace

reactor::Result<drivers::redis::Endpoint> known_controllers(const AgentSettings& settings) {
  return with_controllers(settings, saved_list(settings));
}

// A single controller may listen on 0.0.0.0, which is no address for us.
void Controllers::learn(drivers::redis::Connection& connection) {
  const drivers::redis::Endpoint& endpoint = connection.endpoint();
  if (!endpoint.unix_path.empty() || endpoint.trust != drivers::redis::Trust::own) return;
  connection.command({"GET", drivers::redis::Keys{settings_.pool}.proxies()},
                     [this, &connection](const auto& reply) {
                       if (!reply.ok()) return;
                       const std::string& said = reply.value().text;
                       const bool is_single = !said.contains(',');
                       const std::string list = is_single ? to_string(connection.server()) : said;
                       if (std::exchange(visited_, list) != list)
                         visit(connection.endpoint(), is_single ? "" : list);
                       const std::string saved = saved_list(settings_);
                       if (list == (saved.empty() ? settings_.redis : saved)) return;
                       drivers::log::info("the controllers of the pool are {}", said);
                       connection.set_servers(with_controllers(settings_, list).value().servers);
                       if (const auto written = drivers::os::write_private_file(
                               controllers_file(settings_), list + " " + settings_.redis);
                           !written.ok())
                         drivers::log::warn("this host will not know the standby after a boot: {}",
                                            written.error().detail);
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
