#include "drivers/redis/redis_stream.h"

#include <algorithm>
#include <utility>

#include "actors/ports/json.h"
#include "drivers/log.h"
#include "drivers/redis/wire.h"

namespace drivers::redis {

namespace {

using namespace actors::ports;
using actors::HostId;
using actors::OrderId;
using actors::StreamId;
using actors::VmId;
using reactor::Duration;
using reactor::Errc;
using reactor::Error;
using reactor::Loop;
using reactor::Result;
using reactor::Unit;

constexpr Duration kBetweenLooks{1'000};
constexpr Duration kReportEvery{60'000};  ///< of deletions, so that no host can fill the tail

/// Returns the pause before a host's hash is read again, so that we read about 32 KB a second. The
/// director also pauses, but it cannot count unknown fields or malformed hashes.
Duration pause_after(const Value& hash) {
  constexpr std::size_t kFree = 4'096, kEachMs = 32;  // bytes
  std::size_t length = 0;
  for (const Value& item : hash.items)
    length += item.text.size();
  return Duration{(std::max(length, kFree) - kFree) / kEachMs};
}

// `allow-oom`: the controller can also write when hosts have filled Redis.
// KEYS: lease, stream. ARGV: value of the lease, number of entries to keep, then fields and texts.
constexpr const char* kFencedAdd = R"(#!lua flags=allow-oom
local held = redis.call('GET', KEYS[1])
if not held then return redis.error_reply('LEASE has run out; did the clock of this machine jump?') end
if held ~= ARGV[1] then return redis.error_reply('LEASE held by another') end
return redis.call('XADD', KEYS[2], 'MAXLEN', ARGV[2], '*', unpack(ARGV, 3)))";

// Each definition has its own key, so that a person can read it. All moves are in one hash, because
// they are read together. The script writes both or neither. KEYS: definition, moves. ARGV: XML,
// VM, its move.
constexpr const char* kKeep = R"(#!lua flags=allow-oom
redis.call('SET', KEYS[1], ARGV[1])
return redis.call('HSET', KEYS[2], ARGV[2], ARGV[3]))";
constexpr const char* kDrop = R"(
redis.call('DEL', KEYS[1])
return redis.call('HDEL', KEYS[2], ARGV[1]))";
// KEYS: moves. ARGV: VM, its move.
constexpr const char* kMark = R"(#!lua flags=allow-oom
local found, saved = pcall(cjson.decode, redis.call('HGET', KEYS[1], ARGV[1]))
if not found or type(saved) ~= 'table' then return 0 end
local move, text = cjson.decode(ARGV[2]), ARGV[2]
if saved.source ~= move.source then
  if move.stage == 'moving' then return 0 end
  saved.stage = move.stage
  text = cjson.encode(saved)
end
redis.call('HSET', KEYS[1], ARGV[1], text)
return 1)";

// A host can end any number of VMs while they migrate, so each source has a limit. KEYS: the VM's
// snapshots, the hash of all such VMs. ARGV: JSON, VM, source, limit.
constexpr const char* kSaveSnapshots = R"(#!lua flags=allow-oom
local count = redis.call('HGET', KEYS[2], ARGV[2]) == ARGV[3] and 0 or 1
for _, source in ipairs(redis.call('HVALS', KEYS[2])) do
  if source == ARGV[3] then count = count + 1 end
end
if count > tonumber(ARGV[4]) then return 0 end
redis.call('SET', KEYS[1], ARGV[1])
redis.call('HSET', KEYS[2], ARGV[2], ARGV[3])
return 1)";

// KEYS: key. ARGV: new text.
constexpr const char* kSet = R"(#!lua flags=allow-oom
return redis.call('SET', KEYS[1], ARGV[1]))";

// If Redis refuses a write, nothing was written. Stream and Orders report that as unreachable.
Error not_written(const Error& error) {
  return {error.code == Errc::refused ? Errc::unreachable : error.code, error.detail};
}

// When connections use too much memory, an external Redis may close the largest. Ours must stay.
void keep_connected(Connection& connection) {
  connection.command({"CLIENT", "NO-EVICT", "ON"});
}

}  // namespace

RedisStream::RedisStream(Loop& loop, StreamSettings settings, StreamListener& listener)
    : settings_(std::move(settings)),
      listener_(listener),
      loop_(loop),
      commands_(loop, settings_.endpoint,
                {[this] {
                   keep_connected(commands_);
                   lease_.connected();
                 },
                 [this](const std::string&) {
                   lease_.disconnected();
                   look_again();
                 }}),
      reading_(loop, settings_.endpoint,
               {[this] {
                  keep_connected(reading_);
                  look_again();
                },
                [this](const std::string&) { look_again(); }},
               std::random_device{}(), Voice::silent),
      lease_(loop, commands_, {settings_.keys, settings_.lease_value, settings_.redis.lease},
             [this] { look_again(); }),
      reader_(
          loop, reading_, settings_.keys, settings_.window, listener, [this] { look_again(); },
          [this](const HostId& host) { flooded(host); }),
      trimmer_(loop, commands_, settings_.keys,
               {settings_.redis.keep, settings_.redis.keep_bytes, settings_.redis.journal_bytes()},
               [this](const HostId& host, const std::string& why) { deleted(host, why); }),
      looks_(loop, [this] { look_again(); }) {
  set_hosts(settings_.hosts);
  looks_.start(kBetweenLooks, kBetweenLooks);
}

