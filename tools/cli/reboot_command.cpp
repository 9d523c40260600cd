// nemuri reboot. The controller drives the steps. This client prints them, and runs the operator's
// command when a host waits for it. It outlives a restart of the controller.
#include <fcntl.h>
#include <fmt/ranges.h>
#include <spawn.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstring>
#include <filesystem>
#include <thread>

#include "drivers/os/process.h"
#include "drivers/os/words.h"
#include "reactor/fd.h"
#include "tools/base/wall_clock.h"
#include "tools/cli/operation.h"

namespace tools::cli {

namespace {

using actors::RebootAction;
using actors::RebootStep;
using namespace std::chrono_literals;

constexpr auto kControllerReturns = 3min;  // an upgrade restarts it
constexpr auto kAnswerTakes = 30s;

/// Returns why the command has failed. Empty: it has succeeded. It has the operator's terminal, so
/// Ctrl-C ends it, and this program lives to report that.
std::string run_for_host(const std::vector<std::string>& command, const actors::HostId& host,
                         reactor::Duration timeout) {
  setenv("NEMURI_HOST", host.text.c_str(), 1);
  pid_t child = 0;
  if (const int error = posix_spawnp(&child, command[0].c_str(), nullptr, nullptr,
                                     drivers::os::c_words(command).data(), environ);
      error != 0)
    return "cannot run " + command[0] + ": " + std::strerror(error);
  const auto on_interrupt = std::signal(SIGINT, SIG_IGN);
  const auto end = std::chrono::steady_clock::now() + timeout;
  int status = 0;
  bool is_late = false;
  while (!is_late && waitpid(child, &status, WNOHANG) == 0) {
    is_late = std::chrono::steady_clock::now() >= end && kill(child, SIGTERM) == 0;
    std::this_thread::sleep_for(100ms);
  }
  std::signal(SIGINT, on_interrupt);
  const std::string goes_on = ", and its work may go on there";
  if (is_late)
    return "the command has not ended within " + actors::age_text(timeout) + " (--timeout)" +
           goes_on;
  if (WIFSIGNALED(status))
    return fmt::format("the command ended by signal {}{}", WTERMSIG(status), goes_on);
  return status == 0 ? ""
                     : fmt::format("the command ended with exit status {}", WEXITSTATUS(status));
}

class RebootClient {
 public:
  RebootClient(const RebootOptions& options, const std::vector<std::string>& command)
      : options_(options), command_(command) {}

  int run() {
    const RebootAction action = options_.cancels   ? RebootAction::cancel
                                : options_.resumes ? RebootAction::resume
                                                   : RebootAction::begin;
    const int code = run_command("reboot", options_.socket,
                                 api::Reboot{{}, action, options_.hosts, name_, !command_.empty()});
    if (code != 0 || options_.cancels) return code;
    for (;; std::this_thread::sleep_for(1s)) {
      const auto status = ask(command_socket(options_.socket), api::GetReboot{}, kAnswerTakes);
      if (const auto end =
              status.ok() ? follow_step(status.value()) : wait_for_controller(status.error()))
        return *end;
    }
  }

 private:
  // These two return the exit code, when there is one.
  std::optional<int> wait_for_controller(const reactor::Error& error) {
    const auto now = std::chrono::steady_clock::now();
    if (!lost_at_) fmt::print(stderr, "waiting for the controller: {}\n", error.detail);
    if (now - *(lost_at_ = lost_at_.value_or(now)) < kControllerReturns) return std::nullopt;
    return fail("reboot",
                "the controller does not answer; to follow the reboot again, type `nemuri reboot "
                "--continue` where the leader runs");
  }

  std::optional<int> follow_step(const api::RebootStatus& status) {
    const actors::RebootPlan& plan = status.plan;
    lost_at_.reset();
    if (plan.client != name_)
      return fail(
          "reboot",
          "another client has taken the reboot over, or Redis has lost it; see nemuri status");
    if (plan.step == RebootStep::stopped) return fail("reboot", status.text);
    if (plan.step == RebootStep::done && !plan.why.empty())
      return fail("reboot", "cancelled; " + plan.why);
    print(status);
    if (plan.step == RebootStep::done) return 0;
    if (plan.step == RebootStep::command) report_command(plan.left.front());
    return std::nullopt;
  }

  void print(const api::RebootStatus& status) {
    for (; printed_done_ < status.plan.done.size(); ++printed_done_)
      fmt::print("{} has rebooted\n", status.plan.done[printed_done_].text);
    if (std::exchange(text_, status.text) != status.text && !text_.empty())
      std::puts(text_.c_str());
    if (std::exchange(waits_for_, status.waits_for) != status.waits_for && !waits_for_.empty())
      fmt::print("waits for:\n  {}\n", fmt::join(waits_for_, "\n  "));
    std::fflush(stdout);
  }

  // If the result gets lost, the step stays. The command must not run again then.
  void report_command(const actors::HostId& host) {
    if (std::exchange(ran_for_, host) != host)
      failure_ = run_for_host(command_, host, reactor::Duration{options_.timeout_ms});
    const RebootAction result = failure_.empty() ? RebootAction::succeeded : RebootAction::failed;
    (void)ask(command_socket(options_.socket),
              api::Reboot{{}, result, {host}, name_, true, failure_}, kAnswerTakes);
  }

  const RebootOptions& options_;
  const std::vector<std::string>& command_;
  const std::string name_ = fmt::format("{}-{}", getpid(), wall_clock().count());
  std::optional<std::chrono::steady_clock::time_point> lost_at_;
  actors::HostId ran_for_;
  std::string failure_, text_;
  std::vector<std::string> waits_for_;
  std::size_t printed_done_ = 0;
};

}  // namespace

int reboot(const RebootOptions& options, const std::vector<std::string>& command) {
  if (std::ranges::count(
          std::array{!options.hosts.empty(), options.all, options.resumes, options.cancels},
          true) != 1)
    return fail("reboot", "name hosts, or give one of --all, --continue and --cancel", kBadUsage);
  if (!command.empty() && !drivers::os::can_run(command[0]))
    return fail("reboot", "cannot run " + command[0] + ": no such program", kBadUsage);
  if (options.dry_run) {
    api::Reboot question;
    question.hosts = options.hosts;
    question.has_command = !command.empty();
    question.dry_run = true;
    return run_command("reboot", options.socket, question);
  }
  // The command inherits this lock, so that nothing reboots a host while a part of it lives on.
  const auto folder = std::filesystem::absolute(command_socket(options.socket)).parent_path();
  const reactor::Fd lock{open(folder.c_str(), O_RDONLY | O_DIRECTORY)};
  if (!options.cancels && flock(lock.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    return fail("reboot",
                "another `nemuri reboot`, or a part of its command, still runs; `fuser -v " +
                    folder.string() + "` shows it");
  return RebootClient{options, command}.run();
}

}  // namespace tools::cli
