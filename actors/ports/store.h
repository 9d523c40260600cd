// The store: data in Redis that outlives the controller. Only the controller that leads can write.
//
// A call returns at once. Its `done` runs exactly once, on the loop, never from inside the call.
// Every call can fail with unreachable (not written) or outcome_unknown (perhaps written).
#pragma once

#include <map>

#include "actors/ports/done.h"
#include "actors/ports/facts.h"
#include "actors/ports/migrator.h"

namespace actors::ports {

/// One journal entry: field -> text. Every field is JSON, a number or plain text, so that redis-cli
/// shows it.
using JournalFields = std::vector<std::pair<std::string, std::string>>;

/// Samples of one host, in order: the entries `first` to `last` of its stream
/// `stats:H`.
struct StatsBatch {
  HostId host;
  StreamId first, last;
  std::int64_t malformed = 0;  ///< entries in the range that did not parse
  std::vector<HostSample> samples;
};

enum class SavedStage {
  moving,
  lost,     ///< the VM is lost, and this was reported
  vanished  ///< as lost, but its owner may have ended or paused the VM
};
constexpr auto names(SavedStage) {
  return std::array{"moving"sv, "lost"sv, "vanished"sv};
}
/// True if nemuri does nothing more about this VM.
constexpr bool is_over(SavedStage stage) {
  return stage != SavedStage::moving;
}

/// What the next controller must know about a migration if this controller is killed.
struct SavedMigration {
  VmId vm;
  std::string name;  ///< for people
  std::int64_t vcpus = 1;
  Kib max_memory;
  HostId source, target;
  SavedStage stage = SavedStage::moving;
  std::optional<std::string> target_boot{};        ///< target's boot id at the start; none: unknown
  std::optional<std::int64_t> source_domain_id{};  ///< none or 0: not known
  std::optional<HostId> ran_on{};  ///< a third host that ran the VM during the migration
  MigrationMethod method{MigrationMode::precopy};
  std::optional<DiskMove> disk_move{};  ///< none: the VM has no local disks
  /// True if `run` (a domain ID on the source) is surely newer than the domain that migrated.
  bool is_later(std::int64_t domain_id) const {
    return domain_id != 0 && source_domain_id.value_or(0) != 0 && domain_id != source_domain_id;
  }
  friend bool operator==(const SavedMigration&, const SavedMigration&) = default;
  static void fields(auto& archive, auto& self) {
    archive("vm", self.vm)("name", self.name)("vcpus", self.vcpus);
    archive("max_memory_kib", self.max_memory)("source", self.source)("target", self.target);
    archive("disk_move", self.disk_move);
    archive("stage", self.stage)("target_boot", self.target_boot);
    archive("source_domain_id", self.source_domain_id)("ran_on", self.ran_on);
    MigrationMethod::fields(archive, self.method);
  }
};

/// Each table maps keys to texts. Unless noted, the key is a VM's UUID.
enum class Table {
  hosts,        ///< host name -> HostRecord
  pool,         ///< "inhibitor ID" -> Inhibitor; "repair" -> SavedRepair; "reboot" -> RebootPlan
  migrations,   ///< SavedMigration
  definitions,  ///< XML; has the same keys as `migrations`
  snapshot_sources,  ///< the host from which the VM's snapshots came
  snapshots,         ///< VmSnapshots; has the same keys as `snapshot_sources`
  histories,         ///< LoadHistory
  holds,             ///< until when the policy may not move the VM
  damaged            ///< "TIME:TABLE:KEY" -> a row of another table that could not be read
};
using Rows = std::map<std::string, std::string>;
using Tables = std::map<Table, Rows>;

struct Write {
  Table table;
  std::string key;
  std::optional<std::string> text{};  ///< none: deletes the key
  bool is_durable = true;             ///< false: a power cut may undo it, which spares the disk
};
using Writes = std::vector<Write>;

/// What a controller learns when it begins to lead.
struct Leadership {
  std::int64_t epoch = 0;
  Tables tables{};  ///< without `definitions`, `snapshots` and `damaged`
};

class StoreListener {
 public:
  virtual ~StoreListener() = default;
  virtual void stats(StatsBatch&& batch) = 0;
  virtual void reply(Reply reply) = 0;
  /// The data that the host had written was deleted. `why` is for people.
  virtual void deleted(HostId host, std::string why) = 0;
  /// This controller leads the pool now. Called again after each interruption, but never once
  /// another controller has led, because all that this one knows may then be outdated.
  virtual void leading(Leadership lead) = 0;
  /// Redis is gone, or another controller leads the pool. `why` is for people.
  virtual void not_leading(std::string why) = 0;
};

class Store {
 public:
  virtual ~Store() = default;

  virtual void append(const JournalFields& entry, Done<StreamId> done) = 0;
  /// Has a copy of this process make the entry, and appends it later, or never. False: this store
  /// does not, so call append().
  virtual bool append_in_background(const std::function<JournalFields()>& /*make*/) {
    return false;
  }

  /// When the listener last got the samples that were in the store.
  virtual reactor::Instant samples_read_at() const = 0;

  /// Makes all of the writes, or none. After a success, these and all earlier durable writes
  /// survive a restart of the store, also if its disk is full.
  virtual void commit(const Writes& writes, Done<reactor::Unit> done) = 0;
  /// The result is none if the table lacks the key.
  virtual void read(Table table, const std::string& key, Done<std::optional<std::string>> done) = 0;

  /// Reads the hash `host:H`. Errors also: malformed, refused (the host has no host info in Redis),
  /// busy (the hash was long when it was last read; ask again later).
  virtual void read_info(const HostId& host, Done<HostInfo> done) = 0;
};

}  // namespace actors::ports