void RedisStream::set_hosts(const std::vector<HostId>& hosts) {
  lease_.set_hosts(hosts);
  reader_.set_hosts(hosts);
  trimmer_.set_hosts(hosts);
}

void RedisStream::deleted(const HostId& host, const std::string& why) {
  reader_.begin_anew(host);
  if (loop_.now() < next_report_[host]) return;
  next_report_[host] = loop_.now() + kReportEvery;
  log::warn("deleted what host {} had written: {}", host.text, why);
  untold_[host] = why;
  tell_deleted();
}

void RedisStream::flooded(const HostId& host) {
  const Keys& keys = settings_.keys;
  commands_.command({"UNLINK", keys.stats(host), keys.replies(host), keys.host(host)});
  deleted(host, "an entry that is far too long (limit: 2 MiB, or about 10 000 fields)");
}

// Reports deleted data to the listener, but waits until this controller leads. A host that writes
// too much can block Redis, so the controller may not lead when it deletes that host's data.
void RedisStream::tell_deleted() {
  if (!leading_) return;
  for (const auto& [host, why] : std::exchange(untold_, {}))
    listener_.deleted(host, why);
}

std::string RedisStream::obstacle() const {
  if (stopped_) return "this controller ends";
  for (const Connection* connection : {&commands_, &reading_})
    if (!connection->up())
      return "Redis " + to_string(settings_.endpoint) + ": " +
             (connection->why_down().empty() ? "connecting" : connection->why_down());
  if (!lease_.held()) return lease_.why_not();
  return reader_.fault();
}

// Checks whether this controller leads, and tells the listener of a change. After a read error,
// reading and trimming continue, because only a successful read clears that error.
void RedisStream::look_again() {
  const bool may_read = !stopped_ && commands_.up() && reading_.up() && lease_.held();
  const std::string why = obstacle();
  if (!may_read) {
    reader_.stop();
    trimmer_.stop();
  }
  if (why.empty() && !leading_) {
    leading_ = true;
    said_.clear();
    if (lease_.epoch() > epoch_ + 1) to_drop_.clear();  // another controller may need these
    epoch_ = lease_.epoch();
    for (const VmId& vm : std::set<VmId>{to_drop_})
      drop_definition(vm);
    listener_.leading(lease_.epoch());
    tell_deleted();
  } else if (!why.empty() && (leading_ || why != said_)) {
    leading_ = false;
    said_ = why;
    listener_.blind(why);
  }
  if (!may_read) return;
  reader_.start();
  trimmer_.start();
}

template <class Id>
void RedisStream::write(const std::string& key, std::int64_t most, const Fields& fields,
                        Done<Id> done) {
  const Words words{"EVAL",
                    kFencedAdd,
                    "2",
                    settings_.keys.lease(),
                    key,
                    settings_.lease_value,
                    std::to_string(most)};
  auto written = [this, done = std::move(done)](const Result<Value>& reply) {
    if (reply.ok()) return done(Id{reply.value().text});
    const Error& error = reply.error();
    if (error.code == Errc::refused) lease_.doubt("Redis takes no writes: " + error.detail);
    done(not_written(error));
  };
  commands_.command(with_fields(words, fields), std::move(written));
}

void RedisStream::append(const JournalFields& entry, Done<StreamId> done) {
  write(settings_.keys.journal(), settings_.redis.journal_keep_entries, entry, std::move(done));
  trimmer_.note_appended(entry);
}

void RedisStream::give(const HostId& host, const Order& order, Done<OrderId> done) {
  write(settings_.keys.orders(host), kOrdersKept, encode_order(order), std::move(done));
}

void RedisStream::keep_definition(const KeptMove& move, const std::string& xml, Done<Unit> done) {
  const VmId& vm = move.vm;
  to_drop_.erase(vm);
  set({"EVAL", kKeep, "2", settings_.keys.definition(vm), settings_.keys.moves(), xml, vm.text(),
       actors::json_text(move)},
      std::move(done));
}

void RedisStream::mark_definition(const KeptMove& move, Done<Unit> done) {
  commands_.command(
      {"EVAL", kMark, "1", settings_.keys.moves(), move.vm.text(), actors::json_text(move)},
      [done = std::move(done)](const Result<Value>& reply) {
        if (!reply.ok()) return done(not_written(reply.error()));
        if (reply.value().integer == 0) return done(Error{Errc::refused, "no definition is saved"});
        done(Unit{});
      });
}

void RedisStream::set(const Words& words, Done<Unit> done) {
  commands_.command(words, [done = std::move(done)](const Result<Value>& reply) {
    if (!reply.ok()) return done(not_written(reply.error()));
    done(Unit{});
  });
}

