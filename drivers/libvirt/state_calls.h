// Reads and writes the files with a VM's UEFI variables and TPM state (see ports::Hypervisor).
//
// libvirt has no call for these files, but it transfers the volumes of a storage pool. So each
// function makes a transient pool of the file's folder for a moment. The agent needs no new right
// for that, and the secret passes neither the agent nor the journal.
//
// Both functions block. They use one pool name, so only one may run on a host at a time.
#pragma once

#include "drivers/libvirt/connection.h"

namespace drivers::libvirt {

reactor::Result<actors::ports::StateFiles> read_files(const Conn& conn,
                                                      const std::vector<std::string>& paths);
reactor::Result<reactor::Unit> write_files(const Conn& conn, const actors::ports::StateFiles& files,
                                           std::optional<reactor::Duration> as_of);

}  // namespace drivers::libvirt
