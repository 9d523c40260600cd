// nemuri run: the controller of one pool, until it is told to end.
#include <unistd.h>

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "drivers/log.h"
#include "drivers/process/service.h"
#include "tools/commands/commands.h"
#include "tools/commands/find_pool.h"
#include "tools/commands/load_config.h"
#include "tools/commands/running.h"
#include "tools/commands/simulation_setup.h"

namespace commands {

using drivers::config::Loaded;
using drivers::redis::Endpoint;
using drivers::redis::Holder;
using drivers::redis::Server;
using reactor::Result;

namespace {

drivers::redis::ServerSettings server_settings(const Loaded& config) {
  const drivers::RedisSettings& redis = config.drivers.redis;
  return {.state_dir = config.drivers.state_dir,
          .pool = config.settings.pool,
          .user = redis.user,
          .listen = redis.listen,
          .hosts = host_names(config),
          .stream_bytes = 2 * redis.keep_bytes + redis.journal_bytes()};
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
  std::function<std::unique_ptr<PoolHosts>(reactor::Loop&, const Loaded&, const Endpoint&,
                                           actors::ports::Relay&)>
      make_hosts;
  std::optional<reactor::Duration> length;  ///< stop after this time; none: run until a signal
};

void leave_note(const Job& job) {
  const auto left =
      leave_pool_note(job.config, job.options.simulate.empty() ? job.options.config : "");
  if (!left.ok()) drivers::log::warn("{}", left.error().detail);
}

// Stops our Redis before `running` is destroyed, because stop() runs the loop, and the loop calls
// `running` in every turn.
int serve(reactor::Loop& loop, const Job& job, const Holder& holder, Server* server,
          const Result<Endpoint>& redis) {
  if (!redis.ok()) return fail("run", redis.error().detail);
  actors::ports::Relay relay;
  const auto hosts = job.make_hosts(loop, job.config, redis.value(), relay);
  Running running{loop, job.options, job.config, holder, server, redis.value(), *hosts, relay};
  if (job.length) loop.after(*job.length, [&running] { running.wind_down(); });
  const auto opened = running.open();
  if (opened.ok()) {
    leave_note(job);
    drivers::process::report_ready(loop);
    loop.run();
  }
  if (server) stop(loop, *server);
  return opened.ok() ? 0 : fail("run", opened.error().detail);
}

int serve_with_own_redis(reactor::Loop& loop, const Job& job, const Holder& holder) {
  Server server{loop, server_settings(job.config)};
  const Result<Endpoint> redis = start(loop, server);
  return serve(loop, job, holder, &server, redis);
}

int run(const Job& job) {
  auto holder = Holder::take(job.config.drivers.state_dir);
  if (!holder.ok()) return fail("run", holder.error().detail);
  reactor::Loop loop;
  if (job.config.drivers.redis.url.empty()) return serve_with_own_redis(loop, job, holder.value());
  const auto redis = drivers::redis::endpoint_of(job.config.drivers);
  return serve(loop, job, holder.value(), nullptr, redis);
}

int check(const std::string& path, const Loaded& config) {
  std::set<std::string> faults = missing_rights(config.drivers);
  if (access(path.c_str(), R_OK) != 0)
    faults.insert(path + ": the user nemuri cannot read this file, or enter its folder");
  for (const std::string& fault : faults)
    fail("run", fault);
  if (!faults.empty()) return kBadUsage;
  return std::printf("%s: no faults\n", path.c_str()) < 0 ? kFailed : 0;
}

int run_real(const RunOptions& options) {
  auto config = load_config_as_service(options.config);
  if (!config) return kBadUsage;
  if (options.dry_run) config->settings.dry_run = true;
  for (const auto& warning : config->warnings)
    drivers::log::warn("{}", to_text(warning, options.config));
  if (options.check) return check(options.config, *config);
  for (const std::string& fault : keep_unwakeable_awake(*config))
    drivers::log::warn("{}", fault);
  return run({.options = options,
              .config = *std::move(config),
              .make_hosts = [](auto& loop, const auto& with, const auto& /*redis*/,
                               auto& relay) { return real_hosts(loop, with, relay); },
              .length = {}});
}

int run_simulated(const RunOptions& options) {
  const auto scenario = load_simulation(options);
  if (!scenario) return kBadUsage;
  for (const auto& warning : scenario->warnings)
    drivers::log::warn("{}", to_text(warning, options.simulate));
  const auto folder = StateFolder::open(options.state_dir);
  if (!folder.ok()) return fail("run", folder.error().detail);
  Loaded config;
  config.settings = scenario->settings;
  config.settings.dry_run = options.dry_run;
  config.drivers.state_dir = folder.value()->path();
  config.drivers.web_listen = "127.0.0.1:0";
  return run({.options = options,
              .config = std::move(config),
              .make_hosts =
                  [&](auto& loop, const auto& with, const auto& redis, auto& relay) {
                    return simulated_hosts(loop, with, *scenario, redis, relay);
                  },
              .length = scenario->length});
}

}  // namespace

int run_controller(const RunOptions& options) {
  drivers::log::to_stderr("nemuri");
  drivers::process::allow_many_files();
  return options.simulate.empty() ? run_real(options) : run_simulated(options);
}

}  // namespace commands
