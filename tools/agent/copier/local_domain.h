// One domain of this host's libvirt. All functions block, and throw.
#pragma once

#include "drivers/libvirt_objects.h"
#include "drivers/xml/disks_xml.h"

namespace tools::copier {

using drivers::xml::DomainDisk;

/// Throws with libvirt's last error, unless its call has worked.
void check_libvirt(bool has_worked, const char* what);

class LocalDomain {
 public:
  /// The domain need not exist.
  LocalDomain(const std::string& uri, const actors::VmId& vm);

  /// Null: the host has no such domain.
  virDomainPtr get() const { return domain_.get(); }
  bool is_active() const;
  bool is_defined() const;
  /// True if the guest uses CPU here.
  bool is_running() const;
  /// True while libvirt migrates, saves or backs up the domain.
  bool has_job() const;
  /// Ends the domain, and removes its definition. Its UEFI variables and TPM state stay.
  void remove();

  /// The permanent definition, with its secrets.
  std::string definition() const;
  /// Replaces the permanent definition durably.
  void define(const std::string& xml);
  /// Makes what libvirt has written of its definitions survive a power cut.
  static void make_definitions_durable();

  // In these three, each image of a storage pool has its path, too.
  std::vector<DomainDisk> running_disks() const;
  std::vector<DomainDisk> defined_disks() const;
  std::vector<DomainDisk> disks_in(const std::string& xml) const;

  /// The XML of each snapshot.
  std::vector<std::string> snapshots() const;
  /// The disks of all other domains, running or not.
  std::vector<DomainDisk> disks_of_others() const;
  /// Lets the storage pools in whose folders these paths are list their volumes anew.
  void refresh_pools_with(const std::vector<std::string>& paths) const;

 private:
  drivers::Owned<virConnect> connection_;
  drivers::Owned<virDomain> domain_;
  actors::VmId vm_;
};

}  // namespace tools::copier
