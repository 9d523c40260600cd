// Data in Redis that outlives the controller: the journal, saved definitions of VMs, and how hosts
// woke.
//
// A call returns at once. Its `done` runs exactly once, on the loop, never from inside the call.
// Every call can fail with unreachable (nothing was written) or outcome_unknown (it may have been
// written).
#pragma once

#include <map>

#include "actors/ports/done.h"
#include "actors/ports/facts.h"
#include "actors/ports/vm_snapshots.h"

namespace actors::ports {

/// One journal entry: field -> text. Every field is JSON, a number or plain text, so that redis-cli
/// shows it.
using JournalFields = std::vector<std::pair<std::string, std::string>>;

/// The limit for all texts of an entry, in bytes. Redis closes the connection on a command of 64 MB
/// (drivers/redis/server.cpp).
inline constexpr std::size_t kLongestEntry = 48 << 20;

/// Samples of one host, in order. They come from the entries `first` to `last` of its stream
/// `stats:H`.
struct StatsBatch {
  HostId host;
  StreamId first, last;
  std::int64_t malformed = 0;  ///< entries in the range that did not parse
  std::vector<HostSample> samples;
};

enum class KeptStage {
  moving,
  lost,     ///< the VM is lost, and this was reported
  vanished  ///< as lost, but its owner may have ended or paused the VM
};
constexpr auto names(KeptStage) {
  return std::array{"moving"sv, "lost"sv, "vanished"sv};
}
/// True if nemuri does nothing more about this VM.
constexpr bool is_over(KeptStage stage) {
  return stage != KeptStage::moving;
}

/// What the next controller must know about a migration if this controller is killed.
struct KeptMove {
  VmId vm;
  std::string name;  ///< for people
  std::int64_t vcpus = 1;
  Kib max_memory;
  HostId source, target;
  KeptStage stage = KeptStage::moving;
  std::optional<std::string> target_boot{};  ///< target's boot id at the start; none: unknown
  std::optional<std::int64_t> source_run{};  ///< domain ID on the source; none or 0: not known
  std::optional<HostId> ran_on{};            ///< a third host that ran the VM during the migration
  /// True if `run` (a domain ID on the source) is surely newer than the domain that migrated.
  bool is_later(std::int64_t run) const {
    return run != 0 && source_run.value_or(0) != 0 && run != source_run;
  }
  friend bool operator==(const KeptMove&, const KeptMove&) = default;
  static void fields(auto& archive, auto& self) {
    archive("vm", self.vm)("name", self.name)("vcpus", self.vcpus);
    archive("max_memory_kib", self.max_memory)("source", self.source)("target", self.target);
    archive("stage", self.stage)("target_boot", self.target_boot)("source_run", self.source_run);
    archive("ran_on", self.ran_on);
  }
};

class StreamListener {
 public:
  virtual ~StreamListener() = default;
  virtual void stats(StatsBatch batch) = 0;
  virtual void reply(Reply reply) = 0;
  /// The data that the host had written was deleted. `why` is for people.
  virtual void deleted(HostId host, std::string why) = 0;
  /// This controller leads the pool now, with this epoch. Called again after each interruption.
  virtual void leading(std::int64_t epoch) = 0;
  /// Redis is gone, or another controller leads the pool. `why` is for people.
  virtual void blind(std::string why) = 0;
};

class Stream {
 public:
  virtual ~Stream() = default;

  virtual void append(const JournalFields& entry, Done<StreamId> done) = 0;

  /// Saves the XML of a domain that is about to migrate, until drop_definition(). Success means: it
  /// is in Redis.
  virtual void keep_definition(const KeptMove& move, const std::string& xml,
                               Done<reactor::Unit> done) = 0;
  /// Updates the saved migration of this VM. If the saved one has a different source host, it can
  /// only be marked as over, so that no host gets another host's definition.
  /// Errors also: refused (no such migration is saved).
  virtual void mark_definition(const KeptMove& move, Done<reactor::Unit> done) = 0;
  virtual void drop_definition(const VmId& vm) = 0;
  /// Reads the saved XML. Errors also: refused (none is saved).
  virtual void read_definition(const VmId& vm, Done<std::string> done) = 0;
  /// Reads all saved migrations, sorted by VM. Skips entries of other versions that cannot be
  /// parsed.
  virtual void read_moves(Done<std::vector<KeptMove>> done) = 0;

  /// Saves the VM's snapshots until drop_snapshots(). Errors also: refused (they are too long, or
  /// too many VMs of this source have saved snapshots).
  virtual void save_snapshots(const HostId& source, const VmId& vm, const VmSnapshots& snapshots,
                              Done<reactor::Unit> done) = 0;
  /// The result is empty if none are saved. Errors also: malformed.
  virtual void read_snapshots(const VmId& vm, Done<VmSnapshots> done) = 0;
  virtual void drop_snapshots(const VmId& vm, Done<reactor::Unit> done) = 0;
  /// Lists the VMs that have saved snapshots.
  virtual void list_snapshots(Done<std::vector<VmId>> done) = 0;

  /// Saves the host's record (actors/messages/host_record.h) for the next controller.
  virtual void keep_record(const HostId& host, const std::string& record,
                           Done<reactor::Unit> done) = 0;
  /// Reads the record that keep_record() saved. Errors also: refused (none is saved).
  virtual void read_record(const HostId& host, Done<std::string> done) = 0;

  /// Reads the hash `host:H`. Errors also: malformed, refused (the host has no hello in Redis),
  /// busy (the hash was long when it was last read; ask again later).
  virtual void read_hello(const HostId& host, Done<HostHello> done) = 0;
};

}  // namespace actors::ports
