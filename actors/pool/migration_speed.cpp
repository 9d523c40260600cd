#include "actors/pool/migration_speed.h"

#include <algorithm>

#include "actors/pool/pool.h"

namespace actors {

bool can_encrypt(const Host& source, const Host& target) {
  const auto can = [](const Host& host) {
    const auto& info = host.actor.info();
    return info && info->facts && info->facts->migration_tls == true;
  };
  return can(source) && can(target);
}

// With `migration.tls: false`, this is too low. That costs only a first estimate, and spare
// streams.
std::int64_t stream_mbit(const Host& source, const Host& target) {
  constexpr std::int64_t kPlain = 10'000, kEncrypted = 3'400;
  return can_encrypt(source, target) ? kEncrypted : kPlain;
}

std::optional<std::int64_t> link_mbit(const Host& source, const Host& target) {
  static constexpr std::int64_t kMax = 1'000'000;
  const auto of = [](const Host& host) {
    const auto& info = host.actor.info();
    return info && info->facts ? std::min(info->facts->link_mbit.value_or(0), kMax) : 0;
  };
  const std::int64_t slower = std::min(of(source), of(target));
  return slower > 0 ? std::optional{slower} : std::nullopt;
}

// One migration that hangs must not make all others look too expensive.
void MigrationSpeed::add(Kib sent, Duration took) {
  constexpr Kib kMax{std::int64_t{1} << 36};
  constexpr std::int64_t kMaxRatio = 1'000'000'000;
  sent = std::min(sent, kMax);
  if (sent <= Kib{} || took <= Duration{}) return;
  if (sent_ > Kib{})
    took = std::min(took, took_ * std::min(4'000 * sent.count / sent_.count, kMaxRatio) / 1'000 +
                              Duration{10'000});
  sent_ = sent_ * 7 / 8 + sent;
  took_ = took_ * 7 / 8 + std::min<Duration>(took, std::chrono::hours{24});
}

// A host can report any figure. If that made all moves look too expensive, none would correct it.
Kib MigrationSpeed::between(const Host& source, const Host& target) const {
  constexpr std::int64_t kKibOfMbit = 110, kUsualMbit = 1'000, kMaxSlowdown = 50;
  const auto mbit = link_mbit(source, target);
  const Kib nominal{std::min(mbit.value_or(kUsualMbit), stream_mbit(source, target)) * kKibOfMbit};
  if (took_ <= Duration{}) return nominal;
  const Kib measured = std::max(sent_ * 1'000 / took_.count(), nominal / kMaxSlowdown);
  return mbit ? std::min(measured, Kib{*mbit * kKibOfMbit}) : measured;
}

Duration MigrationSpeed::time_for(Kib memory, const Host& source) const {
  constexpr Duration kMax = std::chrono::hours{24};
  return std::min(Duration{memory.count * 1'000 / between(source, source).count}, kMax);
}

}  // namespace actors
