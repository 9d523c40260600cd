// Replies of Redis as values, and the entries of its streams. The hot path does not copy replies
// into values: there, wire.h reads hiredis' own replies.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/base/ids.h"
#include "reactor/result.h"

struct redisReply;

namespace drivers::redis {

/// One reply of Redis. An array has its elements in `items`. Status replies ("OK") are text.
struct Value {
  enum class Kind { nil, integer, text, array };
  Kind kind = Kind::nil;
  std::int64_t integer = 0;
  std::string text;
  std::vector<Value> items;
};

Value to_value(const redisReply& reply);

/// The fields of a hash or stream entry with their texts, in order.
using Fields = std::vector<std::pair<std::string, std::string>>;

/// The fields in the form of a Redis reply.
Value as_value(const Fields& fields);

using Words = std::vector<std::string>;  ///< one command

/// Appends the fields and their texts to the command.
Words with_fields(Words command, const Fields& fields);

// ---- streams

struct Entry {
  actors::StreamId id;
  Fields fields;
};

/// Parses the reply to XRANGE, or the part of one stream in the reply to XREAD. Errors: malformed.
reactor::Result<std::vector<Entry>> parse_entries(const Value& list);

/// The two numbers of an id, to compare ids. An invalid id gives "0-0".
std::pair<std::uint64_t, std::uint64_t> as_numbers(const actors::StreamId& id);

/// The first line of a script that must also run when hosts have filled Redis.
inline constexpr const char* kAllowOom = "#!lua flags=allow-oom\n";

/// What a script writes after this line reaches the replicas, but not the append-only file. So it
/// may be gone after Redis was killed. One write each second would cost the disk 350 MB a day.
inline constexpr const char* kInMemory = "redis.set_repl(redis.REPL_REPLICA)\n";

/// Puts the Lua function `last_id(key)` in front of the script. The function returns the id of the
/// last entry that a stream ever had, or "0-0". It reads no entry, because an entry with very many
/// fields would block Redis for seconds.
std::string with_last_id(std::string_view script);

}  // namespace drivers::redis
