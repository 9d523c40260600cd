#include "drivers/redis/connection.h"

#include <hiredis/hiredis.h>

#include <algorithm>
#include <csignal>
#include <optional>
#include <utility>

#include "actors/base/text.h"
#include "drivers/os/log.h"
#include "drivers/os/private_files.h"
#include "drivers/pki/certificate.h"

namespace drivers::redis {

namespace {

using reactor::Duration;
using reactor::Errc;
using reactor::Error;
using reactor::Instant;
using reactor::Result;

constexpr Duration kLookEvery{100};    ///< how often the watchdog checks
constexpr Duration kPingAfter{1'000};  ///< silence after which a PING is sent
constexpr Duration kStalled{1'000};    ///< a check this late means that our loop was blocked
constexpr Duration kOnceLimit{5'000};  ///< how long a BlockingClient waits
constexpr Duration kFirstPause{100}, kMaxPause{2'000};
constexpr Duration kMaxPauseOfFew{500};  ///< only controllers look for a master
constexpr int kSaidAt = 3;
constexpr std::size_t kMaxOut = 65'536;

Result<const redisReply*> checked(const redisReply* reply) {
  if (reply->type != REDIS_REPLY_ERROR) return reply;
  return Error{Errc::refused, std::string{reply->str, reply->len}};
}

Words login(const std::string& user, const std::string& password) {
  return user.empty() ? Words{"AUTH", password} : Words{"AUTH", user, password};
}

/// Errors of a server that takes no writes for the pool now, and what they mean.
constexpr std::array<std::pair<std::string_view, const char*>, 6> kNotHere{{
    {"READONLY ", "it is a replica"},
    {"MASTERDOWN ", "it is a replica"},
    {"NOREPLICAS ", "no majority: the master has no replica; start another Redis server"},
    {"CLUSTERDOWN ", "the cluster is down"},
    {"ASK ", "the pool's slot is moving to another node"},
    {"TRYAGAIN ", "the pool's slot is moving to another node"},
}};

/// Reads "MOVED SLOT HOST:PORT". An IPv6 address has no brackets, and no host means the same one.
std::optional<HostPort> moved_to(std::string_view error, const HostPort& from) {
  const std::size_t space = error.rfind(' '), colon = error.rfind(':');
  if (!error.starts_with("MOVED ") || colon == error.npos || colon < space) return std::nullopt;
  const std::string host{error.substr(space + 1, colon - space - 1)};
  const auto port = actors::to_number(error.substr(colon + 1), 1, 65'535).value_or(from.port);
  return HostPort{host.empty() ? from.host : host, static_cast<int>(port)};
}

}  // namespace

Connection::Connection(reactor::Loop& loop, Endpoint endpoint, ConnectionEvents events,
                       std::uint32_t seed, Voice voice)
    : loop_(loop),
      endpoint_(std::move(endpoint)),
      events_(std::move(events)),
      voice_(voice),
      backoff_(kFirstPause, endpoint_.probe_key.empty() ? kMaxPause : kMaxPauseOfFew, seed),
      resolver_(loop),
      retry_(loop, [this] { attempt(); }),
      settle_(loop, [this] { settle(); }),
      looks_(loop, [this] { look(); }),
      redirect_(endpoint_.first_try),
      down_since_(loop.now()),
      looked_(loop.now()),
      asked_(loop.now()),
      heard_(loop.now()) {
  std::signal(SIGPIPE, SIG_IGN);
  retry_.start(Duration::zero());
  looks_.start(kLookEvery, kLookEvery);
}

Connection::~Connection() {
  INVARIANT(calling_ == 0);
}

void Connection::guide(Connection& follower) {
  follower_ = &follower;
  follower.guide_ = this;
}

void Connection::attempt() {
  attempt_began_ = loop_.now();
  if (!endpoint_.unix_path.empty()) return connect({});
  if (guide_ != nullptr && guide_->up()) redirect_ = guide_->server_;
  redirected_ = redirect_.has_value();
  server_ = redirected_ ? *std::exchange(redirect_, std::nullopt)
                        : endpoint_.servers[attempts_++ % endpoint_.servers.size()];
  if (reactor::is_address(server_.host)) return connect(server_.host);
  state_ = State::resolving;
  const auto asked = resolver_.look_up(server_.host, [this](const Result<std::string>& address) {
    if (!address.ok()) return give_up(address.error().detail);
    connect(address.value());
  });
  if (!asked.ok()) give_up(asked.error().detail);
}

void Connection::connect(const std::string& address) {
  std::string password = endpoint_.password;
  if (!endpoint_.password_file.empty()) {
    auto read = os::read_password(endpoint_.password_file);
    if (!read.ok()) return give_up(read.error().detail);
    password = read.value();
  }
  replies_ = {};
  channel_ = std::make_unique<net::Channel>(net::ChannelEvents{
      [this](auto bytes) { received(bytes); }, [this](const auto& why) { drop(why); }});
  net::Destination to{endpoint_.unix_path, server_.host, address, server_.port};
  if (endpoint_.trust == Trust::authority) to.tls = net::trusting_the_system();
  if (endpoint_.trust == Trust::own) to.tls = net::trusting_only(pki::certificate_in(password));
  const auto begun = channel_->connect(loop_, to);
  if (!begun.ok()) return give_up(begun.error().detail);
  state_ = State::greeting;
  endpoint_.master.empty() || redirected_ ? greet(password) : ask_sentinel(password);
}

// Sends AUTH and PING together. The answer to AUTH comes first.
void Connection::greet(const std::string& password) {
  if (!password.empty() || !endpoint_.user.empty())
    send(login(endpoint_.user, password),
         [this](const auto& reply) { greeted(reply, "AUTH as " + endpoint_.user); });
  const auto ponged = [this](const Result<const redisReply*>& reply) {
    greeted(reply, "PING");
    if (reply.ok()) welcomed();
  };
  send(ping(), ponged);
}

Words Connection::ping() const {
  return endpoint_.probe_key.empty() ? Words{"PING"} : Words{"DEL", endpoint_.probe_key};
}

// A Sentinel may need no login, and then refuses ours.
void Connection::ask_sentinel(const std::string& password) {
  if (!password.empty()) send(login(endpoint_.user, password), [](const auto&) {});
  send({"SENTINEL", "GET-MASTER-ADDR-BY-NAME", endpoint_.master}, [this](const auto& reply) {
    if (!reply.ok()) return greeted(reply, "Sentinel " + to_string(server_));
    const std::vector<Value> items = to_value(*reply.value()).items;
    const auto port =
        items.size() == 2 ? actors::to_number(items[1].text, 1, 65'535) : std::nullopt;
    if (!port)
      return drop("Sentinel " + to_string(server_) + " knows no master " + endpoint_.master);
    go_to({items[0].text, static_cast<int>(*port)}, {});
  });
}

// The first referral is part of the attempt. Further ones get a pause, because two nodes may refer
// to each other.
void Connection::go_to(HostPort server, std::string why) {
  redirect_ = std::move(server);
  if (up() || redirected_) return drop(std::move(why));
  channel_.reset();
  out_.clear();
  state_ = State::pausing;
  retry_.start(Duration::zero());
}

void Connection::follow() {
  if (server_ != guide_->server_) drop("it is not the server of our other connection");
  if (state_ == State::pausing) retry_.start(Duration::zero());
}

void Connection::greeted(const Result<const redisReply*>& reply, const std::string& what) {
  if (reply.ok() || state_ != State::greeting) return;
  const std::string why = what + " answered: " + reply.error().detail;
  const bool loading = reply.error().detail.starts_with("LOADING");
  if (reply.error().code == Errc::refused && !loading) say(why, refusal_said_);
  drop(why);
}

void Connection::welcomed() {
  if (guide_ != nullptr && guide_->up() && guide_->server_ != server_) return follow();
  state_ = State::up;
  backoff_.reset();
  if ((outage_said_ || refusal_said_) && voice_ == Voice::speaks)
    log::info("Redis {}: connected again after {} ms", to_string(endpoint_),
              (loop_.now() - down_since_).count());
  outage_said_ = refusal_said_ = false;
  why_.clear();
  failures_ = 0;
  if (follower_ != nullptr) follower_->follow();
  if (events_.up) events_.up();
}

void Connection::command(const Words& words, ReplyDone done, Duration may_block) {
  raw_command(
      words,
      [done = std::move(done)](const Result<const redisReply*>& reply) {
        if (!reply.ok()) return done(reply.error());
        done(to_value(*reply.value()));
      },
      may_block);
}

void Connection::raw_command(const Words& words, RawDone done, Duration may_block) {
  if (up() && out_.size() < kMaxOut) return send(words, std::move(done), may_block);
  const std::string why = up() ? "65536 commands are out already" : why_;
  failed_.push_back({std::move(done),
                     {Errc::unreachable, "Redis " + to_string(endpoint_) + ": " + words.front() +
                                             " not sent: " + why}});
  settle_.start(Duration::zero());
}

void Connection::send(const Words& words, RawDone done, Duration may_block) {
  if (out_.empty()) asked_ = loop_.now();
  out_.push_back({std::move(done), may_block, words.front()});
  channel_->write(in_protocol(words));
}

// A `done` may end the connection. Then the rest of its replies is not read.
void Connection::received(std::string_view bytes) {
  heard_ = loop_.now();
  replies_.feed(bytes);
  while (channel_) {
    const auto reply = replies_.next();
    if (!reply.ok()) return drop(reply.error().detail);
    if (!reply.value()) return;
    if (out_.empty()) return drop("an answer without a question");
    answered(reply.value().get());
  }
}

// True if the error means that the pool is elsewhere. This ends the connection.
bool Connection::must_leave(std::string_view error) {
  if (auto server = moved_to(error, server_)) {
    go_to(*server, "the pool has moved to " + to_string(*server));
    return true;
  }
  const auto* known =
      std::ranges::find_if(kNotHere, [&](const auto& one) { return error.starts_with(one.first); });
  if (known == kNotHere.end() || endpoint_.probe_key.empty()) return false;
  drop(known->second);
  return true;
}

void Connection::answered(const redisReply* reply) {
  if (reply->type == REDIS_REPLY_ERROR && must_leave({reply->str, reply->len})) return;
  const Out front = std::move(out_.front());
  out_.pop_front();
  asked_ = loop_.now();
  ++calling_;
  front.done(checked(reply));
  --calling_;
}

void Connection::drop(std::string why) {
  if (state_ == State::pausing || state_ == State::resolving) return;
  tell_down_ = up();
  give_up(std::move(why));
}

// Closes the channel and schedules the next attempt. Logs a broken connection at once. Logs failed
// attempts only at the third in a row, because the server may just be starting.
void Connection::give_up(std::string why) {
  channel_.reset();
  state_ = State::pausing;
  if (is_refused_login(why)) refused_by_ = server_;
  if (!is_refused_login(why_) || refused_by_ == server_) why_ = std::move(why);
  if (tell_down_) down_since_ = loop_.now();
  const bool starting = !tell_down_ && ++failures_ < kSaidAt;
  if (why_.contains("certificate")) say(why_, refusal_said_);  // waiting does not help
  if (!starting && !refusal_said_) say(why_, outage_said_);
  fail_all();
  settle_.start(Duration::zero());
  retry_.start(next_pause());
}

// The time in which a silent server kept us waiting counts as the pause, if the next attempt goes
// to another server. During a failover, several such attempts follow each other.
Duration Connection::next_pause() {
  const Duration pause = backoff_.pause();
  if (tell_down_ || endpoint_.servers.size() < 2) return pause;
  return std::max(pause - (loop_.now() - attempt_began_), Duration::zero());
}

void Connection::fail_all() {
  for (Out& out : std::exchange(out_, {}))
    failed_.push_back({std::move(out.done),
                       {Errc::outcome_unknown, "Redis " + to_string(endpoint_) + ": " + out.name +
                                                   " sent, no answer: " + why_}});
}

void Connection::say(const std::string& why, bool& said) {
  if (std::exchange(said, true) || voice_ == Voice::silent) return;
  log::warn("Redis {}: {}; trying again until it answers", to_string(endpoint_), why);
}

void Connection::settle() {
  ++calling_;
  for (Failed& failed : std::exchange(failed_, {}))
    failed.done(std::move(failed.error));
  if (std::exchange(tell_down_, false) && events_.down) events_.down(why_);
  --calling_;
}

// Drops the connection if an answer is overdue. Time in which our own loop was blocked does not
// count, because the answer may be waiting unread. Sends PING if idle, to notice a dead connection.
void Connection::look() {
  const Instant now = loop_.now();
  const Duration late = now - std::exchange(looked_, now) - kLookEvery;
  if (late >= kStalled) {
    asked_ += late;
    heard_ += late;
  }
  if (state_ != State::greeting && state_ != State::up) return;
  if (out_.empty()) {
    if (now - heard_ >= kPingAfter) send(ping(), [](const auto&) {});
    return;
  }
  const Out& front = out_.front();
  const Duration limit = front.may_block + kAnswerLimit;
  if (now - std::max(asked_, heard_) < limit) return;
  if (channel_->is_connecting())
    return drop("port " + std::to_string(server_.port) +
                " does not answer: a firewall closes it, or the machine is down");
  drop("no answer to " + front.name + " in " + std::to_string(limit.count()) + " ms");
}

BlockingClient::BlockingClient(Endpoint endpoint)
    : connection_(loop_, std::move(endpoint), {[this] { loop_.stop(); }, {}},
                  std::random_device{}(), Voice::silent) {}

Result<Value> BlockingClient::ask(const Words& words, Duration may_block) {
  Value out;
  if (auto error = ask(words, may_block, [&](const redisReply& reply) { out = to_value(reply); }))
    return *std::move(error);
  return out;
}

std::optional<Error> BlockingClient::ask(const Words& words, Duration may_block,
                                         const std::function<void(const redisReply&)>& read) {
  if (!connection_.up()) {
    constexpr Duration kStep{100};
    reactor::Timer limit{loop_, [this, end = loop_.now() + kOnceLimit] {
                           const bool is_final = connection_.endpoint().servers.size() == 1 &&
                                                 is_refused_login(connection_.why_down());
                           if (is_final || loop_.now() >= end) loop_.stop();
                         }};
    limit.start(kStep, kStep);
    loop_.run();
  }
  if (!connection_.up())
    return Error{Errc::unreachable,
                 "Redis " + to_string(connection_.endpoint()) + ": " + connection_.why_down()};
  std::optional<Error> error;
  bool answered = false;
  const auto take = [&](const Result<const redisReply*>& reply) {
    reply.ok() ? read(*reply.value()) : void(error = reply.error());
    answered = true;
    loop_.stop();
  };
  connection_.raw_command(words, take, may_block);
  while (!answered)
    loop_.run();
  return error;
}

}  // namespace drivers::redis
