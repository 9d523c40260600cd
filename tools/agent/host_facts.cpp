#include "tools/agent/host_facts.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <pwd.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/timex.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <optional>
#include <ranges>
#include <set>
#include <string>
#include <string_view>

#include "actors/base/text.h"
#include "drivers/os/addresses.h"
#include "drivers/xml/edits.h"
#include "drivers/xml/node_text.h"
#include "reactor/resolver.h"
#include "tools/agent/files.h"
#include "tools/agent/hardware.h"
#include "tools/agent/witnesses.h"

namespace tools::agent {

namespace {

using namespace std::string_view_literals;

// Process names of storage and cluster servers. Hosts that are only storage clients run others.
constexpr std::array kServices{"ceph-mds"sv,        "ceph-mon"sv,        "ceph-osd"sv,
                               "corosync"sv,        "glusterfsd"sv,      "iscsi-scstd"sv,
                               "linstor-satelli"sv, "pacemaker-remot"sv, "tgtd"sv};

constexpr std::array kRedisServers{"redis-server"sv, "redis-sentinel"sv, "valkey-server"sv,
                                   "valkey-sentinel"sv};

// Redis shows its address in its title. Debian's default server listens only on loopback.
bool serves_others(const std::filesystem::path& process) {
  const std::string title = read_file(process / "cmdline").value_or("");
  const auto has = [&](const char* part) { return title.contains(part); };
  return has(":") && !has(" 127.") && !has(" ::1:") && !has("unixsocket");
}

// libvirt's own list would wait for a storage pool on a hung mount, so we read its files.
void add_objects(const std::filesystem::path& folder, std::map<std::string, std::string>& out) {
  constexpr std::size_t kMax = 128;
  for (const std::string& file : names_in(folder)) {
    if (!file.ends_with(".xml") || out.size() >= kMax) continue;
    const std::string xml = read_file(folder / file).value_or("");
    for (const std::string& uuid : drivers::xml::texts_at(xml, "*/uuid/text()"))
      out[actors::clean(uuid)] = actors::clean(drivers::xml::name_in(xml));
  }
}

// Accounts of people begin at UID_MIN of login.defs(5). Debian and systemd also give numbers from
// 61000 on to services, such as 64045 to Ceph. 65534 is `nobody`.
bool is_system_account(std::int64_t user) {
  return user < 1'000 || (user >= 61'000 && user < 65'534);
}

// True if an ordinary user has started this process. Such a user can give a process any name.
//
// A container or a unit of systemd may also run with an ordinary account. But it has a cgroup
// outside of user.slice, and it does not come from a login or a crontab, which set `loginuid`.
bool is_of_ordinary_user(const std::filesystem::path& process) {
  constexpr std::int64_t kNoLogin = UINT32_MAX;
  const std::string status = read_file(process / "status").value_or("");
  std::string_view ids =
      std::string_view{status}.substr(std::min(status.find("\nUid:"), status.size()));
  next_line(ids);
  next_word(ids);
  if (is_system_account(actors::to_number(next_word(ids)).value_or(0))) return false;
  const std::string cgroups = read_file(process / "cgroup").value_or("");
  const bool is_managed = !cgroups.ends_with("0::/\n") && !cgroups.contains(":/user.slice/");
  return !is_managed || read_number(process / "loginuid").value_or(kNoLogin) != kNoLogin;
}

void add_services(const std::string& proc, std::set<std::string>& found) {
  for (const std::string& pid : names_in(proc)) {
    if (!actors::to_number(pid)) continue;
    const auto process = std::filesystem::path{proc} / pid;
    const auto text = read_file(process / "comm");
    std::string_view rest = text ? std::string_view{*text} : std::string_view{};
    const std::string_view name = next_line(rest);
    const bool is_server = std::ranges::count(kServices, name) > 0 ||
                           (std::ranges::count(kRedisServers, name) > 0 && serves_others(process));
    if (is_server && !is_of_ordinary_user(process)) found.emplace(name);
  }
}

// These services run in the kernel and have no process.
void add_kernel_services(const AgentSettings& settings, std::set<std::string>& found) {
  for (const std::string& name : names_in(settings.sys + "/block")) {
    if (name.starts_with("drbd")) found.emplace("drbd");
  }
  for (const std::string& name : names_in(settings.sys + "/kernel/config/target/iscsi")) {
    if (name.starts_with("iqn.") || name.starts_with("eui.")) found.emplace("iscsi target");
  }
  const bool serves = read_number(settings.proc + "/fs/nfsd/threads").value_or(0) > 0;
  if (serves && !read_file(settings.nfs_exports).value_or("").empty()) found.emplace("nfs exports");
}

// Does not use getpwuid(), because that may ask a directory server and block the loop.
std::string user_name(uid_t user) {
  const std::unique_ptr<FILE, int (*)(FILE*)> users{std::fopen("/etc/passwd", "re"), std::fclose};
  while (const passwd* one = users ? fgetpwent(users.get()) : nullptr)
    if (one->pw_uid == user) return one->pw_name;
  return "user " + std::to_string(user);
}

using actors::ports::ClockState;
using actors::ports::HostFacts;
using actors::ports::Userfaultfd;

// Tries the system call, because no file tells whether the kernel has it. The agent runs as root,
// so the sysctl must tell whether other users may use it, too.
Userfaultfd userfaultfd(const AgentSettings& settings) {
  const auto fd = syscall(SYS_userfaultfd, O_CLOEXEC);
  if (fd < 0 && errno == ENOSYS) return Userfaultfd::none;
  if (fd >= 0) close(static_cast<int>(fd));
  const auto allowed = read_number(settings.proc + "/sys/vm/unprivileged_userfaultfd");
  if (allowed == 1) return Userfaultfd::everybody;
  return read_file(settings.sys + "/class/misc/userfaultfd/dev") ? Userfaultfd::device
                                                                 : Userfaultfd::root;
}

ClockState clock_state() {
  timex state{};
  const int found = adjtimex(&state);
  if (found < 0) return ClockState::unknown;
  const bool free = found == TIME_ERROR || (state.status & STA_UNSYNC) != 0;
  return free ? ClockState::free_running : ClockState::synchronized;
}

/// Empty: no interface has the address. None: it is no IP address.
std::optional<std::string> interface_of(const std::string& address) {
  if (!reactor::is_address(address)) return std::nullopt;
  const auto bytes_of = [](const std::string& text) {
    std::array<unsigned char, sizeof(in6_addr)> bytes{};
    inet_pton(reactor::is_ipv4(text) ? AF_INET : AF_INET6, text.c_str(), bytes.data());
    return bytes;
  };
  for (const auto& own : drivers::os::own_addresses())
    if (bytes_of(own.address) == bytes_of(address)) return own.interface;
  return "";
}

std::string_view without(std::string_view text, std::string_view around) {
  const auto first = text.find_first_not_of(around);
  if (first == text.npos) return {};
  return text.substr(first, text.find_last_not_of(around) - first + 1);
}

// Calls `take(key, value)` for lines of the form `key = value` or `key = "value"`. Does not parse
// lists, which can span several lines: none of our keys is a list.
void read_pairs(std::string_view text, const auto& take) {
  while (!text.empty()) {
    const std::string_view whole = next_line(text);
    const std::string_view line = without(whole.substr(0, whole.find('#')), " \t\r");
    if (const auto equals = line.find('='); equals != line.npos)
      take(without(line.substr(0, equals), " \t"), without(line.substr(equals + 1), " \t\""));
  }
}

}  // namespace

std::optional<bool> is_here(const std::string& address) {
  const auto name = interface_of(address);
  return name ? std::optional{!name->empty()} : std::nullopt;
}

// A bridge or a VLAN has the speed of what is below it. One connection uses one card of a bond.
std::optional<std::int64_t> link_mbit(const std::string& sys, const std::string& interface) {
  const std::string folder = sys + "/class/net/" + interface;
  std::optional<std::int64_t> fastest;
  for (const std::string& name : names_in(folder)) {
    if (name == "device") return read_number(folder + "/speed");
    if (name.starts_with("lower_")) fastest = std::max(fastest, link_mbit(sys, name.substr(6)));
  }
  return fastest;
}

std::vector<std::string> other_duties(const AgentSettings& settings) {
  std::set<std::string> found;
  add_services(settings.proc, found);
  add_kernel_services(settings, found);
  // If the controller's machine slept, nobody would wake it.
  for (const char* root : {"/fs/cgroup", "/fs/cgroup/systemd"})  // cgroup v2 and v1
    for (const char* unit : {"nemuri.service", "system-nemuri.slice"})
      if (read_file(settings.sys + root + "/system.slice/" + unit + "/cgroup.procs"))
        found.emplace(actors::ports::kControllerDuty);
  return {found.begin(), found.end()};
}

// The kernel sets a terminal's access time when something is typed there; `w` shows it as IDLE.
std::optional<std::string> person_at_work(const std::string& folder, reactor::Duration within) {
  std::error_code none;
  for (const auto& entry : std::filesystem::directory_iterator{folder, none}) {
    struct stat terminal{};
    const bool found = actors::to_number(entry.path().filename().string()) &&  // skips ptmx
                       stat(entry.path().c_str(), &terminal) == 0;
    // time() is too coarse here: it can be behind the time of a file.
    const auto ago = std::chrono::system_clock::now() -
                     std::chrono::system_clock::from_time_t(terminal.st_atime);
    if (found && ago >= reactor::Duration{} && ago < within)
      return user_name(terminal.st_uid) + " works in " + entry.path().string();
  }
  return std::nullopt;
}

void read_qemu_conf(std::string_view text, HostFacts& facts) {
  read_pairs(text, [&](std::string_view key, std::string_view value) {
    const auto port = actors::to_number(value);
    if (key == "user") facts.qemu_user = value;
    if (key == "lock_manager" && value != "nop") facts.lock_manager = value;
    if ((key == "namespaces" || key == "cgroup_device_acl") &&
        facts.userfaultfd == Userfaultfd::device)
      facts.userfaultfd = Userfaultfd::root;  // libvirt may then withhold the device
    if (key == "migration_port_min" && port) facts.first_port = *port;
    if (key == "migration_port_max" && port) facts.last_port = *port;
  });
}

// The last file wins, as in oslo.config.
std::optional<bool> nova_permits_postcopy(const std::string& folder) {
  std::vector<std::string> files{folder + "/nova.conf", folder + "/nova-compute.conf"};
  if (!read_file(files.front())) return std::nullopt;
  for (const char* more : {"/nova.conf.d/", "/nova-compute.conf.d/"}) {
    const auto names = names_in(folder + more);
    for (const std::string& name : std::set(names.begin(), names.end()))
      if (name.ends_with(".conf")) files.push_back(std::string{folder}.append(more).append(name));
  }
  constexpr std::array kTrue{"true"sv, "True"sv, "TRUE"sv, "yes"sv, "on"sv, "1"sv};
  bool permits = false;
  for (const std::string& file : files)
    read_pairs(read_file(file).value_or(""), [&](std::string_view key, std::string_view value) {
      if (key == "live_migration_permit_post_copy") permits = std::ranges::count(kTrue, value) > 0;
    });
  return permits;
}

HostFacts read_host_facts(const AgentSettings& settings) {
  HostFacts facts;
  facts.userfaultfd = userfaultfd(settings);
  facts.address_here = is_here(settings.migration_address);
  if (const auto interface = interface_of(
          settings.migration_address.empty() ? settings.address : settings.migration_address))
    facts.link_mbit = link_mbit(settings.sys, *interface);
  if (const auto interface = interface_of(settings.address))
    facts.witnesses = witnesses_behind(settings, *interface);
  facts.addresses = drivers::os::source_addresses();
  facts.clock = clock_state();
  facts.cpu_kind = read_cpu_kind(settings.proc);
  facts.duties = other_duties(settings);
  if (const auto conf = read_file(settings.qemu_conf)) read_qemu_conf(*conf, facts);
  const auto libvirts_folder = std::filesystem::path{settings.qemu_conf}.parent_path();
  add_objects(libvirts_folder / "storage", facts.objects);
  if (!facts.objects.empty())
    facts.storage_pools.emplace(std::from_range, std::views::keys(facts.objects));
  add_objects(libvirts_folder / "qemu/networks", facts.objects);
  facts.manager_postcopy = nova_permits_postcopy(settings.nova_folder);
  return facts;
}

}  // namespace tools::agent
