#include "tools/daemon/simulation_setup.h"

#include <cstdio>
#include <filesystem>

#include "tools/base/find_pool.h"
#include "tools/sim/options.h"

namespace tools::daemon {

namespace fs = std::filesystem;
using reactor::Errc;
using reactor::Error;
using reactor::Result;

std::optional<drivers::sim::Scenario> load_simulation(const RunOptions& options) {
  const std::string file = sim::scenario_file(options.simulate);
  auto loaded = drivers::sim::load_scenario(file);
  if (auto* scenario = std::get_if<drivers::sim::Scenario>(&loaded)) {
    if (std::ranges::count(scenario->faults, drivers::sim::FaultKind::controller_killed,
                           &drivers::sim::Fault::kind) == 0)
      return std::move(*scenario);
    std::fprintf(stderr, "%s: only `nemuri sim` can play controller_killed\n", file.c_str());
    return std::nullopt;
  }
  const auto& faults = std::get<drivers::config::Faults>(loaded);
  std::fprintf(stderr, "%s\n", drivers::config::to_text(faults, file).c_str());
  return std::nullopt;
}

Result<std::unique_ptr<StateFolder>> StateFolder::open(const std::string& path) {
  std::error_code failed;
  if (path.empty()) {
    std::string own = (fs::temp_directory_path(failed) / "nemuri-XXXXXX").string();
    if (::mkdtemp(own.data()) == nullptr)
      return Error{Errc::refused,
                   own + ": cannot create this folder; name another one with --state-dir"};
    return std::unique_ptr<StateFolder>{new StateFolder{own, true}};
  }
  const auto has = [&](const char* part) { return fs::exists(fs::path{path} / part, failed); };
  if ((has("redis") || has("definitions")) && !simulated_pool(path))
    return Error{
        Errc::refused,
        path + ": contains the data of a real pool; name an empty folder with --state-dir"};
  if (simulated_pool(path)) fs::remove_all(fs::path{path} / "definitions", failed);  // of its VMs
  const std::string absolute = fs::absolute(path, failed).string();
  return std::unique_ptr<StateFolder>{new StateFolder{absolute, false}};
}

StateFolder::~StateFolder() {
  std::error_code failed;
  if (own_) fs::remove_all(path_, failed);
}

}  // namespace tools::daemon
