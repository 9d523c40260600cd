#include "tools/sim/result_folder.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <vector>

#include "actors/base/fields.h"
#include "actors/base/text.h"

namespace tools::sim {

namespace fs = std::filesystem;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

constexpr std::array kNames{"summary.json", "report.html", "seconds.csv", "journal.ndjson",
                            "comparison.svg"};

Error refused(const fs::path& path, const std::string& why) {
  return {Errc::refused, path.string() + ": " + why};
}

bool is_folder_of_run(const fs::path& folder) {
  const std::string name = folder.filename();
  const std::size_t dash = name.rfind('-');
  return dash != name.npos && actors::to_number(name.substr(0, dash)) &&
         std::ranges::count(names(drivers::sim::RunKind{}), name.substr(dash + 1)) > 0;
}

/// Returns the files in this folder that an earlier run may have written.
std::vector<fs::path> results_in(const fs::path& path) {
  std::error_code missing;
  std::vector<fs::path> folders{path}, out;
  for (const auto& entry : fs::directory_iterator{path / "runs", missing})
    if (is_folder_of_run(entry.path())) folders.push_back(entry.path());
  for (const fs::path& folder : folders)
    for (const char* name : kNames)
      if (fs::exists(folder / name, missing)) out.push_back(folder / name);
  return out;
}

}  // namespace

Result<ResultFolder> ResultFolder::open(const fs::path& path, bool force) {
  std::error_code failed;
  if (fs::exists(path, failed) && !fs::is_directory(path, failed))
    return refused(path, "is not a folder; give --out another one");
  for (const fs::path& file : results_in(path)) {
    if (!force) return refused(file, "exists already; --force replaces it");
    fs::remove(file, failed);
    if (failed) return refused(file, "can't be removed: " + failed.message());
    if (file.parent_path().parent_path() == path / "runs") ::rmdir(file.parent_path().c_str());
  }
  fs::create_directories(path, failed);
  if (failed) return refused(path, "can't be made: " + failed.message());
  if (::access(path.c_str(), W_OK) != 0)
    return refused(path, "can't be written; give --out another folder");
  return ResultFolder{path};
}

Result<fs::path> ResultFolder::for_run(std::int64_t seed, drivers::sim::RunKind kind) const {
  const fs::path out = path_ / "runs" / fmt::format("{}-{}", seed, actors::name_of(kind));
  std::error_code failed;
  fs::create_directories(out, failed);
  if (failed) return refused(out, "can't be made: " + failed.message());
  return out;
}

Result<Unit> write_file(const fs::path& file, const std::string& text) {
  std::error_code missing, failed;
  const fs::file_status old = fs::symlink_status(file, missing);
  const bool in_place = fs::exists(old) && !fs::is_regular_file(old);
  const fs::path unfinished = file.string() + ".part";
  std::ofstream out{in_place ? file : unfinished, std::ios::binary};
  out << text;
  out.close();
  if (out && !in_place) fs::rename(unfinished, file, failed);
  if (!out || failed)
    return refused(file, "can't be written; check its folder, your rights and the free space");
  return Unit{};
}

}  // namespace tools::sim
