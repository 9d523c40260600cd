#include "drivers/redis/proxy/proxy.h"

#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <set>
#include <utility>

#include "drivers/redis/proxy/proxy_client.h"
#include "reactor/resolver.h"

namespace drivers::redis {

namespace {

using reactor::Duration;
using reactor::Errc;
using reactor::Error;
using reactor::Fd;
using reactor::Result;

constexpr std::size_t kMaxAnonymous = 128, kMaxAnonymousPerIp = 8;
constexpr int kAcceptedAtOnce = 32;  ///< then the other clients have their turn
constexpr Duration kListenAgain{100};

Result<Fd> listen_on(const HostPort& at) {
  addrinfo wanted{}, *found = nullptr;
  wanted.ai_flags = AI_PASSIVE;
  wanted.ai_family = at.host.contains(':') ? AF_INET6 : AF_INET;
  const int failed = getaddrinfo(at.host.c_str(), std::to_string(at.port).c_str(), &wanted, &found);
  if (failed != 0) return Error{Errc::refused, gai_strerror(failed)};
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> address{found, freeaddrinfo};
  Fd fd{socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
  const int on = 1;
  setsockopt(fd.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  if (address->ai_family == AF_INET6)
    setsockopt(fd.get(), IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on));
  if (bind(fd.get(), address->ai_addr, address->ai_addrlen) != 0 ||
      listen(fd.get(), SOMAXCONN) != 0)
    return Error{Errc::refused, std::strerror(errno)};
  return fd;
}

int port_of(const Fd& listener) {
  sockaddr_in6 own{};  // IPv4 has its port at the same place
  socklen_t size = sizeof(own);
  getsockname(listener.get(), reinterpret_cast<sockaddr*>(&own), &size);
  return ntohs(own.sin6_port);
}

}  // namespace

Result<std::unique_ptr<Proxy>> Proxy::open(ProxySettings settings, Credentials credentials) {
  std::string why;
  for (const HostPort& address : settings.proxies) {
    auto listener = listen_on(address);
    if (listener.ok()) {
      HostPort bound{address.host, port_of(listener.value())};
      return std::make_unique<Proxy>(std::move(listener).value(), std::move(bound),
                                     std::move(settings), std::move(credentials));
    }
    why += (why.empty() ? "" : ", ") + listener.error().detail;
  }
  return Error{Errc::refused,
               "cannot listen on " + to_string(settings.proxies) + " (redis.listen): " + why +
                   "; check that the port is free, and that this machine has the address"};
}

Proxy::Proxy(Fd listener, HostPort address, ProxySettings settings, Credentials credentials)
    : listener_(std::move(listener)),
      address_(std::move(address)),
      settings_(std::move(settings)),
      credentials_(std::move(credentials)),
      redis_(loop_, settings_.redis, {[this] { listen(); }, [this](const auto&) { close_all(); }},
             std::random_device{}(), Voice::silent),
      doorbell_(loop_, redis_, settings_.keys, [this](const auto& host) { ring(host); }),
      poll_(new uv_poll_t{}),
      listen_again_(loop_, [this] { listen(); }) {
  INVARIANT(uv_poll_init(loop_.uv(), poll_.get(), listener_.get()) == 0);
  poll_->data = this;
  loop_.on_turn_end([this] { anonymous_until_ns_ = 0; });
  thread_ = std::thread{[this] { loop_.run(); }};
  pthread_setname_np(thread_.native_handle(), "proxy");
}

Proxy::~Proxy() {
  loop_.post([this] { loop_.stop(); });
  thread_.join();
}

void Proxy::configure(Credentials credentials) {
  loop_.post([this, next = std::move(credentials)] {
    for (const auto& [host, digest] : std::exchange(credentials_, next).digests)
      if (!next.digests.contains(host) || next.digests.at(host) != digest)
        accounts_.erase(agent_user(host));
  });
}

// New connections wait in the kernel until Redis is back.
void Proxy::close_all() {
  listen_again_.stop();
  uv_poll_stop(poll_.get());
  anonymous_.clear();
  for (auto& [user, account] : accounts_)
    account->clients.clear();
}

void Proxy::ring(const actors::HostId& host) {
  if (const auto account = accounts_.find(agent_user(host)); account != accounts_.end())
    for (Client& client : account->second->clients)
      client.ring();
}

// We do not use uv_listen(): during a flood, it accepts connections and does nothing else.
void Proxy::listen() {
  uv_poll_start(poll_.get(), UV_READABLE,
                [](uv_poll_t* poll, int, int) { static_cast<Proxy*>(poll->data)->accept_some(); });
}

void Proxy::accept_some() {
  for (int i = 0; i < kAcceptedAtOnce; ++i) {
    sockaddr_in6 peer{};  // large enough for IPv4, too
    socklen_t size = sizeof(peer);
    const int fd =
        accept4(listener_.get(), reinterpret_cast<sockaddr*>(&peer), &size, SOCK_CLOEXEC);
    if (fd < 0 && (errno == EMFILE || errno == ENFILE)) {
      uv_poll_stop(poll_.get());
      listen_again_.start(kListenAgain);
    }
    if (fd < 0) return;
    const std::string ip = reactor::ip_text(reinterpret_cast<const sockaddr&>(peer));
    make_room(ip);
    anonymous_.emplace_back(*this, fd, ip);
  }
}

// All anonymous clients together get 2 ms of each turn. So slow TLS handshakes hardly delay the
// hosts, and we keep accepting new connections.
bool Proxy::has_time_for_anonymous() {
  const std::uint64_t now_ns = uv_hrtime();
  if (anonymous_until_ns_ == 0) anonymous_until_ns_ = now_ns + 2'000'000;
  return now_ns < anonymous_until_ns_;
}

// Closes an old anonymous client if `ip` has too many, or if all addresses together have too many.
// In the second case, it first chooses addresses with more anonymous clients than an agent needs,
// and last the addresses of accounts.
void Proxy::make_room(const std::string& ip) {
  if (std::cmp_equal(std::ranges::count(anonymous_, ip, &Client::ip), kMaxAnonymousPerIp))
    anonymous_.erase(std::ranges::find(anonymous_, ip, &Client::ip));
  if (anonymous_.size() < kMaxAnonymous) return;
  std::map<std::string_view, std::size_t> counts;
  for (const Client& client : anonymous_)
    ++counts[client.ip()];
  std::set<std::string_view> known;
  for (const auto& [login, account] : accounts_)
    if (counts.contains(account->ip)) known.insert(account->ip);
  anonymous_.erase(std::ranges::max_element(anonymous_, {}, [&](const Client& client) {
    return std::pair{std::max(counts[client.ip()], kConnectionsOfAgent),
                     !known.contains(client.ip())};
  }));
}

}  // namespace drivers::redis
