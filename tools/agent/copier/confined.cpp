#include "tools/agent/copier/confined.h"

#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include <csignal>

#include "tools/agent/copier/failure.h"
#include "tools/agent/copier/system.h"
#include "tools/agent/disk_records.h"

namespace tools::copier {

namespace {

constexpr int kExitFailed = 1, kExitRefused = 2;

// The child keeps the lock of the record, so no later order begins while it can still write.
void give_up_rights(const Path& empty, pid_t parent) {
  constexpr uid_t kNobody = 65'534;
  close(STDIN_FILENO);
  close(STDOUT_FILENO);
  check_call(chroot(empty.c_str()) == 0 && chdir("/") == 0 && setgroups(0, nullptr) == 0 &&
                 setgid(kNobody) == 0 && setuid(kNobody) == 0 &&
                 prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && prctl(PR_SET_DUMPABLE, 0) == 0 &&
                 prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent,
             "cannot give up root");
}

[[noreturn]] void work_as_child(const std::function<void()>& work, const reactor::Fd& errors) {
  const auto end = [&](const std::exception& error, int code) {
    const std::string_view why = error.what();
    std::_Exit(write(errors.get(), why.data(), why.size()) > 0 ? code : kExitFailed);
  };
  try {
    work();
  } catch (const Refusal& error) {
    end(error, kExitRefused);
  } catch (const std::exception& error) {
    end(error, kExitFailed);
  }
  std::_Exit(0);
}

// The pipe becomes readable when the child has failed or ended.
void watch_child(const reactor::Fd& errors, const std::function<void()>& watch) {
  constexpr int kWatchEveryMs = 500;
  for (std::array<pollfd, 2> waits{{{errors.get(), POLLIN, 0}, {STDIN_FILENO, POLLIN, 0}}};;) {
    check_call(poll(waits.data(), waits.size(), kWatchEveryMs) >= 0 || errno == EINTR, "poll");
    if (waits[1].revents != 0) throw std::runtime_error{"the copy was called off"};
    watch();
    if (waits[0].revents != 0) return;
  }
}

}  // namespace

void run_confined(const std::function<void(Counters&)>& work,
                  const std::function<void(const actors::ports::DiskProgress&)>& watch) {
  const Path empty = Path{agent::records_folder()} / "empty";
  make_folder(empty, 0555);
  void* shared =
      mmap(nullptr, sizeof(Counters), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  std::array<int, 2> ends{};
  if (shared == MAP_FAILED) throw std::bad_alloc{};
  check_call(pipe2(ends.data(), O_CLOEXEC) == 0, "cannot start the copy");
  Counters& counters = *new (shared) Counters;
  const reactor::Fd errors{ends[0]};
  const pid_t parent = getpid(), child = fork();
  check_call(child >= 0, "cannot start the copy");
  if (const reactor::Fd for_errors{ends[1]}; child == 0)
    work_as_child(
        [&] {
          give_up_rights(empty, parent);
          work(counters);
        },
        for_errors);
  int status = 0;
  try {
    watch_child(errors, [&] {
      watch({counters.total_bytes, counters.compared_bytes, counters.sent_bytes});
    });
  } catch (...) {
    kill(child, SIGKILL);
    waitpid(child, &status, 0);
    throw;
  }
  check_call(waitpid(child, &status, 0) == child, "cannot wait for the copy");
  if (status == 0) return;
  std::string why(PIPE_BUF, '\0');
  why.resize(
      static_cast<std::size_t>(std::max<ssize_t>(read(errors.get(), why.data(), why.size()), 0)));
  if (WIFEXITED(status) && WEXITSTATUS(status) == kExitRefused) throw Refusal{why};
  throw std::runtime_error{why.empty() ? "the copy was killed" : why};
}

}  // namespace tools::copier
