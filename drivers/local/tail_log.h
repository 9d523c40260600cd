// The last lines of the tail, in numbered batches.
//
// All clients read from this log, and no client has a queue of its own. So a slow client costs no
// memory and does not disturb the others. The oldest batches are dropped first.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>

#include "reactor/time.h"

namespace drivers::local {

class TailLog {
 public:
  struct Batch {
    std::string text;             ///< lines with their newlines
    std::int64_t first_line = 0;  ///< number of all lines before it
    std::int64_t lines = 0;
    std::int64_t begin = 0;  ///< number of all bytes before it
    reactor::Instant at;     ///< when it was closed
  };

  explicit TailLog(std::size_t max_bytes, reactor::Instant now = {})
      : max_bytes_(static_cast<std::int64_t>(max_bytes)), begins_(now) {}

  /// Adds a line to the open batch. True: the batch is full, so call seal() now.
  bool add(std::string_view line);
  /// Closes the open batch. Clients get only closed batches.
  void seal(reactor::Instant now);
  /// Puts lines of an earlier controller in front of all others. False: the log is full.
  bool add_earlier(const std::string& lines, reactor::Instant at);
  bool open_is_empty() const { return open_.lines == 0; }

  /// Numbers of the oldest batch and of the open one.
  std::int64_t first() const { return first_; }
  std::int64_t end() const { return first_ + static_cast<std::int64_t>(batches_.size()); }
  const Batch& at(std::int64_t number) const;

  std::int64_t lines() const { return open_.first_line; }  ///< in all closed batches so far
  /// Grows with each closed batch, and also with those of earlier controllers.
  std::int64_t size() const { return lines() + earlier_lines_; }

  /// The log has all lines after this time, and none from before.
  reactor::Instant begins() const { return begins_; }
  /// The number of the oldest batch of lines that was written at `from` or later.
  std::int64_t since(reactor::Instant from) const;
  /// The oldest batch that begins within the last `bytes` bytes of the log.
  std::int64_t within(std::size_t bytes) const;
  /// Passes the lines from that time on, the newest first, until `visitor` returns false.
  void visit_back(reactor::Instant from,
                  const std::function<bool(std::string_view line)>& visitor) const;

 private:
  std::int64_t max_bytes_;
  reactor::Instant begins_;
  std::deque<Batch> batches_;
  std::int64_t first_ = 0, earlier_lines_ = 0;
  Batch open_;
};

}  // namespace drivers::local
