#include "drivers/sim/sim_stream.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace drivers::sim {

using actors::HostId;
using actors::StreamId;
using actors::VmId;
using actors::ports::Done;
using actors::ports::HostHello;
using actors::ports::HostSample;
using actors::ports::KeptMove;
using actors::ports::VmSnapshots;
using reactor::Errc;
using reactor::Error;
using reactor::Unit;

namespace {

constexpr Duration kRedisAnswers{2};
constexpr Duration kPasses{1};  // from an agent through Redis to the controller
constexpr Duration kLeaseTaken{5};
constexpr Duration kGoneNoticed{1'000};
constexpr std::size_t kMostAppends = 10'000;
constexpr Duration kReadAgain{10'000};  // as drivers/redis does

using IdNumbers = std::pair<std::int64_t, std::int64_t>;

StreamId to_id(const IdNumbers& id) {
  return {std::to_string(id.first) + "-" + std::to_string(id.second)};
}

// Redis never gives a smaller id. If its clock goes back, it counts on from the last id.
IdNumbers advance(IdNumbers& last, Duration wall_clock) {
  const std::int64_t ms = wall_clock.count();
  last = ms > last.first ? IdNumbers{ms, 0} : IdNumbers{last.first, last.second + 1};
  return last;
}

IdNumbers numbers_of(const StreamId& id) {
  IdNumbers out;
  const char* end = id.text.data() + id.text.size();
  const auto dash = std::from_chars(id.text.data(), end, out.first).ptr;
  if (dash != end) std::from_chars(dash + 1, end, out.second);
  return out;
}

}  // namespace

void SimStream::tell(actors::ports::StreamListener& listener) {
  listener_ = &listener;
  ++epoch_;
  said_blind_ = false;
  to_drop_.clear();  // this list was in the memory of the last controller
  const std::int64_t from = (wall_clock() - kReadAgain).count();
  while (delivered_ > 0 && stats_[delivered_ - 1].id.first >= from)
    --delivered_;
  loop_.after(kLeaseTaken, [this, epoch = epoch_] {
    if (!gone() && epoch == epoch_) lead();
  });
}

void SimStream::lead() {
  said_blind_ = false;
  drop_again();
  listener_->leading(epoch_);
  deliver();
}

// A new epoch is one more than the highest epoch in Redis. Redis is empty, so it starts at 1 again.
void SimStream::empty() {
  hellos_.clear();
  definitions_.clear();
  moves_.clear();
  for (const auto& [vm, snapshots] : std::exchange(snapshots_, {}))
    lost_snapshots_.insert(vm);
  wakes_.clear();
  delivered_ = stats_.size();
  epoch_ = 1;
}

Duration SimStream::wall_clock() const {
  return wall_ + loop_.now().time_since_epoch() + faults_.by(FaultKind::clock_ahead) -
         faults_.by(FaultKind::clock_back);
}

StreamId SimStream::next_id() {
  return to_id(advance(last_id_, wall_clock()));
}

// The entry is written at once, and the answer comes later. If Redis goes in between, the caller
// cannot know that the entry was written.
void SimStream::append(const actors::ports::JournalFields& entry, Done<StreamId> done) {
  const bool written = !gone();
  const StreamId id = to_id(advance(last_journal_id_, wall_clock()));
  if (written && !entry.empty()) keep_entry({id, entry});
  loop_.after(kRedisAnswers, [this, written, id, done = std::move(done)] {
    if (!written) return done(Error{Errc::unreachable, "XADD journal: Redis does not answer"});
    if (gone()) return done(Error{Errc::outcome_unknown, "XADD journal: connection lost"});
    done(id);
  });
}

void SimStream::keep_entry(Entry entry) {
  if (reader_) return reader_(entry);
  journal_.push_back(std::move(entry));
}

void SimStream::keep_definition(const KeptMove& move, const std::string& xml, Done<Unit> done) {
  to_drop_.erase(move.vm);
  if (!gone()) {
    definitions_[move.vm] = xml;
    moves_[move.vm] = move;
  }
  kept(std::move(done));
}

void SimStream::mark_definition(const KeptMove& move, Done<Unit> done) {
  const auto found = moves_.find(move.vm);
  if (gone()) return kept(std::move(done));
  const bool same = found != moves_.end() && found->second.source == move.source;
  if (found == moves_.end() || (!same && !is_over(move.stage)))
    return loop_.after(kRedisAnswers,
                       [done = std::move(done)] { done(Error{Errc::refused, "none is saved"}); });
  if (same) found->second = move;
  found->second.stage = move.stage;
  kept(std::move(done));
}

// If Redis is gone, the definition is deleted when Redis is back.
void SimStream::drop_definition(const VmId& vm) {
  to_drop_.insert(vm);
  if (!gone()) drop_again();
}

void SimStream::drop_again() {
  for (const VmId& vm : std::exchange(to_drop_, {})) {
    definitions_.erase(vm);
    moves_.erase(vm);
  }
}

void SimStream::read_moves(Done<std::vector<KeptMove>> done) {
  loop_.after(kRedisAnswers, [this, done = std::move(done)] {
    if (gone()) return done(Error{Errc::unreachable, "HVALS moves: Redis does not answer"});
    std::vector<KeptMove> out;
    for (const auto& [vm, move] : moves_)
      out.push_back(move);
    done(std::move(out));
  });
}

void SimStream::save_snapshots(const HostId& /*source*/, const VmId& vm,
                               const VmSnapshots& snapshots, Done<Unit> done) {
  if (!gone()) snapshots_[vm] = snapshots;
  kept(std::move(done));
}

void SimStream::read_snapshots(const VmId& vm, Done<VmSnapshots> done) {
  loop_.after(kRedisAnswers, [this, vm, done = std::move(done)] {
    if (gone()) return done(Error{Errc::unreachable, "GET: Redis does not answer"});
    done(has_snapshots(vm) ? snapshots_.at(vm) : VmSnapshots{});
  });
}

void SimStream::drop_snapshots(const VmId& vm, Done<Unit> done) {
  if (!gone()) snapshots_.erase(vm);
  kept(std::move(done));
}

void SimStream::list_snapshots(Done<std::vector<VmId>> done) {
  loop_.after(kRedisAnswers, [this, done = std::move(done)] {
    if (gone()) return done(Error{Errc::unreachable, "HKEYS snapshots: Redis does not answer"});
    std::vector<VmId> out;
    for (const auto& [vm, snapshots] : snapshots_)
      out.push_back(vm);
    done(std::move(out));
  });
}

void SimStream::keep_record(const HostId& host, const std::string& record, Done<Unit> done) {
  if (!gone()) wakes_[host] = record;
  kept(std::move(done));
}

void SimStream::kept(Done<Unit> done) {
  const bool written = !gone();
  loop_.after(kRedisAnswers, [written, done = std::move(done)] {
    if (written) return done(Unit{});
    done(Error{Errc::unreachable, "SET: Redis does not answer"});
  });
}

void SimStream::read_definition(const VmId& vm, Done<std::string> done) {
  read(definitions_, vm, std::move(done));
}

void SimStream::read_record(const HostId& host, Done<std::string> done) {
  read(wakes_, host, std::move(done));
}

template <class Key>
void SimStream::read(const std::map<Key, std::string>& from, const Key& key,
                     Done<std::string> done) {
  loop_.after(kRedisAnswers, [this, &from, key, done = std::move(done)] {
    const auto found = from.find(key);
    if (gone()) return done(Error{Errc::unreachable, "GET: Redis does not answer"});
    if (found == from.end()) return done(Error{Errc::refused, "none is saved"});
    done(found->second);
  });
}

void SimStream::read_hello(const HostId& host, Done<HostHello> done) {
  loop_.after(kRedisAnswers, [this, host, done = std::move(done)] {
    const auto found = hellos_.find(host);
    if (gone()) return done(Error{Errc::unreachable, "HGETALL host: Redis does not answer"});
    if (found == hellos_.end())
      return done(Error{Errc::refused, host.text + " never sent its host info"});
    done(found->second);
  });
}

void SimStream::add(HostSample sample) {
  if (gone() || !waiting_.empty()) {  // keeps the order of the samples
    if (waiting_.size() >= kMostAppends) waiting_.pop_front();
    return waiting_.push_back(std::move(sample));
  }
  stats_.push_back({advance(last_id_, wall_clock()), std::move(sample)});
  if (std::exchange(delivering_, true)) return;
  loop_.after(kPasses, [this] { deliver(); });
}

void SimStream::deliver() {
  delivering_ = false;
  if (gone() || delivered_ == stats_.size()) return;
  std::map<HostId, actors::ports::StatsBatch> batches;
  const bool kept = stats_kept_ > Duration{0};
  for (; delivered_ < stats_.size(); ++delivered_) {
    auto& [id, sample] = stats_[delivered_];
    actors::ports::StatsBatch& batch = batches[sample.host];
    batch.last = to_id(id);
    if (batch.samples.empty()) batch.first = batch.last;
    batch.samples.push_back(kept ? sample : std::move(sample));
  }
  trim();
  for (auto& [host, batch] : batches) {
    batch.host = host;
    listener_->stats(std::move(batch));
  }
}

void SimStream::trim() {
  const std::int64_t oldest = (wall_ + loop_.now().time_since_epoch() - stats_kept_).count();
  const bool none = stats_kept_ == Duration{0};
  for (; delivered_ > 0 && (none || stats_.front().id.first <= oldest); --delivered_)
    stats_.pop_front();
}

void SimStream::reply(actors::ports::Reply reply) {
  if (gone()) return;
  loop_.after(kPasses, [this, reply = std::move(reply)] {
    if (!gone()) listener_->reply(reply);
  });
}

void SimStream::write(HostHello hello) {
  if (gone()) return;
  const HostId host = hello.host;
  hellos_[host] = std::move(hello);
}

void SimStream::check() {
  if (gone() == was_gone_) return;
  was_gone_ = gone();
  if (!was_gone_) return come_back();
  loop_.after(kGoneNoticed, [this] {
    if (gone() && !std::exchange(said_blind_, true))
      listener_->blind("Redis does not answer: connection refused");
  });
}

void SimStream::come_back() {
  loop_.after(kLeaseTaken, [this] {
    if (gone()) return;
    lead();
    std::deque<HostSample> waited = std::exchange(waiting_, {});
    for (HostSample& sample : waited)
      add(std::move(sample));
  });
}

std::vector<HostSample> SimStream::samples(const HostId& host, const StreamId& first,
                                           const StreamId& last) const {
  std::vector<HostSample> out;
  const IdNumbers end = numbers_of(last);
  auto at = std::ranges::lower_bound(stats_, numbers_of(first), {}, &Stored::id);
  for (; at != stats_.end() && at->id <= end; ++at)
    if (at->sample.host == host) out.push_back(at->sample);
  return out;
}

}  // namespace drivers::sim
