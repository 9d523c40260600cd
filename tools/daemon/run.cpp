// nemuri run: the controller of one pool, until it is told to end.
#include "tools/daemon/run.h"

#include <unistd.h>

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "drivers/os/log.h"
#include "drivers/os/service.h"
#include "tools/base/find_pool.h"
#include "tools/base/load_config.h"
#include "tools/daemon/leader.h"
#include "tools/daemon/simulation_setup.h"
#include "tools/daemon/standby.h"
#include "tools/daemon/start_alerts.h"
#include "tools/daemon/state_folder.h"

namespace tools::daemon {

using drivers::config::Loaded;
using drivers::redis::Endpoint;
using drivers::redis::Holder;
using drivers::redis::Proxy;
using drivers::redis::Server;
using reactor::Result;
using reactor::Unit;

namespace {

drivers::redis::ServerSettings server_settings(const Loaded& config) {
  const drivers::RedisSettings& redis = config.drivers.redis;
  return {.state_dir = config.drivers.state_dir,
          .pool = config.settings.pool,
          .user = redis.user,
          .max_bytes = drivers::redis::memory_limit(redis, config.settings.hosts.size())};
}

Result<Endpoint> start(reactor::Loop& loop, Server& server) {
  std::optional<Result<Endpoint>> started;
  server.start([&](Result<Endpoint> result) {
    started.emplace(std::move(result));
    loop.stop();
  });
  while (!started)
    loop.run();
  return *std::move(started);
}

void stop(reactor::Loop& loop, Server& server) {
  bool stopped = false;
  server.stop([&] {
    stopped = true;
    loop.stop();
  });
  while (!stopped)
    loop.run();
}

/// What to run. `make_hosts` is called when Redis is ready.
struct Job {
  RunOptions options;
  Loaded config;
  std::function<std::unique_ptr<PoolHosts>(reactor::Loop&, const Loaded&, const Proxy*,
                                           actors::ports::Relay&)>
      make_hosts;
  std::optional<reactor::Duration> length;  ///< stop after this time; none: run until a signal
};

void leave_note(const Job& job) {
  const auto left =
      leave_pool_note(job.config, job.options.simulate.empty() ? job.options.config : "");
  if (job.options.simulate.empty()) keep_as_last_good(job.options.config, job.config);
  if (!left.ok()) drivers::log::warn("{}", left.error().detail);
}

/// Null: no agent connects to this controller. The agents of a simulation use a free port.
Result<std::unique_ptr<Proxy>> open_proxy(const Job& job, const Endpoint& redis) {
  using namespace drivers::redis;
  const drivers::DriverSettings& settings = job.config.drivers;
  ProxySettings proxy{{{"127.0.0.1", 0}}, Keys{job.config.settings.pool}, redis};
  if (job.options.simulate.empty()) {
    if (settings.redis.listen.empty()) return std::unique_ptr<Proxy>{};
    const auto listed = parse_url(settings.redis.listen);
    if (!listed.ok()) return listed.error();
    proxy.proxies = listed.value().servers;
  }
  auto credentials = read_credentials(settings.state_dir, host_names(job.config),
                                      settings.redis.url.empty() ? Missing::create : Missing::skip);
  if (!credentials.ok()) return credentials.error();
  return Proxy::open(std::move(proxy), std::move(credentials).value());
}

// Stops our Redis before anything is destroyed, because stop() runs the loop.
Result<Unit> end_run(reactor::Loop& loop, Server* server, Result<Unit> outcome) {
  if (server != nullptr) stop(loop, *server);
  return outcome;
}

Result<Unit> serve(reactor::Loop& loop, const Job& job, const Holder& holder, Server* server) {
  auto damage = repair_state_folder(job.config.drivers.state_dir);
  const auto redis =
      server != nullptr ? start(loop, *server)
                        : drivers::redis::endpoint_of(job.config.drivers, job.config.settings.pool);
  if (!redis.ok()) return redis.error();
  const auto proxy = open_proxy(job, redis.value());
  if (!proxy.ok()) return end_run(loop, server, proxy.error());
  Daemon daemon{loop,
                job.config,
                job.options.config,
                {holder, server, redis.value(), proxy.value().get(), std::move(damage)}};
  leave_note(job);
  actors::ports::Relay relay;
  const auto hosts = job.make_hosts(loop, job.config, proxy.value().get(), relay);
  loop.on_tick([&] { daemon.wake_all_if_redis_is_gone(hosts->wake()); });
  const auto may_lead = Standby::wait(loop, daemon, job.options.config);
  if (!may_lead.ok()) return end_run(loop, server, may_lead.error());
  if (!may_lead.value()) return end_run(loop, server, Unit{});
  Leader leader{loop, job.options, daemon, *hosts, relay};
  if (job.length) loop.after(*job.length, [&leader] { leader.wind_down(); });
  const auto opened = leader.open();
  if (opened.ok()) loop.run();
  return end_run(loop, server, opened);
}

Result<Unit> serve(const Job& job) {
  const auto holder = Holder::take(job.config.drivers.state_dir);
  if (!holder.ok()) return holder.error();
  reactor::Loop loop;
  std::optional<Server> server;
  if (job.config.drivers.redis.url.empty()) server.emplace(loop, server_settings(job.config));
  return serve(loop, job, holder.value(), server ? &*server : nullptr);
}

// If the state folder is locked, the pool has a controller.
int run(const Job& job) {
  const auto served = serve(job);
  if (served.ok()) return 0;
  fail("run", served.error().detail);
  if (served.error().code != reactor::Errc::locked) raise_down(job.config, served.error().detail);
  return kFailed;
}

// A faulty edit of conf.yaml may go unnoticed until the next power cut.
void raise_down_for_faults(const std::string& path) {
  const auto config = drivers::config::load_leniently(path);
  if (!config || config->drivers.alert.argv.empty()) return;
  if (!drivers::os::become_service_user(config->drivers.state_dir).ok()) return;
  const auto holder = Holder::take(config->drivers.state_dir);
  if (holder.ok() || holder.error().code != reactor::Errc::locked)
    raise_down(*config, path + " has faults; type `nemuri run --check`");
}

int check(const std::string& path, const Loaded& config) {
  std::set<std::string> faults = missing_rights(config.drivers);
  if (access(path.c_str(), R_OK) != 0)
    faults.insert(path + ": the user nemuri cannot read this file, or enter its folder");
  for (const std::string& fault : faults)
    fail("run", fault);
  if (!faults.empty() || !config.warnings.empty()) return kBadUsage;
  return std::printf("%s: no faults\n", path.c_str()) < 0 ? kFailed : 0;
}

int run_real(const RunOptions& options) {
  auto config = load_config_as_service(options.config);
  if (!config && !options.check) config = load_last_good(options.config);
  if (!config && !options.check) raise_down_for_faults(options.config);
  if (!config) return kBadUsage;
  if (options.dry_run) config->settings.dry_run = true;
  if (options.check) return check(options.config, *config);
  for (const std::string& fault : keep_unwakeable_awake(*config))
    drivers::log::warn("{}", fault);
  return run({.options = options,
              .config = *std::move(config),
              .make_hosts = [](auto& loop, const auto& with, const Proxy* /*proxy*/,
                               auto& relay) { return real_hosts(loop, with, relay); },
              .length = {}});
}

int run_simulated(const RunOptions& options) {
  const auto scenario = load_simulation(options);
  if (!scenario) return kBadUsage;
  const auto folder = StateFolder::open(options.state_dir);
  if (!folder.ok()) return fail("run", folder.error().detail);
  Loaded config;
  config.settings = scenario->settings;
  config.settings.dry_run = options.dry_run;
  config.drivers.state_dir = folder.value()->path();
  config.drivers.redis.url = options.redis;
  config.drivers.web_listen = "127.0.0.1:0";
  return run({.options = options,
              .config = std::move(config),
              .make_hosts =
                  [&](auto& loop, const auto& with, const Proxy* proxy, auto& relay) {
                    return simulated_hosts(loop, with, *scenario, proxy->address(), relay);
                  },
              .length = scenario->length});
}

}  // namespace

int run_controller(const RunOptions& options) {
  drivers::log::to_stderr("nemuri");
  drivers::os::allow_many_files();
  return options.simulate.empty() ? run_real(options) : run_simulated(options);
}

}  // namespace tools::daemon
