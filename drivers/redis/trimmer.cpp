#include "drivers/redis/trimmer.h"

#include <algorithm>
#include <utility>

#include "drivers/os/log.h"

namespace drivers::redis {

namespace {

using actors::HostId;
using reactor::Duration;
using reactor::Result;

constexpr Duration kBetweenSteps{660};     ///< at most; the average is 500 ms
constexpr std::size_t kSteps = 10;         ///< steps to check all hosts of a small pool
constexpr std::size_t kMaxAtOnce = 25;     ///< hosts per step; they take Redis a few ms
constexpr std::int64_t kMaxNew = 8 << 20;  ///< bytes that a host may add between two checks
constexpr Duration kJournalEach{60'000};   ///< measuring 1 GiB keeps Redis busy for some 10 ms
constexpr Duration kKeepTail = std::chrono::days{30};
constexpr std::int64_t kAny = 1'000'000'000'000'000;

// KEYS: for each host, its two streams and its hash. ARGV: time to keep in ms, bytes to keep of
// each stream, then each host's largest allowed size. Times come from Redis's clock, like the
// ids of entries. Returns for each host its size, and why its data was deleted, or "".
// PERSIST is for a host that has joined again: its samples got an expiry when it was removed.
// Do not trim with `~`: Redis then removes only 10 000 entries, and a host can add more than that.
constexpr const char* kTrim = R"(
local now, share = redis.call('TIME')[1] * 1000, tonumber(ARGV[2])
local from = string.format('%.0f', math.max(0, now - ARGV[1]))
local function size(key) return redis.call('MEMORY', 'USAGE', key, 'SAMPLES', '0') or 0 end
local function trim(key)
  local kind = redis.call('TYPE', key).ok
  if kind == 'none' then return end
  if kind ~= 'stream' then return 'it was no stream' end
  local last = last_id(key)
  if tonumber(string.match(last, '^%d+')) > now + 86400000 then
    return 'it had an id of the far future, ' .. last
  end
  redis.call('PERSIST', key)
  redis.call('XTRIM', key, 'MINID', from)
  local all = size(key)
  if all <= share then return end
  redis.call('XTRIM', key, 'MAXLEN', math.floor(redis.call('XLEN', key) * share / all))
end
local out = {}
for i = 1, #KEYS / 3 do
  local stats, replies, info = KEYS[3 * i - 2], KEYS[3 * i - 1], KEYS[3 * i]
  local all = size(stats) + size(replies) + size(info)
  local flood = all > tonumber(ARGV[2 + i]) and string.format('%d MiB at once', all / 1048576)
    or size(info) > 8388608 and 'more than 8 MiB in its hash'
    or redis.call('HLEN', info) > 100 and 'more than 100 fields in its hash'
  local why = flood or trim(stats) or trim(replies)
  if why then redis.call('UNLINK', stats, replies) end
  if flood then redis.call('UNLINK', info) end
  out[i] = {why and 0 or all, why or ''}
end
return out)";

// KEYS: a stream. ARGV: bytes and ms to keep. Returns the number of entries that were removed for
// their size. That is at least a tenth, because the oldest may be much shorter than the average.
constexpr const char* kTrimStream = R"(
local from = math.max(0, redis.call('TIME')[1] * 1000 - ARGV[2])
redis.call('XTRIM', KEYS[1], 'MINID', string.format('%.0f', from))
local all = redis.call('MEMORY', 'USAGE', KEYS[1], 'SAMPLES', '0') or 0
if all <= tonumber(ARGV[1]) then return 0 end
local share = math.min(ARGV[1] / all, 0.9)
return redis.call('XTRIM', KEYS[1], 'MAXLEN', math.floor(redis.call('XLEN', KEYS[1]) * share)))";

}  // namespace

Trimmer::Trimmer(reactor::Loop& loop, Lease& lease, Keys keys, TrimSettings settings,
                 Deleted deleted)
    : lease_(lease),
      keys_(std::move(keys)),
      settings_(settings),
      deleted_(std::move(deleted)),
      pauses_(kBetweenSteps, kBetweenSteps, std::random_device{}()),
      step_(loop, [this] { step(); }),
      journal_(loop, [this] { trim_journal(); }),
      stopped_(loop, [this] { sizes_.clear(); }) {}

void Trimmer::start() {
  if (std::exchange(runs_, true)) return;
  stopped_.stop();
  step_.start(Duration::zero());
  journal_.start(Duration::zero(), kJournalEach);
}

void Trimmer::stop() {
  if (!std::exchange(runs_, false)) return;
  stopped_.start(settings_.max_stop);
  step_.stop();
  journal_.stop();
}

void Trimmer::note_appended(const Fields& entry) {
  for (const auto& [name, text] : entry)
    appended_ += std::ssize(text);
  if (runs_ && appended_ > settings_.journal_bytes / 8) trim_journal();
}

// The journal is of no use without the samples.
void Trimmer::trim_journal() {
  appended_ = 0;
  trim_stream(keys_.journal(), settings_.keep, settings_.journal_bytes);
  trim_stream(keys_.tail(), kKeepTail, settings_.tail_bytes);
}

void Trimmer::trim_stream(const std::string& key, Duration keep, std::int64_t bytes) {
  const auto done = [=, this](const Result<Value>& reply) {
    if (reply.ok() && reply.value().integer > 0 && runs_) trim_stream(key, keep, bytes);
    if (!reply.ok() && reply.error().code == reactor::Errc::refused)
      log::warn("{} is not trimmed: {}", key, reply.error().detail);
  };
  lease_.run_fenced(std::string{kInMemory} + kTrimStream, {key},
                    {std::to_string(bytes), std::to_string(keep.count())}, done);
}

// Runs at random times. Otherwise a host could fill Redis, and delete all just before each check.
void Trimmer::step() {
  step_.start(pauses_.pause());
  if (next_ >= hosts_.size()) next_ = 0;
  const std::size_t count = std::min(hosts_.size() / kSteps + 1, kMaxAtOnce);
  const auto first = hosts_.begin() + static_cast<std::ptrdiff_t>(next_);
  next_ = std::min(next_ + count, hosts_.size());
  trim({first, hosts_.begin() + static_cast<std::ptrdiff_t>(next_)});
}

void Trimmer::trim(std::vector<HostId> hosts) {
  if (hosts.empty()) return;
  const std::int64_t share = settings_.keep_bytes / static_cast<std::int64_t>(hosts_.size());
  Words keys, words{std::to_string(settings_.keep.count()), std::to_string(share)};
  for (const HostId& host : hosts) {
    keys.insert(keys.end(), {keys_.stats(host), keys_.replies(host), keys_.host(host)});
    const auto before = sizes_.find(host);
    words.push_back(std::to_string(before == sizes_.end() ? kAny : before->second + kMaxNew));
  }
  const auto done = [this, hosts = std::move(hosts)](const Result<Value>& reply) {
    if (reply.ok()) return trimmed(hosts, reply.value().items);
    if (reply.error().code == reactor::Errc::refused)
      log::warn("old statistics are not removed: {}", reply.error().detail);
  };
  lease_.run_fenced(kInMemory + with_last_id(kTrim), keys, std::move(words), done);
}

void Trimmer::trimmed(const std::vector<HostId>& hosts, const std::vector<Value>& answers) {
  for (std::size_t i = 0; i < hosts.size() && i < answers.size(); ++i) {
    sizes_[hosts[i]] = answers[i].items.at(0).integer;
    const std::string& why = answers[i].items.at(1).text;
    if (!why.empty()) deleted_(hosts[i], why);
  }
}

}  // namespace drivers::redis
