// Finds the port of a VM's screen, and connects to it. Source: design.md §12.
#pragma once

#include "actors/ports/broker.h"
#include "drivers/gateway/link.h"
#include "drivers/xml/screens_xml.h"
#include "reactor/fd.h"
#include "reactor/task.h"

namespace drivers::gateway {

struct ScreenId {
  VmId vm;
  std::size_t index = 0;  ///< among the VM's <graphics> elements
  friend auto operator<=>(const ScreenId&, const ScreenId&) = default;
};

/// The address at which this machine reaches a screen of the host with the address `host`. None:
/// there is no such address, or it would lead to a screen of this machine instead.
std::optional<std::string> address_of(const xml::Screen& screen, const std::string& host);

/// Returns a connection that surely leads to this screen. Waits if the VM migrates. Errors:
/// vanished (no such VM), refused, and those of a Link.
reactor::Task<reactor::Result<reactor::Fd>> connect_to_screen(reactor::Loop& loop,
                                                              const actors::ports::Broker& broker,
                                                              std::string pki_path, ScreenId id);

}  // namespace drivers::gateway
