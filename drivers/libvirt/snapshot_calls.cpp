#include "drivers/libvirt/snapshot_calls.h"

#include <algorithm>
#include <cstdlib>

#include "actors/base/text.h"
#include "drivers/job_lock.h"
#include "drivers/xml/edits.h"

namespace drivers::libvirt {

using actors::VmId;
using actors::ports::SnapshotKind;
using actors::ports::VmSnapshot;
using actors::ports::VmSnapshots;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

struct FreeSnapshot {
  void operator()(virDomainSnapshotPtr one) const { virDomainSnapshotFree(one); }
  void operator()(virDomainCheckpointPtr one) const { virDomainCheckpointFree(one); }
};
using SnapshotRef = std::unique_ptr<virDomainSnapshot, FreeSnapshot>;
using CheckpointRef = std::unique_ptr<virDomainCheckpoint, FreeSnapshot>;

std::optional<VmSnapshot> metadata_of(virDomainSnapshotPtr one) {
  auto xml = take_text(virDomainSnapshotGetXMLDesc(one, VIR_DOMAIN_SNAPSHOT_XML_SECURE));
  const int current = xml ? virDomainSnapshotIsCurrent(one, 0) : -1;
  if (current < 0) return std::nullopt;
  return {{SnapshotKind::snapshot, virDomainSnapshotGetName(one), *std::move(xml), current == 1}};
}

std::optional<VmSnapshot> metadata_of(virDomainCheckpointPtr one) {
  auto xml = take_text(virDomainCheckpointGetXMLDesc(one, VIR_DOMAIN_CHECKPOINT_XML_SECURE));
  if (!xml) return std::nullopt;
  return {{SnapshotKind::checkpoint, virDomainCheckpointGetName(one), *std::move(xml)}};
}

/// Collects the metadata of one VM, up to the limit.
class SnapshotReader {
 public:
  explicit SnapshotReader(virDomainPtr domain) : domain_(domain) {}

  Result<VmSnapshots> read() && {
    auto error = add(virDomainListAllSnapshots, VIR_DOMAIN_SNAPSHOT_LIST_TOPOLOGICAL);
    if (!error) error = add(virDomainListAllCheckpoints, VIR_DOMAIN_CHECKPOINT_LIST_TOPOLOGICAL);
    if (error) return *error;
    if (int flag = 0; virDomainGetAutostart(domain_, &flag) == 0 && flag != 0)
      all_.push_back({SnapshotKind::autostart, "flag", {}});
    return std::move(all_);
  }

 private:
  // Ignores the count that the host claims, as all_domains() does.
  template <class T>
  std::optional<Error> add(int (*list_all)(virDomainPtr, T***, unsigned), unsigned flags) {
    constexpr std::size_t kMinBytes = 1'024;  // limits the number of entries, too
    T** array = nullptr;
    if (list_all(domain_, &array, flags) < 0) return unreadable();
    std::vector<std::unique_ptr<T, FreeSnapshot>> listed;
    for (T** one = array; one != nullptr && *one != nullptr; ++one)
      listed.emplace_back(*one);
    std::free(array);  // NOLINT(cppcoreguidelines-no-malloc): libvirt's malloc
    for (const auto& one : listed) {
      auto metadata = metadata_of(one.get());
      if (!metadata) return unreadable();
      bytes_ += std::max(metadata->name.size() + metadata->xml.size(), kMinBytes);
      if (bytes_ > actors::ports::kMaxSnapshotBytes)
        return Error{Errc::refused, actors::ports::kTooManySnapshots};
      all_.push_back(*std::move(metadata));
    }
    return std::nullopt;
  }

  static Error unreadable() {
    return failed(Errc::refused, "reading its snapshots and checkpoints", last_fault(),
                  "check them with `virsh snapshot-list` and `virsh checkpoint-list`");
  }

