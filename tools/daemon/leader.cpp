#include "tools/daemon/leader.h"

#include <algorithm>
#include <utility>

#include "actors/base/text.h"
#include "drivers/os/log.h"
#include "drivers/os/service.h"
#include "tools/base/load_config.h"
#include "tools/base/wall_clock.h"

namespace tools::daemon {

using drivers::config::Loaded;

namespace {

constexpr std::size_t kMaxFaultsBytes = 4'000;
constexpr reactor::Duration kShutdownTimeout{60'000};  // longest wait for running migrations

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

drivers::redis::StoreSettings store_settings(Daemon& daemon, drivers::archive::Writer& archive,
                                             std::function<void()> replaced) {
  const Loaded& config = daemon.config();
  const DaemonParts& parts = daemon.parts();
  return {.endpoint = daemon.peers().redis(),
          .keys = drivers::redis::Keys{config.settings.pool},
          .lease_value = parts.holder.lease_value(),
          .redis = config.drivers.redis,
          .hosts = host_names(config),
          .window = config.settings.window,
          .replaced = std::move(replaced),
          .tail_bytes = config.drivers.tail.history_bytes,
          .tail = daemon.saved_tail(),
          .other_lines = daemon.tail_readers(),
          .appended = [&archive](const auto& entry) { archive.add(entry); }};
}

}  // namespace

Leader::Leader(reactor::Loop& loop, RunOptions options, Daemon& daemon, PoolHosts& hosts,
               actors::ports::Relay& relay)
    : loop_(loop),
      options_(std::move(options)),
      daemon_(daemon),
      config_(daemon.config()),
      hosts_(hosts),
      relay_(relay),
      archive_(loop, config_.drivers.archive_folder(), config_.drivers.archive),
      stream_(loop, store_settings(daemon, archive_, [this] { step_down(); }), relay_),
      controller_(
          loop,
          {hosts_.hypervisor(), hosts_.wake(), stream_, stream_, hosts_.cloud(), &definitions_},
          setup()),
      energy_(
          loop, config_.drivers.energy, daemon.peers().energy(), hosts_.meter(),
          [this]() -> const actors::Pool& { return controller_.reconciler().pool(); },
          [this](const auto& host, const auto& watts) { controller_.calibrated(host, watts); }),
      dry_run_(loop, daemon.disk(), daemon.peers().energy(), config_.drivers, controller_,
               [this](const auto& line) { publish(line); }),
      page_(loop, daemon, controller_, energy_.accounts(), dry_run_, !options_.simulate.empty()),
      requests_(loop, controller_, energy_.accounts(), [this] {
        api::ControlPlane plane = daemon_.peers().view();
        plane.metrics_read_ago = page_.metrics_read_ago();
        return plane;
      }) {
  relay_.set(&controller_, &controller_);
  if (!config_.drivers.redis.listen.empty())
    enrolment_.emplace(
        loop, daemon.disk(), daemon.parts().redis, config_,
        [this]() -> const actors::Pool& { return controller_.reconciler().pool(); },
        Enrolment::Events{[this] { reload(); },
                          [this](const auto& joined) { controller_.command(joined); }});
  daemon_.set_role(this);
  daemon_.peers().lead([this] { return hosts_to_keep_off(); });
  loop_.on_tick([this] { controller_.tick(); });
  loop_.on_tick([this] { broker_.tick(); });
  loop_.on_tick([this] { watch_standby(); });
  loop_.on_tick([this] { leave_when_done(); });
  loop_.on_turn_end([this] {
    const std::uint64_t began = uv_hrtime();
    if (controller_.end_turn()) page_.count_turn(std::chrono::nanoseconds{uv_hrtime() - began});
    gateway_.poll();
  });
}

Leader::~Leader() {
  relay_.set(nullptr, nullptr);
  daemon_.set_role(nullptr);
}

actors::ControllerSetup Leader::setup() {
  return {.settings = config_.settings,
          .version = NEMURI_VERSION,
          .wall_clock = wall_clock,
          .tail =
              [this](const api::TailLine& line) {
                requests_.note(line);
                energy_.note(line);
                publish(line);
              },
          .alert = [this](const std::string& line,
                          auto done) { daemon_.alert_command().tell(line, std::move(done)); },
          .utc_offset = utc_offset,
          .damaged = [this](const std::string& text) { daemon_.report({{text, true}}); },
          .samples = [this](const auto& batch) { archive_.add(batch); }};
}

void Leader::publish(const api::TailLine& change) {
  const std::string line = api::answer_line(change);
  daemon_.publish(line);
  if (options_.echo) options_.echo(line);
}

reactor::Result<reactor::Unit> Leader::open() {
  if (options_.simulate.empty()) read_settings();  // we may have started with the last good ones
  page_.open();
  auto opened = daemon_.admit_hosts(drivers::redis::Missing::create);
  if (opened.ok() && options_.simulate.empty())  // simulated hosts have no libvirt
    opened = open_gateway();
  return opened.ok() ? daemon_.open() : opened;
}

reactor::Result<reactor::Unit> Leader::open_gateway() {
  using drivers::gateway::ClientRole;
  const std::string base = config_.drivers.tail_socket();
  const drivers::SocketSettings& sockets = config_.drivers.tail;
  gateway_.open_backlog(daemon_.disk(), config_.drivers.state_dir + "/missed");
  auto opened =
      gateway_.open(ClientRole::admin, base + drivers::kLibvirtSocketEnd, sockets.operators);
  if (!opened.ok()) return opened;
  opened = gateway_.open_screens(base + drivers::kScreenFolderEnd, sockets.operators);
  if (!opened.ok()) return opened;
  return gateway_.open(ClientRole::monitor, base + drivers::kMonitorSocketEnd, sockets.group);
}

std::string Leader::answer(const std::string& request, bool may_act) {
  return requests_.answer(request, may_act);
}

// Sends a command's answer only when Redis has saved what the command changed. Redis confirms
// writes in their order, so one empty write confirms all before it.
void Leader::confirm(std::string answer, std::function<void(const std::string&)> send) {
  if (const auto later = requests_.take_later())
    return later([=, this](const std::string& real) { confirm(real, send); });
  if (!requests_.take_changed()) return loop_.post([=] { send(answer); });
  controller_.confirm([=](const auto& saved) {
    if (saved.ok()) return send(answer);
    send(api::answer_line(
        api::Refusal{"Redis has not confirmed this command, so it may be forgotten (" +
                     saved.error().detail + "); check with nemuri status"}));
  });
}

Peers::Hosts Leader::hosts_to_keep_off() const {
  Peers::Hosts out;
  for (const auto& [id, host] : controller_.reconciler().pool().hosts)
    if (host.actor.in_maintenance() ||
        host.actor.record().last_power() == actors::LastPower::switched_off)
      out.push_back(id);
  return out;
}

void Leader::watch_standby() {
  constexpr reactor::Duration kEvery{2'000};
  if (!controller_.reconciler().leads() || loop_.now() - standby_watched_at_ < kEvery) return;
  standby_watched_at_ = loop_.now();
  const auto lacks = daemon_.peers().what_lacks();
  if (lacks && std::exchange(standby_lacks_, *lacks) != *lacks)
    controller_.command(actors::input::StandbyChanged{*lacks});
}

// All that this process knows may be outdated, and its threads may still hold calls for libvirt.
// Only a new start is sure to drop all of that.
void Leader::step_down() {
  if (leaving_at_) return leave();
  drivers::log::warn("another controller has taken the pool over; this one starts again");
  archive_.flush_and_wait();
  drivers::os::start_again();
}

void Leader::reload() {
  if (!options_.simulate.empty())
    return keep_settings(" is not read: a simulation has its own settings");
  if (auto config = read_settings()) take(*std::move(config));
}

// Faults raise an alert, because the operator believes that the new settings apply.
std::optional<Loaded> Leader::read_settings() {
  auto read = drivers::config::load(options_.config);
  std::string said;
  if (const auto* faults = std::get_if<drivers::config::Faults>(&read)) {
    said = options_.config + " has faults, so nemuri keeps the old settings; " +
           actors::clean(to_text(*faults, options_.config, "; "), kMaxFaultsBytes);
    drivers::log::error("{}", said);
  }
  if (std::exchange(settings_faulty_, !said.empty()) || !said.empty())
    controller_.command(actors::input::SettingsChecked{said});
  return said.empty() ? std::optional{std::get<Loaded>(std::move(read))} : std::nullopt;
}

void Leader::keep_settings(const std::string& why) {
  const std::string said = options_.config + why;
  drivers::log::error("{}", said);
  pass_settings(said);
}

void Leader::pass_settings(const std::string& difference) {
  stream_.set_hosts(host_names(config_), [this, difference](const actors::ports::Rows& records) {
    controller_.settings_changed(config_.settings, difference, records);
  });
}

void Leader::take(Loaded config) {
  if (changes_policy(config_.settings, config.settings)) {
    config_.drivers.revoked = config.drivers.revoked;  // a revocation cannot wait
    configure_hosts();
    return keep_settings(
        " changes the policy or a role, so nemuri keeps all old settings until you restart it");
  }
  if (options_.dry_run) config.settings.dry_run = true;
  std::string said;
  for (const std::string& why : keep_unwakeable_awake(config))
    said += (said.empty() ? "" : "; ") + why;
  for (const auto& change : drivers::config::difference(config_, config)) {
    said += (said.empty() ? "" : "; ") + change.text;
    if (change.needs_restart) said += " (takes effect at the next start)";
  }
  for (const actors::HostId& host : config.drivers.revoked)
    if (!config_.drivers.revoked.contains(host))
      said += (said.empty() ? "" : "; ") + host.text + " is locked out";
  if (said.empty()) said = "nothing changed";
  config.settings.pool = config_.settings.pool;
  config.settings.dry_run = config_.settings.dry_run;
  config.settings.manager = config_.settings.manager;
  config.drivers.state_dir = config_.drivers.state_dir;
  config.drivers.redis = config_.drivers.redis;
  config_ = std::move(config);
  daemon_.disk().save("the copy of conf.yaml", [path = options_.config, good = config_] {
    keep_as_last_good(path, good);
    return reactor::Unit{};
  });
  configure_hosts();
  daemon_.alert_command().configure(config_.drivers.alert);
  energy_.configure(config_.drivers.energy);
  drivers::log::info("{} read again: {}", options_.config, said);
  pass_settings(said);
}

void Leader::configure_hosts() {
  hosts_.configure(config_);
  daemon_.admit_new_hosts();
}

void Leader::wind_down() {
  if (leaving_at_) return leave();
  leaving_at_ = loop_.now() + kShutdownTimeout;
  const auto next_settings = reactor::read_file(options_.config, SIZE_MAX);
  hands_over_ = next_settings.ok() && daemon_.peers().has_standby_with(next_settings.value());
  controller_.wind_down();
  if (controller_.migrations() > 0 && !hands_over_)
    drivers::log::info(
        "nemuri ends when the running migrations are over ({} left); a second signal ends it at "
        "once",
        controller_.migrations());
}

void Leader::leave_when_done() {
  if (!leaving_at_ || left_) return;
  constexpr reactor::Duration kClientsPoll{1'500};  // so that they learn how a migration has ended
  if (controller_.migrations() > 0 || broker_.has_calls()) done_at_ = loop_.now() + kClientsPoll;
  if (hands_over_ || loop_.now() >= done_at_ || loop_.now() >= *leaving_at_) leave();
}

// After a change of conf.yaml, a restart must not pass the pool to a standby with the old settings.
// So we keep the lease. If this is no restart, the standby takes over when the lease runs out.
void Leader::leave() {
  if (std::exchange(left_, true)) return loop_.stop();
  energy_.stop();
  dry_run_.stop();
  controller_.save_all_histories();
  daemon_.peers().flush([this] {
    if (daemon_.peers().has_standby() && !hands_over_) return loop_.stop();
    stream_.stop([this] { loop_.stop(); });
  });
}

}  // namespace tools::daemon
