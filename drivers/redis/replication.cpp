#include "drivers/redis/replication.h"

#include <algorithm>
#include <utility>

namespace drivers::redis {

using reactor::Result;

void Replication::write(const Words& words, ReplyDone done) {
  count_replicas();
  connection_.command(words, [this, done = std::move(done)](Result<Value> reply) mutable {
    if (!reply.ok()) count_at_ = {};  // the next server may be another one
    next_.push_back({std::move(reply), std::move(done)});
    if (waiting_.empty()) confirm();
  });
}

void Replication::count_replicas() {
  if (connection_.endpoint().probe_key.empty() || loop_.now() < count_at_) return;
  count_at_ = loop_.now() + std::chrono::seconds{1};
  connection_.command({"ROLE"}, [this](const Result<Value>& role) {
    if (role.ok() && role.value().items.size() == 3)
      replicas_ = std::ssize(role.value().items[2].items);
  });
}

void Replication::confirm() {
  constexpr reactor::Duration kLimit{1'000};
  waiting_ = std::exchange(next_, {});
  const bool any = std::ranges::any_of(waiting_, [](const auto& one) { return one.reply.ok(); });
  if (any && (replicas_ > 0 || !connection_.endpoint().master.empty()))
    return connection_.command(
        {"WAIT", "1", std::to_string(kLimit.count())},
        [this](const Result<Value>& replicas) { confirmed(replicas); }, kLimit);
  for (Answered& write : std::exchange(waiting_, {}))
    write.done(std::move(write.reply));
}

// After a failure, the next WAIT would go to another connection, and say nothing about our writes.
void Replication::confirmed(const Result<Value>& replicas) {
  constexpr const char* kAlone = "no majority: no replica has confirmed a write";
  const bool safe = replicas.ok() && replicas.value().integer > 0;
  const reactor::Error unknown{reactor::Errc::outcome_unknown,
                               replicas.ok() ? kAlone : replicas.error().detail};
  if (!safe) std::ranges::move(std::exchange(next_, {}), std::back_inserter(waiting_));
  if (!safe && connection_.up()) connection_.drop(unknown.detail);
  for (Answered& write : std::exchange(waiting_, {}))
    write.done(safe || !write.reply.ok() ? std::move(write.reply) : Result<Value>{unknown});
  if (!next_.empty()) confirm();
}

}  // namespace drivers::redis
