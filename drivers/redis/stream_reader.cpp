#include "drivers/redis/stream_reader.h"

#include <hiredis/hiredis.h>

#include <algorithm>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "drivers/os/log.h"
#include "drivers/redis/text.h"

namespace drivers::redis {

namespace {

using actors::HostId;
using actors::StreamId;
using reactor::Duration;
using reactor::Errc;
using reactor::Error;
using reactor::Result;

constexpr Duration kReadAgain{1'000};
constexpr Duration kMaxDelay{200};  ///< of other hosts' entries, while one host has more
constexpr Duration kComplainEvery{60'000};

// Reading 1 000 hosts without new entries costs Redis about 1.5 ms.
Duration pause_of(std::size_t hosts) {
  return Duration{std::clamp<std::int64_t>(static_cast<std::int64_t>(hosts) / 5, 50, 200)};
}

// After an outage, many entries wait. This limit leaves the loop time for other work.
std::size_t max_reads_in_a_row(std::size_t hosts) {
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

/// True if the list has exactly one entry, with an id and fields.
bool is_one_entry(const redisReply& list) {
  return list.elements == 1 && list.element[0]->elements == 2 &&
         is_stream_id(text_of(*list.element[0]->element[0]));
}

/// True if the entry is far too long. A host can write one only into a Redis without our proxy.
bool is_flood(const redisReply& words) {
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < words.elements; ++i)
    bytes += kEachWord + words.element[i]->len;
  return bytes > kMaxCommandBytes;
}

}  // namespace

StreamReader::StreamReader(reactor::Loop& loop, Connection& connection, Keys keys, Duration window,
                           actors::ports::StoreListener& listener, std::function<void()> changed,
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
  std::unordered_map<std::string, StreamId> positions;
  for (const Source& source : sources_)
    positions[source.key] = source.at;
  for (Source& source : sources)
    source.at = positions[source.key];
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
  for (Source& source : sources_) {
    if (source.host != host) continue;
    source.at = {"0-0"};
    source.deleted = true;
    source.found.reset();
  }
}

void StreamReader::begin() {
  next_.stop();
  reads_in_a_row_ = 0;
  if (sources_.empty()) return;
  std::vector<std::string> words{"EVAL", kAllowOom + with_last_id(kEnds),
                                 std::to_string(sources_.size())};
  for (Source& source : sources_) {
    source.found.reset();
    words.push_back(source.key);
  }
  connection_.command(words, [this, turn = ++turn_](const Result<Value>& ends) {
    if (turn == turn_) place(ends);
  });
}

// Never waits beyond the end of a stream, so that we read every new entry, whatever its id. Ids can
// be low if Redis has lost data, or if a host wants to hide a long entry from us.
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
    if (at.text.empty()) at.text = std::to_string(begin) + "-0";
    if (as_numbers(end) < as_numbers(at)) at = end;
  }
  read();
}

// Asks for one entry of each stream, because Redis cannot limit an answer by its size. Do not use a
// script to measure entries: a host can choose words that collide in Lua's hash, and block Redis.
void StreamReader::read() {
  Words words{"XREAD", "COUNT", "1", "STREAMS"}, ids;
  for (Source& source : sources_) {
    const bool again = source.found && std::exchange(source.found->may_have_more, false);
    if (reads_in_a_row_ > 0 && !again) continue;
    source.deleted = false;
    words.push_back(source.key);
    ids.push_back(again ? source.found->last.text : source.at.text);
  }
  if (reads_in_a_row_ == 0) first_read_ = loop_.now();
  const bool enough = reads_in_a_row_++ == max_reads_in_a_row(sources_.size() / 2) ||
                      loop_.now() - first_read_ > kMaxDelay;
  if (ids.empty() || enough) return pass_on();
  words.insert(words.end(), ids.begin(), ids.end());
  connection_.raw_command(words, [this, turn = turn_](const Result<const redisReply*>& reply) {
    if (turn != turn_) return;
    if (!reply.ok()) return failed(reply.error());
    arrived(*reply.value());
  });
}

// The reply has only the streams with new entries, in the order of sources_.
void StreamReader::arrived(const redisReply& reply) {
  const std::int64_t turn = turn_;
  if (!std::exchange(fault_, {}).empty()) changed_();
  if (turn != turn_) return;
  std::size_t place = 0;
  for (std::size_t i = 0; reply.type == REDIS_REPLY_ARRAY && i < reply.elements; ++i) {
    const redisReply& part = *reply.element[i];
    if (part.type != REDIS_REPLY_ARRAY || part.elements != 2) continue;
    while (place < sources_.size() && sources_[place].key != text_of(*part.element[0]))
      ++place;
    if (place == sources_.size()) break;
    if (!is_one_entry(*part.element[1])) return failed({Errc::malformed, "entries without ids"});
    if (!sources_[place].deleted) gather(sources_[place], *part.element[1]);
    if (turn != turn_) return;  // the listener called stop(); the entries are read again later
  }
  read();
}

void StreamReader::gather(Source& source, const redisReply& list) {
  const redisReply &entry = *list.element[0], &words = *entry.element[1];
  if (is_flood(words)) return flooded_(source.host);
  Found& found = source.found ? *source.found : source.found.emplace(Found{ReadBatch{source.host}});
  found.last.text = text_of(*entry.element[0]);
  found.may_have_more = true;
  if (!source.replies) {
    read_stats(list, found.stats);
    if (!found.stats.fault.empty()) malformed(source, std::exchange(found.stats.fault, {}));
    return;
  }
  auto reply = decode_reply(to_value(words));
  if (reply.ok() && reply.value().host != source.host)
    reply = Error{Errc::malformed, "says it is " + reply.value().host.text};
  if (!reply.ok()) return malformed(source, found.last.text + ": " + reply.error().detail);
  found.replies.emplace_back(found.last, std::move(reply).value());
}

// The listener may call stop(). Then the remaining entries are read again later.
void StreamReader::pass_on() {
  const std::int64_t turn = turn_;
  for (Source& source : sources_) {
    if (!source.found) continue;
    Found found = *std::exchange(source.found, std::nullopt);
    for (auto& [id, reply] : found.replies) {
      source.at = id;
      listener_.reply(std::move(reply));
      if (turn != turn_) return;
    }
    source.at = found.last;
    if (!source.replies) listener_.stats(std::move(found.stats.batch));
    if (turn != turn_) return;
  }
  reads_in_a_row_ = 0;
  read_at_ = first_read_;
  next_.start(pause_of(sources_.size() / 2));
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
void StreamReader::malformed(const Source& source, const std::string& what) {
  ++malformed_;
  if (complained_ && loop_.now() - *complained_ < kComplainEvery) return;
  complained_ = loop_.now();
  log::warn("{} entries from hosts not understood so far, the last in {}: {}", malformed_,
            source.key, what);
}

}  // namespace drivers::redis
