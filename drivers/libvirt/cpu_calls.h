// Asks a host's libvirt about CPU models. All calls block.
#pragma once

#include "actors/ports/preflight.h"
#include "drivers/libvirt/domain_calls.h"

namespace drivers::libvirt {

/// Says whether the host can run a VM with this CPU.
actors::ports::CpuVerdict compare_cpu(const Conn& conn, const actors::ports::GuestCpu& cpu);

/// Turns the CPU of a VM that runs on this host into the model that other hosts are asked about.
/// None: libvirt's comparison would refuse each form of it, so the answer would mean nothing.
std::optional<actors::ports::GuestCpu> comparable_cpu(const Conn& conn,
                                                      const actors::ports::GuestCpu& running);

/// See InspectCall::baseline_of.
std::optional<actors::ports::GuestCpu> baseline_cpu(const Conn& conn,
                                                    std::vector<actors::ports::GuestCpu> cpus);

}  // namespace drivers::libvirt
