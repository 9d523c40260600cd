// A queue of data for Redis: first the host's description (a Redis hash), then replies to commands,
// then the samples of the last minute.
//
// It sends one command at a time, so that the order is kept when a connection breaks. If it is not
// known whether Redis has executed a command, the command is sent again. This does no harm: the
// description is replaced, and readers recognise a sample by its boot id and sequence number. If
// the queue is full, the oldest data is dropped. Source: design.md §5.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "actors/ports/agent_commands.h"
#include "actors/ports/facts.h"
#include "drivers/redis/connection.h"
#include "drivers/redis/keys.h"

namespace tools::agent {

using drivers::redis::Words;

/// The commands with which an agent writes its data. Pure.
Words write_sample(const drivers::redis::Keys& keys, const actors::ports::HostSample& sample);
Words write_reply(const drivers::redis::Keys& keys, const actors::ports::Reply& reply);
Words write_info(const drivers::redis::Keys& keys, const actors::ports::HostInfo& info);

class Outbox {
 public:
  static constexpr std::size_t kMaxSamples = 60, kMaxReplies = 32;
  using Send = std::function<void(const Words&, drivers::redis::ReplyDone)>;

  explicit Outbox(Send send) : send_(std::move(send)) {}

  void put_info(Words info);  ///< replaces host info that still waits
  void put_reply(Words reply);
  void put_sample(Words sample);

  void up();
  void down() { up_ = false; }

  /// True if everything was written.
  bool empty() const;
  std::int64_t lost() const { return lost_; }  ///< samples dropped so far

 private:
  enum class Kind { info, reply, sample };
  struct Sent {
    Kind kind;
    Words words;
  };

  std::optional<Sent> next();
  void send_next();
  void answered(const reactor::Result<drivers::redis::Value>& result);
  void put_back(Sent sent);
  void trim();

  Send send_;
  bool up_ = false;
  std::optional<Sent> out_;
  std::optional<Words> info_;
  std::deque<Words> replies_, samples_;
  std::int64_t lost_ = 0, told_ = 0;  ///< told_: lost samples that were already logged
  bool refused_ = false;
};

}  // namespace tools::agent