void RedisStream::drop_definition(const VmId& vm) {
  to_drop_.insert(vm);
  if (!leading_) return;
  commands_.command(
      {"EVAL", kDrop, "2", settings_.keys.definition(vm), settings_.keys.moves(), vm.text()},
      [this, vm](const Result<Value>& reply) {
        if (reply.ok()) to_drop_.erase(vm);
      });
}

void RedisStream::read_moves(Done<std::vector<KeptMove>> done) {
  commands_.command({"HVALS", settings_.keys.moves()},
                    [done = std::move(done)](const Result<Value>& reply) {
                      if (!reply.ok()) return done(reply.error());
                      done(decode_moves(reply.value()));
                    });
}

void RedisStream::read_definition(const VmId& vm, Done<std::string> done) {
  get(settings_.keys.definition(vm), std::move(done));
}

void RedisStream::save_snapshots(const HostId& source, const VmId& vm, const VmSnapshots& snapshots,
                                 Done<Unit> done) {
  const std::string most_vms = "16", text = actors::json_text(snapshots);
  if (text.size() > kMostSnapshotBytes)
    return loop_.post([done] { done(Error{Errc::refused, kTooManySnapshots}); });
  const Keys& keys = settings_.keys;
  commands_.command(
      {"EVAL", kSaveSnapshots, "2", keys.snapshots(vm), keys.snapshots(), text, vm.text(),
       source.text, most_vms},
      [most_vms, done = std::move(done)](const Result<Value>& reply) {
        if (!reply.ok()) return done(not_written(reply.error()));
        if (reply.value().integer == 1) return done(Unit{});
        done(Error{Errc::refused, "Redis still holds the snapshots of " + most_vms +
                                      " other VMs of this host; see docs/failures.md"});
      });
}

void RedisStream::read_snapshots(const VmId& vm, Done<VmSnapshots> done) {
  const std::string key = settings_.keys.snapshots(vm);
  commands_.command({"GET", key}, [key, done = std::move(done)](const Result<Value>& reply) {
    if (!reply.ok()) return done(reply.error());
    VmSnapshots out;
    if (reply.value().kind != Value::Kind::nil && !actors::from_json_text(reply.value().text, out))
      return done(Error{Errc::malformed, key + " in Redis is damaged; see docs/failures.md"});
    done(std::move(out));
  });
}

// Another controller may need these snapshots for its own migration.
void RedisStream::drop_snapshots(const VmId& vm, Done<Unit> done) {
  if (!leading_)
    return loop_.post([done] { done(Error{Errc::unreachable, "this controller does not lead"}); });
  const Keys& keys = settings_.keys;
  set({"EVAL", kDrop, "2", keys.snapshots(vm), keys.snapshots(), vm.text()}, std::move(done));
}

void RedisStream::list_snapshots(Done<std::vector<VmId>> done) {
  const auto answered = [done = std::move(done)](const Result<Value>& reply) {
    if (!reply.ok()) return done(reply.error());
    std::vector<VmId> out;
    for (const Value& item : reply.value().items)
      if (const auto vm = VmId::parse(item.text)) out.push_back(*vm);
    done(std::move(out));
  };
  commands_.command({"HKEYS", settings_.keys.snapshots()}, answered);
}

void RedisStream::get(const std::string& key, Done<std::string> done) {
  commands_.command({"GET", key}, [key, done = std::move(done)](const Result<Value>& reply) {
    if (!reply.ok()) return done(reply.error());
    if (reply.value().kind == Value::Kind::nil)
      return done(Error{Errc::refused, key + " is not there: none is saved"});
    done(reply.value().text);
  });
}

void RedisStream::keep_record(const HostId& host, const std::string& record, Done<Unit> done) {
  set({"EVAL", kSet, "1", settings_.keys.wakes(host), record}, std::move(done));
}

void RedisStream::read_record(const HostId& host, Done<std::string> done) {
  get(settings_.keys.wakes(host), std::move(done));
}

void RedisStream::read_hello(const HostId& host, Done<HostHello> done) {
  const std::string key = settings_.keys.host(host);
  if (loop_.now() < next_hello_[host])
    return loop_.post([done, key] { done(Error{Errc::busy, key + " is long: it is read later"}); });
  commands_.command(
      ask_for_hello(key), [this, key, host, done = std::move(done)](const Result<Value>& reply) {
        if (!reply.ok()) return done(reply.error());
        next_hello_[host] = loop_.now() + pause_after(reply.value());
        auto hello = decode_hello(reply.value());
        if (hello.ok() && hello.value().host != host)
          hello = Error{Errc::malformed, "says it is " + hello.value().host.text};
        if (hello.ok()) return done(std::move(hello));
        const Error error{hello.error().code, key + ": " + hello.error().detail};
        if (error.code == Errc::malformed &&
            std::exchange(said_of_[host], error.detail) != error.detail)
          log::warn("{}; the host is unreachable until its agent writes it again", error.detail);
        done(error);
      });
}

void RedisStream::stop(std::function<void()> done) {
  stopped_ = true;
  looks_.stop();
  look_again();
  lease_.release(std::move(done));
}

}  // namespace drivers::redis
