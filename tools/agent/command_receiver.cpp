#include "tools/agent/command_receiver.h"

#include <algorithm>
#include <utility>

#include "actors/base/text.h"
#include "drivers/os/log.h"
#include "drivers/redis/wire.h"
#include "tools/agent/files.h"

namespace tools::agent {

namespace {

using drivers::redis::Value;
using reactor::Duration;

constexpr Duration kBlock{5'000}, kPauseAfterRefusal{1'000};
constexpr auto kAtOnce = "16";

std::int64_t highest_epoch(const Value& entries) {
  std::int64_t out = 0;
  for (const Value& entry : entries.items) {
    if (entry.items.size() != 2) continue;
    if (const auto command = drivers::redis::decode_command(entry.items[1]); command.ok())
      out = std::max(out, command.value().epoch);
  }
  return out;
}

}  // namespace

CommandReceiver::CommandReceiver(reactor::Loop& loop, drivers::redis::Connection& guide,
                                 std::string stream, CommandEvents events)
    : loop_(loop),
      stream_(std::move(stream)),
      events_(std::move(events)),
      connection_(loop, guide.endpoint(), {[this] { find_end(); }, nullptr}, std::random_device{}(),
                  drivers::redis::Voice::silent) {
  guide.guide(connection_);
}

void CommandReceiver::begin_anew() {
  ++run_;
  from_.reset();
  if (!connection_.up()) return;  // find_end() runs when it is connected
  connection_.drop("the host slept");
}

void CommandReceiver::command(const drivers::redis::Words& words,
                              void (CommandReceiver::*then)(const Value&), Duration may_block) {
  connection_.command(
      words,
      [this, then, run = run_](const reactor::Result<Value>& reply) {
        if (run != run_) return;
        if (!reply.ok()) return failed(reply.error());
        said_.clear();
        (this->*then)(reply.value());
      },
      may_block);
}

// After any error except `refused`, the connection ends, and the next one begins with find_end().
void CommandReceiver::failed(const reactor::Error& error) {
  if (error.code != reactor::Errc::refused) return;
  if (std::exchange(said_, error.detail) != error.detail)
    drivers::log::error("cannot receive commands: Redis refuses to read {}: {}", stream_,
                        error.detail);
  loop_.after(kPauseAfterRefusal, [this, run = run_] {
    if (run == run_ && connection_.up()) find_end();
  });
}

void CommandReceiver::find_end() {
  ++run_;
  command({"XREVRANGE", stream_, "+", "-", "COUNT", kAtOnce}, &CommandReceiver::found_end);
}

// If the stream now ends before the last entry that we read, Redis has lost its data and the stream
// began again. Then we read from its new end.
void CommandReceiver::found_end(const Value& newest) {
  const bool empty = newest.items.empty() || newest.items.front().items.empty();
  const actors::StreamId end{empty ? "0-0" : newest.items.front().items.front().text};
  const bool known = from_.has_value();
  if (!known || drivers::redis::as_numbers(end) < drivers::redis::as_numbers(*from_)) from_ = end;
  if (!known) events_.listening(highest_epoch(newest));
  read();
}

void CommandReceiver::read() {
  command({"XREAD", "COUNT", kAtOnce, "BLOCK", std::to_string(kBlock.count()), "STREAMS", stream_,
           from_->text},
          &CommandReceiver::have_read, kBlock);
}

void CommandReceiver::have_read(const Value& streams) {
  const bool some = !streams.items.empty() && streams.items.front().items.size() == 2;
  if (!some) return read();
  ask_time(streams.items.front().items[1]);
}

void CommandReceiver::ask_time(Value entries) {
  connection_.command({"TIME"}, [this, run = run_, entries = std::move(entries)](const auto& time) {
    if (run != run_) return;
    if (!time.ok()) return failed(time.error());
    const auto& parts = time.value().items;
    const std::int64_t seconds = parts.empty() ? 0 : actors::to_number(parts[0].text).value_or(0);
    const std::int64_t microseconds =
        parts.size() < 2 ? 0 : actors::to_number(parts[1].text).value_or(0);
    deliver(entries, seconds * 1'000 + microseconds / 1'000);
  });
}

// The handler of a command may call begin_anew(). Then the rest of the batch is dropped.
void CommandReceiver::deliver(const Value& entries, std::int64_t now_ms) {
  const int run = run_;
  for (const Value& entry : entries.items) {
    if (run != run_) return;
    if (entry.items.size() != 2) continue;
    from_ = {entry.items[0].text};
    const auto command = drivers::redis::decode_command(entry.items[1]);
    if (!command.ok()) {
      drivers::log::warn("command {} in {} is left out: {}", from_->text, stream_,
                         command.error().detail);
      continue;
    }
    const auto age = static_cast<std::uint64_t>(now_ms) - drivers::redis::as_numbers(*from_).first;
    events_.command(
        ReceivedCommand{{from_->text}, command.value(), Duration{static_cast<std::int64_t>(age)}});
  }
  if (run == run_) read();
}

}  // namespace tools::agent
