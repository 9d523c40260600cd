// nemuri inhibit. With a command, this process becomes that command, so signals and the exit code
// are the command's own. A second process renews the inhibitor, and ends it with the command.
#include <poll.h>
#include <pwd.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>

#include "drivers/os/words.h"
#include "tools/cli/operation.h"

namespace tools::cli {

namespace {

constexpr int kCannotRun = 127;  // as in a shell

std::string login_name() {
  const passwd* user = getpwuid(getuid());
  return user != nullptr ? user->pw_name : std::to_string(getuid());
}

[[noreturn]] void renew_until_exit(const reactor::Fd& process, const std::string& socket,
                                   api::Inhibit request) {
  setsid();  // a Ctrl-C is for the command
  close(STDIN_FILENO);
  close(STDOUT_FILENO);
  request.wait = false;
  pollfd exited{process.get(), POLLIN, 0};
  for (bool warned = false; !request.end;) {
    request.end = poll(&exited, 1, static_cast<int>(actors::kRenewInhibitor.count())) > 0;
    const auto sent = ask(command_socket(socket), request, std::chrono::seconds{10});
    if (!std::exchange(warned, !sent.ok()) && !sent.ok() && !request.end)
      fail("inhibit", "cannot renew the inhibitor, and keeps trying: " + sent.error().detail);
  }
  _exit(0);
}

// The renewer is no child of the command, because that may wait for all its children.
bool start_renewer(const std::string& socket, const api::Inhibit& request) {
  const reactor::Fd process{static_cast<int>(syscall(SYS_pidfd_open, getpid(), 0))};
  const pid_t child = process.get() < 0 ? -1 : fork();
  if (child == 0) {
    const pid_t renewer = fork();
    if (renewer == 0) renew_until_exit(process, socket, request);
    _exit(renewer < 0 ? kFailed : 0);
  }
  int status = 0;
  return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

// The standard output belongs to the command.
reactor::Result<api::Progress> take_quietly(const std::string& socket,
                                            const api::Inhibit& request) {
  const reactor::Fd output{dup(STDOUT_FILENO)};
  dup2(STDERR_FILENO, STDOUT_FILENO);
  auto taken = follow(socket, [&](SocketClient& client) { return client.ask(request); });
  dup2(output.get(), STDOUT_FILENO);
  return taken;
}

int run_inhibited(const std::string& socket, api::Inhibit request,
                  const std::vector<std::string>& command) {
  if (request.name.empty()) request.name = std::filesystem::path{command[0]}.filename();
  request.name += "-" + std::to_string(getpid());
  if (request.why.empty())
    request.why = login_name() + " runs " + command[0];  // its arguments may be secret
  request.lease = request.wait = true;
  if (!start_renewer(socket, request))
    return fail("inhibit", std::string{"cannot start a process: "} + std::strerror(errno));
  const auto taken = take_quietly(socket, request);
  if (!taken.ok()) return fail("inhibit", taken.error().detail);
  setenv("NEMURI_HOST", taken.value().host.value_or(actors::HostId{}).text.c_str(), 1);
  execvp(command[0].c_str(), drivers::os::c_words(command).data());
  return fail("inhibit", command[0] + ": " + std::strerror(errno), kCannotRun);
}

}  // namespace

int inhibit(const InhibitOptions& options, const std::vector<std::string>& command) {
  api::Inhibit request = options.request;
  if (options.all != request.subject.empty())
    return fail("inhibit", "name one VM or host, or use --all", kBadUsage);
  if (!command.empty() && (request.time || request.end))
    return fail("inhibit", "give only one of --for, --until, --end and a command", kBadUsage);
  if (!command.empty()) return run_inhibited(options.socket, request, command);
  if (request.name.empty() && !request.end)
    request.name = login_name() + (request.what == actors::Inhibit::sleep ? "-sleep" : "");
  if (request.why.empty()) request.why = login_name() + " typed nemuri inhibit";
  return run_command("inhibit", options.socket, request);
}

}  // namespace tools::cli
