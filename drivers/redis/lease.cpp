#include "drivers/redis/lease.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "drivers/redis/text.h"

namespace drivers::redis {

namespace {

using reactor::Duration;
using reactor::Errc;
using reactor::Error;
using reactor::Fd;
using reactor::Instant;
using reactor::Result;

// Takes or renews the lease. Returns {1, epoch}, or {0, holder} if another controller has it.
// KEYS: lease, epoch, hashes of hosts. ARGV: "NAME PID", "NAME ", lifetime in ms, our epoch or 0.
// NAME identifies the controller, so a restarted controller can take over its own lease.
// The epoch numbers the holders of the lease. It stays the same if we only renew the lease.
// Otherwise it becomes the highest known epoch plus 1. Numbers are doubles in Lua, so
// epochs above 10^14 are ignored. For an epoch in a host's hash the limit is 10^13, so that the
// epoch can still rise after a host has written a false one. The script skips an epoch of 20 or
// more characters there, because reading a long text blocks Redis.
// `allow-oom`: this also works when hosts have filled Redis. Only the epoch reaches the disk
// (kInMemory).
constexpr const char* kTake = R"(#!lua flags=allow-oom
local held, mine = redis.call('GET', KEYS[1]), ARGV[1]
local function number(text, limit)
  local n = type(text) == 'string' and tonumber(text)
  return n and n > 0 and n < limit and n == math.floor(n) and n or 0
end
if held and string.sub(held, 1, #ARGV[2]) ~= ARGV[2] then return {0, held} end
local epoch, ours = number(redis.call('GET', KEYS[2]), 1e14), number(ARGV[4], 1e14)
if held ~= mine or ours == 0 or epoch ~= ours then
  epoch = math.max(epoch, ours)
  for i = 3, #KEYS do
    if number(tostring(redis.pcall('HSTRLEN', KEYS[i], 'epoch')), 20) > 0 then
      epoch = math.max(epoch, number(redis.call('HGET', KEYS[i], 'epoch'), 1e13))
    end
  end
  epoch = epoch + 1
  redis.call('SET', KEYS[2], string.format('%.0f', epoch))
end
redis.set_repl(redis.REPL_REPLICA)
redis.call('SET', KEYS[1], mine, 'PX', ARGV[3])
return {1, epoch})";

// The start of each fenced script. Its last KEYS are the lease and the epoch, and its last ARGV are
// our values for them. The lease alone is not enough: a renewal that was sent just before this
// script may have won the lease back after another leader.
constexpr const char* kFence = R"(
local epoch = redis.call('GET', table.remove(KEYS))
local held = redis.call('GET', table.remove(KEYS))
local our_epoch = table.remove(ARGV)
if not held then return redis.error_reply('LEASE has run out; did the clock of this machine jump?') end
if held ~= table.remove(ARGV) then return redis.error_reply('LEASE held by another') end
if epoch ~= our_epoch then return redis.error_reply('LEASE has a new epoch') end
)";

constexpr const char* kGiveBack =
    "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";

std::string host_name() {
  std::array<char, 64> name{};
  gethostname(name.data(), name.size() - 1);
  const std::string text{name.data()};
  return is_word(text) ? text : "controller";
}

// The name is stored in a file, because it must stay the same after a restart. A copy of the
// folder on another machine must not keep it.
Result<std::string> own_name(const std::string& path) {
  auto kept = os::read_small_file(path);
  if (!kept.ok() || (is_word(kept.value()) && kept.value().starts_with(host_name() + ":")))
    return kept;
  const std::string name = host_name() + ":" + pki::random_hex(4);
  const auto written = os::write_private_file(path, name + "\n");
  if (!written.ok()) return written.error();
  return name;
}

Error in_use(const std::string& lock) {
  const auto pid = os::read_small_file(lock);
  const std::string who = pid.ok() && !pid.value().empty() ? " (pid " + pid.value() + ")" : "";
  return {Errc::locked,
          lock + ": another nemuri run" + who +
              " uses this state folder; end it, or give this one a folder of its own"};
}

}  // namespace

