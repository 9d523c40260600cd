#include "tools/agent/outbox.h"

#include <utility>

#include "drivers/os/log.h"
#include "drivers/redis/wire.h"

namespace tools::agent {

Words write_sample(const drivers::redis::Keys& keys, const actors::ports::HostSample& sample) {
  return drivers::redis::with_fields({"XADD", keys.stats(sample.host), "*"},
                                     drivers::redis::encode_stats(sample));
}

Words write_reply(const drivers::redis::Keys& keys, const actors::ports::Reply& reply) {
  return drivers::redis::with_fields({"XADD", keys.replies(reply.host), "*"},
                                     drivers::redis::encode_reply(reply));
}

Words write_info(const drivers::redis::Keys& keys, const actors::ports::HostInfo& info) {
  return drivers::redis::with_fields({"HSET", keys.host(info.host)},
                                     drivers::redis::encode_info(info));
}

void Outbox::put_info(Words info) {
  info_ = std::move(info);
  send_next();
}

void Outbox::put_reply(Words reply) {
  replies_.push_back(std::move(reply));
  trim();
  send_next();
}

void Outbox::put_sample(Words sample) {
  samples_.push_back(std::move(sample));
  trim();
  send_next();
}

void Outbox::up() {
  up_ = true;
  if (const auto domain_event = lost_ - std::exchange(told_, lost_); domain_event > 0)
    drivers::log::warn("Redis was gone for too long: {} samples are lost", domain_event);
  send_next();
}

bool Outbox::empty() const {
  return !out_ && !info_ && replies_.empty() && samples_.empty();
}

std::optional<Outbox::Sent> Outbox::next() {
  if (info_) return Sent{Kind::info, *std::exchange(info_, std::nullopt)};
  for (const Kind kind : {Kind::reply, Kind::sample}) {
    auto& queue = kind == Kind::reply ? replies_ : samples_;
    if (queue.empty()) continue;
    Sent sent{kind, std::move(queue.front())};
    queue.pop_front();
    return sent;
  }
  return std::nullopt;
}

void Outbox::send_next() {
  if (!up_ || out_) return;
  out_ = next();
  if (out_) send_(out_->words, [this](const auto& result) { answered(result); });
}

// After an error, nothing is sent until up() or the next put, usually the next sample. So there is
// no busy loop if Redis refuses all writes (out of memory, read-only).
void Outbox::answered(const reactor::Result<drivers::redis::Value>& result) {
  Sent sent = std::move(*std::exchange(out_, std::nullopt));
  if (result.ok()) {
    refused_ = false;
    send_next();
    return;
  }
  const bool refused = result.error().code == reactor::Errc::refused;
  if (!std::exchange(refused_, refused) && refused)
    drivers::log::error("Redis refuses {}: {}", sent.words.front(), result.error().detail);
  put_back(std::move(sent));
}

void Outbox::put_back(Sent sent) {
  if (sent.kind == Kind::info) {
    if (!info_) info_ = std::move(sent.words);  // otherwise there is newer host info
    return;
  }
  auto& queue = sent.kind == Kind::reply ? replies_ : samples_;
  queue.push_front(std::move(sent.words));
  trim();
}

void Outbox::trim() {
  if (replies_.size() > kMaxReplies) replies_.pop_front();
  if (samples_.size() <= kMaxSamples) return;
  samples_.pop_front();
  ++lost_;
}

}  // namespace tools::agent
