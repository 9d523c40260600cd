// `nemuri uri`: the libvirt address of the whole pool.
#pragma once

#include <string>

namespace tools::cli {

struct UriOptions {
  std::string socket;  ///< of the tail
  std::string ssh;     ///< USER@MACHINE; empty: the client runs on this machine
  bool read_only = false;
};

int print_uri(const UriOptions& options);

}  // namespace tools::cli
