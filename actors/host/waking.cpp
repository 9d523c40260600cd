#include "actors/host/waking.h"

#include <algorithm>

namespace actors {

using reactor::Instant;

constexpr Duration kWakeResend{10'000};

namespace {

std::int64_t methods_of(const PowerProfile& profile) {
  return std::max<std::int64_t>(std::ssize(profile.wake_methods), 1);
}

}  // namespace

Wake Waking::begin(Instant now) {
  last_ = {};
  sent_at_ = turn_since_ = now;
  return last_;
}

void Waking::watch(Instant now) {
  begin(now);
  last_.attempt = -1;
}

std::optional<Wake> Waking::go_on(Instant now, const PowerProfile& profile,
                                  const PowerSettings& settings) {
  if (now >= turn_since_ + settings.wake_method_timeout) {
    turn_since_ = now;
    return send(now, (last_.method + 1) % methods_of(profile));
  }
  if (now >= sent_at_ + kWakeResend) return send(now, last_.method);
  return std::nullopt;
}

std::optional<Wake> Waking::failed(Instant now, std::int64_t attempt, const PowerProfile& profile) {
  const bool is_last = last_.method + 1 >= methods_of(profile);
  if (attempt != last_.attempt || is_last) return std::nullopt;
  turn_since_ = now;
  return send(now, last_.method + 1);
}

Instant Waking::due(const PowerSettings& settings) const {
  return std::min(turn_since_ + settings.wake_method_timeout, sent_at_ + kWakeResend);
}

Wake Waking::send(Instant now, std::int64_t method) {
  last_ = {method, last_.attempt + 1};
  sent_at_ = now;
  return last_;
}

}  // namespace actors
