#include "drivers/libvirt/host_connections.h"

#include <algorithm>
#include <utility>

#include "drivers/libvirt/domain_calls.h"
#include "drivers/os/log.h"

namespace drivers::libvirt {

using actors::HostId;
using reactor::Duration;

namespace {
constexpr int kMaxLooks = 5;    // listings; after the last, new events are reported after the list
constexpr int kMaxThreads = 2;  // per host; some attempts cannot be stopped, as in a DNS lookup
constexpr std::size_t kMaxConnects = 10'000;
constexpr Duration kReconnectFirst{500};
constexpr std::size_t kMaxDomains = 4'096;
// Each event is an input of the controller. A host that exceeds this rate is cut off for a while.
constexpr int kMaxEvents = 10'000;
constexpr Duration kEventsIn{10'000}, kCutOffFor{60'000};
}  // namespace

HostConnections::HostConnections(reactor::Loop& loop, Scope& scope, EventLoop& events,
                                 const LibvirtSettings& settings, Owner& last_owner,
                                 HostConnectionEvents told)
    : scope_(scope),
      events_(events),
      settings_(settings),
      last_owner_(last_owner),
      told_(std::move(told)),
      reach_(loop),
      pool_(scope, 2 * static_cast<std::size_t>(settings.control_calls), kMaxConnects) {}

HostConnections::~HostConnections() = default;

HostConnections::Peer* HostConnections::current(const HostId& host, Owner attempt) {
  const auto found = peers_.find(host);
  return found == peers_.end() || found->second.attempt != attempt ? nullptr : &found->second;
}

void HostConnections::open(const HostId& host, const std::string& uri) {
  const auto found = peers_.find(host);
  if (found != peers_.end() && found->second.uri == uri) return;
  close(host);
  peers_[host] = Peer{.uri = uri, .pause = kReconnectFirst, .early = {}, .why_down = {}};
  connect(host);
}

void HostConnections::close(const HostId& host) {
  const auto found = peers_.find(host);
  if (found == peers_.end()) return;
  const Peer link = std::move(found->second);
  peers_.erase(found);
  if (link.state == State::connecting) events_.cut(link.attempt);
  retire(link.attempt);
}

void HostConnections::reconnect(const HostId& host, const std::string& why) {
  if (find(host)) lose(host, peers_.at(host), why);
}

std::optional<OpenConnection> HostConnections::find(const HostId& host) const {
  const auto found = peers_.find(host);
  if (found == peers_.end() || found->second.state != State::up) return std::nullopt;
  const std::lock_guard lock{mutex_};
  const Peer& link = found->second;
  return OpenConnection{connections_.at(link.attempt), link.attempt, link.uri};
}

std::string HostConnections::why_down(const HostId& host) const {
  const auto found = peers_.find(host);
  return found == peers_.end() ? std::string{} : found->second.why_down;
}

void HostConnections::add_event(const HostId& host, const LifecycleEvent& event) {
  if (find(host)) hear(host, peers_.at(host).attempt, event);
}

void HostConnections::connect(const HostId& host) {
  Peer& link = peers_.at(host);
  link.attempt = ++last_owner_;
  const reactor::Duration cut_off = cut_off_until_[host] - scope_.now();
  if (cut_off > reactor::Duration{}) return connect_after(cut_off, host, link);
  if (threads_[host] >= kMaxThreads) return connect_after(kReconnectFirst, host, link);
  link.state = State::connecting;
  link.looks = 0;
  link.early.clear();
  const auto endpoint = net::endpoint_of(link.uri);
  if (!endpoint) return look(host, link.attempt);
  reach_.ask(host.text, *endpoint, settings_.call_timeout,
             [this, host, attempt = link.attempt](net::Echo echo) {
               reached(host, attempt, echo == net::Echo::timeout);
             });
}

void HostConnections::reached(const HostId& host, Owner attempt, bool silent) {
  Peer* link = current(host, attempt);
  if (link == nullptr) return;
  if (!silent) return look(host, attempt);
  retry(host, *link,
        "connecting to " + link->uri +
            ": its port does not answer: a firewall closes it, or the host is down");
}

// Lists the domains. The first time, this also connects.
void HostConnections::look(const HostId& host, Owner attempt) {
  Peer& link = peers_.at(host);
  ++link.looks;
  link.early.clear();
  const Hear hear = [this, host, attempt](const Announcement& said) {
    this->hear(host, attempt, said);
  };
  const bool begun = pool_.submit(
      [this, host, uri = link.uri, attempt, hear] {
        scope_.post([this, host, attempt] { limit(host, attempt); });
        return connect_and_look(uri, attempt, hear);
      },
      [this, host, attempt](const Looks& looks) { looked(host, attempt, looks); });
  if (!begun) return retry(host, link, "too many connections are being made");
  ++threads_[host];
}

// After `call_timeout`, ends the attempt if it is still connecting or was closed. The
// time starts when a thread begins the attempt, so waiting for a free thread does not count.
void HostConnections::limit(const HostId& host, Owner attempt) {
  scope_.after(settings_.call_timeout, [this, host, attempt] {
    const Peer* late = current(host, attempt);
    if (late == nullptr || late->state == State::connecting) events_.cut(attempt);
  });
}

// Runs in a thread.
HostConnections::Looks HostConnections::connect_and_look(const std::string& uri, Owner attempt,
                                                         const Hear& hear) {
  std::shared_ptr<const HostConnection> known;
  {
    const std::lock_guard lock{mutex_};
    const auto found = connections_.find(attempt);
    if (found != connections_.end()) known = found->second;
  }
  if (known) return list(known->conn());
  auto opened = libvirt::connect(uri, attempt);
  if (!opened.ok()) return opened.error();
  const auto connection = std::make_shared<HostConnection>(
      opened.value(), [&events = events_, attempt] { events.cut(attempt); });
  const auto listening = connection->listen(scope_, hear);
  if (!listening.ok()) return listening.error();
  {
    const std::lock_guard lock{mutex_};
    connections_.emplace(attempt, connection);
  }
  return list(opened.value());
}

// catch_up() posts the events that came before the answer. So they run before settle().
void HostConnections::looked(const HostId& host, Owner attempt, const Looks& looks) {
  --threads_[host];
  events_.catch_up();
  scope_.post([this, host, attempt, looks] { settle(host, attempt, looks); });
}

void HostConnections::settle(const HostId& host, Owner attempt, const Looks& looks) {
  Peer* link = current(host, attempt);
  if (link == nullptr) return retire(attempt);
  if (!looks.ok()) return lose(host, *link, looks.error().detail);
  if (const std::size_t count = looks.value().domains.size(); count > kMaxDomains)
    return cut_off(host, *link, "it has " + std::to_string(count) + " VMs, which is too many");
  if (!link->early.empty() && link->looks < kMaxLooks) return look(host, attempt);
  link->state = State::up;
  link->pause = kReconnectFirst;
  link->why_down.clear();
  const auto early = std::exchange(link->early, {});
  told_.connected(host, looks.value());
  for (const Announcement& said : early)
    hear(host, attempt, said);
}

void HostConnections::hear(const HostId& host, Owner attempt, const Announcement& announcement) {
  Peer* link = current(host, attempt);
  if (link == nullptr) return;
  if (const auto* closed = std::get_if<Closed>(&announcement))
    return lose(host, *link, link->uri + ": " + closed->why);
  if (floods(*link)) return cut_off(host, *link, "it sends too many events");
  if (const auto* event = std::get_if<LifecycleEvent>(&announcement)) link->named.insert(event->vm);
  if (link->named.size() > kMaxDomains)
    return lose(host, *link, link->uri + ": it has many new VMs, so nemuri counts them again");
  if (link->state == State::up)
    told_.announced(host, announcement);
  else
    link->early.push_back(announcement);
}

bool HostConnections::floods(Peer& link) const {
  const reactor::Instant now = scope_.now();
  if (now - link.counted_since > kEventsIn) {
    link.counted_since = now;
    link.events = 0;
  }
  return ++link.events > kMaxEvents;
}

void HostConnections::cut_off(const HostId& host, Peer& link, const std::string& why) {
  log::warn("libvirt: {}: {}; connected again in a minute", host.text, why);
  cut_off_until_[host] = scope_.now() + kCutOffFor;
  lose(host, link, link.uri + ": " + why);
}

void HostConnections::lose(const HostId& host, Peer& link, const std::string& why) {
  const bool was_up = link.state == State::up;
  retry(host, link, why);
  if (was_up) told_.disconnected(host, why);
}

void HostConnections::retry(const HostId& host, Peer& link, const std::string& why) {
  if (link.pause == kReconnectFirst)  // only the first failure is logged
    log::warn("libvirt: no connection to {}: {}; tried again until it is closed", host.text, why);
  retire(link.attempt);
  link.why_down = why;
  link.named.clear();
  link.attempt = ++last_owner_;
  connect_after(link.pause, host, link);
  link.pause = std::min(2 * link.pause, settings_.max_reconnect_pause);
}

void HostConnections::connect_after(reactor::Duration pause, const HostId& host, Peer& link) {
  link.state = State::waiting;
  scope_.after(pause, [this, host, attempt = link.attempt] {
    if (current(host, attempt) != nullptr) connect(host);
  });
}

// Closes the attempt's connection in a thread. If the attempt has no connection yet, settle() calls
// this again when the attempt ends.
void HostConnections::retire(Owner attempt) {
  {
    const std::lock_guard lock{mutex_};
    if (!connections_.contains(attempt)) return;
  }
  scope_.after(settings_.call_timeout, [this, attempt] { events_.cut(attempt); });
  const auto close_it = [this, attempt] {
    dispose(attempt);
    return reactor::Unit{};
  };
  if (pool_.submit(close_it, [](reactor::Unit) {})) return;
  events_.cut(attempt);  // so that closing it on the loop does not block
  dispose(attempt);
}

void HostConnections::dispose(Owner attempt) {
  std::unique_lock lock{mutex_};
  const auto gone = connections_.extract(attempt);
  lock.unlock();  // the connection closes without the mutex, because this takes long
}

}  // namespace drivers::libvirt
