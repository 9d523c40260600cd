#include "tools/sim/planners/cbc.h"

#include <filesystem>
#include <fstream>
#include <vector>

#include "drivers/os/child.h"

namespace planners {

namespace fs = std::filesystem;
using reactor::Errc;
using reactor::Error;
using reactor::Result;

namespace {

bool run_quietly(std::vector<std::string> words) {
  return drivers::os::run_and_wait({std::move(words), std::chrono::hours{1}}).good();
}

// The first line is the status. Each other line has an index, a name, a value and a cost.
Result<std::set<std::string>> read_solution(const fs::path& file) {
  std::ifstream in{file};
  std::string status, index, name;
  if (!std::getline(in, status)) return Error{Errc::refused, "the solver `cbc` gave no answer"};
  std::set<std::string> out;
  if (status.contains("nfeasible") || status.contains("no integer")) return out;
  for (double value = 0, cost = 0; in >> index >> name >> value >> cost;)
    if (value > 0.5) out.insert(name);
  return out;
}

// Cuts, preprocessing and heuristics take most of the time for such small problems. So the
// heuristics run only if the search finds nothing without them.
Result<std::set<std::string>> solve_in(const fs::path& folder, const std::string& program,
                                       int max_nodes, bool heuristics = false) {
  const fs::path problem = folder / "problem.lp", solution = folder / "solution";
  std::ofstream{problem} << program;
  if (!run_quietly({"cbc", problem, "-cuts", "off", "-preprocess", "off", "-strong", "0",
                    "-heuristics", heuristics ? "on" : "off", "-maxNodes",
                    std::to_string(max_nodes), "-solve", "-solution", solution}))
    return Error{Errc::refused, "the solver `cbc` failed"};
  auto found = read_solution(solution);
  if (heuristics || !found.ok() || !found.value().empty()) return found;
  return solve_in(folder, program, max_nodes, true);
}

}  // namespace

bool has_cbc() {
  return run_quietly({"cbc", "-quit"});
}

Result<std::set<std::string>> solve_with_cbc(const std::string& program, int max_nodes) {
  std::error_code ignored;
  std::string folder = fs::temp_directory_path(ignored) / "nemuri-cbc-XXXXXX";
  if (::mkdtemp(folder.data()) == nullptr)
    return Error{Errc::refused, folder + ": cannot create this folder; set TMPDIR to another one"};
  auto solution = solve_in(folder, program, max_nodes);
  fs::remove_all(folder, ignored);
  return solution;
}

}  // namespace planners
