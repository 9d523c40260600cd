// Identifiers. Each has its own type, so that a host cannot be passed where a VM is expected.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace actors {

/// An id has no spaces. An empty id means "none" or "not known yet".
template <class Tag>
struct Id {
  std::string text;
  friend auto operator<=>(const Id&, const Id&) = default;
};

using HostId = Id<struct HostTag>;            ///< host name as in conf.yaml
using BootId = Id<struct BootTag>;            ///< the kernel's boot_id
using CommandId = Id<struct CommandTag>;      ///< entry id in the host's commands stream
using MeteredId = Id<struct MeteredTag>;      ///< name of the metered host or switch
using MigrationId = Id<struct MigrationTag>;  ///< "m17": migration 17 of this controller's run
using StreamId = Id<struct StreamTag>;        ///< entry id of a Redis stream, "1700000000000-0"
using CpuId = Id<struct CpuTag>;              ///< hash of a guest's CPU model

/// A libvirt domain's UUID. It is stored by value, because samples, windows and maps hold hundreds
/// of thousands of them and compare them all the time (bench.md). UUIDs sort like their texts.
class VmId {
 public:
  constexpr VmId() = default;  ///< the nil UUID, which no domain has
  constexpr VmId(std::uint64_t high, std::uint64_t low) : high_(high), low_(low) {}

  /// Returns none unless `text` is a UUID as libvirt prints it: 8-4-4-4-12 lower-case hex digits.
  static std::optional<VmId> parse(std::string_view text);
  std::string text() const;
  constexpr std::uint64_t high() const { return high_; }
  constexpr std::uint64_t low() const { return low_; }

  friend auto operator<=>(const VmId&, const VmId&) = default;

 private:
  std::uint64_t high_ = 0, low_ = 0;
};

}  // namespace actors
