// The stream `tail` has the lines of the tail: all decisions with their reasons. It outlives the
// journal, and reaches the disk. Each entry has one field, `lines`, with a newline after each.
#pragma once

#include <deque>
#include <functional>

#include "drivers/redis/connection.h"
#include "drivers/redis/keys.h"

namespace drivers::redis {

class TailStream {
 public:
  /// Gets some lines, and when they were written, since 1970. False: it wants no older ones.
  using Reader = std::function<bool(const std::string& lines, reactor::Duration written)>;

  explicit TailStream(const Keys& keys) : key_(keys.tail()) {}

  /// If Redis is gone for long, the oldest lines are dropped.
  void add(std::string_view line);
  /// The commands that write the lines so far.
  std::vector<Words> take();
  /// Call this if these commands have failed.
  void put_back(const std::vector<Words>& commands);

  /// Passes the entries that Redis has now to `reader`, the newest first. Ends at an error.
  void read_back(Connection& redis, const Reader& reader, const std::string& from = "+");

 private:
  const std::string key_;
  std::deque<std::string> unsent_;  ///< the texts of entries
};

}  // namespace drivers::redis
