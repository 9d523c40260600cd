#include "tools/agent/copier/local_domain.h"

#include <libvirt/virterror.h>

#include "tools/agent/copier/failure.h"
#include "tools/agent/copier/system.h"

namespace tools::copier {

namespace {

std::string xml_of(virDomainPtr domain, unsigned flags) {
  const auto text = drivers::take_text(virDomainGetXMLDesc(domain, flags));
  check_libvirt(text.has_value(), "cannot read a definition");
  return *text;
}

// Empty: the pool or the volume is missing.
std::string path_of_volume(virConnectPtr connection, const drivers::xml::DiskImage& image) {
  const drivers::Owned<virStoragePool> pool{
      virStoragePoolLookupByName(connection, image.pool.c_str()), virStoragePoolFree};
  const drivers::Owned<virStorageVol> volume{
      pool ? virStorageVolLookupByName(pool.get(), image.volume.c_str()) : nullptr,
      virStorageVolFree};
  return volume ? drivers::take_text(virStorageVolGetPath(volume.get())).value_or("") : "";
}

bool answer_of(int (*question)(virDomainPtr), virDomainPtr domain) {
  const int answer = domain == nullptr ? 0 : question(domain);
  check_libvirt(answer >= 0, "cannot read the VM's state");
  return answer == 1;
}

}  // namespace

void check_libvirt(bool has_worked, const char* what) {
  if (!has_worked) throw std::runtime_error{fmt::format("{}: {}", what, virGetLastErrorMessage())};
}

LocalDomain::LocalDomain(const std::string& uri, const actors::VmId& vm)
    : connection_(nullptr, virConnectClose), domain_(nullptr, virDomainFree), vm_(vm) {
  virSetErrorFunc(nullptr, [](void*, virErrorPtr) {});
  connection_.reset(virConnectOpen(uri.c_str()));
  check_libvirt(connection_ != nullptr, "cannot reach libvirt");
  domain_.reset(virDomainLookupByUUIDString(connection_.get(), vm.text().c_str()));
  check_libvirt(domain_ || virGetLastErrorCode() == VIR_ERR_NO_DOMAIN, "cannot look for the VM");
}

bool LocalDomain::is_active() const {
  return answer_of(virDomainIsActive, get());
}

bool LocalDomain::is_defined() const {
  return answer_of(virDomainIsPersistent, get());
}

bool LocalDomain::is_running() const {
  int state = 0;
  check_libvirt(get() == nullptr || virDomainGetState(get(), &state, nullptr, 0) == 0,
                "cannot read the VM's state");
  return state == VIR_DOMAIN_RUNNING;
}

// libvirt refuses the question about a migration that arrives.
bool LocalDomain::has_job() const {
  virDomainJobInfo job{};
  return is_active() && (virDomainGetJobInfo(get(), &job) != 0 || job.type != VIR_DOMAIN_JOB_NONE);
}

// The metadata of snapshots would keep the definition. Their data is in the disks.
void LocalDomain::remove() {
  constexpr unsigned kFlags = VIR_DOMAIN_UNDEFINE_KEEP_NVRAM | VIR_DOMAIN_UNDEFINE_KEEP_TPM |
                              VIR_DOMAIN_UNDEFINE_SNAPSHOTS_METADATA |
                              VIR_DOMAIN_UNDEFINE_CHECKPOINTS_METADATA;
  const bool was_defined = is_defined();
  if (is_active()) check_libvirt(virDomainDestroy(get()) == 0, "cannot end the VM's paused copy");
  if (was_defined)
    check_libvirt(virDomainUndefineFlags(get(), kFlags) == 0, "cannot remove the VM's definition");
  domain_.reset();
  make_definitions_durable();
}

std::string LocalDomain::definition() const {
  return xml_of(get(), VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_SECURE);
}

void LocalDomain::define(const std::string& xml) {
  virDomainPtr defined = virDomainDefineXML(connection_.get(), xml.c_str());
  check_libvirt(defined != nullptr, "cannot define the VM");
  domain_.reset(defined);
  make_definitions_durable();
}

// libvirt syncs the new file, but not the rename that puts it into place.
void LocalDomain::make_definitions_durable() {
  make_durable("/etc/libvirt/qemu");
}

std::vector<DomainDisk> LocalDomain::running_disks() const {
  return is_active() ? disks_in(xml_of(get(), 0)) : std::vector<DomainDisk>{};
}

std::vector<DomainDisk> LocalDomain::defined_disks() const {
  return is_defined() ? disks_in(definition()) : std::vector<DomainDisk>{};
}

std::vector<DomainDisk> LocalDomain::disks_in(const std::string& xml) const {
  std::vector<DomainDisk> out = drivers::xml::read_disks(xml);
  for (DomainDisk& disk : out)
    for (drivers::xml::DiskImage& image : disk.chain)
      if (!image.volume.empty()) image.path = path_of_volume(connection_.get(), image);
  return out;
}

std::vector<std::string> LocalDomain::snapshots() const {
  virDomainSnapshotPtr* array = nullptr;
  const int count = virDomainListAllSnapshots(get(), &array, 0);
  check_libvirt(count >= 0, "cannot list the snapshots");
  std::vector<drivers::Owned<virDomainSnapshot>> all;
  for (virDomainSnapshotPtr snapshot : std::span{array, static_cast<std::size_t>(count)})
    all.emplace_back(snapshot, virDomainSnapshotFree);
  std::free(array);  // NOLINT(cppcoreguidelines-no-malloc): libvirt's malloc
  std::vector<std::string> out;
  for (const auto& snapshot : all) {
    const auto text = drivers::take_text(virDomainSnapshotGetXMLDesc(snapshot.get(), 0));
    check_libvirt(text.has_value(), "cannot read a snapshot");
    out.push_back(*text);
  }
  return out;
}

// A domain that has gone since it was listed has no disks.
std::vector<DomainDisk> LocalDomain::disks_of_others() const {
  const auto all = drivers::all_domains(connection_.get(), 0);
  check_libvirt(all.has_value(), "cannot list the VMs");
  std::vector<DomainDisk> out;
  for (const auto& other : *all) {
    if (drivers::id_of(other.get()) == vm_) continue;
    for (const unsigned flags : {0U, unsigned{VIR_DOMAIN_XML_INACTIVE}})
      if (const auto text = drivers::take_text(virDomainGetXMLDesc(other.get(), flags)))
        out.append_range(disks_in(*text));
  }
  return out;
}

// Only a disk that the definition names by its pool needs this, and its start or migration then
// says what is wrong. So an error here is none.
void LocalDomain::refresh_pools_with(const std::vector<std::string>& paths) const {
  std::set<Path> folders;
  for (const std::string& path : paths)
    folders.insert(Path{path}.parent_path());
  for (const Path& folder : folders) {
    const drivers::Owned<virStoragePool> pool{
        virStoragePoolLookupByTargetPath(connection_.get(), folder.c_str()), virStoragePoolFree};
    if (pool) virStoragePoolRefresh(pool.get(), 0);
  }
}

}  // namespace tools::copier
