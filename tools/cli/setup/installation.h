// What the commands that set up a pool do to this machine: conf.yaml, the service, the state
// folder.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "reactor/result.h"

namespace tools::cli {

/// tools/dist/open-ports, below the prefix of the installation, and the file with the commands that
/// undo it. The packages run those commands when they are purged.
inline constexpr const char* kOpenPorts = "libexec/nemuri/open-controller-ports";
inline constexpr const char* kClosePorts = "/etc/nemuri/close-ports";

/// Replaces conf.yaml at once, and only by a text without faults. Keeps its owner and mode.
reactor::Result<reactor::Unit> write_settings(const std::string& path, const std::string& text);

/// Returns the text of the conf.yaml at `path` with these values; see config::with_values().
reactor::Result<std::string> edited_settings(const std::string& path, const std::string& text,
                                             const std::string& section,
                                             const std::map<std::string, std::string>& values);
/// Writes what edited_settings() returns.
reactor::Result<reactor::Unit> change_settings(const std::string& path, const std::string& text,
                                               const std::string& section,
                                               const std::map<std::string, std::string>& values);

/// The POOL of /etc/nemuri/POOL.yaml. Empty: the path is conf.yaml, or somewhere else.
std::string instance_of(const std::string& config);
/// The systemd unit that runs these settings. Empty: there is none.
std::string unit_of(const std::string& config);
/// `verb` is for systemctl: stop, restart or enable. Errors: refused.
reactor::Result<reactor::Unit> control_unit(const std::string& verb, const std::string& unit);
/// Also checks that the new controller has accepted the file. Says what to do if there is no unit.
/// Returns the exit code of `command`.
int restart_controller(const char* command, const std::string& config);
/// Asks `holds` again and again while a controller starts. False: it was never true.
bool soon_after_restart(const std::function<bool()>& holds);

/// Runs `work` in a child, as the user of the service. Prints its error for `command`.
bool as_service_user(const char* command, const std::string& state_dir,
                     const std::function<reactor::Result<reactor::Unit>()>& work);

/// Creates the user `nemuri` and its folders, unless a package has done that.
void prepare_machine(const std::string& config);
/// Lets systemd start the controller at each boot, and opens its port in ufw and firewalld.
/// Errors: refused.
reactor::Result<reactor::Unit> enable_controller(const std::string& config,
                                                 const std::string& listen);

}  // namespace tools::cli
