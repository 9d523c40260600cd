#include "tools/daemon/daemon.h"

#include <sys/stat.h>

#include <algorithm>
#include <csignal>
#include <sstream>
#include <utility>

#include "actors/controller/journal.h"
#include "drivers/os/log.h"
#include "drivers/os/service.h"
#include "tools/base/wall_clock.h"
#include "tools/daemon/start_alerts.h"

namespace tools::daemon {

using namespace std::chrono_literals;

namespace {

std::string ending() {
  return api::answer_line(api::Refusal{"this controller ends"});
}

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
          .max_request_bytes = 1UL << 20};  // it may contain the definition of a VM
}

}  // namespace

Daemon::Daemon(reactor::Loop& loop, drivers::config::Loaded config, const std::string& config_file,
               DaemonParts parts)
    : loop_(loop),
      config_(std::move(config)),
      parts_(std::move(parts)),
      peers_(loop, disk_, config_, config_file, parts_.holder, parts_.redis,
             parts_.proxy != nullptr ? to_string(parts_.proxy->address()) : ""),
      tail_(
          loop, tail_options(config_.drivers),
          [this](const auto& request) { return role_ ? role_->answer(request, false) : ending(); }),
      commands_(
          loop, command_options(config_.drivers),
          [this](const auto& request) { return role_ ? role_->answer(request, true) : ending(); },
          [this](const std::string& answer, auto send) {
            if (role_) role_->confirm(answer, std::move(send));
          }) {
  for (const int signal : {SIGHUP, SIGTERM, SIGINT})
    loop_.on_signal(signal, [this, signal] {
      if (role_) signal == SIGHUP ? role_->reload() : role_->wind_down();
    });
}

std::string Daemon::web_address() const {
  using drivers::redis::HostPort;
  const std::string& listen = config_.drivers.web_listen;
  const auto web = drivers::redis::parse_url(listen),
             proxies = drivers::redis::parse_url(config_.drivers.redis.listen);
  if (!web.ok() || !proxies.ok() || parts_.proxy == nullptr) return listen;
  const HostPort& given = web.value().servers.front();
  if (std::ranges::count(proxies.value().servers, given.host, &HostPort::host) == 0) return listen;
  return to_string(HostPort{parts_.proxy->address().host, given.port});
}

std::vector<std::string> Daemon::pages() const {
  using drivers::redis::HostPort;
  const auto web = drivers::redis::parse_url(config_.drivers.web_listen);
  const auto proxies = drivers::redis::parse_url(config_.drivers.redis.listen);
  if (!web.ok() || !proxies.ok() || proxies.value().servers.size() < 2) return {};
  const HostPort& given = web.value().servers.front();
  const std::vector<HostPort>& controllers = proxies.value().servers;
  const bool is_any_address = given.host == "0.0.0.0" || given.host == "::";
  if (!is_any_address && !std::ranges::contains(controllers, given.host, &HostPort::host))
    return {};
  std::vector<std::string> out;
  out.reserve(controllers.size());
  for (const HostPort& controller : controllers)
    out.push_back("http://" + to_string(HostPort{controller.host, given.port}));
  return out;
}

// If the sockets are in the state folder, the groups in `socket` need the right to enter it. All
// other files there are private.
reactor::Result<reactor::Unit> Daemon::open() {
  if (std::exchange(open_, true)) return reactor::Unit{};
  const drivers::SocketSettings& tail = config_.drivers.tail;
  const bool shared = tail.socket.empty() && !(tail.group.empty() && tail.operators.empty());
  chmod(config_.drivers.state_dir.c_str(), shared ? 0711 : 0700);
  auto opened = commands_.open();
  if (opened.ok()) opened = tail_.open();
  if (!opened.ok()) return opened;
  drivers::os::report_ready(loop_);
  clear_down(alert_, config_);
  report(parts_.damage);
  if (parts_.own_redis != nullptr)
    loop_.on_tick([this] { report(parts_.own_redis->take_damage()); });
  return opened;
}

