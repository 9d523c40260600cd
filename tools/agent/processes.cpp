#include "tools/agent/processes.h"

#include <algorithm>
#include <filesystem>

#include "actors/base/text.h"
#include "tools/agent/files.h"

namespace tools::agent {

namespace {

constexpr auto kPartsOfVms = std::to_array<std::string_view>(
    {"qemu-kvm", "kvm", "virtlockd", "sanlock", "multipathd", "nemuri", "nemuri-agent"});

/// The folder and the name of each process.
std::map<std::string, std::string> other_processes(const AgentSettings& settings) {
  std::map<std::string, std::string> out;
  for (const std::string& pid : names_in(settings.proc)) {
    if (!actors::to_number(pid)) continue;
    const std::string folder = settings.proc + '/' + pid, name = first_word(folder + "/comm");
    if (!name.starts_with("qemu-system") && std::ranges::count(kPartsOfVms, name) == 0)
      out.emplace(folder, name);
  }
  return out;
}

}  // namespace

std::map<std::string, std::string> open_files(const AgentSettings& settings) {
  std::map<std::string, std::string> out;
  std::error_code closed;
  for (const auto& [folder, name] : other_processes(settings))
    for (const std::string& fd : names_in(folder + "/fd"))
      out.emplace(read_symlink(std::filesystem::path{folder} / "fd" / fd, closed), name);
  out.erase("");
  return out;
}

}  // namespace tools::agent
