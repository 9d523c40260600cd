// The orders by which the controller moves a VM's local disks, and what the hosts' copiers answer.
// Source: design.md §18.
#pragma once

#include <map>

#include "actors/base/fields.h"

namespace actors::ports {

using namespace std::string_view_literals;

/// Names one move of a VM's disks. It is the local time of its begin in ms since 1970, unless that
/// is too low: each later move of the VM has a higher number.
using DiskMove = std::int64_t;

struct LogicalVolume {
  std::string group{}, name{};
  std::string thin_pool{};  ///< empty: the volume has all its space
  friend bool operator==(const LogicalVolume&, const LogicalVolume&) = default;
  static void fields(auto& archive, auto& self) {
    archive("group", self.group)("name", self.name)("thin_pool", self.thin_pool);
  }
};

/// A local file or logical volume that a VM needs.
struct DiskFile {
  static constexpr std::size_t kMax = 64;  ///< of one VM
  std::string path{};
  /// True: only this VM uses it, so it leaves the source. False: a base image or a CD, which stays
  /// there. The target gets a copy of that, or must have an equal one.
  bool is_own = true;
  std::int64_t bytes = 0;
  Kib allocated{};
  std::optional<LogicalVolume> volume{};
  std::int64_t mode = 0600;
  std::string user{}, group{};  ///< by name, because their numbers differ between hosts
  friend bool operator==(const DiskFile&, const DiskFile&) = default;
  static void fields(auto& archive, auto& self) {
    archive("path", self.path)("is_own", self.is_own)("bytes", self.bytes);
    archive("allocated_kib", self.allocated)("volume", self.volume)("mode", self.mode);
    archive("user", self.user)("group", self.group);
  }
};

/// What one host has of a VM's disks.
enum class DiskState {
  owned,      ///< no move is at work; if the host has the disks, they have their real names
  freezing,   ///< source: the guest may or may not write to overlays
  frozen,     ///< source: the disks do not change
  released,   ///< source: as frozen, but the VM may have left, so the target may have accepted
  thawing,    ///< source: the overlays are being merged into the disks
  retiring,   ///< source: the disks are losing their real names
  copy,       ///< an old copy, under hidden names
  receiving,  ///< target: that copy is being made equal to the source's disks
  received,   ///< target: it is equal
  incoming,   ///< target: it has the real names, but no guest has run on it
  damaged     ///< the record cannot be read
};
constexpr auto names(DiskState) {
  return std::array{"owned"sv, "freezing"sv,  "frozen"sv,   "released"sv, "thawing"sv, "retiring"sv,
                    "copy"sv,  "receiving"sv, "received"sv, "incoming"sv, "damaged"sv};
}
/// True if the host has nothing left to do for its last move.
constexpr bool is_settled(DiskState state) {
  return state == DiskState::owned || state == DiskState::copy;
}
/// True if the VM must not start on this host, because its disks may not be the current ones.
constexpr bool forbids_start(DiskState state) {
  return !is_settled(state) && state != DiskState::receiving && state != DiskState::received;
}

/// A host's durable record of one VM. A host without one is in the state `owned`.
struct DiskRecord {
  static constexpr std::size_t kMax = 20'000;  ///< of one host
  VmId vm{};
  DiskState state = DiskState::owned;
  DiskMove move = 0;      ///< the last one that this host has heard of
  DiskMove accepted = 0;  ///< the last one that has made this host the owner
  HostId peer{};          ///< the other host of `move`
  bool is_live = false;   ///< on a source: the guest ran when its disks were frozen
  Kib copy_size{};        ///< of an old copy
  friend bool operator==(const DiskRecord&, const DiskRecord&) = default;
  static void fields(auto& archive, auto& self) {
    archive("vm", self.vm)("state", self.state)("move", self.move)("accepted", self.accepted);
    archive("peer", self.peer)("is_live", self.is_live)("copy_kib", self.copy_size);
  }
};

/// What a host that has a copier can take.
struct DiskRoom {
  static constexpr std::size_t kMaxFolders = 16;
  /// About how much fits into each folder of a local storage pool, if a tenth is to stay free.
  std::map<std::string, Kib> folders{};
  friend bool operator==(const DiskRoom&, const DiskRoom&) = default;
  static void fields(auto& archive, auto& self) { archive("folders", self.folders); }
};

enum class DiskStep {
  list,      ///< source: says which files must move; changes nothing
  receive,   ///< target: waits for `send`, and writes to its copy
  freeze,    ///< source: lets a running guest write to overlays, and keeps the VM from starting
  send,      ///< source: sends the blocks in which the target's copy differs
  publish,   ///< target: gives the copy the real names
  release,   ///< source: checks that its disks are still frozen, and lets the VM leave
  accept,    ///< target: becomes the owner. The move cannot be undone after this
  retire,    ///< source: makes its disks an old copy
  withdraw,  ///< target: undoes `receive` and `publish`
  thaw,      ///< source: undoes `freeze`, with all that the guest has written since
  remove     ///< deletes an old copy
};
constexpr auto names(DiskStep) {
  return std::array{"list"sv,   "receive"sv, "freeze"sv,   "send"sv, "publish"sv, "release"sv,
                    "accept"sv, "retire"sv,  "withdraw"sv, "thaw"sv, "remove"sv};
}

constexpr bool is_for_source(DiskStep step) {
  using enum DiskStep;
  return step == list || step == freeze || step == send || step == release || step == retire ||
         step == thaw;
}

/// How the two copiers of a move reach each other.
struct DiskLink {
  std::string peer_name{};           ///< an address or name in the other host's certificate
  std::string address{};             ///< of the target
  std::int64_t port = 0;             ///< for `send`; the target has chosen it
  std::int64_t bandwidth_mib_s = 0;  ///< for `send`; 0: no limit
  static void fields(auto& archive, auto& self) {
    archive("peer_name", self.peer_name)("address", self.address)("port", self.port);
    archive("bandwidth_mib_s", self.bandwidth_mib_s);
  }
};

/// Each order may be repeated, also after a crash in the middle of it.
struct DiskOrder {
  static constexpr reactor::Duration kTimeToLive{5'000};
  DiskStep step = DiskStep::list;
  VmId vm{};
  DiskMove move = 0;
  HostId peer{};
  std::vector<DiskFile> files{};   ///< for `receive` and `freeze`: the answer to `list`
  std::optional<DiskLink> link{};  ///< for `receive` and `send`
  bool is_live = false;            ///< for `accept`: the VM has come by a migration
  bool is_target_out = false;      ///< for `thaw`: the target has withdrawn, or is dead
  static void fields(auto& archive, auto& self) {
    archive("step", self.step)("vm", self.vm)("move", self.move)("peer", self.peer);
    archive("files", self.files)("link", self.link)("is_live", self.is_live);
    archive("is_target_out", self.is_target_out);
  }
};

struct DiskProgress {
  std::int64_t total_bytes = 0, compared_bytes = 0;  ///< on a source: about, and without holes
  std::int64_t sent_bytes = 0;                       ///< to the other host
  static void fields(auto& archive, auto& self) {
    archive("total_bytes", self.total_bytes)("compared_bytes", self.compared_bytes);
    archive("sent_bytes", self.sent_bytes);
  }
};

enum class DiskOutcome {
  running,  ///< more reports follow
  done,
  failed,       ///< a later try may work
  lacks_space,  ///< it may work when an old copy is gone
  refused       ///< it will not, unless a person changes something
};
constexpr auto names(DiskOutcome) {
  return std::array{"running"sv, "done"sv, "failed"sv, "lacks_space"sv, "refused"sv};
}

struct DiskReport {
  DiskOutcome outcome = DiskOutcome::running;
  std::string why{};                       ///< for people, unless it runs or is done
  std::vector<DiskFile> files{};           ///< for `list`
  std::int64_t port = 0;                   ///< for `receive`
  std::optional<DiskProgress> progress{};  ///< for `receive` and `send`
  std::vector<std::string> mirrored{};     ///< for `release`: the disks with overlays, as "vda"
  static void fields(auto& archive, auto& self) {
    archive("outcome", self.outcome)("why", self.why)("files", self.files)("port", self.port);
    archive("progress", self.progress)("mirrored", self.mirrored);
  }
};

/// A report, and the order that it is about.
struct DiskAnswer {
  VmId vm{};
  DiskMove move = 0;
  DiskStep step = DiskStep::list;
  DiskReport report{};
  static void fields(auto& archive, auto& self) {
    archive("vm", self.vm)("move", self.move)("step", self.step)("report", self.report);
  }
};

}  // namespace actors::ports
