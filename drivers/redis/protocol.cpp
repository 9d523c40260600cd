#include "drivers/redis/protocol.h"

#include <hiredis/hiredis.h>

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "drivers/redis/text.h"

namespace drivers::redis {

namespace {

using reactor::Errc;
using reactor::Error;
using reactor::Result;

constexpr std::string_view kLineEnd = "\r\n";
constexpr std::size_t kMaxLengthLineBytes = 16;

/// The words of a command. "_" stands for any word.
using Form = std::initializer_list<std::string_view>;

bool begins_with(const Words& command, Form form) {
  const auto fits = [](auto wanted, const auto& word) { return wanted == "_" || wanted == word; };
  return std::ranges::mismatch(form, command, fits).in1 == form.end();
}

Error not_a_command() {
  return {Errc::malformed, "sent bytes that are not a Redis command"};
}

void append_reply(std::string& out, const Value& value) {
  switch (value.kind) {
    case Value::Kind::nil: out += "$-1"; break;
    case Value::Kind::integer: out += ":" + std::to_string(value.integer); break;
    case Value::Kind::array: out += "*" + std::to_string(value.items.size()); break;
    case Value::Kind::text:
      out.append("$").append(std::to_string(value.text.size())).append(kLineEnd).append(value.text);
  }
  out += kLineEnd;
  for (const Value& item : value.items)
    append_reply(out, item);
}

}  // namespace

std::string as_reply(const Result<Value>& reply) {
  if (!reply.ok()) return "-" + reply.error().detail + "\r\n";
  std::string out;
  append_reply(out, reply.value());
  return out;
}

std::string in_protocol(const Words& command) {
  std::string out = "*" + std::to_string(command.size()) + "\r\n";
  for (const std::string& word : command)
    out.append("$").append(std::to_string(word.size())).append("\r\n").append(word).append("\r\n");
  return out;
}

bool is_agent_command(const Words& command) {
  const auto is = [&](Form form) {
    return command.size() == form.size() && begins_with(command, form);
  };
  return begins_with(command, {"XADD", "_", "*"}) || begins_with(command, {"HSET", "_"}) ||
         is({"XREAD", "COUNT", "_", "BLOCK", "_", "STREAMS", "_", "_"}) ||
         is({"XREVRANGE", "_", "+", "-", "COUNT", "_"}) || is({"TIME"}) || is({"PING"}) ||
         is({"GET", "_"}) || is({"GETDEL", "_"}) || is({"SET", "_", "_"});
}

void CommandReader::feed(std::string_view bytes) {
  bytes_.erase(0, std::exchange(at_, 0)).append(bytes);
}

Result<Words> CommandReader::next() {
  while (count_ == 0 || words_.size() < count_) {
    const auto complete = read_part();
    if (!complete.ok()) return complete.error();
    if (!complete.value()) return Words{};
  }
  count_ = size_ = 0;
  return std::exchange(words_, {});
}

// Reads the line "*COUNT" that begins a command, or a line "$LENGTH" and its word. Returns false if
// bytes are missing.
Result<bool> CommandReader::read_part() {
  const std::string_view rest = std::string_view{bytes_}.substr(at_);
  const std::size_t line = rest.substr(0, kMaxLengthLineBytes).find(kLineEnd);
  if (line == rest.npos && rest.size() < kMaxLengthLineBytes) return false;
  const bool first = count_ == 0;
  if (line == rest.npos || rest[0] != (first ? '*' : '$')) return not_a_command();
  const auto amount = parse_amount(rest.substr(1, line - 1));
  if (!amount) return not_a_command();
  const auto number = static_cast<std::size_t>(*amount);
  const std::size_t size = size_ + (first ? number * kEachWord : number);
  if (size > kMaxCommandBytes)
    return Error{Errc::malformed, "sent a command of over 2 MiB or about 10 000 fields"};
  const std::size_t word = line + kLineEnd.size();
  const std::size_t end = first ? word : word + number + kLineEnd.size();
  if (rest.size() < end) return false;
  if (first)
    count_ = number;
  else
    words_.emplace_back(rest.substr(word, number));
  size_ = size;
  at_ += end;
  return true;
}

ReplyReader::ReplyReader() : reader_(redisReaderCreate(), redisReaderFree) {}

void ReplyReader::feed(std::string_view bytes) {
  redisReaderFeed(reader_.get(), bytes.data(), bytes.size());
}

Result<ReplyReader::Reply> ReplyReader::next() {
  void* reply = nullptr;
  if (redisReaderGetReply(reader_.get(), &reply) != REDIS_OK)
    return Error{Errc::malformed, reader_->errstr};
  return Reply{static_cast<redisReply*>(reply), freeReplyObject};
}

}  // namespace drivers::redis
