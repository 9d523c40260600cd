#include "drivers/redis/persistence.h"

#include <algorithm>
#include <utility>

#include "drivers/redis/text.h"

namespace drivers::redis {

using reactor::Errc;
using reactor::Result;

namespace {

/// Returns a field of an answer to INFO. Empty: it is missing.
std::string_view info_field(std::string_view info, const std::string& name) {
  const std::string start = "\n" + name + ":";
  const std::size_t at = info.find(start);
  if (at == info.npos) return {};
  info.remove_prefix(at + start.size());
  return info.substr(0, info.find('\r'));
}

std::int64_t info_number(std::string_view info, const std::string& name) {
  return parse_amount(info_field(info, name)).value_or(0);
}

}  // namespace

Persistence::Persistence(reactor::Loop& loop, Connection& connection)
    : loop_(loop), connection_(connection), ask_again_(loop, [this] { ask(); }) {}

void Persistence::confirm(actors::ports::Done<reactor::Unit> done) {
  next_.push_back(std::move(done));
  begin();
}

void Persistence::disconnected() {
  fail("the connection to Redis broke");
}

void Persistence::begin() {
  constexpr reactor::Duration kLimit{5'000};  // Redis holds its buffer back for two seconds
  if (!waiting_.empty() || next_.empty()) return;
  waiting_ = std::exchange(next_, {});
  size_wanted_.reset();
  give_up_at_ = loop_.now() + kLimit;
  ask();
}

void Persistence::ask() {
  connection_.command({"INFO", "persistence"},
                      [this](const Result<Value>& info) { answered(info); });
}

void Persistence::answered(const Result<Value>& info) {
  constexpr reactor::Duration kPause{20};
  if (!info.ok() && info.error().code != Errc::refused) return fail(info.error().detail);
  const std::string_view text = info.ok() ? std::string_view{info.value().text} : "";
  if (info_field(text, "aof_last_write_status") == "err")
    return fail("Redis cannot write its file; check that its disk has room");
  const std::int64_t size = info_number(text, "aof_current_size");
  const std::int64_t buffered = info_number(text, "aof_buffer_length");
  if (!size_wanted_) size_wanted_ = size + buffered;
  // Others may keep the buffer filled all the time. A rewrite of the file may reduce its size.
  const bool is_written = buffered == 0 || size >= *size_wanted_;
  if (!is_written) {
    if (loop_.now() >= give_up_at_) return fail("Redis has not written its file in time");
    return ask_again_.start(kPause);
  }
  for (const auto& done : std::exchange(waiting_, {}))
    done(reactor::Unit{});
  begin();
}

void Persistence::fail(const std::string& why) {
  ask_again_.stop();
  std::ranges::move(std::exchange(next_, {}), std::back_inserter(waiting_));
  for (const auto& done : std::exchange(waiting_, {}))
    done(reactor::Error{Errc::outcome_unknown, why});
}

}  // namespace drivers::redis
