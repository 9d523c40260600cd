#include "tools/agent/processes.h"

#include <algorithm>
#include <filesystem>
#include <set>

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
    if (!name.starts_with("qemu-system") && !name.starts_with("qemu:") &&
        std::ranges::count(kPartsOfVms, name) == 0)
      out.emplace(folder, name);
  }
  return out;
}

// Nobody misses these while their host sleeps.
constexpr auto kServeTheHost =
    std::to_array<std::string_view>({"sshd", "systemd", "systemd-resolve", "libvirtd", "virtproxyd",
                                     "rpcbind", "rpc.statd", "node_exporter", "prometheus-node"});

// The kernel prints addresses in hex, with the last byte of each word first. These are 127.0.0.0/8,
// ::1, and 192.168.122.1 of libvirt's NAT network.
bool is_only_for_this_host(std::string_view address) {
  return (address.ends_with("7F") && (address.size() == 8 || address.starts_with("00000000"))) ||
         address == "00000000000000000000000001000000" || address == "017AA8C0";
}

/// The lowest port of each program in a table such as /proc/net/tcp.
void add_listeners(std::string_view table, const std::map<std::string, std::string>& open,
                   std::map<std::string, long>& out) {
  constexpr std::size_t kLocal = 1, kState = 3, kInode = 9;
  while (!table.empty()) {
    std::string_view line = next_line(table);
    std::array<std::string, kInode + 1> words;
    std::ranges::generate(words, [&] { return next_word(line); });
    const std::size_t colon = words[kLocal].find(':');
    const auto program = open.find("socket:[" + words[kInode] + "]");
    if (words[kState] != "0A" || program == open.end() ||
        is_only_for_this_host(words[kLocal].substr(0, colon)))
      continue;
    const long port = std::strtol(words[kLocal].substr(colon + 1).c_str(), nullptr, 16);
    long& lowest = out.try_emplace(program->second, port).first->second;
    lowest = std::min(lowest, port);
  }
}

// Whatever runs the container: its first process has the number 1 in a namespace of its own.
bool leads_container(const std::string& process) {
  const std::string status = read_file(process + "/status").value_or("");
  std::string_view rest =
      std::string_view{status}.substr(std::min(status.find("NSpid:"), status.size()));
  const std::string_view numbers = next_line(rest);
  return numbers.ends_with("\t1") && std::ranges::count(numbers, '\t') > 1;
}

}  // namespace

std::vector<std::string> other_services(const AgentSettings& settings) {
  constexpr std::size_t kMax = 24;
  const auto open = open_files(settings);
  std::map<std::string, long> listeners;
  for (const char* table : {"/net/tcp", "/net/tcp6"})
    add_listeners(read_file(settings.proc + table).value_or(""), open, listeners);
  std::set<std::string> found;
  for (const auto& [name, port] : listeners)
    if (std::ranges::count(kServeTheHost, name) == 0)
      found.insert(actors::clean(name) + " (port " + std::to_string(port) + ")");
  for (const auto& [folder, name] : other_processes(settings))
    if (leads_container(folder)) found.insert("a container with " + actors::clean(name));
  std::vector<std::string> out{found.begin(), found.end()};
  out.resize(std::min(out.size(), kMax));
  return out;
}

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