void Daemon::report(const std::vector<drivers::redis::Damage>& damage) {
  for (const auto& [text, grave] : damage) {
    const actors::Reason why{.code = actors::ReasonCode::file_damaged, .detail = text};
    say("running", "running", why);
    if (grave) raise_damaged(alert_, config_, why);
  }
}

void Daemon::publish(const std::string& line) {
  saved_tail_->add(line);
  tail_.publish(line);
  commands_.publish(line);
}

drivers::redis::TailStream::Readers Daemon::tail_readers() {
  return {.earlier =
              [this](const std::string& lines, reactor::Duration written) {
                return tail_.add_earlier(lines, loop_.now() - std::max(wall_clock() - written, {}));
              },
          .later =
              [this](const std::string& lines) {
                std::istringstream in{lines};
                for (std::string line; std::getline(in, line);)
                  tail_.publish(line);
              }};
}

void Daemon::say(std::string_view from, std::string_view to, const actors::Reason& why) {
  const std::string& pool = config_.settings.pool;
  actors::JournalEntry entry;
  entry.t = loop_.now();
  entry.wall = wall_clock();
  publish(api::answer_line(tail_line(
      entry,
      {actors::ActorKind::pool, pool, pool, std::string{from}, std::string{to}, why, {}, {}})));
  drivers::log::info("pool {}: {}: {}", pool, to, to_text(why));
}

reactor::Result<reactor::Unit> Daemon::admit_hosts(drivers::redis::Missing missing) {
  using namespace drivers::redis;
  if (parts_.own_redis != nullptr)
    parts_.own_redis->limit_memory(
        memory_limit(config_.drivers.redis, config_.settings.hosts.size()));
  if (parts_.proxy == nullptr) return reactor::Unit{};
  auto credentials = read_credentials(config_.drivers.state_dir, host_names(config_), missing);
  if (!credentials.ok()) return credentials.error();
  parts_.proxy->configure(std::move(credentials).value());
  return reactor::Unit{};
}

// The second step reads the passwords again, because config() may have changed meanwhile.
void Daemon::admit_new_hosts() {
  using namespace drivers::redis;
  const auto create = [has_proxy = parts_.proxy != nullptr, state_dir = config_.drivers.state_dir,
                       hosts = host_names(config_)]() -> reactor::Result<reactor::Unit> {
    if (!has_proxy) return reactor::Unit{};
    const auto created = read_credentials(state_dir, hosts, Missing::create);
    if (!created.ok()) return created.error();
    return reactor::Unit{};
  };
  disk_.run(create, [this](const reactor::Result<reactor::Unit>& created) {
    for (const auto& step : {created, admit_hosts(Missing::skip)})
      if (!step.ok())
        drivers::log::error("cannot update the passwords of the hosts: {}", step.error().detail);
  });
}

// A failover takes seconds. After a minute, probably no controller can act, and nobody else would
// wake a host. A host that was just going down needs the second round. Our own Redis is exempt,
// because we start it again ourselves.
void Daemon::wake_all_if_redis_is_gone(actors::ports::HostWake& wake) {
  constexpr std::array<reactor::Duration, 2> kRounds{1min, 3min};
  const reactor::Duration outage = loop_.now() - peers_.confirmed_at();
  if (peers_.fault().empty()) wakes_ = 0;
  if (peers_.fault().empty() || parts_.own_redis != nullptr || config_.settings.dry_run) return;
  if (wakes_ < kRounds.size() && outage >= kRounds.at(wakes_)) wake_all(wake, outage);
}

void Daemon::wake_all(actors::ports::HostWake& wake, reactor::Duration outage) {
  ++wakes_;
  std::int64_t hosts = 0;
  for (const actors::HostConfig& host : config_.settings.hosts) {
    if (!host.may_sleep || std::ranges::count(peers_.keep_off(), host.name) > 0) continue;
    ++hosts;
    for (int method = 0; method < std::ssize(host.wake_methods); ++method)
      wake.wake(host.name, method, [name = host.name.text](const auto& sent) {
        if (!sent.ok()) drivers::log::warn("cannot wake {}: {}", name, sent.error().detail);
      });
  }
  say("not_leading", "not_leading", {actors::ReasonCode::wakes_all, {outage.count(), hosts}});
}

}  // namespace tools::daemon
