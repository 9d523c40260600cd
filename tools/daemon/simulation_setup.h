// What `nemuri run --simulate` needs before it runs: a scenario, and a folder for its state.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "drivers/sim/scenario.h"
#include "reactor/result.h"
#include "tools/daemon/run.h"

namespace tools::daemon {

/// Loads the scenario `options.simulate`. None: the file has errors; this prints them on stderr.
std::optional<drivers::sim::Scenario> load_simulation(const RunOptions& options);

class StateFolder {
 public:
  /// An empty `path` gives a temporary folder under TMPDIR, which the destructor removes. A given
  /// folder stays. It may have the tail and the energy of an earlier simulation, although the
  /// simulated hosts start anew. Errors: refused (it belongs to a real pool).
  static reactor::Result<std::unique_ptr<StateFolder>> open(const std::string& path);
  ~StateFolder();
  StateFolder(const StateFolder&) = delete;
  StateFolder& operator=(const StateFolder&) = delete;

  const std::string& path() const { return path_; }

 private:
  StateFolder(std::string path, bool own) : path_(std::move(path)), own_(own) {}

  std::string path_;
  bool own_;
};

}  // namespace tools::daemon
