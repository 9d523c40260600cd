// Reads and edits the <cpu> elements that libvirt compares. Pure.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "actors/ports/preflight.h"

namespace drivers::xml {

/// Makes a CPU model with its id. All hosts share these ids, so the id is a cryptographic hash: no
/// host must be able to invent a CPU with the id of another one.
actors::ports::GuestCpu make_cpu(std::string virt, std::string arch, std::string xml, bool of_host);

/// The features that the CPU requires beyond its named model.
std::set<std::string> required_features(const actors::ports::GuestCpu& cpu);

/// The same CPU, with no other required features than `kept`. It also leaves out what no host is
/// compared with, such as the topology. So VMs that differ only in that share one model.
actors::ports::GuestCpu with_features(const actors::ports::GuestCpu& cpu,
                                      const std::set<std::string>& kept);

/// The CPU that a VM with mode='host-model' gets, from a host's domain capabilities.
std::optional<actors::ports::GuestCpu> read_host_model(std::string_view domain_capabilities);

/// The name of the CPU's model, such as "Skylake-Server-IBRS".
std::string model_name(const actors::ports::GuestCpu& cpu);

/// The value of virt-xml's option --cpu that gives a VM this CPU. None: a name in the CPU is not a
/// plain word, so nobody should paste it into a shell.
std::optional<std::string> virt_xml_option(const actors::ports::GuestCpu& cpu);

}  // namespace drivers::xml