Result<Holder> Holder::take(const std::string& state_dir) {
  const auto folder = os::make_private_folder(state_dir, os::kPassThrough);
  if (!folder.ok()) return folder.error();
  const std::string path = state_dir + "/lock";
  Fd lock{open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600)};
  if (lock.get() < 0) return Error{Errc::refused, path + ": cannot open: " + std::strerror(errno)};
  if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0) return in_use(path);
  const std::string pid = std::to_string(getpid()) + "\n";
  if (ftruncate(lock.get(), 0) != 0 || pwrite(lock.get(), pid.data(), pid.size(), 0) < 0)
    return Error{Errc::refused, path + ": cannot write: " + std::strerror(errno)};
  auto name = own_name(state_dir + "/controller-name");
  if (!name.ok()) return name.error();
  return Holder{std::move(lock), std::move(name).value()};
}

std::string Holder::lease_value() const {
  return name_ + " " + std::to_string(getpid());
}

// ---- the lease

Lease::Lease(reactor::Loop& loop, Connection& connection, LeaseSettings settings,
             std::function<void()> changed)
    : loop_(loop),
      connection_(connection),
      replication_(loop, connection),
      settings_(std::move(settings)),
      changed_(std::move(changed)),
      renew_(loop, [this] { ask(); }) {}

void Lease::connected() {
  asked_ = false;
  renew_.start(Duration::zero(), settings_.time / 3);
}

void Lease::disconnected() {
  renew_.stop();
  held_ = false;
  why_not_ = kAsking;
}

void Lease::doubt(const std::string& why) {
  if (held_) lose(why);
}

void Lease::run_fenced(const std::string& script, const Words& keys, Words arguments,
                       ReplyDone done) {
  Words words{"EVAL", kAllowOom + (kFence + script), std::to_string(keys.size() + 2)};
  words.insert(words.end(), keys.begin(), keys.end());
  words.insert(words.end(), {settings_.keys.lease(), settings_.keys.epoch()});
  std::ranges::move(arguments, std::back_inserter(words));
  words.insert(words.end(), {settings_.value, std::to_string(epoch_)});
  replication_.write(words, [this, done = std::move(done)](Result<Value> reply) {
    if (!reply.ok() || loop_.now() < held_until_) return done(std::move(reply));
    done(Error{Errc::outcome_unknown, "the lease has run out"});  // this process was stopped
  });
}

void Lease::lose(const std::string& why) {
  held_ = false;
  why_not_ = why;
  changed_();
}

// Takes or renews the lease. A renewal does not read the hosts' hashes, because a pool can have ten
// thousand hosts.
void Lease::ask() {
  if (held_ && loop_.now() >= held_until_) lose("the lease was not renewed in time");
  if (asked_) return;
  asked_ = true;
  Words keys{settings_.keys.lease(), settings_.keys.epoch()};
  if (!held_)
    for (const actors::HostId& host : hosts_)
      keys.push_back(settings_.keys.host(host));
  const std::string name = holder_of(settings_.value) + ' ';
  Words words{"EVAL", kTake, std::to_string(keys.size())};
  words.insert(words.end(), keys.begin(), keys.end());
  words.insert(words.end(), {settings_.value, name, std::to_string(settings_.time.count()),
                             std::to_string(epoch_)});
  replication_.write(
      words, [this, asked = loop_.now()](const Result<Value>& reply) { answered(reply, asked); });
}

void Lease::answered(const Result<Value>& reply, Instant asked) {
  asked_ = false;
  if (!reply.ok()) {
    if (reply.error().code == Errc::refused)
      lose("Redis does not take the lease: " + reply.error().detail);
    return;  // for all other errors, disconnected() follows
  }
  const std::vector<Value>& items = reply.value().items;
  if (items.size() != 2) return lose("Redis answered something else to the lease");
  taken_ = items[0].integer != 1;
  if (taken_) return lose("pool is led by another controller: " + items[1].text + " (name, pid)");
  held_until_ = asked + settings_.time;
  const bool same = held_ && epoch_ == items[1].integer;
  if (held_ && !same) lose("the lease had run out");
  epoch_ = items[1].integer;
  if (same) return;
  held_ = true;
  changed_();
}

void Lease::release(std::function<void()> done) {
  disconnected();
  connection_.command({"EVAL", kGiveBack, "1", settings_.keys.lease(), settings_.value},
                      [done = std::move(done)](const Result<Value>&) { done(); });
}

}  // namespace drivers::redis
