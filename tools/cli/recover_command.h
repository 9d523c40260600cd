// `nemuri recover`: shows the controller's plan for a VM or host, and confirms it.
#pragma once

#include <string>

namespace tools::cli {

struct RecoverOptions {
  std::string socket, name, keep, on;
  bool give_up = false, host_is_off = false;
  bool yes = false, dry_run = false, json = false;
};
int run_recover(const RecoverOptions& options);

}  // namespace tools::cli
