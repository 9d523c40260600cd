// One connection to Redis. It notices within three seconds that Redis is gone.
//
// A watchdog ends the connection if a command or a PING gets no answer in time. The connection then
// connects again by itself, with random pauses, until it is destroyed. The log gets one line when
// an outage begins and one when it ends, and one line if Redis refuses the login. Channel moves the
// bytes, and hiredis only parses the replies. Everything runs on the loop's thread.
//
// Each attempt goes to the endpoint's next server. A Sentinel or a node of a cluster refers us to
// the right one. A failover, or a slot that moves, is an outage like any other: the connection
// breaks, and is up again when one server takes writes for the pool. So commands are never
// reordered, and the caller needs no second way to recover.
// Source: design.md §5.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "drivers/net/channel.h"
#include "drivers/redis/backoff.h"
#include "drivers/redis/endpoint.h"
#include "drivers/redis/protocol.h"
#include "reactor/loop.h"
#include "reactor/resolver.h"
#include "reactor/result.h"
#include "reactor/timer.h"

namespace drivers::redis {

/// If Redis does not answer in this time, it counts as gone.
inline constexpr reactor::Duration kAnswerLimit{1'500};

/// Whether a connection logs outages. Only one of the connections to a Redis should log them.
enum class Voice { speaks, silent };

/// Errors: unreachable (not sent), outcome_unknown (sent, then the connection broke), refused
/// (Redis answered with an error; `detail` has its text).
using ReplyDone = std::function<void(reactor::Result<Value>)>;

/// Like ReplyDone, with hiredis' own reply, for the hot path. Valid only during the call.
using RawDone = std::function<void(reactor::Result<const redisReply*>)>;

using Commands = std::vector<Words>;

struct ConnectionEvents {
  std::function<void()> up;  ///< connected, authenticated, PING answered
  /// Called with the reason when the connection breaks, after the `done` of unanswered commands.
  std::function<void(std::string)> down;
};

/// `why` is from Connection::why_down(), or from an error of a BlockingClient.
inline bool is_refused_login(std::string_view why) {
  return why.contains("WRONGPASS");
}

class Connection {
 public:
  /// Begins to connect. `seed` is for the random pauses between attempts. Ignores SIGPIPE in the
  /// whole process, because libuv writes without MSG_NOSIGNAL.
  Connection(reactor::Loop& loop, Endpoint endpoint, ConnectionEvents events,
             std::uint32_t seed = std::random_device{}(), Voice voice = Voice::speaks);
  /// After this, no `done` and no event runs. Do not call it from inside one of them.
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  bool up() const { return state_ == State::up; }

  /// Why the last attempt failed or the connection broke, for people. Empty while it is up.
  const std::string& why_down() const { return why_; }

  /// `done` runs exactly once, on the loop, never from inside this call, in the order of the
  /// commands. Without `done`, the answer is ignored. `may_block`: additional time for a
  /// command that waits on purpose (XREAD BLOCK).
  void command(
      const Words& words, ReplyDone done = [](const auto&) {}, reactor::Duration may_block = {});
  void raw_command(const Words& words, RawDone done, reactor::Duration may_block = {});

  const Endpoint& endpoint() const { return endpoint_; }
  const HostPort& server() const { return server_; }  ///< valid while it is up
  /// Replaces the servers for the next attempts.
  void set_servers(std::vector<HostPort> servers) { endpoint_.servers = std::move(servers); }
  /// From now on, `follower` connects to the same server as this connection. A connection that only
  /// reads needs this, because it cannot tell that its server is outdated.
  void guide(Connection& follower);

  /// Breaks the connection, which then connects again. Does nothing if it is not connected.
  void drop(std::string why);

 private:
  enum class State { pausing, resolving, greeting, up };
  struct Out {
    RawDone done;
    reactor::Duration may_block;
    std::string name;  ///< the command's name, for people
  };
  struct Failed {
    RawDone done;
    reactor::Error error;
  };

  void attempt();
  void connect(const std::string& address);
  void greet(const std::string& password);
  void greeted(const reactor::Result<const redisReply*>& reply, const std::string& what);
  void ask_sentinel(const std::string& password);
  void go_to(HostPort server, std::string why);
  void follow();
  void welcomed();
  Words ping() const;
  bool must_leave(std::string_view error);
  void send(const Words& words, RawDone done, reactor::Duration may_block = {});
  void received(std::string_view bytes);
  void answered(const redisReply* reply);
  void give_up(std::string why);
  reactor::Duration next_pause();
  void fail_all();
  void say(const std::string& why, bool& said);
  void settle();
  void look();

  reactor::Loop& loop_;
  Endpoint endpoint_;
  const ConnectionEvents events_;
  const Voice voice_;
  Backoff backoff_;
  reactor::Resolver resolver_;
  reactor::Timer retry_, settle_, looks_;

  State state_ = State::pausing;
  HostPort server_;                   ///< of this attempt
  std::optional<HostPort> redirect_;  ///< the server for the next attempt; none: the next in turn
  bool redirected_ = false;           ///< this attempt goes to such a server
  std::size_t attempts_ = 0;          ///< counts those in turn
  Connection *guide_ = nullptr, *follower_ = nullptr;
  std::unique_ptr<net::Channel> channel_;
  ReplyReader replies_;
  std::deque<Out> out_;         ///< unanswered, oldest first
  std::vector<Failed> failed_;  ///< commands that failed; their `done` runs in the next turn
  bool tell_down_ = false;      ///< settle() must call events_.down
  int failures_ = 0;            ///< failed attempts in a row
  std::string why_;
  HostPort refused_by_;  ///< its refusal of our login stays in `why_`, while other servers fail
  bool outage_said_ = false;   ///< logged that Redis is gone
  bool refusal_said_ = false;  ///< logged that Redis answers, but refuses the login
  reactor::Instant down_since_, attempt_began_{};
  reactor::Instant looked_;  ///< when look() ran last
  reactor::Instant asked_;   ///< when the wait for the next answer began
  reactor::Instant heard_;   ///< when bytes arrived last, even a part of an answer
  int calling_ = 0;          ///< number of callbacks that run now
};

/// For commands that people type.
class BlockingClient {
 public:
  explicit BlockingClient(Endpoint endpoint);
  /// Waits up to 5 s for a connection, and then for the answer. Errors: those of ReplyDone.
  reactor::Result<Value> ask(const Words& words, reactor::Duration may_block = {});
  /// The same, but `read` gets the reply.
  std::optional<reactor::Error> ask(const Words& words, reactor::Duration may_block,
                                    const std::function<void(const redisReply&)>& read);

 private:
  reactor::Loop loop_;
  Connection connection_;
};

inline reactor::Result<Value> ask_once(Endpoint endpoint, const Words& words) {
  return BlockingClient{std::move(endpoint)}.ask(words);
}

}  // namespace drivers::redis
