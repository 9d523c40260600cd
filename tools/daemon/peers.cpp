#include "tools/daemon/peers.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "actors/base/json.h"
#include "drivers/os/private_files.h"
#include "drivers/pki/certificate.h"
#include "drivers/power/secret.h"
#include "drivers/redis/access.h"

namespace tools::daemon {

using drivers::pki::digest_of;
using drivers::redis::Peer;
using drivers::redis::Roster;

namespace {

constexpr reactor::Duration kReportEvery{250}, kLookEvery{2'000};
constexpr const char* kKeepOff = "/keep-off.json";  // in the state folder

std::string machine_of(const std::string& name) {
  return name.substr(0, name.rfind(':'));
}

bool is_outdated_by(const Peer& peer, const Peer& other) {
  return peer.settings != other.settings && peer.settings_changed_s <= other.settings_changed_s;
}

}  // namespace

Peers::Peers(reactor::Loop& loop, drivers::os::DiskQueue& disk,
             const drivers::config::Loaded& config, std::string config_file,
             const drivers::redis::Holder& holder, const drivers::redis::Endpoint& redis,
             std::string address)
    : loop_(loop),
      disk_(disk),
      config_(config),
      config_file_(std::move(config_file)),
      keys_(config.settings.pool),
      self_{holder.name(), std::move(address), {}},
      connection_(loop, redis, {[this] { report(); }, {}}, std::random_device{}(),
                  drivers::redis::Voice::silent),
      replication_(loop, connection_),
      mirror_(loop, connection_, disk, keys_, config.drivers.state_dir, holder.lease_value()),
      energy_(connection_, disk, keys_, config.drivers.state_dir, holder.name()),
      timer_(loop, [this] { report(); }),
      confirmed_at_(loop.now()) {
  const auto saved = reactor::read_file(config.drivers.state_dir + kKeepOff);
  if (saved.ok() && !actors::from_stored_text(saved.value(), last_keep_off_))
    last_keep_off_.clear();
  timer_.start(kReportEvery, kReportEvery);
}

// The energy comes first, so that a standby has all of it when it sees that the lease is free.
void Peers::report() {
  if (reporting_ || (!connection_.up() && connection_.why_down().empty())) return;
  reporting_ = true;
  if (shares() && !leads_) energy_.pull();
  if (leads_) self_.keep_off = keep_off_();
  if (leads_ && is_leader()) note_keep_off(*self_.keep_off);
  if (loop_.now() >= look_at_) look_at_self();
  self_.problem = mirror_.fault().empty() ? unreached_ : mirror_.fault();
  send_heartbeat(replication_, keys_, self_, [this](const auto& roster) { reported(roster); });
}

Peer Peers::with_settings(const std::string& text) const {
  Peer out = self_;
  std::string all = text;
  std::set<std::string> files = drivers::power::secret_files(config_.drivers);
  files.insert({config_file_, config_.drivers.wake.bmc.password_file,
                config_.drivers.state_dir + drivers::redis::kCertificate});
  for (const std::string& file : files) {
    if (struct stat info{}; stat(file.c_str(), &info) == 0)
      out.settings_changed_s = std::max<std::int64_t>(out.settings_changed_s, info.st_mtime);
    if (const auto secret = reactor::read_file(file); secret.ok() && file != config_file_)
      all += secret.value();
  }
  out.settings = digest_of(all);
  return out;
}

void Peers::look_at_self() {
  look_at_ = loop_.now() + kLookEvery;
  if (shares()) self_ = with_settings(config_.text);
  if (proxies().size() < 2) return;
  connection_.command({"SMEMBERS", keys_.visitors(self_.address)}, [this](const auto& visitors) {
    if (!visitors.ok()) return;
    std::set<std::string> names;
    for (const actors::HostConfig& host : config_.settings.hosts)
      if (std::ranges::count(last_keep_off_, host.name) == 0) names.insert(host.name.text);
    for (const drivers::redis::Value& visitor : visitors.value().items)
      names.erase(visitor.text);
    unreached_ =
        names.empty()
            ? ""
            : fmt::format(
                  "{} never reached its port; wake such hosts, and check firewalls: {}",
                  names.size() == 1 ? "1 host has" : std::to_string(names.size()) + " hosts have",
                  fmt::join(
                      names.begin(),
                      std::next(names.begin(), std::min<std::ptrdiff_t>(std::ssize(names), 5)),
                      ", "));
  });
}

// After a power cut, this controller may start long before Redis does.
void Peers::note_keep_off(const Hosts& hosts) {
  if (std::exchange(last_keep_off_, hosts) == hosts || !shares()) return;
  disk_.save("the list of hosts that must stay off",
             [file = config_.drivers.state_dir + kKeepOff, text = actors::json_text(hosts)] {
               return drivers::os::write_private_file(file, text);
             });
}

std::vector<drivers::redis::HostPort> Peers::proxies() const {
  const auto listed = drivers::redis::parse_url(config_.drivers.redis.listen);
  return listed.ok() ? listed.value().servers : std::vector<drivers::redis::HostPort>{};
}

void Peers::reported(const reactor::Result<Roster>& roster) {
  reporting_ = false;
  roster_ = roster.ok() ? roster.value() : Roster{};
  (roster.ok() ? confirmed_at_ : failed_at_) = loop_.now();
  fault_ = roster.ok() ? ""
           : connection_.up()
               ? "Redis takes no writes: " + roster.error().detail
               : "Redis " + to_string(connection_.endpoint()) + ": " + connection_.why_down();
  if (const Peer* peer = leader(); peer != nullptr && peer->keep_off)
    note_keep_off(*peer->keep_off);
  has_seen_leader_ = has_seen_leader_ || !other_leader().empty();
  energy_.discard(!roster.ok() && proxies().size() > 1);
  if (shares() && leads_ && is_leader()) push();
  if (shares() && !leads_ && (!other_leader().empty() || !mirror_.wrote(roster_.files)))
    mirror_.pull(roster_.files);
  if (heard_) heard_();
}

void Peers::push() {
  energy_.push();
  mirror_.push(roster_.files);
}

void Peers::flush(std::function<void()> done) {
  if (!shares()) return done();
  disk_.then([this, done = std::move(done)] {  // the mirror reads the files
    if (is_leader()) push();
    connection_.command({"PING"}, [done](const auto&) { done(); });
  });
}

drivers::redis::Endpoint Peers::redis() const {
  drivers::redis::Endpoint out = connection_.endpoint();
  if (connection_.up() && out.servers.size() > 1) out.first_try = connection_.server();
  return out;
}

const Peer* Peers::leader() const {
  const auto found = std::ranges::find(roster_.peers, roster_.leader, &Peer::name);
  return found == roster_.peers.end() ? nullptr : &*found;
}

std::string Peers::other_leader() const {
  if (is_leader()) return {};
  const Peer* peer = leader();
  return machine_of(roster_.leader) +
         (peer == nullptr || peer->address.empty() ? "" : " (" + peer->address + ")");
}

// After an outage of Redis, a leader that has survived it gets time to take its lease again.
bool Peers::may_lead() const {
  constexpr reactor::Duration kLeaderReturns{2'000};
  if (roster_.peers.empty() || !other_leader().empty()) return false;
  if (has_seen_leader_ && loop_.now() - failed_at_ < kLeaderReturns) return false;
  return !shares() ||
         (energy_.is_complete() && (mirror_.has(roster_.files) || mirror_.wrote(roster_.files)));
}

bool Peers::has_standby() const {
  return std::ranges::any_of(roster_.peers,
                             [&](const Peer& peer) { return peer.name != self_.name; });
}

bool Peers::has_standby_with(const std::string& text) const {
  const Peer next = with_settings(text);
  return std::ranges::any_of(roster_.peers, [&](const Peer& peer) {
    return peer.name != self_.name && peer.problem.empty() && !is_outdated_by(peer, next);
  });
}

// The leader, too, may have the older settings.
std::string Peers::why_not_ready(const Peer& peer) const {
  for (const Peer& other : roster_.peers)
    if (is_outdated_by(peer, other))
      return fmt::format(
          "{0} has newer settings; type there: `nemuri standby add {1} | ssh {1} sh`",
          machine_of(other.name), machine_of(peer.address));
  return peer.problem;
}

// Each with the reason why it is not ready. Includes those that only conf.yaml names.
std::vector<std::pair<Peer, std::string>> Peers::controllers() const {
  std::vector<std::pair<Peer, std::string>> out;
  out.reserve(roster_.peers.size());
  for (const Peer& peer : roster_.peers)
    out.emplace_back(peer, why_not_ready(peer));
  if (!out.empty() && proxies().size() > 1)
    for (const drivers::redis::HostPort& proxy : proxies())
      if (std::ranges::count(roster_.peers, to_string(proxy), &Peer::address) == 0)
        out.emplace_back(Peer{{}, to_string(proxy), {}},
                         "it does not report; check nemuri there, or see nemuri standby remove");
  return out;
}

// With Sentinel, each write needs a replica. So the pool needs two of them to survive a failure.
std::optional<std::string> Peers::what_lacks() const {
  if (roster_.peers.empty()) return std::nullopt;
  for (const auto& [peer, why] : controllers())
    if (peer.name != self_.name && !why.empty())
      return fmt::format("the standby {} is not ready: {}", peer.address, why);
  if (connection_.endpoint().master.empty() || replication_.replicas() >= 2) return "";
  return "Redis has fewer than two replicas; check its servers";
}

actors::api::ControlPlane Peers::view() const {
  using actors::api::ControllerRole;
  actors::api::ControlPlane out;
  for (const auto& [peer, why] : controllers()) {
    const bool leads = peer.name == roster_.leader && !peer.name.empty();
    out.controllers.push_back({machine_of(peer.name), peer.address,
                               leads ? ControllerRole::leader : ControllerRole::standby,
                               why.empty(), why, peer.name == self_.name});
  }
  if (connection_.up() && !connection_.endpoint().master.empty())
    out.redis = {to_string(connection_.server()), replication_.replicas()};
  return out;
}

std::string Peers::metrics() const {
  const auto ready = std::ranges::count_if(roster_.peers, [&](const Peer& peer) {
    return peer.name != roster_.leader && leader() != nullptr && why_not_ready(peer).empty();
  });
  return fmt::format(
      "# HELP nemuri_leader 1 if this controller leads its pool.\n"
      "# TYPE nemuri_leader gauge\n"
      "nemuri_leader{{pool={0},controller={1}}} {2}\n"
      "# HELP nemuri_standbys_ready Controllers that could take the pool over.\n"
      "# TYPE nemuri_standbys_ready gauge\n"
      "nemuri_standbys_ready{{pool={0}}} {3}\n"
      "# HELP nemuri_redis_replicas Replicas of the pool's Redis master.\n"
      "# TYPE nemuri_redis_replicas gauge\n"
      "nemuri_redis_replicas{{pool={0}}} {4}\n",
      actors::json_text(config_.settings.pool), actors::json_text(machine_of(self_.name)),
      is_leader() ? 1 : 0, ready, connection_.up() ? replication_.replicas() : 0);
}

}  // namespace tools::daemon
