// The protocol of Redis: writes commands, reads commands and replies, and knows which commands an
// agent sends.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "drivers/redis/value.h"

struct redisReader;

namespace drivers::redis {

/// The limit for one command or entry of a host. Each word counts kEachWord bytes more than its
/// length, because it needs them in memory. A sample of 4 096 VMs then counts as 1.3 MB.
inline constexpr std::size_t kMaxCommandBytes = 2 << 20, kEachWord = 100;

std::string in_protocol(const Words& command);
/// An error has the code `refused`, and the text of Redis.
std::string as_reply(const reactor::Result<Value>& reply);

/// True if the command has exactly a form that agents use. Other forms, such as XADD with MAXLEN,
/// can keep Redis busy for hours. This does not check the keys: see Rights.
bool is_agent_command(const Words& command);

/// Splits the bytes of a client into commands. We do not use hiredis for this, because it
/// allocates as much memory as the client announces.
class CommandReader {
 public:
  void feed(std::string_view bytes);

  /// Returns the next command, or no words if it is not complete yet. Errors: malformed (not the
  /// protocol, or over kMaxCommandBytes). Do not use the reader after an error.
  reactor::Result<Words> next();

 private:
  reactor::Result<bool> read_part();

  std::string bytes_;
  std::size_t at_ = 0;  ///< number of bytes_ that were read
  // The current command:
  Words words_;
  std::size_t count_ = 0;  ///< number of its words; 0: not known yet
  std::size_t size_ = 0;   ///< its size so far, counted as for kMaxCommandBytes
};

/// Splits the bytes of a server into replies, with hiredis.
class ReplyReader {
 public:
  using Reply = std::unique_ptr<redisReply, void (*)(void*)>;

  ReplyReader();
  void feed(std::string_view bytes);
  /// Returns the next reply, or null if it is not complete yet. Errors: malformed.
  reactor::Result<Reply> next();

 private:
  std::unique_ptr<redisReader, void (*)(redisReader*)> reader_;
};

}  // namespace drivers::redis
