// Runs libOpenIPMI on our event loop.
//
// The library has global state and no locks. So there can be only one IpmiLibrary at a time, and
// only the loop's thread may use it. We drop its log, because its calls also return every error.
// Source: OpenIPMI/os_handler.h.
#pragma once

#include "reactor/loop.h"

extern "C" {
#include <OpenIPMI/os_handler.h>
}

namespace drivers::power {

class IpmiLibrary {
 public:
  explicit IpmiLibrary(reactor::Loop& loop);
  /// The caller must destroy all IpmiSessions first.
  ~IpmiLibrary();
  IpmiLibrary(const IpmiLibrary&) = delete;
  IpmiLibrary& operator=(const IpmiLibrary&) = delete;

  os_handler_t* handler() { return &handler_; }

 private:
  os_handler_t handler_{};
};

}  // namespace drivers::power
