#include "drivers/libvirt/links.h"

#include <algorithm>
#include <utility>

#include "drivers/libvirt/domain_calls.h"
#include "drivers/log.h"

namespace drivers::libvirt {

using actors::HostId;
using reactor::Duration;

namespace {
constexpr int kMostLooks = 5;    // listings; after the last, new events are reported after the list
constexpr int kMostThreads = 2;  // per host; some attempts cannot be stopped, as in a DNS lookup
constexpr std::size_t kMostConnects = 10'000;
constexpr Duration kReconnectFirst{500};
constexpr std::size_t kMostDomains = 4'096;
// Each event is an input of the controller. A host that exceeds this rate is cut off for a while.
constexpr int kMostEvents = 10'000;
constexpr Duration kEventsIn{10'000}, kCutOffFor{60'000};
}  // namespace

Links::Links(reactor::Loop& loop, Scope& scope, EventLoop& events, const LibvirtSettings& settings,
             Owner& last_owner, LinkEvents told)
    : scope_(scope),
      events_(events),
      settings_(settings),
      last_owner_(last_owner),
      told_(std::move(told)),
      reach_(loop),
      pool_(scope, 2 * static_cast<std::size_t>(settings.control_calls), kMostConnects) {}

Links::~Links() = default;

Links::Link* Links::current(const HostId& host, Owner attempt) {
  const auto found = links_.find(host);
  return found == links_.end() || found->second.attempt != attempt ? nullptr : &found->second;
}

void Links::open(const HostId& host, const std::string& uri) {
  const auto found = links_.find(host);
  if (found != links_.end() && found->second.uri == uri) return;
  close(host);
  links_[host] = Link{.uri = uri, .pause = kReconnectFirst, .early = {}, .why_down = {}};
  connect(host);
}

void Links::close(const HostId& host) {
  const auto found = links_.find(host);
  if (found == links_.end()) return;
  const Link link = std::move(found->second);
  links_.erase(found);
  if (link.state == State::connecting) events_.cut(link.attempt);
  retire(link.attempt);
}

std::optional<OpenLink> Links::find(const HostId& host) const {
  const auto found = links_.find(host);
  if (found == links_.end() || found->second.state != State::up) return std::nullopt;
  const std::lock_guard lock{mutex_};
  const Link& link = found->second;
  return OpenLink{connections_.at(link.attempt), link.attempt, link.uri};
}

std::string Links::why_down(const HostId& host) const {
  const auto found = links_.find(host);
  return found == links_.end() ? std::string{} : found->second.why_down;
}

void Links::add_event(const HostId& host, const LifecycleEvent& event) {
  if (find(host)) hear(host, links_.at(host).attempt, event);
}

void Links::connect(const HostId& host) {
  Link& link = links_.at(host);
  link.attempt = ++last_owner_;
  const reactor::Duration cut_off = cut_off_until_[host] - scope_.now();
  if (cut_off > reactor::Duration{}) return connect_after(cut_off, host, link);
  if (threads_[host] >= kMostThreads) return connect_after(kReconnectFirst, host, link);
  link.state = State::connecting;
  link.looks = 0;
  link.early.clear();
  const auto endpoint = endpoint_of(link.uri);
  if (!endpoint) return look(host, link.attempt);
  reach_.ask(host.text, *endpoint, settings_.call_limit,
             [this, host, attempt = link.attempt](bool silent) { reached(host, attempt, silent); });
}

void Links::reached(const HostId& host, Owner attempt, bool silent) {
  Link* link = current(host, attempt);
  if (link == nullptr) return;
  if (!silent) return look(host, attempt);
  retry(host, *link, "connecting to " + link->uri + ": no answer at all: is the host up?");
}

// Lists the domains. The first time, this also connects.
void Links::look(const HostId& host, Owner attempt) {
  Link& link = links_.at(host);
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

// After `call_limit`, ends the attempt if it is still connecting or if its link was closed. The
// time starts when a thread begins the attempt, so waiting for a free thread does not count.
void Links::limit(const HostId& host, Owner attempt) {
  scope_.after(settings_.call_limit, [this, host, attempt] {
    const Link* late = current(host, attempt);
    if (late == nullptr || late->state == State::connecting) events_.cut(attempt);
  });
}

// Runs in a thread.
Links::Looks Links::connect_and_look(const std::string& uri, Owner attempt, const Hear& hear) {
  std::shared_ptr<const LinkConnection> known;
  {
    const std::lock_guard lock{mutex_};
    const auto found = connections_.find(attempt);
    if (found != connections_.end()) known = found->second;
  }
  if (known) return list(known->conn());
  auto opened = libvirt::connect(uri, attempt);
  if (!opened.ok()) return opened.error();
  const auto connection = std::make_shared<LinkConnection>(
      opened.value(), [&events = events_, attempt] { events.cut(attempt); });
  const auto listening = connection->listen(scope_, hear);
  if (!listening.ok()) return listening.error();
  {
    const std::lock_guard lock{mutex_};
    connections_.emplace(attempt, connection);
  }
  return list(opened.value());
}

// catch_up() posts the events that came before the answer. So they are handled before settle()
// runs.
void Links::looked(const HostId& host, Owner attempt, const Looks& looks) {
  --threads_[host];
  events_.catch_up();
  scope_.post([this, host, attempt, looks] { settle(host, attempt, looks); });
}

void Links::settle(const HostId& host, Owner attempt, const Looks& looks) {
  Link* link = current(host, attempt);
  if (link == nullptr) return retire(attempt);
  if (!looks.ok()) return lose(host, *link, looks.error().detail);
  if (const std::size_t count = looks.value().domains.size(); count > kMostDomains)
    return cut_off(host, *link, "it has " + std::to_string(count) + " VMs, which is too many");
  if (!link->early.empty() && link->looks < kMostLooks) return look(host, attempt);
  link->state = State::up;
  link->pause = kReconnectFirst;
  link->why_down.clear();
  const auto early = std::exchange(link->early, {});
  told_.linked(host, looks.value());
  for (const Announcement& said : early)
    hear(host, attempt, said);
}

void Links::hear(const HostId& host, Owner attempt, const Announcement& announcement) {
  Link* link = current(host, attempt);
  if (link == nullptr) return;
  if (const auto* closed = std::get_if<Closed>(&announcement))
    return lose(host, *link, link->uri + ": " + closed->why);
  if (floods(*link)) return cut_off(host, *link, "it sends too many events");
  if (const auto* event = std::get_if<LifecycleEvent>(&announcement)) link->named.insert(event->vm);
  if (link->named.size() > kMostDomains)
    return lose(host, *link, link->uri + ": it has many new VMs, so nemuri counts them again");
  if (link->state == State::up)
    told_.announced(host, announcement);
  else
    link->early.push_back(announcement);
}

bool Links::floods(Link& link) const {
  const reactor::Instant now = scope_.now();
  if (now - link.counted_since > kEventsIn) {
    link.counted_since = now;
    link.events = 0;
  }
  return ++link.events > kMostEvents;
}

void Links::cut_off(const HostId& host, Link& link, const std::string& why) {
  log::warn("libvirt: {}: {}; connected again in a minute", host.text, why);
  cut_off_until_[host] = scope_.now() + kCutOffFor;
  lose(host, link, link.uri + ": " + why);
}

void Links::lose(const HostId& host, Link& link, const std::string& why) {
  const bool was_up = link.state == State::up;
  retry(host, link, why);
  if (was_up) told_.unlinked(host, why);
}

void Links::retry(const HostId& host, Link& link, const std::string& why) {
  if (link.pause == kReconnectFirst)  // only the first failure is logged
    log::warn("libvirt: no connection to {}: {}; tried again until it is closed", host.text, why);
  retire(link.attempt);
  link.why_down = why;
  link.named.clear();
  link.attempt = ++last_owner_;
  connect_after(link.pause, host, link);
  link.pause = std::min(2 * link.pause, settings_.reconnect_longest);
}

void Links::connect_after(reactor::Duration pause, const HostId& host, Link& link) {
  link.state = State::waiting;
  scope_.after(pause, [this, host, attempt = link.attempt] {
    if (current(host, attempt) != nullptr) connect(host);
  });
}

// Closes the attempt's connection in a thread. If the attempt has no connection yet, settle() calls
// this again when the attempt ends.
void Links::retire(Owner attempt) {
  {
    const std::lock_guard lock{mutex_};
    if (!connections_.contains(attempt)) return;
  }
  scope_.after(settings_.call_limit, [this, attempt] { events_.cut(attempt); });
  const auto close_it = [this, attempt] {
    dispose(attempt);
    return reactor::Unit{};
  };
  if (pool_.submit(close_it, [](reactor::Unit) {})) return;
  events_.cut(attempt);  // so that closing it on the loop does not block
  dispose(attempt);
}

void Links::dispose(Owner attempt) {
  std::unique_lock lock{mutex_};
  const auto gone = connections_.extract(attempt);
  lock.unlock();  // the connection closes without the mutex, because this takes long
}

}  // namespace drivers::libvirt
