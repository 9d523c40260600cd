#include "tools/commands/running.h"

#include <sys/stat.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "actors/ports/text.h"
#include "drivers/log.h"
#include "tools/commands/load_config.h"
#include "tools/commands/wall_clock.h"

namespace commands {

using drivers::config::Loaded;

namespace {

constexpr std::size_t kLongestFaults = 4'000;
constexpr reactor::Duration kLongestFarewell{60'000};  // longest wait for running migrations

drivers::local::LineServer::Options tail_options(const drivers::DriverSettings& settings) {
  const auto& tail = settings.tail;
  return {.path = settings.tail_socket(),
          .group = tail.group,
          .history_bytes = static_cast<std::size_t>(tail.history_bytes)};
}

drivers::local::LineServer::Options command_options(const drivers::DriverSettings& settings) {
  return {.path = settings.tail_socket() + drivers::kCommandSocketEnd,
          .group = settings.tail.operators,
          .history_bytes = 0,
          .longest_request = 1UL << 20};  // it may contain the definition of a VM
}

reactor::Duration utc_offset() {
  const std::time_t now = std::time(nullptr);
  tm parts{};
  localtime_r(&now, &parts);
  return std::chrono::seconds{parts.tm_gmtoff};
}

bool changes_policy(const actors::Settings& before, const actors::Settings& after) {
  std::map<actors::HostId, actors::Role> roles;
  for (const actors::HostConfig& host : before.hosts)
    roles.emplace(host.name, host.role);
  const auto has_other_role = [&](const actors::HostConfig& host) {
    return roles.contains(host.name) && roles.at(host.name) != host.role;
  };
  return before.policy != after.policy || std::ranges::any_of(after.hosts, has_other_role);
}

drivers::redis::StoreSettings store_settings(const Loaded& config,
                                             const drivers::redis::Holder& holder,
                                             drivers::redis::Endpoint redis) {
  return {.endpoint = std::move(redis),
          .keys = drivers::redis::Keys{config.settings.pool},
          .lease_value = holder.lease_value(),
          .redis = config.drivers.redis,
          .hosts = host_names(config),
          .window = config.settings.window};
}

}  // namespace

Running::Running(reactor::Loop& loop, RunOptions options, Loaded config,
                 const drivers::redis::Holder& holder, drivers::redis::Server* own_redis,
                 const drivers::redis::Endpoint& redis, PoolHosts& hosts,
                 actors::ports::Relay& relay)
    : loop_(loop),
      options_(std::move(options)),
      config_(std::move(config)),
      own_redis_(own_redis),
      tail_(loop, tail_options(config_.drivers),
            [this](const auto& request) { return requests_.answer(request, false); }),
      commands_(loop, command_options(config_.drivers),
                [this](const auto& request) {
                  const auto answer = recover_.answer(request);
                  return answer ? *answer : requests_.answer(request, true);
                }),
      hosts_(hosts),
      relay_(relay),
      stream_(loop, store_settings(config_, holder, redis), relay_),
      alert_(loop, config_.drivers.alert),
      controller_(loop, {hosts_.hypervisor(), hosts_.wake(), stream_, stream_}, setup()),
      recover_(loop, controller_, {hosts_.hypervisor(), hosts_.wake(), stream_, stream_},
               config_.drivers.state_dir + "/definitions"),
      energy_(
          loop, config_.drivers, hosts_.meter(),
          [this]() -> const actors::Pool& { return controller_.reconciler().pool(); },
          [this](const auto& host, const auto& watts) { controller_.calibrated(host, watts); }),
      dry_run_(loop, config_.drivers, controller_, [this](const auto& line) { publish(line); }),
      page_(loop, config_.drivers.web_listen, controller_, energy_, dry_run_,
            !options_.simulate.empty()),
      requests_(loop, controller_, energy_.books(), config_.drivers.state_dir + "/pause") {
  relay_.set(&controller_, &controller_);
  if (!config_.drivers.redis.listen.empty())
    enrolment_.emplace(loop, redis, config_, [this] { read_config_again(); });
  loop_.on_tick([this] { controller_.tick(); });
  loop_.on_tick([this] { recover_.tick(wall_clock()); });
  loop_.on_tick([this] { leave_when_done(); });
  loop_.on_turn_end([this] {
    const std::uint64_t began = uv_hrtime();
    if (controller_.end_turn()) page_.count_turn(std::chrono::nanoseconds{uv_hrtime() - began});
  });
  loop_.on_signal(SIGHUP, [this] { read_config_again(); });
  for (const int signal : {SIGTERM, SIGINT})
    loop_.on_signal(signal, [this] { wind_down(); });
}

Running::~Running() {
  relay_.set(nullptr, nullptr);
}

actors::ControllerSetup Running::setup() {
  return {
      .settings = config_.settings,
      .version = NEMURI_VERSION,
      .wall_clock = wall_clock,
      .tail = [this](const std::string& line) { publish(line); },
      .alert = [this](const std::string& line, auto done) { alert_.tell(line, std::move(done)); },
      .changed = [this](const actors::Change& change) { recover_.note(change); },
      .utc_offset = utc_offset};
}

void Running::publish(const std::string& line) {
  tail_.publish(line);
  commands_.publish(line);
  page_.publish(line);
}

// If the sockets are in the state folder, the groups in `socket` need the right to enter it. All
// other files there are private.
reactor::Result<reactor::Unit> Running::open() {
  const drivers::SocketSettings& tail = config_.drivers.tail;
  const bool shared = tail.socket.empty() && !(tail.group.empty() && tail.operators.empty());
  chmod(config_.drivers.state_dir.c_str(), shared ? 0711 : 0700);
  page_.open();
  const auto opened = commands_.open();
  return opened.ok() ? tail_.open() : opened;
}

void Running::read_config_again() {
  if (!options_.simulate.empty())
    return keep_settings(" is not read: a simulation has its own settings");
  auto read = drivers::config::load(options_.config);
  if (auto* config = std::get_if<Loaded>(&read)) return take(std::move(*config));
  const auto& faults = std::get<drivers::config::Faults>(read);
  keep_settings(
      " has faults, so nemuri keeps the old settings; " +
      actors::clean(drivers::config::to_text(faults, options_.config, "; "), kLongestFaults));
}

void Running::keep_settings(const std::string& why) {
  const std::string said = options_.config + why;
  drivers::log::error("{}", said);
  pass_settings(said);
}

void Running::pass_settings(const std::string& difference) {
  stream_.set_hosts(host_names(config_), [this, difference](const actors::ports::Rows& records) {
    controller_.settings_changed(config_.settings, difference, records);
  });
}

void Running::take(Loaded config) {
  if (changes_policy(config_.settings, config.settings))
    return keep_settings(
        " changes the policy or a role, so nemuri keeps all old settings until you restart it");
  if (options_.dry_run) config.settings.dry_run = true;
  std::string said;
  for (const std::string& why : keep_unwakeable_awake(config))
    said += (said.empty() ? "" : "; ") + why;
  for (const auto& change : drivers::config::difference(config_, config)) {
    said += (said.empty() ? "" : "; ") + change.text;
    if (change.needs_restart) said += " (takes effect at the next start)";
  }
  if (said.empty()) said = "nothing changed";
  if (!config.warnings.empty())
    said += "; " + actors::clean(to_text(config.warnings, options_.config, "; "), kLongestFaults);
  config.settings.pool = config_.settings.pool;
  config.settings.dry_run = config_.settings.dry_run;
  config_ = std::move(config);
  hosts_.configure(config_);
  alert_.configure(config_.drivers.alert);
  energy_.configure(config_.drivers.energy);
  if (own_redis_)
    own_redis_->set_hosts(host_names(config_), [](const auto& result) {
      if (!result.ok())
        drivers::log::error("cannot update the users of our Redis: {}", result.error().detail);
    });
  drivers::log::info("{} read again: {}", options_.config, said);
  pass_settings(said);
}

void Running::wind_down() {
  if (leaving_at_) return leave();
  leaving_at_ = loop_.now() + kLongestFarewell;
  controller_.wind_down();
  if (controller_.migrations() > 0)
    drivers::log::info(
        "nemuri ends when the running migrations are over ({} left); a second signal ends it at "
        "once",
        controller_.migrations());
}

void Running::leave_when_done() {
  if (!leaving_at_ || left_) return;
  if (controller_.migrations() == 0 || loop_.now() >= *leaving_at_) leave();
}

void Running::leave() {
  if (std::exchange(left_, true)) return loop_.stop();
  stream_.stop([this] { loop_.stop(); });
}

}  // namespace commands
