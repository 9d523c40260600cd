// Estimates how fast memory travels between two hosts.
#pragma once

#include <optional>

#include "actors/base/fields.h"
#include "actors/settings.h"

namespace actors {

struct Host;

/// The speed of the slower network card. None: an agent does not know that of its host.
std::optional<std::int64_t> link_mbit(const Host& source, const Host& target);

bool can_encrypt(const Host& source, const Host& target);
/// What one connection of a migration carries at most. Source: libvirt.md §8.
std::int64_t stream_mbit(const Host& source, const Host& target);

/// How fast the last migrations were that had a link for themselves.
class MigrationSpeed {
 public:
  void add(Kib sent, Duration took);
  /// What one migration sends in a second; above 0. Before the first one, the network cards tell.
  Kib between(const Host& source, const Host& target) const;
  /// How long this host needs to send so much memory once.
  Duration time_for(Kib memory, const Host& source) const;
  static void fields(auto& archive, auto& self) {
    archive("sent_kib", self.sent_)("took_ms", self.took_);
  }

 private:
  Kib sent_;
  Duration took_{};
};

}  // namespace actors
