#include "drivers/redis/slow_hosts.h"

#include <strings.h>

#include <algorithm>
#include <utility>

namespace drivers::redis {

using actors::HostId;
using reactor::Duration;
using reactor::Instant;

namespace {

constexpr Duration kPeriod{10'000}, kMost{3'000};
constexpr Duration kMostOfOne{2'000};  // the machine may have stopped during the command
constexpr Duration kLongPeriod{
    600'000};  // for such commands, because the next one can outlast kPeriod
constexpr std::size_t kTime = 1, kWords = 3, kAddress = 4, kFields = 5;

std::string without_port(const std::string& address) {
  return address.substr(0, address.rfind(':'));
}

// Returns the command's first key if Redis has checked that the sender may use it, or else an empty
// text. An unchecked word could name any host. Redis does not check the key of an XREAD if that key
// is the last word.
std::string first_key(const std::vector<Value>& words) {
  const auto is = [&](std::size_t at, const char* word) {
    return at + 1 < words.size() && strcasecmp(words[at].text.c_str(), word) == 0;
  };
  for (const char* command : {"hset", "xadd", "xrange", "xrevrange", "xlen"})
    if (is(0, command)) return words[1].text;
  std::size_t at = 1;
  while (is(at, "count") || is(at, "block"))
    at += 2;
  return is(0, "xread") && is(at, "streams") && at + 2 < words.size() ? words[at + 1].text : "";
}

/// Recognises the controller's commands. Give it the log's entries from the newest to the oldest.
/// Redis logs the commands inside a script without an address, just before the script. A host's
/// command also has no address if the host resets its connection. So such commands count as the
/// controller's only as far as the script's time covers them.
class OwnCommands {
 public:
  bool is_next(const std::string& address, std::int64_t took_us) {
    const bool direct = address.ends_with(".sock:0");
    const bool in_script = address == "?:0" && took_us <= left_us_;
    left_us_ = in_script ? left_us_ - took_us : 0;
    if (direct) left_us_ = took_us;
    return direct || in_script;
  }

 private:
  std::int64_t left_us_ = 0;  ///< the script's time that no part has used yet
};

}  // namespace

HostId SlowHosts::host_of(const Value& entry) const {
  const std::string key = first_key(entry.items[kWords].items);
  const bool is_cut = key.ends_with(" more bytes)");
  if (is_cut || !key.starts_with(keys_.prefix())) return {};
  const std::size_t colon = key.find(':', keys_.prefix().size());
  return {colon == std::string::npos ? "" : key.substr(colon + 1)};
}

bool SlowHosts::has_gap(const Value& log) const {
  if (last_ < 0 || log.items.empty() || log.items.back().items.empty()) return false;
  return log.items.back().items[0].integer > last_ + 1;
}

std::vector<HostId> SlowHosts::take(Instant now, const Value& log) {
  const bool is_new = !log.items.empty() && !log.items[0].items.empty() &&
                      log.items[0].items[0].integer < last_;  // Redis has restarted
  if (is_new) last_ = -1;
  const std::int64_t last = last_, started = std::exchange(started_, 0);
  OwnCommands own;
  for (const Value& entry : log.items) {  // the newest first
    if (entry.items.size() < kFields || entry.items[0].integer <= last) break;
    last_ = std::max(last_, entry.items[0].integer);
    const Duration took{entry.items[2].integer / 1'000};
    const std::string& address = entry.items[kAddress].text;
    if (!own.is_next(address, entry.items[2].integer) && entry.items[kTime].integer >= started)
      slow_.push_back({now, host_of(entry), without_port(address), std::min(took, kMostOfOne)});
  }
  std::erase_if(slow_, [&](const Slow& slow) {
    return now - slow.at > (slow.took < kMostOfOne ? kPeriod : kLongPeriod);
  });
  std::map<HostId, Duration> sums;
  for (const Slow& slow : slow_)
    sums[slow.host] += slow.took;
  std::vector<HostId> out;
  for (const auto& [host, sum] : sums)
    if (sum > kMost && !host.text.empty()) out.push_back(host);
  return out;
}

std::set<std::string> SlowHosts::unknown() const {
  std::map<std::string, Duration> sums;
  std::set<std::string> out;
  for (const Slow& slow : slow_)
    if (slow.host.text.empty() && (sums[slow.ip] += slow.took) > kMost) out.insert(slow.ip);
  return out;
}

}  // namespace drivers::redis
