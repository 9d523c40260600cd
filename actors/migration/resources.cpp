#include "actors/migration/resources.h"

#include <fmt/format.h>

#include <algorithm>

#include "actors/base/json_text.h"
#include "actors/base/text.h"
#include "actors/settings.h"

namespace actors::preflight {

using ports::Condition;
using ports::Resource;
using ports::ResourceKind;
using ports::ResourceStatus;

namespace {

/// `{it}` is the resource, `{host}` its host, and `{rule}` the rule that allows it.
struct Problem {
  std::string_view what, fix;
  Severity severity = Severity::no;
};

constexpr Problem kNotMounted{"{it} is not on shared storage on {host}",
                              "mount the shared storage on {host}, at the same path; an NFS "
                              "server, too, must mount it by NFS"};
constexpr Problem kOtherData{
    "{it} on {host} is not the same as on the VM's host",
    "give both hosts the same storage, or equal copies of a read-only file; if you are sure that "
    "it is the same, {rule}"};
constexpr Problem kOtherFirmware{"{it} on {host} has another version, and may reject the VM",
                                 "install the same QEMU and firmware packages on all hosts",
                                 Severity::precopy};

constexpr Problem kUnproven{
    "the agent of {host} may not open {it}, so it may be read-only there",
    "let all users enter its folders (chmod o+x), and let QEMU's user own it", Severity::precopy};

Problem problem_of(Condition condition) {
  switch (condition) {
    case Condition::ok: break;
    case Condition::missing:
      return {"{host} has no {it}",
              "add it on {host}; or remove or eject it from the VM; or give the VM a rule with "
              "`hosts`"};
    case Condition::unavailable: return {"{it} does not work on {host}", "repair it on {host}"};
    case Condition::timeout:
      return {"the check of {it} on {host} has not ended in time",
              "check that {host} reaches its storage, and that its libvirt answers"};
    case Condition::read_only:
      return {"{it} is read-only on {host}", "let {host} write to it: check mount and export"};
    case Condition::denied:
      return {"{host} may not open {it}", "give all hosts the same rights on the storage"};
    case Condition::local_file:
      return {"{it} is a local disk of {host}",
              "put it on storage that all hosts share, such as NFS, GlusterFS or Ceph; or set "
              "migration.local_disks"};
    case Condition::exported_file:
      return {
          "{host} exports {it} by NFS, but uses it as a local disk, which libvirt does not migrate",
          "shut down the VMs that use the folder, rename it on {host}, export it by its new name, "
          "and mount that at the old path on all hosts, also on {host}; a newer libvirt (Debian "
          "13) also takes the folder as `shared_filesystems` in qemu.conf"};
    case Condition::local_device:
      return {"{it} is a local disk of {host}",
              "put it on storage that all hosts share, or set migration.local_disks; if all hosts "
              "have this very device, {rule}"};
    case Condition::local_network:
      return {"{it} on {host} is not bridged to the LAN, so the VM would lose its connections",
              "use a bridge with a network card; to move the VM anyway, {rule}"};
    case Condition::stp:
      return {"{it} on {host} runs STP, so the VM would be offline for a while",
              "switch STP off there (bridge_stp off); to move the VM anyway, {rule}"};
    case Condition::stale_length:
      return {
          "GlusterFS on {host} caches the length of {it}, so the VM could read zeros there",
          "mount it on all hosts with `-o "
          "attribute-timeout=0,xlator-option=*-md-cache.pass-through=true`, or use a raw image"};
    case Condition::deleted:
      return {"{it} was deleted or replaced while the VM uses it",
              "eject an ISO with `virsh change-media VM DISK --eject --live`, and remove it from "
              "the definition if that has it; for a backing file, type `virsh blockpull VM DISK "
              "--wait` before the VM stops"};
    case Condition::replaced:
      return {"{it} on {host} was upgraded while the VM ran, so a new QEMU may reject the VM",
              "nothing to do: postcopy returns after one migration, or a stop and start of the VM",
              Severity::precopy};
    case Condition::tainted:
      return {
          "{it} on {host} got monitor commands, so the VM may have a device that the target lacks",
          "nothing to do if the commands added no device; otherwise stop and start the VM",
          Severity::precopy};
  }
  return {};
}

Check check_of(ResourceKind kind) {
  if (is_storage(kind)) return Check::disk;
  if (is_network(kind)) return Check::network;
  return is_firmware(kind) ? Check::qemu : Check::device;
}

std::string noun_of(const Resource& resource) {
  const std::string id = as_name(resource.id);
  if (resource.kind == ResourceKind::user_network) return "the interface of type " + id;
  if (resource.kind == ResourceKind::emulator) return "QEMU (" + id + ")";
  return resource.id.starts_with('/') ? id : fmt::format("{} {}", name_of(resource.kind), id);
}

Problem problem_of(const ResourceStatus& status) {
  if (status.resource.kind != ResourceKind::address || status.condition != Condition::missing)
    return problem_of(status.condition);
  return {"{host} has no {it}, on which the VM's console listens",
          "let <graphics> listen on 127.0.0.1 or 0.0.0.0"};
}

Finding describe(const Problem& problem, const ResourceStatus& status, const HostId& host) {
  const Resource& resource = status.resource;
  const auto fill = [&](std::string_view text) {
    return fmt::format(
        fmt::runtime(text), fmt::arg("it", noun_of(resource)), fmt::arg("host", host.text),
        fmt::arg("rule", "give the VM a rule with `allow: [" + in_quotes(resource.id) + "]`"));
  };
  const std::string detail = status.detail.empty() ? "" : ": " + in_quotes(status.detail);
  return {check_of(resource.kind), problem.severity, fill(problem.what) + detail,
          fill(problem.fix)};
}

bool is_allowed(const Move& move, const Resource& resource) {
  return is_named(move.allowed, resource.id, {});
}

// A rule can accept a doubt or a drawback. It cannot accept a resource that does not work.
bool is_acceptable(const Move& move, const ResourceStatus& status) {
  switch (status.condition) {
    case Condition::ok: return true;
    case Condition::local_device:
      return status.resource.shareable || is_allowed(move, status.resource);
    case Condition::local_network:
    case Condition::stp: return is_allowed(move, status.resource);
    default: return false;
  }
}

// A VM may leave a broken network behind. But the source must be able to say which data it uses.
bool keeps_vm(const Move& move, const ResourceStatus& status) {
  const bool identified =
      status.condition == Condition::denied || status.condition == Condition::stale_length;
  if (identified || is_acceptable(move, status)) return false;
  const ResourceKind kind = status.resource.kind;
  return is_local(status.condition) || kind == ResourceKind::file || kind == ResourceKind::volume;
}

ResourceStatus status_in(const ports::ProbeResult& result, const Resource& resource) {
  const auto found = std::ranges::find(result.resources, resource, &ResourceStatus::resource);
  return found == result.resources.end() ? ResourceStatus{resource, Condition::timeout} : *found;
}

// An NFS server that mounts itself has an identity for each of its addresses. If both hosts do
// that, each has its own data, even if they have an address in common.
bool have_one_identity(const ResourceStatus& here, const ResourceStatus& there) {
  if (here.served_as && there.served_as) return false;
  if (here.served_as) return std::ranges::count(*here.served_as, there.identity) > 0;
  if (there.served_as) return std::ranges::count(*there.served_as, here.identity) > 0;
  return here.identity == there.identity;
}

bool is_same(const ResourceStatus& here, const ResourceStatus& there) {
  return have_one_identity(here, there) ||
         (here.aliases && there.aliases &&
          std::ranges::find_first_of(*here.aliases, *there.aliases) != here.aliases->end());
}

// With root_squash, NFS may deny both agents what it allows both QEMUs.
std::optional<Finding> compare(const Move& move, const ResourceStatus& here, ResourceStatus there) {
  const HostId& target = move.target.host;
  const bool lacks_mount = here.backend.starts_with('/') && there.backend.empty() &&
                           there.condition == Condition::missing;
  if (lacks_mount || there.condition == Condition::local_file)
    return describe(kNotMounted, there, target);
  const bool both_denied = there.condition == Condition::denied && here.condition != Condition::ok;
  if (!is_acceptable(move, there) && !both_denied)
    return describe(problem_of(there), there, target);
  if (is_same(here, there))
    return both_denied && here.resource.writable ? std::optional{describe(kUnproven, there, target)}
                                                 : std::nullopt;
  if (is_firmware(here.resource.kind)) return describe(kOtherFirmware, there, target);
  if (is_allowed(move, here.resource)) return std::nullopt;
  // The checksum of a local file stays hidden, because the file may be a secret.
  if (!here.backend.empty() && !there.backend.empty())
    there.detail = there.identity + ", not " + here.identity;
  return describe(kOtherData, there, target);
}

// True if the problem is with one file, on a shared file system that works.
bool concerns_one_file(const ResourceStatus& there) {
  return !is_backend(there.resource.kind) && !there.backend.empty() &&
         (there.condition == Condition::missing || there.condition == Condition::denied ||
          there.condition == Condition::timeout);
}

// If the resource is broken on the source, too, that says nothing against the target.
std::optional<Finding> on_target(const Move& move, const ResourceStatus& here) {
  if (!move.source.probe || !move.target.probe) return std::nullopt;
  const ResourceStatus there = status_in(*move.target.probe, here.resource);
  auto finding = compare(move, here, there);
  if (finding && !is_broken(here.condition) && !concerns_one_file(there))
    finding->backend = here.backend;
  return finding;
}

// Returns the lost mount on which the resource may be. A volume's id does not tell its path.
std::optional<std::string> lost_mount_of(const HostSide& host, const ResourceStatus& status) {
  const bool is_on_mount = !status.backend.empty() && status.condition == Condition::ok;
  if (is_on_mount || !host.info || !host.info->facts || !host.info->facts->lost_mounts)
    return std::nullopt;
  const Resource& resource = status.resource;
  const bool is_missing_volume = resource.kind == ResourceKind::volume && status.backend.empty() &&
                                 is_broken(status.condition);
  for (const auto& [mount, cause] : *host.info->facts->lost_mounts)
    if (is_missing_volume || (is_storage(resource.kind) && resource.id.starts_with(mount + '/')))
      return mount;
  return std::nullopt;
}

}  // namespace

bool needs_copy(const std::vector<std::string>& allowed, const ResourceStatus& status) {
  const Resource& disk = status.resource;
  if (!is_storage(disk.kind)) return false;
  return status.condition == Condition::local_file ||
         (status.condition == Condition::local_device && !disk.shareable &&
          !is_named(allowed, disk.id, {}));
}

bool is_left_to_copier(const std::vector<std::string>& allowed, const ResourceStatus& status) {
  const Resource& disk = status.resource;
  const bool is_file = disk.kind == ResourceKind::file || disk.kind == ResourceKind::volume;
  return needs_copy(allowed, status) ||
         (is_file && !disk.writable && status.condition == Condition::ok && status.backend.empty());
}

std::optional<Finding> examine_start(const HostSide& host, const ResourceStatus& status) {
  if (const auto mount = lost_mount_of(host, status)) {
    Finding out = describe(kNotMounted, status, host.host);
    out.backend = *mount;
    return out;
  }
  if (!is_broken(status.condition) && status.condition != Condition::read_only) return std::nullopt;
  Finding out = describe(problem_of(status), status, host.host);
  const Resource& resource = status.resource;
  const bool lacks_pool =
      resource.kind == ResourceKind::volume && status.condition == Condition::unavailable;
  if (is_backend(resource.kind) || lacks_pool) out.backend = resource.id;
  return out;
}

// A disk that the VM only reads may be a copy.
std::optional<Finding> examine_handover(const ResourceStatus* at_home, const HostId& target,
                                        const ResourceStatus& there) {
  const Resource& disk = there.resource;
  if (!is_storage(disk.kind) || !disk.writable || disk.shareable) return std::nullopt;
  if (is_local(there.condition)) return describe(kNotMounted, there, target);
  const bool are_known = at_home && !at_home->identity.empty() && !there.identity.empty();
  if (!are_known || is_same(*at_home, there)) return std::nullopt;
  return describe({kOtherData.what, "give both hosts the same storage"}, there, target);
}

std::vector<ports::Probe> probes_for(const std::set<Resource>& resources) {
  std::vector<ports::Probe> out(1);
  for (const Resource& resource : resources) {
    if (json_text(out.back()).size() > ports::kMaxProbeBytes / 2) out.emplace_back();
    out.back().resources.push_back(resource);
  }
  return out;
}

std::optional<Finding> examine(const Move& move, const ResourceStatus& at_source) {
  if (!keeps_vm(move, at_source)) {
    auto finding = on_target(move, at_source);
    if (finding || !may_differ(at_source.condition)) return finding;
  }
  return describe(problem_of(at_source.condition), at_source, move.source.host);
}

}  // namespace actors::preflight
