#include "tools/cli/setup/installation.h"

#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>
#include <thread>

#include "drivers/config/config.h"
#include "drivers/config/edit.h"
#include "drivers/config/text_rules.h"
#include "drivers/os/child.h"
#include "drivers/os/private_files.h"
#include "drivers/os/service.h"
#include "drivers/redis/endpoint.h"
#include "tools/base/load_config.h"
#include "tools/cli/commands.h"

namespace tools::cli {

using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

Result<Unit> write_settings(const std::string& path, const std::string& text) {
  std::error_code error;
  const std::string real = std::filesystem::weakly_canonical(path, error), next = real + ".new";
  if (access(std::filesystem::path{real}.parent_path().c_str(), W_OK) != 0 && errno == EACCES)
    return Error{Errc::refused,
                 "cannot change " + path + ": Permission denied; type the command as root"};
  struct stat old{};
  if (stat(real.c_str(), &old) != 0)
    old.st_mode = 0644, old.st_uid = geteuid(), old.st_gid = getegid();
  if (auto written = drivers::os::write_private_file(next, text); !written.ok()) return written;
  const auto read = drivers::config::load(next);
  const auto* faults = std::get_if<drivers::config::Faults>(&read);
  if (!faults && chown(next.c_str(), old.st_uid, old.st_gid) == 0 &&
      chmod(next.c_str(), old.st_mode & 0777) == 0 && rename(next.c_str(), real.c_str()) == 0)
    return Unit{};
  const std::string why = faults ? to_text(*faults, path, "; ") : std::strerror(errno);
  unlink(next.c_str());
  return Error{Errc::refused, "cannot change " + path + ", so nothing was done: " + why};
}

Result<std::string> edited_settings(const std::string& path, const std::string& text,
                                    const std::string& section,
                                    const std::map<std::string, std::string>& values) {
  auto edited = drivers::config::with_values(text, section, values);
  if (edited.ok()) return edited;
  return Error{Errc::refused,
               "cannot change " + path + ", so nothing was done: " + edited.error().detail};
}

Result<Unit> change_settings(const std::string& path, const std::string& text,
                             const std::string& section,
                             const std::map<std::string, std::string>& values) {
  const auto edited = edited_settings(path, text, section, values);
  return edited.ok() ? write_settings(path, edited.value()) : edited.error();
}

std::string instance_of(const std::string& config) {
  const std::filesystem::path path = config, first = kConfigFile;
  const bool is_instance = path.parent_path() == first.parent_path() && path != first &&
                           path.extension() == ".yaml" && !drivers::config::bad_name(path.stem());
  return is_instance ? path.stem() : "";
}

std::string unit_of(const std::string& config) {
  if (access("/run/systemd/system", F_OK) != 0) return {};
  if (config == kConfigFile) return "nemuri";
  return instance_of(config).empty() ? "" : "nemuri@" + instance_of(config);
}

Result<Unit> control_unit(const std::string& verb, const std::string& unit) {
  if (drivers::os::run_and_wait({{"systemctl", verb, unit}, std::chrono::minutes{6}}).good())
    return Unit{};
  return Error{Errc::refused, "cannot " + verb + " the controller; see: journalctl -u " + unit};
}

void prepare_machine(const std::string& config) {
  if (unit_of(config).empty() || geteuid() != 0) return;
  (void)drivers::os::run_and_wait(
      {{"sh", "-c", "systemd-sysusers nemuri.conf && systemd-tmpfiles --create nemuri.conf"},
       std::chrono::minutes{1}});
}

namespace {

// All controllers of a pool use the same port. The script skips the addresses of other machines.
Result<Unit> open_port(const std::string& listen) {
  const auto proxies = drivers::redis::parse_url(listen);
  if (!proxies.ok() || proxies.value().servers.empty()) return Unit{};
  const auto& servers = proxies.value().servers;
  std::error_code none;
  const auto prefix =
      std::filesystem::read_symlink("/proc/self/exe", none).parent_path().parent_path();
  const std::string script = prefix / kOpenPorts;
  if (!std::filesystem::exists(script, none)) return Unit{};  // nemuri runs from its build folder
  std::vector<std::string> argv{script, kClosePorts, std::to_string(servers.front().port)};
  for (const drivers::redis::HostPort& server : servers)
    argv.push_back(server.host);
  const auto result = drivers::os::run_and_wait({argv, std::chrono::minutes{2}});
  std::fputs(result.out.c_str(), stdout);
  if (result.good()) return Unit{};
  return Error{Errc::refused, "cannot open the agents' port in the firewall: " +
                                  drivers::os::describe(argv, result)};
}

}  // namespace

Result<Unit> enable_controller(const std::string& config, const std::string& listen) {
  const std::string unit = unit_of(config);
  if (unit.empty()) return Unit{};
  if (auto opened = open_port(listen); !opened.ok()) return opened;
  return control_unit("enable", unit);
}

int restart_controller(const char* command, const std::string& config) {
  const std::string unit = unit_of(config);
  if (unit.empty()) {
    std::fputs("This is not yet in effect. Start the controller, or restart it: nemuri run\n",
               stderr);
    return 0;
  }
  if (const auto done = control_unit("restart", unit); !done.ok())
    return fail(command, done.error().detail);
  // A controller that cannot read the file starts all the same, with its last good settings.
  if (soon_after_restart([&] { return was_accepted(config); })) return 0;
  return fail(command, "the controller has restarted, but has not confirmed that it uses " +
                           config + "; see `nemuri run --check` and: journalctl -u " + unit);
}

bool soon_after_restart(const std::function<bool()>& holds) {
  using namespace std::chrono_literals;
  const auto deadline = std::chrono::steady_clock::now() + 30s;  // a lease ends much sooner
  while (!holds()) {
    if (std::chrono::steady_clock::now() >= deadline) return false;
    std::this_thread::sleep_for(200ms);
  }
  return true;
}

// A child does it, because root must give up its rights for that, and needs them afterwards.
bool as_service_user(const char* command, const std::string& state_dir,
                     const std::function<Result<Unit>()>& work) {
  std::fflush(stdout);
  const pid_t child = fork();
  if (child == 0) {
    auto done = drivers::os::become_service_user(state_dir);
    if (done.ok()) done = work();
    std::fflush(stdout);
    _exit(done.ok() ? 0 : fail(command, done.error().detail));
  }
  int status = 1;
  return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

}  // namespace tools::cli
