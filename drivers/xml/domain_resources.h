// Lists what the XML of a domain names on its host. Pure.
#pragma once

#include "actors/ports/probe.h"

namespace pugi {
class xml_node;
}

namespace drivers::xml {

/// Returns disks with their backing chains, networks, firmware and all else that a target must
/// have: sorted, and each once. Only the XML of a running domain lists all backing files.
std::vector<actors::ports::Resource> read_resources(std::string_view xml);
/// The same for a parsed <domain>. This adds what libvirt's parser would add.
std::vector<actors::ports::Resource> read_resources(pugi::xml_node domain);

/// Returns the memory file of an external snapshot. A revert needs it.
std::vector<actors::ports::Resource> read_snapshot_resources(std::string_view xml);

/// The disks and backing files among these resources, sorted. QEMU keeps them open.
std::vector<actors::ports::Resource> read_images(std::string_view xml);

/// The network disks that the VM writes, and that are not <shareable/>: "nbd://nas:10809/web1".
std::vector<std::string> read_network_disks(std::string_view xml);

/// The file or folder with the state of the VM's emulated TPM. None: it has no such TPM.
std::optional<std::string> read_tpm_state(std::string_view xml);

/// Where the VNC and SPICE consoles of a running domain listen.
struct Consoles {
  std::vector<std::int64_t> ports;
  std::vector<std::string> sockets;  ///< paths
};
Consoles read_consoles(std::string_view xml);

}  // namespace drivers::xml
