// The folder for the results. With several runs, each has its own folder: runs/SEED-KIND.
#pragma once

#include <filesystem>

#include "reactor/result.h"
#include "tools/sim/experiments/observer.h"

namespace tools::sim {

class ResultFolder {
 public:
  /// Makes the folder. `force` replaces earlier results, but no other files. Errors: refused (there
  /// are earlier results, or the folder cannot be made).
  static reactor::Result<ResultFolder> open(const std::filesystem::path& path, bool force);

  /// The folder of one run. Errors: refused (it cannot be made).
  reactor::Result<std::filesystem::path> for_run(std::int64_t seed,
                                                 drivers::sim::RunKind kind) const;
  const std::filesystem::path& path() const { return path_; }

 private:
  explicit ResultFolder(std::filesystem::path path) : path_(std::move(path)) {}

  std::filesystem::path path_;
};

/// Writes the whole file or nothing. A device, pipe or link such as /dev/stdout is written to, not
/// replaced. Errors: refused.
reactor::Result<reactor::Unit> write_file(const std::filesystem::path& file,
                                          const std::string& text);

}  // namespace tools::sim
