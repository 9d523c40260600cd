#include "drivers/redis/proxy.h"

#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <set>
#include <utility>

#include "drivers/log.h"
#include "drivers/redis/channel.h"
#include "drivers/redis/protocol.h"

namespace drivers::redis {

namespace {

using reactor::Duration;
using reactor::Errc;
using reactor::Error;
using reactor::Fd;
using reactor::Instant;
using reactor::Result;

/// Costs are waiting times: 500 bytes cost 1 ms, and a command costs 5 ms. An idle account saves up
/// to 8 s. A host with 4 096 VMs sends 350 KB a second, so it does not wait.
constexpr std::size_t kBytesEachMs = 500;
constexpr Duration kMostCredit{8'000};
constexpr Duration kMostDebt{1'000};  ///< the longest wait after a flood has ended
constexpr Duration kCostOfCommand{5};

/// These limits of a stranger are enough for the TLS handshake and the login.
constexpr Duration kMostCostOfStranger{60};
constexpr std::size_t kMostBytesOfStranger = 4'096;
constexpr std::size_t kReadAtOnce = 16'384;  ///< bytes; decrypting many tiny records takes long

constexpr std::size_t kConnectionsOfAgent = 2, kMostOfAccount = 2 * kConnectionsOfAgent;
constexpr std::size_t kMostStrangers = 128, kMostStrangersOfIp = 8;
constexpr std::size_t kMostUnsent = 256 << 10;  ///< bytes of answers that a client has not read
constexpr int kAcceptedAtOnce = 32;             ///< then the other clients have their turn
constexpr Duration kListenAgain{100}, kWarnEvery{60'000};

Duration cost_of(std::size_t bytes) {
  return Duration{1 + bytes / kBytesEachMs};
}

Result<Fd> listen_on(const Endpoint& at) {
  addrinfo wanted{}, *found = nullptr;
  wanted.ai_flags = AI_PASSIVE;
  wanted.ai_family = at.host.find(':') == std::string::npos ? AF_INET : AF_INET6;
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

std::string ip_of(const sockaddr_in6& peer) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  uv_ip_name(reinterpret_cast<const sockaddr*>(&peer), text.data(), text.size());
  return text.data();
}

}  // namespace

/// One connection from the network, and its connection to Redis. A client either reads a command,
/// or waits for the answer of Redis, or rests because it has sent too much.
class Proxy::Client {
 public:
  Client(Proxy& proxy, int fd, std::string ip);

  const std::string& ip() const { return ip_; }

 private:
  std::size_t wanted();
  void heard(std::string_view bytes);
  void pay(Duration cost);
  void read_next();
  void pass_on(const Words& command);
  void answered(std::string_view bytes);
  void log_in();
  void warn(const std::string& what);
  void close();
  std::list<Client>& list();
  std::list<Client>::iterator place();

  Proxy& proxy_;
  const std::string ip_;
  Channel agent_;
  std::optional<Channel> redis_;
  CommandReader commands_;
  ReplyReader replies_;
  reactor::Timer rest_;
  Words login_;                 ///< an AUTH command that Redis has not answered yet
  Account* account_ = nullptr;  ///< null: a stranger
  Duration cost_as_stranger_{};
  std::size_t paid_bytes_ = 0;
};

/// The clients that have logged in with the same password. They share its limits.
struct Proxy::Account {
  std::string user, ip;       ///< of the last login
  std::list<Client> clients;  ///< the first has been idle longest
  Instant paid_at{};          ///< its clients rest until then
  Instant next_warning{};
};

Proxy::Client::Client(Proxy& proxy, int fd, std::string ip)
    : proxy_(proxy),
      ip_(std::move(ip)),
      agent_({[this](auto bytes) { heard(bytes); }, [this](const auto&) { close(); },
              [this] { return wanted(); }}),
      rest_(proxy.loop_, [this] { read_next(); }) {
  agent_.accept(proxy.loop_, fd, *proxy.tls_);
}

std::size_t Proxy::Client::wanted() {
  if (account_ != nullptr) return kReadAtOnce;
  return proxy_.has_time_for_strangers() ? kMostBytesOfStranger - paid_bytes_ : 0;
}

// Counts the encrypted bytes, because a client can send many of them without any content.
void Proxy::Client::heard(std::string_view bytes) {
  agent_.set_reading(false);
  commands_.feed(bytes);
  const std::size_t all = agent_.bytes_received();
  pay(cost_of(all - std::exchange(paid_bytes_, all)));
}

// Calls read_next() when the limits allow it, or closes the connection.
void Proxy::Client::pay(Duration cost) {
  const Instant now = proxy_.loop_.now();
  if (account_ == nullptr) {
    cost_as_stranger_ += cost;
    return cost_as_stranger_ > kMostCostOfStranger ? close() : read_next();
  }
  list().splice(list().end(), list(), place());
  account_->paid_at = std::clamp(account_->paid_at, now - kMostCredit, now + kMostDebt) + cost;
  if (account_->paid_at > now) warn("sends too fast, so nemuri slows it down");
  rest_.start(std::max(account_->paid_at - now, Duration::zero()));
}

void Proxy::Client::read_next() {
  if (agent_.bytes_unsent() > kMostUnsent) return close();
  const auto command = commands_.next();
  if (!command.ok()) {
    warn(command.error().detail + ", so nemuri closed its connection");
    return close();
  }
  const Words& words = command.value();
  const bool may_send = account_ != nullptr || paid_bytes_ < kMostBytesOfStranger;
  if (words.empty()) return may_send ? agent_.set_reading(true) : close();
  if (account_ == nullptr && words.size() == 3 && words[0] == "AUTH") login_ = words;
  if (!login_.empty() || is_agent_command(words)) return pass_on(words);
  warn("sent a command that agents do not send, so nemuri refused it");
  agent_.write("-NOPERM this port takes only the commands of nemuri's agents\r\n");
  pay(kCostOfCommand);
}

// Encodes the command again, so that Redis cannot understand it differently than we did.
void Proxy::Client::pass_on(const Words& command) {
  if (!redis_) {
    redis_.emplace(
        ChannelEvents{[this](auto bytes) { answered(bytes); }, [this](const auto&) { close(); }});
    if (!redis_->connect(proxy_.loop_, proxy_.redis_, {}, {}).ok()) return close();
  }
  redis_->write(in_protocol(command));
}

void Proxy::Client::answered(std::string_view bytes) {
  agent_.write(bytes);
  replies_.feed(bytes);
  const auto reply = replies_.next();
  if (!reply.ok()) return close();
  if (!reply.value()) return;
  const bool accepted = !login_.empty() && to_value(*reply.value()).text == "OK";
  if (accepted) log_in();
  login_.clear();
  pay(kCostOfCommand + (accepted ? cost_as_stranger_ : Duration{}));
}

// A host that slept or crashed leaves dead connections, so we close the one that is idle longest.
void Proxy::Client::log_in() {
  auto& account = proxy_.accounts_[digest_of(in_protocol(login_))];
  if (!account) account = std::make_unique<Account>();
  account->user = login_[1];
  account->ip = ip_;
  std::list<Client>& clients = account->clients;
  if (clients.size() == kMostOfAccount) clients.pop_front();
  clients.splice(clients.end(), list(), place());
  account_ = account.get();
}

// Strangers are not logged, because anybody could fill the log.
void Proxy::Client::warn(const std::string& what) {
  if (account_ == nullptr || proxy_.loop_.now() < account_->next_warning) return;
  account_->next_warning = proxy_.loop_.now() + kWarnEvery;
  log::warn("Redis user {} at {} {}; if this repeats, check that machine", account_->user, ip_,
            what);
}

// Destroys this object.
void Proxy::Client::close() {
  list().erase(place());
}

std::list<Proxy::Client>& Proxy::Client::list() {
  return account_ == nullptr ? proxy_.strangers_ : account_->clients;
}

std::list<Proxy::Client>::iterator Proxy::Client::place() {
  return std::ranges::find(list(), this, [](Client& client) { return &client; });
}

// ---- the proxy

Result<std::unique_ptr<Proxy>> Proxy::open(const std::string& listen,
                                           const std::string& certificate_file,
                                           const Endpoint& redis) {
  const auto address = parse_url(listen);
  if (!address.ok()) return address.error();
  auto tls = tls_of_server(certificate_file);
  if (!tls.ok()) return tls.error();
  auto listener = listen_on(address.value());
  if (!listener.ok())
    return Error{Errc::refused,
                 "cannot listen on " + listen + " (redis.listen): " + listener.error().detail +
                     "; check that the port is free, and that this machine has the address"};
  return std::make_unique<Proxy>(std::move(listener).value(), std::move(tls).value(), redis);
}

Proxy::Proxy(Fd listener, TlsContext tls, Endpoint redis)
    : listener_(std::move(listener)),
      tls_(std::move(tls)),
      redis_(std::move(redis)),
      poll_(new uv_poll_t{}),
      listen_again_(loop_, [this] { listen(); }) {
  INVARIANT(uv_poll_init(loop_.uv(), poll_.get(), listener_.get()) == 0);
  poll_->data = this;
  loop_.on_turn_end([this] { strangers_until_ns_ = 0; });
  listen();
  thread_ = std::thread{[this] { loop_.run(); }};
}

Proxy::~Proxy() {
  loop_.post([this] { loop_.stop(); });
  thread_.join();
}

Result<reactor::Unit> Proxy::use_certificate(const std::string& file) {
  const auto tls = tls_of_server(file);
  if (!tls.ok()) return tls.error();
  loop_.post([this, context = tls.value()] { tls_ = context; });
  return reactor::Unit{};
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
    const std::string ip = ip_of(peer);
    make_room(ip);
    strangers_.emplace_back(*this, fd, ip);
  }
}

// All strangers together get 2 ms of each turn. So slow TLS handshakes hardly delay the hosts, and
// we keep accepting new connections.
bool Proxy::has_time_for_strangers() {
  const std::uint64_t now_ns = uv_hrtime();
  if (strangers_until_ns_ == 0) strangers_until_ns_ = now_ns + 2'000'000;
  return now_ns < strangers_until_ns_;
}

// Closes an old stranger if `ip` has too many, or if all addresses together have too many. In the
// second case, it first chooses addresses with more strangers than an agent needs, and last the
// addresses of accounts.
void Proxy::make_room(const std::string& ip) {
  if (std::cmp_equal(std::ranges::count(strangers_, ip, &Client::ip), kMostStrangersOfIp))
    strangers_.erase(std::ranges::find(strangers_, ip, &Client::ip));
  if (strangers_.size() < kMostStrangers) return;
  std::map<std::string_view, std::size_t> counts;
  for (const Client& client : strangers_)
    ++counts[client.ip()];
  std::set<std::string_view> known;
  for (const auto& [login, account] : accounts_)
    if (counts.contains(account->ip)) known.insert(account->ip);
  strangers_.erase(std::ranges::max_element(strangers_, {}, [&](const Client& client) {
    return std::pair{std::max(counts[client.ip()], kConnectionsOfAgent),
                     !known.contains(client.ip())};
  }));
}

}  // namespace drivers::redis
