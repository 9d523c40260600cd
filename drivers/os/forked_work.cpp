#include "drivers/os/forked_work.h"

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include <cerrno>
#include <csignal>
#include <memory>
#include <utility>

#include "reactor/fd.h"
#include "reactor/invariant.h"

namespace drivers::os {

namespace {

// The parent's signal handlers would write to its loop, and its files include locks.
[[noreturn]] void work_as_child(const std::function<std::string()>& work, int result) {
  constexpr int kLowPriority = 10, kLimitS = 60;
  sigset_t others;
  sigfillset(&others);
  sigdelset(&others, SIGALRM);
  sigprocmask(SIG_SETMASK, &others, nullptr);
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  alarm(kLimitS);
  setpriority(PRIO_PROCESS, 0, kLowPriority);
  dup2(result, STDOUT_FILENO);
  close_range(STDERR_FILENO + 1, ~0U, 0);
  const std::string text = work();
  _exit(write(STDOUT_FILENO, text.data(), text.size()) == std::ssize(text) ? 0 : 1);
}

// Waits until the child has ended. It keeps its id until result_of(), so a kill hits no other
// process.
reactor::Unit await_end(pid_t child) {
  siginfo_t info{};
  while (waitid(P_PID, static_cast<id_t>(child), &info, WEXITED | WNOWAIT) < 0 && errno == EINTR) {
  }
  return {};
}

reactor::Result<std::string> result_of(pid_t child, const reactor::Fd& file) {
  int status = -1;
  waitpid(child, &status, 0);
  std::string text(static_cast<std::size_t>(lseek(file.get(), 0, SEEK_END)), '\0');
  if (status == 0 && pread(file.get(), text.data(), text.size(), 0) == std::ssize(text))
    return text;
  return reactor::Error{reactor::Errc::refused,
                        "its process has ended with the status " + std::to_string(status)};
}

}  // namespace

ForkedWork::~ForkedWork() {
  if (child_ == 0) return;
  kill(child_, SIGKILL);
  waitpid(child_, nullptr, 0);
}

bool ForkedWork::start(const std::function<std::string()>& work, const Done& done) {
  if (child_ != 0) return false;
  const auto file = std::make_shared<reactor::Fd>(memfd_create("result", MFD_CLOEXEC));
  const pid_t child = file->get() < 0 ? -1 : fork();
  if (child < 0) return false;
  if (child == 0) work_as_child(work, file->get());
  child_ = child;
  const bool waits = waiter_.submit(
      [child] { return await_end(child); },
      [this, file, done](reactor::Unit) { done(result_of(std::exchange(child_, 0), *file)); });
  INVARIANT(waits);
  return true;
}

}  // namespace drivers::os
