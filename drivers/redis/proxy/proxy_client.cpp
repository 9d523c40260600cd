#include "drivers/redis/proxy/proxy_client.h"

#include <algorithm>
#include <utility>

#include "actors/base/text.h"
#include "drivers/os/log.h"

namespace drivers::redis {

namespace {

using reactor::Duration;
using reactor::Instant;
using reactor::Result;

/// Costs are waiting times: 500 bytes cost 1 ms, and a command costs 5 ms. An idle account saves up
/// to 8 s. A host with 4 096 VMs sends 350 KB a second, so it does not wait.
constexpr std::size_t kBytesEachMs = 500;
constexpr Duration kMaxCredit{8'000};
constexpr Duration kMaxDebt{1'000};  ///< the longest wait after a flood has ended
constexpr Duration kCostOfCommand{5};

/// These limits of an anonymous client are enough for the TLS handshake and the login.
constexpr Duration kMaxCostBeforeLogin{60};
constexpr std::size_t kMaxBytesBeforeLogin = 4'096;
constexpr std::size_t kReadAtOnce = 16'384;  ///< bytes; decrypting many tiny records takes long

constexpr std::size_t kMaxOfAccount = 2 * kConnectionsOfAgent;
constexpr std::size_t kMaxUnsent = 256 << 10;  ///< bytes of answers that a client has not read
constexpr Duration kMaxBlock{5'000}, kWarnEvery{60'000};
constexpr std::string_view kWrongPassword = "-WRONGPASS invalid user or password\r\n";

Duration cost_of(std::size_t bytes) {
  return Duration{1 + bytes / kBytesEachMs};
}

}  // namespace

Proxy::Client::Client(Proxy& proxy, int fd, std::string ip)
    : proxy_(proxy),
      number_(++proxy.accepted_),
      ip_(std::move(ip)),
      agent_({[this](auto bytes) { heard(bytes); }, [this](const auto&) { close(); },
              [this] { return wanted(); }}),
      rest_(proxy.loop_, [this] { rested(); }) {
  proxy.clients_.emplace(number_, this);
  agent_.accept(proxy.loop_, fd, *proxy.credentials_.tls);
}

std::size_t Proxy::Client::wanted() {
  if (account_ != nullptr) return kReadAtOnce;
  return proxy_.has_time_for_anonymous() ? kMaxBytesBeforeLogin - paid_bytes_ : 0;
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
    cost_before_login_ += cost;
    return cost_before_login_ > kMaxCostBeforeLogin ? close() : read_next();
  }
  list().splice(list().end(), list(), place());
  account_->paid_at = std::clamp(account_->paid_at, now - kMaxCredit, now + kMaxDebt) + cost;
  if (account_->paid_at > now) warn("sends too fast, so nemuri slows it down");
  rest_.start(std::max(account_->paid_at - now, Duration::zero()));
}

void Proxy::Client::rested() {
  if (!blocked_) return read_next();
  blocked_.reset();
  answer(as_reply(Value{}));
}

void Proxy::Client::read_next() {
  if (agent_.bytes_unsent() > kMaxUnsent) return close();
  const auto command = commands_.next();
  if (!command.ok()) {
    warn(command.error().detail + ", so nemuri closed its connection");
    return close();
  }
  const Words& words = command.value();
  const bool may_send = account_ != nullptr || paid_bytes_ < kMaxBytesBeforeLogin;
  if (words.empty()) return may_send ? agent_.set_reading(true) : close();
  if (account_ == nullptr && words.size() == 3 && words[0] == "AUTH")
    return check_login(words[1], words[2]);
  if (account_ == nullptr) return answer("-NOAUTH log in first\r\n");
  if (account_->rights.allow(words)) {
    if (account_->user != kNewcomer) return serve(words);
    return if_invited(account_->name, [words](Client& self) { self.serve(words); });
  }
  warn("sent a command that agents do not send, so nemuri refused it");
  answer("-NOPERM this port takes only the commands of nemuri's agents\r\n");
}

void Proxy::Client::serve(const Words& command) {
  if (command[0] == "PING") return answer("+PONG\r\n");
  if (command[0] == "GET" && command[1] == proxy_.settings_.keys.proxies())
    return answer(as_reply(Value{Value::Kind::text, 0, to_string(proxy_.settings_.proxies), {}}));
  if (command[0] != "XREAD") return pass_on(command);
  const Duration block{
      actors::to_number(command[4], 1, kMaxBlock.count()).value_or(kMaxBlock.count())};
  blocked_ = {{"XREAD", "COUNT", command[2], "STREAMS", command[6], command[7]},
              proxy_.loop_.now() + block};
  read_commands();
}

// Samples, replies and a repeated info need not reach the disk. Very many words could collide in
// Lua's hash, and block Redis.
void Proxy::Client::pass_on(const Words& command) {
  constexpr std::size_t kMaxWordsOfScript = 1'000;
  static const std::string script =
      std::string{kInMemory} + "return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))";
  const bool is_info = command[0] == "HSET";
  const std::string info = is_info ? pki::digest_of(in_protocol(command)) : "";
  const auto done = [info](Client& self, const Result<Value>& reply) {
    if (reply.ok() && !info.empty()) self.saved_info_ = info;
    self.answer(as_reply(reply));
  };
  const bool is_durable = is_info ? info != saved_info_ : command[0] != "XADD";
  if (is_durable || command.size() > kMaxWordsOfScript) return ask(command, done);
  Words words{"EVAL", script, "1", command[1], command[0]};
  words.insert(words.end(), command.begin() + 2, command.end());
  ask(words, done);
}

// The command is encoded again, so that Redis cannot understand it differently than we did.
void Proxy::Client::ask(const Words& command,
                        std::function<void(Client&, const Result<Value>&)> then) {
  proxy_.redis_.command(command, [&clients = proxy_.clients_, number = number_,
                                  then = std::move(then)](const Result<Value>& reply) {
    const auto found = clients.find(number);
    if (found == clients.end()) return;
    const bool answered = reply.ok() || reply.error().code == reactor::Errc::refused;
    answered ? then(*found->second, reply) : found->second->close();
  });
}

void Proxy::Client::read_commands() {
  rest_.stop();
  blocked_->at_redis = true;
  blocked_->rang = false;
  ask(blocked_->command, &Client::commands_read);
}

void Proxy::Client::commands_read(const Result<Value>& reply) {
  blocked_->at_redis = false;
  if (!reply.ok() || !reply.value().items.empty()) {
    blocked_.reset();
    return answer(as_reply(reply));
  }
  if (blocked_->rang) return read_commands();
  rest_.start(std::max(blocked_->until - proxy_.loop_.now(), Duration::zero()));
}

void Proxy::Client::ring() {
  if (!blocked_) return;
  blocked_->rang = true;
  if (!blocked_->at_redis) read_commands();
}

// Answers cost, too, because they delay those of all other hosts.
void Proxy::Client::answer(std::string_view bytes) {
  agent_.write(std::string{bytes});
  pay(kCostOfCommand + Duration{bytes.size() / kBytesEachMs});
}

// The password of a newcomer is the token of its invitation. Its rights end with that invitation.
void Proxy::Client::if_invited(const std::string& token, const std::function<void(Client&)>& then) {
  ask({"EXISTS", proxy_.settings_.keys.join(token)}, [then](Client& self, const auto& found) {
    found.ok() && found.value().integer > 0 ? then(self) : self.answer(kWrongPassword);
  });
}

void Proxy::Client::check_login(const std::string& user, const std::string& password) {
  const Keys& keys = proxy_.settings_.keys;
  if (user == kNewcomer)
    return if_invited(password, [&keys, password](Client& self) {
      self.log_in(password, kNewcomer,
                  Rights::of_newcomer(keys, password, self.proxy_.credentials_.certificate));
    });
  const std::string prefix = agent_user({});
  const actors::HostId host{user.starts_with(prefix) ? user.substr(prefix.size()) : ""};
  const auto known = proxy_.credentials_.digests.find(host);
  if (known == proxy_.credentials_.digests.end() || known->second != pki::digest_of(password))
    return answer(kWrongPassword);
  if (proxy_.settings_.proxies.size() > 1)
    proxy_.redis_.command({"SADD", keys.visitors(to_string(proxy_.address_)), host.text});
  log_in(user, user, Rights::of_host(keys, host));
}

// A host that slept or crashed leaves dead connections, so we close the one that is idle longest.
void Proxy::Client::log_in(const std::string& name, const std::string& user, Rights rights) {
  auto& account = proxy_.accounts_[name];
  if (!account) account = std::make_unique<Account>();
  account->name = name;
  account->user = user;
  account->ip = ip_;
  account->rights = std::move(rights);
  std::list<Client>& clients = account->clients;
  if (clients.size() == kMaxOfAccount) clients.pop_front();
  clients.splice(clients.end(), list(), place());
  account_ = account.get();
  agent_.write("+OK\r\n");
  pay(kCostOfCommand + cost_before_login_);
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
  return account_ == nullptr ? proxy_.anonymous_ : account_->clients;
}

std::list<Proxy::Client>::iterator Proxy::Client::place() {
  return std::ranges::find(list(), this, [](Client& client) { return &client; });
}

}  // namespace drivers::redis