  virDomainPtr domain_;
  VmSnapshots all_;
  std::size_t bytes_ = 0;
};

Error failed_on(const std::string& verb, const VmSnapshot& one) {
  const std::string tried = verb + " the metadata of " + std::string{actors::name_of(one.kind)} +
                            " " + actors::in_quotes(one.name);
  return failed(Errc::outcome_unknown, tried, last_fault(), "Redis has a copy");
}

// The autostart flag stays, because the VM must start on its source if the power fails now.
std::optional<Error> remove_metadata(virDomainPtr domain, const VmSnapshot& one) {
  if (one.kind == SnapshotKind::autostart) return std::nullopt;
  if (one.kind == SnapshotKind::snapshot) {
    const SnapshotRef found{virDomainSnapshotLookupByName(domain, one.name.c_str(), 0)};
    if (!found ||
        virDomainSnapshotDelete(found.get(), VIR_DOMAIN_SNAPSHOT_DELETE_METADATA_ONLY) != 0)
      return failed_on("removing", one);
  } else {
    const CheckpointRef found{virDomainCheckpointLookupByName(domain, one.name.c_str(), 0)};
    if (!found ||
        virDomainCheckpointDelete(found.get(), VIR_DOMAIN_CHECKPOINT_DELETE_METADATA_ONLY) != 0)
      return failed_on("removing", one);
  }
  return std::nullopt;
}

// Does not validate a checkpoint's bitmap. libvirt does that before each backup, and the owner
// needs the metadata to delete a bitmap that a crash has broken.
bool redefine(virDomainPtr domain, const VmSnapshot& one, bool as_current) {
  if (one.kind == SnapshotKind::autostart)
    return virDomainIsPersistent(domain) == 0 || virDomainSetAutostart(domain, 1) == 0;
  const std::string readable =
      xml::for_libvirt(job_lock::libvirt_version(virDomainGetConnect(domain)), one.xml);
  const char* xml = readable.c_str();
  if (one.kind == SnapshotKind::checkpoint)
    return CheckpointRef{virDomainCheckpointCreateXML(
               domain, xml, VIR_DOMAIN_CHECKPOINT_CREATE_REDEFINE)} != nullptr;
  unsigned flags = VIR_DOMAIN_SNAPSHOT_CREATE_REDEFINE;
  if (as_current) flags |= VIR_DOMAIN_SNAPSHOT_CREATE_CURRENT;
  return SnapshotRef{virDomainSnapshotCreateXML(domain, xml, flags)} != nullptr;
}

bool is_among(const VmSnapshots& all, const VmSnapshot& wanted) {
  return std::ranges::any_of(all, [&](const VmSnapshot& one) { return one.has_name_of(wanted); });
}

// Refuses a VM with a job, because libvirt would let each change of the metadata wait for 30 s.
Result<VmSnapshots> read_for_change(const Conn& conn, const VmId& vm, const Domain& domain) {
  const auto look = look_up(conn, vm);
  if (!look.ok()) return look.error();
  if (domain.get() == nullptr) return Error{Errc::refused, "the VM is not on this host"};
  if (look.value().job != actors::ports::Job::none)
    return Error{Errc::busy, "somebody migrates, saves, copies or backs up the VM"};
  return read_snapshots(domain);
}

}  // namespace

Result<VmSnapshots> read_snapshots(const Domain& domain) {
  return SnapshotReader{domain.get()}.read();
}

// Removes children first. Otherwise libvirt would give them another parent.
Result<Unit> remove_snapshots(const Conn& conn, const VmId& vm, const VmSnapshots& saved) {
  const Domain domain{conn, vm};
  const auto present = read_for_change(conn, vm, domain);
  if (!present.ok()) return Error{Errc::busy, present.error().detail};
  if (present.value() != saved)
    return Error{Errc::busy, "somebody has just changed its snapshots or checkpoints"};
  for (std::size_t left = saved.size(); left > 0; --left)
    if (const auto error = remove_metadata(domain.get(), saved[left - 1])) return *error;
  return Unit{};
}

Result<Unit> restore_snapshots(const Conn& conn, const VmId& vm, const VmSnapshots& saved) {
  const Domain domain{conn, vm};
  const auto present = read_for_change(conn, vm, domain);
  if (!present.ok()) return present.error();
  const bool has_newer = std::ranges::any_of(
      present.value(), [&](const VmSnapshot& one) { return one.current && !is_among(saved, one); });
  std::optional<Error> first_error;
  for (const VmSnapshot& one : saved) {
    if (is_among(present.value(), one)) continue;
    if (!redefine(domain.get(), one, one.current && !has_newer) && !first_error)
      first_error = failed_on("restoring", one);
  }
  if (first_error) return *first_error;
  return Unit{};
}

}  // namespace drivers::libvirt
