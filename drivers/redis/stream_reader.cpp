#include "drivers/redis/stream_reader.h"

#include <hiredis/hiredis.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "drivers/log.h"
#include "drivers/redis/wire.h"

namespace drivers::redis {

namespace {

using actors::HostId;
using actors::StreamId;
using reactor::Duration;
using reactor::Errc;
using reactor::Error;
using reactor::Result;

constexpr Duration kReadAgain{1'000};
constexpr Duration kComplainEvery{60'000};

// Reading 1 000 hosts without new entries costs Redis about 1.5 ms.
Duration pause_of(std::size_t hosts) {
  return Duration{std::clamp<std::int64_t>(static_cast<std::int64_t>(hosts) / 5, 50, 200)};
}

// After an outage, many entries wait. This limit leaves the loop time for other work.
std::size_t most_reads_in_a_row(std::size_t hosts) {
  return std::clamp<std::size_t>(2'000 / std::max<std::size_t>(hosts, 1), 2, 16);
}

// KEYS: streams. Returns the time of Redis in ms, then the id of the last entry of each stream.
constexpr const char* kEnds = R"(
local time = redis.call('TIME')
local ends = {time[1] * 1000 + math.floor(time[2] / 1000)}
for i, key in ipairs(KEYS) do
  ends[i + 1] = last_id(key)
end
return ends)";

std::string_view text_of(const redisReply& reply) {
  return reply.str == nullptr ? std::string_view{} : std::string_view{reply.str, reply.len};
}

/// Copies the entries of a stream. An entry with more fields than any agent writes is copied
/// without its fields, so it counts as malformed.
Value to_entries(const redisReply& list) {
  constexpr std::size_t kMostWords = 200;
  Value out{Value::Kind::array, 0, {}, {}};
  for (std::size_t i = 0; i < list.elements; ++i) {
    const redisReply& entry = *list.element[i];
    const bool too_long = entry.elements == 2 && entry.element[1]->elements > kMostWords;
    out.items.push_back(
        too_long ? Value{Value::Kind::array, 0, {}, {to_value(*entry.element[0]), Value{}}}
                 : to_value(entry));
  }
  return out;
}

/// True if the entry is far too long. Each word also takes about 100 bytes of memory in hiredis.
/// With them, a sample of 4 096 VMs has 1.3 MB.
bool is_flood(const redisReply* entry) {
  constexpr std::size_t kMostBytes = 2 << 20, kEachWord = 100;
  if (entry->elements != 2) return false;
  const redisReply& words = *entry->element[1];
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < words.elements; ++i)
    bytes += kEachWord + words.element[i]->len;
  return bytes > kMostBytes;
}

}  // namespace

StreamReader::StreamReader(reactor::Loop& loop, Connection& connection, Keys keys, Duration window,
                           actors::ports::StreamListener& listener, std::function<void()> changed,
                           Flooded flooded)
    : loop_(loop),
      connection_(connection),
      keys_(std::move(keys)),
      window_(window),
      listener_(listener),
      changed_(std::move(changed)),
      flooded_(std::move(flooded)),
      next_(loop, [this] { read(); }),
      again_(loop, [this] { begin(); }) {}

void StreamReader::set_hosts(const std::vector<HostId>& hosts) {
  std::vector<Source> sources;
  for (const HostId& host : hosts) {
    sources.push_back({host, false, keys_.stats(host)});
    sources.push_back({host, true, keys_.replies(host)});
  }
  std::ranges::stable_sort(sources, {}, &Source::host);
  for (Source& source : sources) {
    const auto before = std::ranges::find(sources_, source.key, &Source::key);
    if (before != sources_.end()) source.at = before->at;
  }
  sources_ = std::move(sources);
  if (reading_) begin();
}

void StreamReader::start() {
  if (reading_) return;
  reading_ = true;
  begin();
}

void StreamReader::stop() {
  reading_ = false;
  ++turn_;
  next_.stop();
  again_.stop();
}

void StreamReader::begin_anew(const HostId& host) {
  for (Source& source : sources_)
    if (source.host == host) source.at = {"0-0"};
}

void StreamReader::begin() {
  next_.stop();
  reads_in_a_row_ = 0;
  if (sources_.empty()) return;
  std::vector<std::string> words{"EVAL", with_last_id(kEnds), std::to_string(sources_.size())};
  for (const Source& source : sources_)
    words.push_back(source.key);
  connection_.command(words, [this, turn = ++turn_](const Result<Value>& ends) {
    if (turn == turn_) place(ends);
  });
}

// If Redis has lost its last second or all its data, new entries can have lower ids than the last
// one that we read. Then we must read from the new end. Otherwise no new entry would ever arrive.
void StreamReader::place(const Result<Value>& ends) {
  if (!ends.ok()) return failed(ends.error());
  const std::vector<Value>& items = ends.value().items;
  if (items.size() != sources_.size() + 1)
    return failed({Errc::malformed,
                   "Redis gave an unexpected answer when asked for the last id of each stream"});
  const std::int64_t begin = std::max<std::int64_t>(0, items[0].integer - window_.count());
  for (std::size_t i = 0; i < sources_.size(); ++i) {
    StreamId& at = sources_[i].at;
    const StreamId end{items[i + 1].text};
    if (at.text.empty()) {
      at.text = std::to_string(begin) + "-0";
    } else if (as_numbers(end) < as_numbers(at)) {
      at = end;
    }
  }
  read();
}

// Asks for one entry of each stream, because Redis cannot limit an answer by its size. Do not use a
// script to measure entries: a host can choose words that collide in Lua's hash, and block Redis.
void StreamReader::read() {
  Words words{"XREAD", "COUNT", "1", "STREAMS"}, ids;
  for (Source& source : sources_) {
    if (!std::exchange(source.may_have_more, false) && reads_in_a_row_ > 0) continue;
    words.push_back(source.key);
    ids.push_back(source.at.text);
  }
  words.insert(words.end(), ids.begin(), ids.end());
  connection_.raw_command(words, [this, turn = turn_](const Result<const redisReply*>& reply) {
    if (turn != turn_) return;
    if (!reply.ok()) return failed(reply.error());
    arrived(*reply.value());
  });
}

// The reply has only the streams with new entries, in the order of sources_.
void StreamReader::arrived(const redisReply& reply) {
  if (!std::exchange(fault_, {}).empty()) changed_();
  const std::int64_t turn = turn_;
  std::size_t place = 0;
  for (std::size_t i = 0; reply.type == REDIS_REPLY_ARRAY && i < reply.elements; ++i) {
    const redisReply& part = *reply.element[i];
    if (part.type != REDIS_REPLY_ARRAY || part.elements != 2) continue;
    while (place < sources_.size() && sources_[place].key != text_of(*part.element[0]))
      ++place;
    if (place == sources_.size()) break;
    Source& source = sources_[place];
    const redisReply& list = *part.element[1];
    source.may_have_more = std::none_of(list.element, list.element + list.elements, is_flood);
    if (!source.may_have_more) {
      flooded_(source.host);
    } else if (source.replies) {
      take_replies(source, to_entries(list));
    } else {
      take_stats(source, list);
    }
    if (turn != turn_) return;  // the listener called stop(); the rest is read again later
  }
  const std::size_t hosts = sources_.size() / 2;
  const bool again = std::ranges::any_of(sources_, &Source::may_have_more) &&
                     ++reads_in_a_row_ < most_reads_in_a_row(hosts);
  if (!again) reads_in_a_row_ = 0;
  next_.start(again ? Duration::zero() : pause_of(hosts));
}

void StreamReader::take_stats(Source& source, const redisReply& list) {
  ReadBatch read = read_stats(source.host, list);
  if (read.batch.last.text.empty()) return failed({Errc::malformed, "entries without ids"});
  source.at = read.batch.last;
  if (read.batch.malformed > 0) malformed(source, read.fault, read.batch.malformed);
  listener_.stats(std::move(read.batch));
}

void StreamReader::take_replies(Source& source, const Value& list) {
  const auto entries = parse_entries(list);
  if (!entries.ok()) return failed(entries.error());
  const std::int64_t turn = turn_;
  for (const Entry& entry : entries.value()) {
    source.at = entry.id;
    auto reply = decode_reply(as_value(entry.fields));
    if (reply.ok() && reply.value().host != source.host)
      reply = Error{Errc::malformed, "says it is " + reply.value().host.text};
    if (!reply.ok()) {
      malformed(source, entry.id.text + ": " + reply.error().detail, 1);
      continue;
    }
    listener_.reply(std::move(reply).value());
    if (turn != turn_) return;
  }
}

// The connection itself reports when it breaks. After an error reply, the reader tries again later.
void StreamReader::failed(const Error& error) {
  if (error.code == Errc::unreachable || error.code == Errc::outcome_unknown) return;
  const std::string before = std::exchange(fault_, "cannot read what hosts say: " + error.detail);
  ++turn_;
  again_.start(kReadAgain);
  if (fault_ != before) changed_();
}

// Writes at most one line a minute, so that no host can fill our log.
void StreamReader::malformed(const Source& source, const std::string& what, std::int64_t count) {
  malformed_ += count;
  if (complained_ && loop_.now() - *complained_ < kComplainEvery) return;
  complained_ = loop_.now();
  log::warn("{} entries from hosts not understood so far, the last in {}: {}", malformed_,
            source.key, what);
}

}  // namespace drivers::redis
