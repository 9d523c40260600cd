#include "drivers/sim/sim_store.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "actors/base/json.h"

namespace drivers::sim {

using actors::HostId;
using actors::StreamId;
using actors::VmId;
using actors::ports::Done;
using actors::ports::HostInfo;
using actors::ports::HostSample;
using actors::ports::SavedMigration;
using actors::ports::Table;
using reactor::Errc;
using reactor::Error;
using reactor::Unit;

namespace {

constexpr Duration kRedisAnswers{2};
constexpr Duration kPasses{1};  // from an agent through Redis to the controller
constexpr Duration kLeaseTaken{5};
constexpr Duration kGoneNoticed{1'000};
constexpr std::size_t kMaxAppends = 10'000;
constexpr Duration kReadAgain{10'000};  // as drivers/redis does

using IdNumbers = std::pair<std::int64_t, std::int64_t>;

StreamId to_id(const IdNumbers& id) {
  std::array<char, 48> text{};
  char* const dash = std::to_chars(text.data(), text.data() + 20, id.first).ptr;
  *dash = '-';
  return {{text.data(), std::to_chars(dash + 1, text.data() + text.size(), id.second).ptr}};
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

void SimStore::tell(actors::ports::StoreListener& listener) {
  listener_ = &listener;
  ++epoch_;
  said_not_leading_ = leads_ = false;
  if (std::exchange(isolated_at_, std::nullopt)) was_cut_off_ = cut_off();
  delivered_ = stats_.size();
  rewind();
  loop_.after(kLeaseTaken, [this, epoch = epoch_] {
    if (epoch == epoch_) lead();
  });
}

void SimStore::rewind() {
  const std::int64_t from = (wall_clock() - kReadAgain).count();
  while (delivered_ > 0 && stats_[delivered_ - 1].id.first >= from)
    --delivered_;
}

void SimStore::lead() {
  if (cut_off()) return;
  said_not_leading_ = false;
  leads_ = true;
  actors::ports::Tables tables = tables_;
  tables.erase(Table::definitions);
  tables.erase(Table::snapshots);
  listener_->leading({epoch_, std::move(tables)});
  deliver();
}

// A new epoch is one more than the highest epoch in Redis. Redis is empty, so it starts at 1 again.
void SimStore::empty() {
  infos_.clear();
  lost_snapshots_.merge(tables_[Table::snapshots]);
  tables_.clear();
  delivered_ = stats_.size();
  epoch_ = 1;
}

Duration SimStore::wall_clock() const {
  return wall_ + loop_.now().time_since_epoch() + faults_.by(FaultKind::clock_ahead) -
         faults_.by(FaultKind::clock_back);
}

StreamId SimStore::next_id() {
  return to_id(advance(last_id_, wall_clock()));
}

// The entry is written at once, and the answer comes later. If Redis goes in between, the caller
// cannot know that the entry was written.
void SimStore::append(const actors::ports::JournalFields& entry, Done<StreamId> done) {
  const bool written = leads();
  const StreamId id = to_id(advance(last_journal_id_, wall_clock()));
  if (written && !entry.empty()) keep_entry(id, entry);
  loop_.after(kRedisAnswers, [this, written, id, done = std::move(done)] {
    if (!written) return done(Error{Errc::unreachable, "XADD journal: Redis does not answer"});
    if (gone()) return done(Error{Errc::outcome_unknown, "XADD journal: connection lost"});
    done(id);
  });
}

void SimStore::keep_entry(const StreamId& id, const actors::ports::JournalFields& entry) {
  if (reader_) return reader_(id, entry);
  journal_.emplace_back(id, entry);
}

void SimStore::commit(const actors::ports::Writes& writes, Done<Unit> done) {
  const bool written = leads();
  if (written) apply(writes);
  loop_.after(kRedisAnswers, [written, done = std::move(done)] {
    if (written) return done(Unit{});
    done(Error{Errc::unreachable, "SET: Redis does not answer"});
  });
}

void SimStore::apply(const actors::ports::Writes& writes) {
  for (const auto& [table, key, text, is_durable] : writes) {
    tables_[table].erase(key);
    if (text) tables_[table][key] = *text;
  }
}

void SimStore::read(Table table, const std::string& key, Done<std::optional<std::string>> done) {
  loop_.after(kRedisAnswers, [this, table, key, done = std::move(done)] {
    if (gone()) return done(Error{Errc::unreachable, "GET: Redis does not answer"});
    done(tables_[table].contains(key) ? std::optional{tables_[table][key]} : std::nullopt);
  });
}

std::map<VmId, SavedMigration> SimStore::moves() const {
  std::map<VmId, SavedMigration> out;
  if (!tables_.contains(Table::migrations)) return out;
  for (const auto& [vm, text] : tables_.at(Table::migrations))
    if (SavedMigration move; actors::from_json_text(text, move)) out[move.vm] = move;
  return out;
}

bool SimStore::has_snapshots(const VmId& vm) const {
  return tables_.contains(Table::snapshots) && tables_.at(Table::snapshots).contains(vm.text());
}

void SimStore::read_info(const HostId& host, Done<HostInfo> done) {
  loop_.after(kRedisAnswers, [this, host, done = std::move(done)] {
    const auto found = infos_.find(host);
    if (gone()) return done(Error{Errc::unreachable, "HGETALL host: Redis does not answer"});
    if (found == infos_.end())
      return done(Error{Errc::refused, host.text + " never sent its host info"});
    done(found->second);
  });
}

void SimStore::add(HostSample sample) {
  if (gone() || !waiting_.empty()) {  // keeps the order of the samples
    if (waiting_.size() >= kMaxAppends) waiting_.pop_front();
    return waiting_.push_back(std::move(sample));
  }
  stats_.push_back({advance(last_id_, wall_clock()), std::move(sample)});
  if (std::exchange(delivering_, true)) return;
  loop_.after(kPasses, [this] { deliver(); });
}

void SimStore::deliver() {
  delivering_ = false;
  if (!leads() || delivered_ == stats_.size()) return;
  std::vector<Stored*> unread;
  for (; delivered_ < stats_.size(); ++delivered_)
    unread.push_back(&stats_[delivered_]);
  std::ranges::sort(unread, {}, [](Stored* one) { return std::tie(one->sample.host, one->id); });
  const bool kept = stats_kept_ > Duration{0};
  for (auto next = unread.begin(); next != unread.end();) {
    actors::ports::StatsBatch batch{(*next)->sample.host, to_id((*next)->id), {}, 0, {}};
    for (; next != unread.end() && (*next)->sample.host == batch.host; ++next)
      kept ? batch.samples.push_back((*next)->sample)
           : batch.samples.push_back(std::move((*next)->sample));
    batch.last = batch.samples.size() == 1 ? batch.first : to_id(next[-1]->id);
    listener_->stats(std::move(batch));
  }
  trim();
}

void SimStore::trim() {
  const std::int64_t oldest = (wall_ + loop_.now().time_since_epoch() - stats_kept_).count();
  const bool none = stats_kept_ == Duration{0};
  for (; delivered_ > 0 && (none || stats_.front().id.first <= oldest); --delivered_)
    stats_.pop_front();
}

void SimStore::reply(actors::ports::Reply reply) {
  if (gone()) return;
  loop_.after(kPasses, [this, reply = std::move(reply)] {
    if (!cut_off()) listener_->reply(reply);
  });
}

void SimStore::write(HostInfo info) {
  if (gone()) return;
  const HostId host = info.host;
  infos_[host] = std::move(info);
}

void SimStore::check() {
  const bool isolating = faults_.now(FaultKind::lease_lost);
  if (std::exchange(isolating_, isolating) != isolating)
    isolated_at_ = isolating ? std::optional{loop_.now()} : std::nullopt;
  const bool was_gone = std::exchange(was_gone_, gone());
  const bool was_cut_off = std::exchange(was_cut_off_, cut_off());
  if ((was_gone && !gone()) || (was_cut_off && !cut_off())) come_back();
  if (was_cut_off || !cut_off()) return;
  leads_ = false;
  led_until_ = loop_.now();
  loop_.after(kGoneNoticed, [this] {
    if (cut_off() && !std::exchange(said_not_leading_, true))
      listener_->not_leading(gone() ? "Redis does not answer: connection refused"
                                    : "Redis does not answer: no route");
  });
}

std::optional<Duration> SimStore::isolated_for() const {
  return isolated_at_ ? std::optional{loop_.now() - *isolated_at_} : std::nullopt;
}

void SimStore::come_back() {
  loop_.after(kLeaseTaken, [this] {
    if (gone()) return;
    lead();
    std::deque<HostSample> waited = std::exchange(waiting_, {});
    for (HostSample& sample : waited)
      add(std::move(sample));
  });
}

std::vector<HostSample> SimStore::samples(const HostId& host, const StreamId& first,
                                          const StreamId& last) const {
  std::vector<HostSample> out;
  const IdNumbers end = numbers_of(last);
  auto at = std::ranges::lower_bound(stats_, numbers_of(first), {}, &Stored::id);
  for (; at != stats_.end() && at->id <= end; ++at)
    if (at->sample.host == host) out.push_back(at->sample);
  return out;
}

}  // namespace drivers::sim
